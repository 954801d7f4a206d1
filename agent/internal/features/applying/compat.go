package applying

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/register"
	"github.com/cssc-ha/cssc/agent/internal/voting"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/levels"
)

// The cluster has no state while a node runs version 0.1 or 0.2. An apply then can only remove such nodes.

func (f *Feature) registerOldMethods() {
	spec := peer.Spec{Name: "remove-voters", Access: peer.Needs(config.RemoteApply), Timeout: peer.RequestTimeout}
	f.calls.removeOld = peer.Register(f.Peers, spec, f.removeVoters)
	for _, name := range []string{"apply", "stage-configuration", "install-configuration"} {
		peer.Register(f.Peers, peer.Spec{Name: name, Access: peer.Members()}, refuseOldApply)
	}
}

// refuseOldApply answers the requests of an apply on a node of version 0.2.
func refuseOldApply(_ context.Context, from levels.NodeID, _ json.RawMessage) (struct{}, error) {
	return struct{}{}, upgradeFirst(string(from))
}

func upgradeFirst(nodes string) error {
	return fmt.Errorf(advice.UpgradeOrCopy, levels.ErrRefused, register.OldNodesError(nodes))
}

func (r *run) removeOldNodes(ctx context.Context, old []levels.NodeID) error {
	_, err := r.calls.removeOld.Call(ctx, cmp.Or(levels.NodeID(r.cluster.Election.Master), r.Self()), removeRequest{old})

	return err
}

// checkOldNodes refuses while the upgrade waits for a node that the file does not remove.
func (r *run) checkOldNodes(old []levels.NodeID) error {
	if slices.ContainsFunc(old, func(node levels.NodeID) bool { return !slices.Contains(r.removed, node) }) {
		return upgradeFirst(problems.Names(old))
	}

	return nil
}

// removeRequest asks the master to take the votes of nodes that were never upgraded, so that the cluster can have a state.
type removeRequest struct {
	Nodes []levels.NodeID `json:"nodes"`
}

func (f *Feature) removeVoters(ctx context.Context, _ levels.NodeID, request removeRequest) (struct{}, error) {
	return struct{}{}, f.Tasks.Try(ctx, func() error {
		if slices.ContainsFunc(request.Nodes, f.Roster.IsHeard) {
			return fmt.Errorf("%w: the master can still reach %s; stop the agent there", levels.ErrRefused, problems.Names(request.Nodes))
		}

		return voting.ToLevelsError(f.Election.RemoveVoters(request.Nodes))
	})
}

// knowsNoWitness reports whether an agent of that version cannot load a file with a [[witness]]. Earlier releases may call themselves 0.0,
// or by their commit.
func knowsNoWitness(version, own string) bool {
	var major, minor int
	_, _ = fmt.Sscanf(strings.TrimPrefix(version, "v"), "%d.%d", &major, &minor) // minor stays 0 without a number

	return version != "" && version != own && (!strings.Contains(version, ".") || major == 0 && minor < 4)
}

// refusesEveryResource recognizes the answer of version 0.4 to a resource without data in an available pair. Its advice to add a witness
// would mislead.
func refusesEveryResource(err error) bool {
	return err != nil && strings.Contains(err.Error(), "so it cannot protect the resource ")
}

var unknownResourceRole = regexp.MustCompile(`resource\[\d+\]\.role: unknown value "all"`)

// refusesResourceOfAllNodes recognizes the answer of an earlier release to role = "all", which reads like a typo in the file.
func refusesResourceOfAllNodes(err error) bool {
	return err != nil && unknownResourceRole.MatchString(err.Error())
}

// refusesGroups recognizes the answer of an earlier release to a [[group]].
func refusesGroups(err error) bool {
	return err != nil && strings.Contains(err.Error(), "group: unknown key")
}
