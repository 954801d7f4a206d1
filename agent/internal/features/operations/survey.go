package operations

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/decide/takeover"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/clusterops"
	"github.com/cssc-ha/cssc/levels/machine"
)

// A rolling reboot notes which checks pass before it begins, and waits for those after each reboot. It reads the status of the nodes.
// The check of a named group is called GROUP/NAME.

func statusOf(ctx context.Context, h *host.Host, node levels.NodeID) (*levels.Status, error) {
	text, err := h.NodeStatus(ctx, node)
	if err != nil {
		return nil, err
	}
	var document levels.StatusDocument
	err = json.Unmarshal([]byte(text), &document)

	return document.Merged(), err
}

func checkPrefix(h *host.Host) string { return strings.TrimPrefix(h.Group+"/", "/") }

// survey asks the nodes before a rolling reboot. It returns nil for any other request.
func (f *Feature) survey(ctx context.Context, operation machine.OperationRequested) *clusterops.Survey {
	status := f.Status()
	if operation.Kind != levels.OperationRollingReboot || status == nil || status.Role != levels.RoleMaster {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, peer.RequestTimeout)
	defer cancel()
	nodes := diagnose.NodeNames(status.Nodes, func(node levels.NodeView) bool { return node.Alive && !node.Witness })
	found := &clusterops.Survey{Obstacles: f.patch.obstacles(ctx, nodes, operation.Unit), Checks: map[levels.NodeID][]string{}}
	faults := diagnose.FindNode(status.Nodes, status.Vice).Faults
	found.FollowsCheck = len(faults) > 0 && len(takeover.Unexpected(faults)) == 0
	if operation.Force {
		return found
	}
	for _, group := range f.WithGroups() { // the groups refuse a rolling reboot while one does not run
		statuses := async.MapParallel(nodes, peer.MaxConcurrentCalls, func(node levels.NodeID) *levels.Status {
			own, _ := statusOf(ctx, group, node) // nil is an obstacle

			return own
		})
		if at := slices.Index(statuses, nil); at >= 0 {
			found.Obstacles = append(found.Obstacles, levels.NewProblem(levels.ProblemNoAnswer, fmt.Sprintf(advice.NoSurvey, nodes[at])))

			break
		}
		for i, node := range nodes {
			awaited := slices.DeleteFunc(diagnose.AwaitedChecks(statuses[i], statuses), func(name string) bool {
				return slices.ContainsFunc(group.Config().Checks, func(c config.HealthCheck) bool { return c.Name == name && c.PassesOnOne })
			})
			found.Checks[node] = append(found.Checks[node], lists.Map(awaited, func(name string) string { return checkPrefix(group) + name })...)
		}
	}

	return found
}

func (f *Feature) queryReturn(query clusterops.QueryReturn) {
	f.Tasks.Run(peer.RequestTimeout, func(ctx context.Context) tasks.Result {
		reply := clusterops.ReturnReplied{ID: query.ID}
		for _, group := range f.WithGroups() {
			verdict := diagnose.Verdict{Pending: "it does not answer"}
			if status, err := statusOf(ctx, group, query.Node); err == nil {
				verdict = diagnose.ReturnVerdict(status, lists.FilterMap(query.Checks, func(name string) (string, bool) {
					return strings.CutPrefix(name, checkPrefix(group))
				}))
			}
			if why := peer.Clean(cmp.Or(verdict.Failure, verdict.Pending)); why != "" && !reply.HasFailed {
				reply.Why = why
				reply.HasFailed = verdict.Failure != ""
				if group.Group != "" {
					reply.Why = "group " + group.Group + ": " + why
				}
			}
		}

		return func() { f.step(reply) }
	})
}
