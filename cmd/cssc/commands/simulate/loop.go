package simulate

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/internal/base/release"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// node is the simulated agent.
type node struct {
	// Backend is nil. checkMethod refuses the methods that node does not have itself.
	dbusapi.Backend

	app     *cli.App
	server  *dbusapi.Server
	timeout time.Duration

	// mu guards all below.
	mu      sync.Mutex
	machine *machine.Machine
	view    *levels.View
	wake    levels.Instant
	// queue has the events that follow from the last step, and life those that are still to come.
	queue, life []machine.Event
	service     service
	cluster     agreed.State

	// calls are the open invocations.
	calls []levels.InvocationView
	// registered has each callback that the program has ever had, and isCalled those that have got a call.
	registered []levels.Registration
	isCalled   map[callbackKey]bool
	// missed is the first callback that the machine has found out of reach.
	missed error

	startedAt, registeredAt, interruptedAt levels.Instant
	// failure is the first one.
	failure error
	isOver  bool
}

type callbackKey struct {
	component string
	position  levels.Position
}

func keyOf(r levels.Registration) callbackKey { return callbackKey{r.Component, r.Position} }

func newNode(a *cli.App, target levels.Target) *node {
	config := machine.DefaultConfig(self)
	config.Cluster = "simulation"
	timeout := cmp.Or(a.Timeout, config.Sequences[levels.Init].Timeout)
	for _, sequence := range levels.Sequences() {
		config.Sequences[sequence].Timeout = timeout
	}
	config.Sequences[levels.Promote].OnFailure = levels.PolicyHold // for the shutdown that follows a failure
	n := &node{app: a, timeout: timeout, life: lifeEvents(), service: service{target: target}, isCalled: map[callbackKey]bool{}}
	n.machine = machine.New(machine.Options{Config: config, Qualified: true})
	n.push(machine.MembersObserved{Members: map[levels.Target][]string{target: {programUnit}}})
	n.push(machine.MasterProgress{Master: peer, Term: 1, Started: true, Reached: levels.Last, Complete: true, Ready: true})

	return n
}

// serve returns when the server has its name.
func (n *node) serve(ctx context.Context, address string) (stop func(), _ error) {
	n.server = dbusapi.New(dbusapi.Options{Backend: n, Address: address, Group: n.app.Group, CheckMethod: n.checkMethod})
	n.locked(func() {})
	serving, stop := context.WithCancel(context.WithoutCancel(ctx))
	go func() { _ = n.server.Run(serving) }() // nobody else can have the name yet
	select {
	case <-n.server.Ready():
		return stop, nil
	case <-time.After(cli.CallTimeout):
		stop()

		return nil, cli.Fail(cli.Unreachable, fmt.Errorf("simulate: the private bus at %s does not answer", address))
	}
}

// locked runs the function, and then steps the events that follow from it.
func (n *node) locked(change func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	change()
	for len(n.queue) > 0 {
		event := n.queue[0]
		n.queue = n.queue[1:]
		if err := n.step(event).Err; err != nil {
			n.fail("%w", err)
			n.isOver = true
		}
	}
}

func (n *node) push(event machine.Event) { n.queue = append(n.queue, event) }

func (n *node) fail(format string, args ...any) {
	if n.failure == nil {
		n.failure = fmt.Errorf(format, args...)
	}
}

func (n *node) step(event machine.Event) machine.Result {
	result := n.machine.Step(n.app.Boot(), event)
	n.wake = result.Wake
	n.view = n.machine.View()
	n.noteRegistrations()
	n.reportCalls(event, result.Actions)
	n.publish(result.Actions)
	for _, action := range result.Actions {
		n.perform(action)
	}

	return result
}

func (n *node) noteRegistrations() {
	for _, r := range n.view.Registrations {
		if !slices.ContainsFunc(n.registered, func(other levels.Registration) bool { return keyOf(other) == keyOf(r) }) {
			n.registered = append(n.registered, r)
		}
	}
	for _, missed := range n.view.MissedCallbacks {
		n.missed = cmp.Or(n.missed, fmt.Errorf("%s at %v is not called: %s", missed.Component, missed.Position, missed.Reason))
	}
}

