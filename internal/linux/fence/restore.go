package fence

import (
	"context"
	"fmt"
	"os/exec"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// effectOf tells from a confirmed power-off what it has done. wasOn is the result of a status just before.
func effectOf(ctx context.Context, agent, stdout string, wasOn bool) levels.FenceEffect {
	switch isAlreadyOff := strings.Contains(stdout, "Success: Already OFF"); {
	case !isAlreadyOff && (wasOn || strings.Contains(stdout, "Success: Powered OFF")):
		return levels.FenceSwitchedOff
	case isAmong(agent, hardwareAgents) && !isVirtualMachine(ctx):
		return levels.FenceWasOff
	default:
		return levels.FenceOffOrSuspended
	}
}

// isVirtualMachine reports whether this node is one. The boards of the other nodes are then probably emulated by a hypervisor.
func isVirtualMachine(ctx context.Context) bool {
	detects := func(kind string) bool {
		return exec.CommandContext(ctx, "systemd-detect-virt", "--quiet", kind).Run() == nil
	}

	return !detects("--container") && detects("--vm") || ctx.Err() != nil
}

// Restorable returns the methods with only those devices that may switch on after the steps of a power-off. Hypervisors call a
// suspended machine "off", and "on" resumes it with the services and mounts of a master. So a device must have stopped the machine
// itself, or switch hardware. isLeftOff reports that the node will stay off for that reason.
func Restorable(methods []Method, steps []levels.FenceStep) (restorable []Method, isLeftOff bool) {
	maySleep := slices.ContainsFunc(steps, func(step levels.FenceStep) bool { return step.Effect == levels.FenceOffOrSuspended })
	isStarted := false
	for _, method := range methods {
		method.Devices = lists.Without(method.Devices, func(device config.Fence) bool {
			at := slices.IndexFunc(steps, func(step levels.FenceStep) bool { return step.Device == device.Name() && step.Agent == device.Agent })
			isHardware := isAmong(device.Agent, hardwareAgents)
			hasStopped := at >= 0 && steps[at].Effect == levels.FenceSwitchedOff
			isSafe := hasStopped || isHardware && !maySleep
			isStarted = isStarted || hasStopped && !isHardware
			isLeftOff = isLeftOff || at >= 0 && !isSafe

			return !isSafe
		})
		if len(method.Devices) > 0 {
			restorable = append(restorable, method)
		}
	}

	return restorable, isLeftOff && !isStarted
}

// LeftOffText tells the operator how to start a node that is not [Restorable].
func LeftOffText(node levels.NodeID) string {
	return fmt.Sprintf(advice.LeftOff, node)
}
