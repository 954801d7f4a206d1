package fence

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// BootTimeout bounds the wait of a test for the node that it has switched on.
	BootTimeout  = 15 * time.Minute
	bootInterval = 500 * time.Millisecond
)

// MiswiredError says that a test has proved that a method does not switch its node, or not only that one.
type MiswiredError struct{ Evidence string }

// Error returns the evidence.
func (e *MiswiredError) Error() string { return e.Evidence }

// Test switches the node of a method off and on, and returns nil if it has then booted and none of the bystanders has. After
// any failure it switches on what is [Restorable]. survived is called when the power-off is over and has evidently not hit the caller.
func (d Driver) Test(ctx context.Context, method Method, bystanders []levels.NodeID, survived func()) error {
	node := method.node()
	others := d.boots(ctx, bystanders)
	boot := d.Boot(ctx, node)
	if boot == "" {
		return fmt.Errorf("%s does not answer, so nothing was switched", node)
	}
	steps, offErr := d.switchAll(ctx, method, levels.FenceActionOff, levels.FenceOff)
	var evidence string
	if offErr == nil && d.Boot(ctx, node) == boot {
		evidence = fmt.Sprintf("%s still ran after a confirmed power-off", node)
		if victims := changed(bystanders, others, d.boots(ctx, bystanders), true); victims != "" {
			evidence += ", and " + victims + " stopped answering"
		}
	}
	survived()
	var onErr error
	restorable, isLeftOff := Restorable([]Method{method}, steps)
	if len(restorable) > 0 {
		_, onErr = d.switchAll(ctx, restorable[0], levels.FenceActionOn, levels.FenceOn)
	}
	switch {
	case evidence != "" && onErr != nil:
		return fmt.Errorf("%w; the device is still off: %w", &MiswiredError{evidence}, onErr)
	case evidence != "":
		return &MiswiredError{evidence}
	case offErr != nil && isLeftOff:
		return fmt.Errorf(advice.TestOffUnconfirmed, offErr, node)
	case offErr != nil:
		return fmt.Errorf("the power-off was not confirmed: %w", offErr)
	case isLeftOff:
		return errors.New(LeftOffText(node))
	case onErr != nil:
		return fmt.Errorf(advice.TestOnUnconfirmed, onErr, node)
	}
	switch next := d.awaitBoot(ctx, node); next {
	case "":
		return fmt.Errorf("%s has not answered within %s of the power-on; look at its console, "+
			"and check that it boots when the power returns", node, BootTimeout)
	case boot:
		return &MiswiredError{fmt.Sprintf("%s has not rebooted after a confirmed power-off", node)}
	}
	if victims := changed(bystanders, others, d.boots(ctx, bystanders), false); victims != "" {
		return &MiswiredError{fmt.Sprintf("%s rebooted together with %s", victims, node)}
	}

	return nil
}

func (d Driver) boots(ctx context.Context, nodes []levels.NodeID) []string {
	return async.MapParallel(nodes, len(nodes), func(node levels.NodeID) string { return d.Boot(ctx, node) })
}

// changed names the nodes that have answered before and now have another boot, or with countsSilence none.
func changed(nodes []levels.NodeID, before, after []string, countsSilence bool) string {
	var names []string
	for i, node := range nodes {
		if before[i] != "" && after[i] != before[i] && (after[i] != "" || countsSilence) {
			names = append(names, string(node))
		}
	}

	return strings.Join(names, ", ")
}

// awaitBoot returns the boot in the first answer of the node, or "" if there is none in time.
func (d Driver) awaitBoot(ctx context.Context, node levels.NodeID) string {
	ctx, cancel := context.WithTimeout(ctx, BootTimeout)
	defer cancel()
	for {
		if boot := d.Boot(ctx, node); boot != "" {
			return boot
		}
		if !async.Sleep(ctx, bootInterval) {
			return ""
		}
	}
}
