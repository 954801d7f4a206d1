package operations

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/resync"
	"github.com/cssc-ha/cssc/agent/internal/roster"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/internal/decide/takeover"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

const (
	// takeoverTimeout bounds the request to a possible successor. It is shorter than the time for which cssc waits.
	takeoverTimeout = 5 * time.Second
	// sparesTimeout bounds the wait for the other nodes once the vice has agreed, so that a slow spare does not delay the switchover.
	sparesTimeout = 200 * time.Millisecond
	// conflictTimeout bounds the probe of the addresses, which may have to wait for arp_rate.
	conflictTimeout = time.Second
)

// takeoverRequest asks a node whether it could run the master's services.
type takeoverRequest struct {
	// Units are the units that only the master runs, with their targets.
	Units map[string]levels.Target `json:"units"`
}

type takeoverResponse struct {
	// Obstacles say what is in the way, each with what to do.
	Obstacles []string `json:"obstacles"`
	// Details are the same obstacles with their kinds. A long response omits them.
	Details []levels.Problem `json:"details,omitempty"`
	// Standing is newer than that in gossip, so a move need not wait for gossip to show a fault that both nodes have.
	Standing levels.Standing `json:"standing,omitzero"`
}

// askSuccessors asks the nodes that could take over from this master what is in the way.
func (f *Feature) askSuccessors(ctx context.Context, operation machine.OperationRequested) (map[levels.NodeID]takeover.Evidence, error) {
	status := f.Status()
	kind := operation.Kind
	movesRole := kind == levels.OperationSwitchover || kind == levels.OperationDisqualify || kind == levels.OperationShutdown ||
		kind == levels.OperationRollingReboot
	isOfAllNodes := operation.KeepVoting || operation.AwaitsStandbys
	if !movesRole || operation.Force || operation.CallbacksOnly || isOfAllNodes || status == nil || status.Role != levels.RoleMaster {
		return nil, nil
	}
	cluster, err := f.Roster.Fetch(ctx)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, takeoverTimeout)
	defer cancel()
	units := masterUnits(status)
	var requests sync.WaitGroup
	var broken map[string]string
	requests.Go(func() { broken, _ = f.Units.Port.Unstartable(ctx, slices.Sorted(maps.Keys(units))) })
	var conflicts []levels.Problem
	requests.Go(func() { conflicts = f.findConflicts(ctx, status) })
	type reply struct {
		node      levels.NodeID
		obstacles []levels.Problem
	}
	replies := make(chan reply)
	asking, stop := context.WithCancel(ctx)
	defer stop()
	asked := cluster.Others(func(node *roster.Node) bool {
		return node.MayAnswer() && node.Eligible && (operation.To == "" || operation.To == node.Node)
	})
	for _, node := range asked {
		requests.Go(func() { replies <- reply{node, f.askTakeover(asking, cluster.Find(node), operation.By, units)} })
	}
	answers := map[levels.NodeID]takeover.Evidence{}
	for range asked {
		if r := <-replies; len(r.obstacles) > 0 {
			answers[r.node] = takeover.Evidence{Answer: r.obstacles}
		} else if r.node == status.Vice {
			time.AfterFunc(sparesTimeout, stop)
		}
	}
	requests.Wait()
	for _, node := range asked {
		answers[node] = takeover.Evidence{Answer: slices.Concat(answers[node].Answer, conflicts), Broken: broken}
	}

	return answers, nil
}

// findConflicts looks for another machine that answers for an address of this master. A successor would refuse to add that address, so a
// switchover would end the service. A master that clients do not reach skips the probe, because no answer could arrive.
func (f *Feature) findConflicts(ctx context.Context, status *levels.Status) []levels.Problem {
	request := core.ProbeRequest(f.Config())
	if f.prober == nil || len(request.Addresses) == 0 || status.Recovery.Standing.Handicap.IsUnreachable() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, conflictTimeout)
	defer cancel()
	result := f.prober.Probe(ctx, request)
	if !result.IsConflict || !result.IsHeld {
		return nil
	}
	obstacle := problems.Of(advice.SuccessorMeetsConflict, result.User)
	obstacle.Forceable = true

	return []levels.Problem{obstacle}
}

