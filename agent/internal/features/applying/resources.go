package applying

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// maxValidateTime bounds the checks of the resources on one node. The validator sets the limit that fits their number.
const maxValidateTime = 5 * time.Minute

// validateRequest asks a node whether it can run the resources of a file.
type validateRequest struct {
	File []byte `json:"file"`
}

type validateResponse struct {
	Warnings []string `json:"warnings"`
}

// resourceWarnings checks the resources and fence devices of a file on every eligible node, and returns lines for the plan. They do not
// prevent the apply: an agent may miss something that a lower level provides.
func (f *Feature) resourceWarnings(ctx context.Context, next *config.Config, file []byte) []string {
	if len(next.Merged().Resources)+len(next.Fences) == 0 {
		return nil
	}
	eligible := core.NodeNames(next.Nodes, func(node config.Node) bool { return node.Eligible })
	if next.ClusterOfOne() {
		eligible = []levels.NodeID{next.Levels.Node}
	}
	nodesOf := map[string][]levels.NodeID{}
	validate := func(node levels.NodeID) []string { return f.validateOn(ctx, node, file) }
	for i, warnings := range async.MapParallel(eligible, peer.MaxConcurrentCalls, validate) {
		for _, text := range warnings {
			nodesOf[text] = append(nodesOf[text], eligible[i])
		}
	}
	var lines []string
	for _, text := range slices.Sorted(maps.Keys(nodesOf)) {
		slices.Sort(nodesOf[text])
		lines = append(lines, fmt.Sprintf("%s%s: %s", levels.PlanWarning, problems.Names(nodesOf[text]), text))
	}

	return peer.CleanLines(lines)
}

// validateOn returns the warnings of one node. A check that did not run is a warning, too.
func (f *Feature) validateOn(ctx context.Context, node levels.NodeID, file []byte) []string {
	if f.Roster.CheckPresence(ctx, node) != nil {
		return []string{notValidated("the node is not reachable")}
	}
	answer, err := f.calls.validate.Call(ctx, node, validateRequest{file})
	if err != nil {
		return []string{notValidated(err.Error())}
	}

	return answer.Warnings
}

func notValidated(why string) string {
	return "resources and fence devices not validated: " + why + advice.VerifyAfterApply
}

// handleValidate returns the warnings about the resources and fence devices of a file on this node.
func (f *Feature) handleValidate(ctx context.Context, _ levels.NodeID, request validateRequest) (validateResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, peer.WorkTime(ctx, maxValidateTime))
	defer cancel()
	f.LogRun(ctx, "validation of resources", "digest", config.SharedDigest(string(request.File)))
	next, err := f.installer.CheckFile(ctx, string(request.File))
	var found []config.Problem
	if err == nil && len(next.Merged().Resources) > 0 {
		found, err = f.ports.Files.ValidateResources(ctx, next.Merged(), changedResources(f.Config(), &next))
	}
	warnings := lists.FilterMap(slices.Concat(next.Warnings, found), func(warning config.Problem) (string, bool) {
		return warning.String(), strings.HasPrefix(warning.Key, "resource") || strings.HasPrefix(warning.Key, "fenc") // fence, fencing
	})
	if err != nil {
		warnings = append(warnings, notValidated(err.Error()))
	}

	return validateResponse{Warnings: peer.CleanList(warnings)}, nil
}

// changedResources returns the names of the resources that are new or different in next.
func changedResources(now, next *config.Config) []string {
	return lists.FilterMap(next.Merged().Resources, func(r config.Resource) (string, bool) {
		return r.Name, !slices.ContainsFunc(now.Merged().Resources, func(old config.Resource) bool { return reflect.DeepEqual(old, r) })
	})
}

// checkResourceRoles refuses to move a resource to the other role. The nodes load a file independently, so one would start
// the resource before the other has stopped it.
func checkResourceRoles(now, next *config.Config) error {
	for _, r := range next.Merged().Resources {
		moves := func(old config.Resource) bool { return old.Name == r.Name && old.Target.Group != r.Target.Group }
		if !now.ClusterOfOne() && slices.ContainsFunc(now.Merged().Resources, moves) {
			return fmt.Errorf("%w: resource %s changes its role to %s, so two nodes could run it at once; "+
				"remove it with one apply, wait until it has stopped, and add it with the next", levels.ErrRefused, r.Name, r.Role())
		}
	}

	return nil
}
