//go:build integration

package node_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// installServices adds services on four levels, and callbacks of shut.
func installServices(n *harness.Node) {
	n.InstallCallback("naming", "init:1", "shut:0", "shut:last")
	n.InstallMember("a1", "cssc-init-1.target")
	n.InstallMember("b1", "cssc-init-1.target")
	n.InstallMember("a4", "cssc-init-4.target")
	n.InstallMember("z", "cssc-init-last.target")
	n.InstallOneshot("farewell", "cssc-shut-1.target")
}

// requireReverseStop fails unless the services of installServices stopped from the highest level down.
func requireReverseStop(n *harness.Node) {
	n.T.Helper()
	for _, member := range []string{"a1", "b1"} { // both are of one level, in any order
		n.RequireOrder(
			harness.Group("z stopping"), harness.Group("z stop"),
			harness.Group("a4 stopping"), harness.Group("a4 stop"),
			harness.Group(member+" stopping"), harness.Group(member+" stop"),
			harness.Group("naming terminated"),
		)
	}
}

// extent is the part of shut that a shutdown runs.
type extent int

const (
	// The members of shut start, and callbacks are invoked level by level, with the stops in between.
	fullShut extent = iota
	// The shutdown bypasses logind: callbacks are invoked first, then systemd stops all services.
	callbacksOnly
	// No callback is invoked.
	stopsOnly
)

// TestShutdownStopsInReverseOrder requests a shutdown by each possible command. Services stop in reverse
// order, also the unit of another generator. The callbacks of shut are invoked, the node ends in the requested mode, and a
// rebooted node completes init. The commands alternate between the suites.
func TestShutdownStopsInReverseOrder(t *testing.T) {
	t.Parallel()
	shutDownByEachCommand(t, 0)
}

// shutDownByEachCommand runs the first command on the suite with this index, and each further one on the next suite.
func shutDownByEachCommand(t *testing.T, firstSuite int) {
	t.Helper()
	deadAgent := "systemctl kill -s KILL cssc-agent; systemctl --no-block start reboot.target"
	doors := []struct {
		name    string
		command []string
		exit    lab.Exit
		extent  extent
	}{
		{"cssc shutdown", []string{"cssc", "shutdown", "--yes", "--no-wait"}, lab.Rebooted, fullShut},
		{"cssc shutdown poweroff", []string{"cssc", "shutdown", "--poweroff", "--yes", "--no-wait"}, lab.PoweredOff, fullShut},
		{"cssc shutdown halt", []string{"cssc", "shutdown", "--halt", "--yes", "--no-wait"}, lab.PoweredOff, fullShut},
		{"reboot", []string{"reboot"}, lab.Rebooted, fullShut},
		{"poweroff", []string{"systemctl", "poweroff"}, lab.PoweredOff, fullShut},
		{"reboot target", []string{"systemctl", "--no-block", "start", "reboot.target"}, lab.Rebooted, callbacksOnly},
		{"ctrl-alt-del", []string{"kill", "-INT", "1"}, lab.Rebooted, callbacksOnly},
		{"dead agent", []string{"sh", "-c", deadAgent}, lab.Rebooted, stopsOnly},
	}
	for i, door := range doors {
		t.Run(door.name, func(t *testing.T) {
			t.Parallel()
			suite := lab.Suites()[(firstSuite+i)%len(lab.Suites())]
			harness.RunOnSuite(t, lab.NodeConfig{Suite: suite}, func(t *testing.T, n *harness.Node) {
				n.Install(t)
				installServices(n)
				n.InstallGenerated("container", "cssc-init-2.target")
				n.BootUp()
				lab.Eventually(t, harness.UpLimit, n.Suite+": the order of the generated unit", func() error {
					if order := n.Run(t, "systemctl", "show", "-P", "After", "container.service"); !strings.Contains(order, "cssc-init-1.target") {
						return errors.New("After=" + order)
					}

					return nil
				})
				n.ClearServiceLog()
				n.End(door.command...)
				if got := n.WaitExit(t); got != door.exit {
					t.Fatalf("%v: the node %v, want %v; story: %q", door.command, got, door.exit, n.ServiceLog())
				}
				requireReverseStop(n)
				n.RequireOrder(harness.Group("a4 stop"), harness.Group("container stopping"), harness.Group("container stop"), harness.Group("a1 stopping"))
				if door.name == "reboot" && suite == lab.Bullseye { // before systemd 251 it bypasses logind
					door.extent = callbacksOnly
				}
				requireShutCalls(n, door.extent)
				if door.exit == lab.Rebooted {
					n.ClearServiceLog()
					n.BootUp()
					n.RequireOrder(harness.Group("a1 start", "b1 start"), harness.Group("a4 start"), harness.Group("z start"))
				}
			})
		})
	}
}

// requireShutCalls fails unless the callbacks and the member of shut ran as expected.
func requireShutCalls(n *harness.Node, reach extent) {
	n.T.Helper()
	switch reach {
	case fullShut:
		n.RequireOrder(harness.Group("naming end shut:0"), harness.Group("z stopping"), harness.Group("farewell start"), harness.Group("a4 stopping"))
		n.RequireOrder(harness.Group("a1 stop", "b1 stop"), harness.Group("naming end shut:last"), harness.Group("naming terminated"))
	case callbacksOnly:
		n.RequireOrder(harness.Group("naming end shut:0"), harness.Group("naming end shut:last"), harness.Group("z stopping"))
		n.RequireNever("farewell start")
	case stopsOnly:
		n.RequireNever("farewell start")
	}
}

