package fence

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// Method is a group of devices that together switch a node off.
type Method struct {
	Devices []config.Fence
	// Miswired says how the devices were found not to switch their node, or is empty.
	Miswired string
}

// Key identifies what the method switches. It changes with a device's agent or options, and with the set of the devices.
func (m Method) Key() string {
	const size = 8
	sum := sha256.New()
	for _, device := range m.Devices {
		_, _ = fmt.Fprintf(sum, "%q %q %q %q\n", device.Node, device.Agent, device.Options, device.Secrets)
	}

	return hex.EncodeToString(sum.Sum(nil)[:size])
}

// Number is the key method of the entries.
func (m Method) Number() int { return m.Devices[0].Method }

func (m Method) node() levels.NodeID { return m.Devices[0].Node }

func usable(methods []Method) []Method {
	return lists.Filter(methods, func(m Method) bool { return m.Miswired == "" })
}

// Driver uses the methods of a node. Its functions must be safe for concurrent use.
type Driver struct {
	// Run runs an agent, and returns soon after ctx or the timeout of the device ends.
	Run func(ctx context.Context, request Request) Result
	// Report receives each run that was not canceled.
	Report func(step levels.FenceStep)
	// Boot asks a node for the identifier of its current boot. It returns "" if the node does not answer.
	Boot func(ctx context.Context, node levels.NodeID) string
}

// Off tries each method once, in order. It returns nil only if all devices of one method have confirmed.
func (d Driver) Off(ctx context.Context, methods []Method) error {
	var failures []string
	for _, method := range methods {
		if method.Miswired != "" { // it would confirm, and switch another machine off
			failures = append(failures, fmt.Sprintf("method %d is not used: %s", method.Number(), method.Miswired))

			continue
		}
		_, err := d.switchAll(ctx, method, levels.FenceActionOff, levels.FenceOff)
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err == nil {
			return nil
		}
		failures = append(failures, err.Error())
	}

	return cmp.Or(joinFailures(failures), errors.New("it has no [[fence]] entry"))
}

// On switches on with every method, because a failed attempt may have left any device off. It begins with the last, which
// usually supplies the power of the earlier ones.
func (d Driver) On(ctx context.Context, methods []Method) error {
	methods = usable(methods)
	if len(methods) == 0 {
		return errors.New("it has no usable [[fence]] entry")
	}
	var failures []string
	for _, method := range slices.Backward(methods) {
		if _, err := d.switchAll(ctx, method, levels.FenceActionOn, levels.FenceOn); err != nil {
			failures = append(failures, err.Error())
		}
	}

	return joinFailures(failures)
}

// Power asks all methods at once. The node is off if all devices of one method say so, and otherwise on if any device says so.
// The result is empty if neither is known.
func (d Driver) Power(ctx context.Context, methods []Method) (state levels.FenceState) {
	answers := async.MapParallel(usable(methods), len(methods), func(method Method) []levels.FenceStep {
		steps, _ := d.switchAll(ctx, method, levels.FenceActionStatus, levels.FenceOff)

		return steps
	})
	for _, steps := range answers {
		if len(steps) > 0 && !slices.ContainsFunc(steps, func(step levels.FenceStep) bool { return step.State != levels.FenceOff }) {
			return levels.FenceOff
		}
		if slices.ContainsFunc(steps, func(step levels.FenceStep) bool { return step.State == levels.FenceOn }) {
			state = levels.FenceOn
		}
	}

	return state
}

// Check asks the devices of a method for their state. It returns a text for Method.Miswired if all of them report that the
// power is off while the node runs.
func (d Driver) Check(ctx context.Context, method Method) (miswired string) {
	isOff := func() bool {
		_, err := d.switchAll(ctx, method, levels.FenceActionStatus, levels.FenceOff)

		return err == nil
	}
	if !isOff() {
		return ""
	}
	// The node may have booted since, so only a reading between two answers of one boot counts.
	if boot := d.Boot(ctx, method.node()); boot == "" || !isOff() || d.Boot(ctx, method.node()) != boot {
		return ""
	}

	return fmt.Sprintf("it reported the power as off while %s was running", method.node())
}

// switchAll runs the agents of a method in parallel. The error is nil if all devices end in the wanted state.
func (d Driver) switchAll(
	ctx context.Context, method Method, action levels.FenceAction, want levels.FenceState,
) ([]levels.FenceStep, error) {
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	steps := async.MapParallel(method.Devices, len(method.Devices), func(device config.Fence) levels.FenceStep {
		start := time.Now()
		result := d.Run(ctx, Request{Device: device, Action: action})
		step := levels.FenceStep{
			Device: device.Name(), Agent: device.Agent, Action: action, TookUSec: time.Since(start).Microseconds(),
			State: result.State, Error: result.Error, Effect: result.Effect,
		}
		if ctx.Err() == nil {
			d.Report(step)
		}

		return step
	})
	var failures []string
	for _, step := range steps {
		if step.State != want {
			failures = append(failures, fmt.Sprintf("%s (%s): %s", step.Device, step.Agent, cmp.Or(step.Error, "it is "+string(step.State))))
		}
	}

	return steps, joinFailures(failures)
}

func joinFailures(failures []string) error {
	if len(failures) == 0 {
		return nil
	}

	return errors.New(strings.Join(failures, "; "))
}