func (f *Feature) askTakeover(ctx context.Context, node *roster.Node, by string, units map[string]levels.Target) []levels.Problem {
	answer, err := f.takeover.Call(ctx, node.Node, takeoverRequest{Units: units})
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) {
		obstacle := levels.NewProblem(levels.ProblemNoAnswer,
			"it has not answered whether it can run the master's services; repeat the command, or use --force")
		obstacle.Forceable = true

		return []levels.Problem{obstacle}
	}
	if by == levels.ByFailedMember && answer.Standing.IsWorseThan(node.Gossip.Standing) {
		return []levels.Problem{levels.NewProblem(levels.ProblemNodeUnfit, "it has just noticed a fault of its own")}
	}
	if errors.Is(err, levels.ErrUnreachable) { // it could not fetch the cluster state with the permit, so the voters would refuse it
		obstacle := problems.Of(advice.SuccessorPortClosed)
		obstacle.Forceable = true

		return []levels.Problem{obstacle}
	}
	if len(answer.Details) == 0 {
		answer.Details = lists.Map(peer.CleanList(answer.Obstacles), func(text string) levels.Problem {
			return levels.NewProblem(levels.ProblemOther, text)
		})
	}

	return peer.CleanProblems(answer.Details)
}

// masterUnits returns the units that only a master runs and that have not failed here. It does not ask PID 1, because a
// switchover waits for the answer.
func masterUnits(status *levels.Status) map[string]levels.Target {
	units := map[string]levels.Target{}
	for _, member := range status.Members {
		_, known := units[member.Unit]
		works := member.Outcome != levels.OutcomeFailed && member.Outcome != levels.OutcomeSkipped
		if member.Target.Group == levels.RoleMaster.String() && !known && works {
			units[member.Unit] = member.Target
		}
	}

	return units
}

// handleTakeover compares the units of the master with those of this node.
func (f *Feature) handleTakeover(ctx context.Context, _ levels.NodeID, request takeoverRequest) (takeoverResponse, error) {
	members, err := f.Units.Port.Members(ctx)
	if err != nil {
		return takeoverResponse{}, err
	}
	here := resync.MemberUnits(members)
	asked := slices.Sorted(maps.Keys(request.Units))
	broken, err := f.Units.Port.Unstartable(ctx, asked)
	if err != nil {
		return takeoverResponse{}, err
	}
	var list []levels.Problem
	for _, unit := range asked {
		_, isMember := slices.BinarySearch(here, unit)
		switch target := request.Units[unit]; {
		case broken[unit] != "":
			list = append(list, levels.NewProblem(levels.ProblemUnitUnstartable, unit+" cannot be started there: "+broken[unit]).WithUnit(unit))
		case !isMember && strings.HasPrefix(unit, names.UnitPrefix) && names.JoinCommand(unit) != "":
			list = append(list, problems.Of(advice.SuccessorNotJoined, unit, names.JoinCommand(unit)).WithUnit(unit))
		case !isMember && target.Plain:
			list = append(list, problems.Of(advice.SuccessorLacksUnit, unit, shell.Quote(unit), target.Group).WithUnit(unit))
		case !isMember:
			list = append(list, problems.Of(advice.SuccessorLacksLevel, unit, shell.Quote(unit), target.Group, target.Level).WithUnit(unit))
		}
	}
	if s := f.Status(); s != nil && s.FailedPromote != nil && s.Barred == nil && s.FailedPromote.Role == levels.RoleMaster &&
		s.FailedPromote.Reason != levels.ReasonResets {
		list = append(list, problems.Of(advice.SuccessorFailedBefore, s.FailedPromote.Reason))
	}

	return tasks.Get(ctx, f.Tasks, func() takeoverResponse {
		return newTakeoverResponse(append(list, f.Facts.TakenPorts...), f.View.Recovery.Standing)
	})
}

// newTakeoverResponse omits the details if they make the response too long, because the master takes an error for consent.
func newTakeoverResponse(obstacles []levels.Problem, standing levels.Standing) takeoverResponse {
	answer := takeoverResponse{Obstacles: append([]string{}, levels.ProblemTexts(obstacles)...), Details: obstacles, Standing: standing}
	if document, err := json.Marshal(answer); err != nil || len(document) > peer.ResponseLimit {
		answer.Details = nil
	}

	return answer
}
