package operations

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/roster"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

type inhibitorsResponse struct {
	// Inhibitors name the processes that block a shutdown of the node, and why.
	Inhibitors []string `json:"inhibitors"`
	// NoSoftReboot means that systemd has no soft reboots.
	NoSoftReboot bool `json:"no_soft_reboot,omitempty"`
}

// checkInhibitors returns an error if a process holds a shutdown inhibitor and the operation would end the operating system.
// For an operation on the whole cluster it asks every node. A node that does not answer has no inhibitor.
func (f *Feature) checkInhibitors(ctx context.Context, operation machine.OperationRequested) error {
	var others []levels.NodeID
	if operation.Kind.OfCluster() {
		cluster, err := f.Roster.Fetch(ctx)
		if err != nil {
			return err
		}
		others = cluster.Others((*roster.Node).MayAnswer)
	}
	if operation.Mode == levels.ModeSoftReboot {
		if err := f.checkSoftReboot(ctx, others); err != nil {
			return fmt.Errorf("%v: %w", operation.Kind, err)
		}
	}
	endsSystem := (operation.Kind == levels.OperationShutdown || operation.Kind.OfCluster()) && operation.Mode != levels.ModeNoboot
	isForced := operation.Force && operation.Kind != levels.OperationRollingReboot // which forces no shutdown
	if !endsSystem || isForced || operation.CallbacksOnly || f.Status() == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, core.QueryTimeout)
	defer cancel()
	found, _ := f.system.Inhibitors(ctx) // without logind there are none
	own := len(found)
	for _, result := range f.inhibitors.All(ctx, others, struct{}{}) {
		for _, text := range peer.CleanList(result.Answer.Inhibitors) {
			found = append(found, text+" on "+string(result.Node))
		}
	}
	slices.Sort(found[own:])
	if len(found) == 0 {
		return nil
	}

	obstacle := levels.NewProblem(levels.ProblemInhibited,
		"a shutdown is forbidden now by "+strings.Join(found, ", ")+"; wait until that has ended", "systemd-inhibit --list")
	if operation.Kind != levels.OperationRollingReboot {
		obstacle.Text += ", or use --force"
		obstacle.Forceable = true
	}

	return fmt.Errorf("%v: %w", operation.Kind, levels.Refuse(obstacle))
}

// checkSoftReboot returns an error that names the nodes whose systemd has no soft reboots.
func (f *Feature) checkSoftReboot(ctx context.Context, others []levels.NodeID) error {
	ctx, cancel := context.WithTimeout(ctx, core.QueryTimeout)
	defer cancel()
	var without []string
	if can, err := f.system.CanSoftReboot(ctx); err == nil && !can {
		without = append(without, "this node")
	}
	for _, result := range f.inhibitors.All(ctx, others, struct{}{}) {
		if result.Answer.NoSoftReboot {
			without = append(without, string(result.Node))
		}
	}
	if len(without) == 0 {
		return nil
	}
	slices.Sort(without)

	return levels.Refuse(levels.NewProblem(levels.ProblemNoSoftReboot,
		"systemd before 254 has no soft-reboot, and runs on "+strings.Join(without, ", ")+"; reboot instead"))
}

func (f *Feature) handleInhibitors(ctx context.Context, _ levels.NodeID, _ struct{}) (inhibitorsResponse, error) {
	can, canErr := f.system.CanSoftReboot(ctx)
	found, err := f.system.Inhibitors(ctx)

	return inhibitorsResponse{Inhibitors: found, NoSoftReboot: canErr == nil && !can}, err
}
