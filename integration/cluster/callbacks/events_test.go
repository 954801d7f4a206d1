//go:build integration

package callbacks_test

import (
	"strings"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// fault is what happens in an event. PART stands for the event's part.
type fault string

const (
	switchover   fault = "switchover"
	isolation    fault = "isolation"
	powerCut     fault = "power cut"
	agentStop    fault = "stop of the agent"
	agentCrash   fault = "crash of the agent"
	agentRestart fault = "restart of the agent"
	busCrash     fault = "crash of the bus"
	busRestart   fault = "restart of the bus"
	partCrash    fault = "crash of PART"
	partOutage   fault = "crash and slow start of PART"
	partRestart  fault = "restart of PART"
)

// event is a single fault of one node, by default of the master.
type event struct {
	fault  fault
	part   string
	onVice bool
	// during is the sequence that the node runs at the fault, or empty. A call of busyPart is then open.
	during, busyPart string
}

func (e event) String() string {
	text := strings.ReplaceAll(string(e.fault), "PART", e.part)
	if e.during != "" {
		text += " during the " + e.during + " of " + e.busyPart
	}

	return text
}

// play runs the events one after the other. After each the application must become healthy without a command of cssc.
func (a *application) play(events ...event) {
	a.T.Helper()
	master, vice := a.awaitHealthy()
	for i, e := range events {
		node := master
		if e.onVice {
			node = vice
		}
		if e.fault == switchover || e.during != "" {
			a.allowSwitchover(vice)
		}
		a.Printf("event %d at %.1f: %v on %s; the master is %s", i+1, lab.Now().Seconds(), e, node.Name, master.Name)
		a.Fault("%v on %s", e, node.Name)
		if master, vice = a.playOn(node, e); a.T.Failed() {
			a.T.FailNow()
		}
	}
}

// allowSwitchover clears a promote that has failed in an earlier event. A switchover would avoid that node, as cssc(1) says.
func (a *application) allowSwitchover(vice *lab.Node) {
	a.T.Helper()
	harness.AwaitSuccess(a.T, vice, "export CSSC_GROUP="+a.group+"; cssc switchover --dry-run --to "+vice.Name+" || { cssc sequence retry promote; false; }")
}

func (a *application) playOn(node *lab.Node, e event) (master, vice *lab.Node) {
	a.T.Helper()
	limit := reportDelay
	if e.fault == isolation || e.fault == powerCut {
		limit += lease // the other nodes learn nothing until the lease ends
	}
	defer a.monitorStatus(limit)()
	release := a.enterSequence(node, e)
	repair := a.strike(node, e)
	release()
	repair()

	return a.awaitHealthy()
}

// enterSequence brings the node into the event's sequence, where it stays until release is called.
func (a *application) enterSequence(node *lab.Node, e event) (release func()) {
	a.T.Helper()
	if e.during == "" {
		return func() {}
	}
	await, release := a.hold(node, e.busyPart, e.during)
	if e.during == "init" {
		a.RequireSuccess(node, "cssc", "shutdown", "--noboot", "--yes")
		a.RequireSuccess(node, "cssc", "start", "--no-wait")
	} else {
		a.RequireSuccess(node, a.command("switchover --yes --no-wait")...)
	}
	await()

	return release
}

// strike begins the fault. repair removes the cause of a fault that does not end by itself.
func (a *application) strike(node *lab.Node, e event) (repair func()) {
	t := a.T
	t.Helper()
	afterFailover := func(repair func()) func() {
		return func() {
			a.awaitServedWithout(node)
			repair()
		}
	}
	// The logind of systemd 257 does not reconnect to the bus, and the status rightly fails for that.
	restartLogind := func() { node.Run(t, "systemctl", "restart", "systemd-logind.service") }
	switch e.fault {
	case switchover:
		a.RequireSuccess(node, a.command("switchover --yes")...)
	case isolation:
		a.Isolate(t, node)

		return afterFailover(func() {
			a.SleepLeases(1)
			a.HealNetwork()
		})
	case powerCut:
		node.PowerCut(t)

		return afterFailover(func() { node.Boot(t) })
	case agentStop:
		node.Run(t, "systemctl", "stop", "--no-block", harness.AgentUnit) // the stop waits for a running demote

		return afterFailover(func() { harness.Shell(t, node, "systemctl stop cssc-agent; systemctl start cssc-agent") })
	case agentCrash:
		harness.KillUnit(node, harness.AgentUnit)
	case agentRestart:
		node.Run(t, "systemctl", "restart", harness.AgentUnit)
	case busCrash:
		node.Signal(t, "dbus.service", "KILL")

		return restartLogind
	case busRestart:
		node.Run(t, "systemctl", "restart", "dbus.service")

		return restartLogind
	case partCrash:
		node.Signal(t, e.part, "KILL")
	case partOutage:
		_, releaseStart := a.hold(node, e.part, "start")
		_, releaseCatchUp := a.hold(node, e.part, "init")
		node.Signal(t, e.part, "KILL")

		return func() {
			for _, release := range []func(){releaseStart, releaseCatchUp} {
				a.SleepLeases(2 * float64(reportDelay) / float64(lease)) // a false green must have the time to show
				release()
			}
		}
	case partRestart:
		node.Run(t, "systemctl", "restart", e.part)
	}

	return func() {}
}
