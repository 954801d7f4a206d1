package setup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// portTimeout limits the wait for the master's first TCP connection. The master reports a closed port sooner.
const portTimeout = 15 * time.Second

// AwaitVerdict waits until the members reach this node, it has its vote, and its services have started.
func (su *Setup) AwaitVerdict(ctx context.Context) (*levels.Status, error) {
	const notAdmitted = "this node can reach the cluster, but no master has admitted it"
	hasMaster := func(status *levels.Status) bool { return status.Master != "" }
	if _, err := su.awaitStatus(ctx, JoinTimeout, "a master", notAdmitted, hasMaster); err != nil {
		return nil, err
	}
	if err := su.awaitPort(ctx); err != nil {
		return nil, err
	}
	if _, err := su.awaitStatus(ctx, JoinTimeout, "the vote of this node", notAdmitted, isAdmitted); err != nil {
		return nil, err
	}
	status, err := su.awaitStatus(ctx, servicesTimeout, "the services of this node",
		"this node is a member, but its services have not started", cli.IsSettled)
	if err != nil {
		return nil, err
	}
	if cause := startFailure(status); cause != "" {
		return nil, cli.Fail(cli.Attention, fmt.Errorf("%s is a member, but %s", status.Node, cause), "details: cssc explain")
	}

	return status, nil
}

// awaitPort waits for a TCP connection of a member. The node stays in the cluster without one, because it may have a vote by then.
func (su *Setup) awaitPort(ctx context.Context) error {
	hasVerdict := func(status *levels.Status) bool {
		return status.Master != "" && !status.PortUnconfirmed || ownView(status).PortClosed
	}
	status, err := su.awaitStatus(ctx, portTimeout, "a TCP connection from a member",
		"no member has connected to this node", hasVerdict)
	isOverdue := status != nil && status.PortUnconfirmed && errors.Is(err, errNotReached) && ctx.Err() == nil
	if !isOverdue && (err != nil || !ownView(status).PortClosed) {
		return err
	}
	address := ownView(status).Address

	return cli.Fail(cli.Attention, fmt.Errorf("the members cannot reach this node: TCP connections to %s fail", address),
		diagnose.OpenPortAdvice("on this node", address), "the join then completes by itself; check it with: cssc status --check")
}

func ownView(status *levels.Status) levels.NodeView {
	return diagnose.FindNode(status.Nodes, status.Node)
}

// isAdmitted reports whether the node has its vote, or is to get none. An even number of votes is a step of a change, in which the loss of
// the master leaves no majority.
func isAdmitted(status *levels.Status) bool {
	self := ownView(status)

	return status.Master != "" && (!self.Vote && !self.VotePending || self.Vote && status.Votes%2 == 1 || status.Voters >= election.MaxVoters)
}

// startFailure says why the services of a settled node have not all started, or is empty.
func startFailure(status *levels.Status) string {
	if diagnose.IsHeld(status) {
		return "the start of its services is held: " + status.Run.Reason
	}
	if i := slices.IndexFunc(status.Faults, func(fault levels.Fault) bool { return fault.Kind == levels.FaultUnit }); i >= 0 {
		return status.Faults[i].Name + " has failed: " + status.Faults[i].Text
	}

	return ""
}