// TestNobootStopsTheServicesAndStartBringsThemBack checks that the node itself runs all the time. One service belongs to
// no level and only registers a callback. Then the test cancels a reboot while a service stops, which has the same result.
// Before systemd 257 such a reboot cannot be canceled.
func TestNobootStopsTheServicesAndStartBringsThemBack(t *testing.T) {
	t.Parallel()
	harness.RunOnEachSuite(t, func(t *testing.T, n *harness.Node) {
		installServices(n)
		n.InstallMemberWith("slow", "cssc-init-2.target", "ExecStop=/bin/sh -c 'while test -e /run/wait; do sleep 0.1; done'")
		n.InstallUnit("plain.service", "[Unit]\nAfter=dbus.service\n[Service]\nType=notify\nExecStart=/usr/bin/probe serve "+harness.StoryFile+
			" plain init:2\n[Install]\nWantedBy=multi-user.target\n")
		n.BootUp()
		n.WaitServiceLog("plain registered")
		n.ClearServiceLog()
		n.Run(t, "cssc", "shutdown", "--noboot", "--yes")
		n.Await("State", "down")
		requireReverseStop(n)
		if !n.Running() || n.Active("a1.service") || n.Active("cssc-init-0.target") {
			t.Fatalf("after noboot: running %v, a1 active %v, level 0 active %v; want true, false, false",
				n.Running(), n.Active("a1.service"), n.Active("cssc-init-0.target"))
		}
		n.ClearServiceLog()
		n.Run(t, "cssc", "start")
		n.Await("State", "up")
		n.RequireOrder(harness.Group("naming registered"), harness.Group("naming end init:1", "a1 start", "b1 start"), harness.Group("plain end init:2"), harness.Group("a4 start"), harness.Group("z start"))
		if n.Suite == "bookworm" {
			return
		}
		n.WriteFile(t, "/run/wait", "")
		n.End("reboot")
		n.WaitServiceLog("slow stop")
		n.Run(t, "shutdown", "-c")
		n.Run(t, "rm", "/run/wait")
		n.Await("State", "down")
		n.Run(t, "systemctl", "restart", "cssc-agent.service")
		if status := n.Run(t, "cssc", "status"); !strings.Contains(status, "canceled its shutdown") {
			t.Errorf("status after a canceled shutdown:\n%s", status)
		}
		n.Run(t, "cssc", "start")
		n.Await("State", "up")
	})
}

// TestStandaloneKeepsTheNextBootOutOfTheClusterOnce checks that one boot runs without agent and members, and
// that the boot after it is complete again. A soft reboot then restarts all services. systemd 252 has none.
func TestStandaloneKeepsTheNextBootOutOfTheClusterOnce(t *testing.T) {
	t.Parallel()
	harness.RunOnEachSuite(t, func(t *testing.T, n *harness.Node) {
		installServices(n)
		n.BootUp()
		n.ClearServiceLog()
		n.End("cssc", "shutdown", "--standalone", "--yes", "--no-wait")
		if got := n.WaitExit(t); got != lab.Rebooted {
			t.Fatalf("the node %v, want %v", got, lab.Rebooted)
		}
		requireReverseStop(n)
		n.ClearServiceLog()
		n.Boot(t)
		if n.Active("cssc-agent.service") || n.Active("a1.service") {
			t.Fatal("the stand-alone boot has the agent or its members")
		}
		if output, _, err := n.Exec("cssc", "status"); err != nil || !strings.Contains(output, "as requested with cssc shutdown --standalone") {
			t.Fatalf("cssc status in the stand-alone boot: %v, %s; want that it was requested", err, output)
		}
		if story := n.ServiceLog(); len(story) != 0 {
			t.Fatalf("the stand-alone boot has a story: %q", story)
		}
		n.Reboot(t)
		n.Await("State", "up")
		n.RequireOrder(harness.Group("a1 start", "b1 start"), harness.Group("a4 start"), harness.Group("z start"))
		if n.Suite == lab.Bookworm {
			output, code, err := n.Exec("cssc", "shutdown", "--soft-reboot", "--yes")
			if err != nil || code == 0 || !strings.Contains(output, "has no soft-reboot") {
				t.Errorf("soft-reboot: got %d, %v:\n%s\nwant a refusal", code, err, output)
			}

			return
		}
		n.ClearServiceLog()
		started := n.Run(t, "systemctl", "show", "-P", "ActiveEnterTimestampMonotonic", "sysinit.target")
		n.End("cssc", "shutdown", "--soft-reboot", "--yes", "--no-wait")
		n.WaitServiceLog("z start")
		n.Await("State", "up")
		requireReverseStop(n)
		n.RequireOrder(harness.Group("a1 stop"), harness.Group("a1 start"), harness.Group("z start"))
		if after := n.Run(t, "systemctl", "show", "-P", "ActiveEnterTimestampMonotonic", "sysinit.target"); after == started {
			t.Errorf("sysinit.target is active since %s before and after a soft reboot", after)
		}
	})
}

// TestAgentRestartKeepsServices checks that services run on while the agent is stopped.
func TestAgentRestartKeepsServices(t *testing.T) {
	t.Parallel()
	harness.RunOnEachSuite(t, func(t *testing.T, n *harness.Node) {
		installServices(n)
		n.BootUp()
		n.ClearServiceLog()
		before := n.MainPID(harness.AgentUnit)
		n.Run(t, "systemctl", "restart", "cssc-agent.service")
		n.Await("State", "up")
		n.Run(t, "systemctl", "stop", "cssc-agent.service")
		n.Run(t, "systemctl", "start", "cssc-agent.service")
		n.Await("State", "up")
		if after := n.MainPID(harness.AgentUnit); after == before {
			t.Fatalf("the agent's process is still %s", after)
		}
		if story := n.ServiceLog(); len(story) != 0 {
			t.Fatalf("restarts of the agent made a story: %q", story)
		}
		n.End("reboot")
		n.WaitExit(t)
		requireReverseStop(n)
	})
}