// reportCalls prints the calls that a step has ended.
func (n *node) reportCalls(event machine.Event, actions []machine.Action) {
	answer, _ := event.(machine.CallbackDone)
	for _, call := range n.calls {
		took := cli.DurationText(n.app.Boot().Sub(call.Started))
		reason := failureOf(&call, actions)
		isOpen := slices.ContainsFunc(n.view.Pending, func(open levels.InvocationView) bool { return open.Tag == call.Tag })
		switch {
		case reason != "":
			n.app.Say("  %s: failed after %s: %s", describeCall(&call), took, reason)
		case isOpen:
		case answer.Tag == call.Tag && answer.OK:
			n.app.Say("  %s: done in %s", describeCall(&call), took)
		default:
			n.app.Say("  %s: canceled after %s", describeCall(&call), took)
		}
	}
	n.calls = n.view.Pending
}

// failureOf returns the reason if one of the actions reports that the call has failed.
func failureOf(call *levels.InvocationView, actions []machine.Action) string {
	for _, action := range actions {
		report, _ := action.(machine.ReportFailed)
		if p := report.Participant; p.Name == call.Registration.Component && p.Position == call.Position && !isHealthReport(report) {
			return p.Reason
		}
	}

	return ""
}

func isHealthReport(report machine.ReportFailed) bool { return report.Policy == levels.PolicyInherit }

func describeCall(call *levels.InvocationView) string {
	text := fmt.Sprintf("%s at %v", call.Registration.Component, call.Position)
	if call.CatchUp {
		text += " (catch-up)"
	}

	return text
}

func (n *node) publish(notices []machine.Action) {
	status := &levels.Status{View: *n.view, Version: release.Version(), Quorate: true, Group: n.app.Group}
	status.Nodes = []levels.NodeView{
		{Node: self, State: n.view.State, Role: n.view.Role, Eligible: true, Qualified: true, Alive: true, InStep: true, Self: true},
		{Node: peer, State: levels.StateUp, Role: levels.RoleVice, Eligible: true, Qualified: true, Alive: true, InStep: true},
	}
	if n.view.Master == peer {
		status.Nodes[1].Role = levels.RoleMaster
	}
	for _, component := range slices.Sorted(maps.Keys(n.cluster.Checkpoints)) {
		saved := n.cluster.Checkpoints[component]
		view := levels.CheckpointView{Component: component, Version: saved.Version, Term: saved.Term, Size: len(saved.Data)}
		status.Checkpoints = append(status.Checkpoints, view)
	}
	n.server.Publish(status, notices)
}

func (n *node) perform(action machine.Action) {
	switch action := action.(type) {
	case machine.Invoke:
		n.isCalled[callbackKey{action.Registration.Component, action.Position}] = true
		if err := n.server.Invoke(action); err != nil {
			n.push(machine.CallbackDone{Tag: action.Tag, Client: action.Registration.Client, Message: err.Error()})
		}
	case machine.NotifyCanceled:
		n.server.NotifyCanceled(action)
	case machine.StartUnits:
		n.startUnits(action)
	case machine.StopUnits:
		n.stopUnits(action)
	case machine.ReleaseRole:
		n.push(machine.RoleChanged{Role: levels.RoleSpare, Term: n.view.Term + 1, Master: peer})
		n.push(machine.RoleReleased{})
	case machine.RequestSwitchover:
		n.push(machine.SwitchoverRefused{})
	case machine.LeaveCluster:
		n.isOver = true
	case machine.ReportSequenceStarted:
		n.app.Say("%v (%s)", action.Sequence, action.Cause)
	case machine.ReportFailed:
		n.noteFailure(action)
	default:
	}
}

func (n *node) noteFailure(report machine.ReportFailed) {
	switch p := report.Participant; {
	case isHealthReport(report):
		n.app.Say("  %s reports that it is unhealthy: %s", p.Name, p.Reason)
	case p.Kind == levels.KindCallback:
		n.fail("%s at %v has failed: %s", p.Name, p.Position, p.Reason)
	case p.Stop:
		n.fail("the program has not exited after SIGTERM: %s", p.Reason)
	default:
		n.fail("the program has not started: %s", p.Reason)
	}
}
