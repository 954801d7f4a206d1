package checks

import (
	"cmp"
	"fmt"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/internal/linux/freespace"
	"github.com/cssc-ha/cssc/levels"
)

// logind checks that logind allows enough time for a shutdown.
func logind(f Facts) []Result {
	if why := cmp.Or(f.Host.Window.Why, f.Config.Why); why != "" {
		return []Result{skip("InhibitDelayMaxSec= of logind", why)}
	}
	for _, problem := range config.Verify(f.Config.Value, f.Host.Window.Value, 0) {
		if problem.Key == "InhibitDelayMaxSec" {
			const do = "find the setting: grep -r InhibitDelayMaxSec /etc/systemd /run/systemd /usr/lib/systemd"

			return []Result{fail("logind would cut a plain reboot short: "+problem.Text, do).withKind(levels.ProblemLogindDelayShort)}
		}
	}

	results := []Result{pass("logind allows %v for a shutdown, which may take %v",
		f.Host.Window.Value, f.Config.Value.Shutdown.Timeout+f.Config.Value.Shutdown.Margin)}
	for _, holder := range f.Host.Delayers { // no warning, because unattended-upgrades always holds one, and releases it at once
		results = append(results, note("a shutdown without --force waits up to %v for the inhibitor of %s", f.Host.Window.Value, holder))
	}
	for _, holder := range f.Host.Blockers {
		results = append(results, note("a shutdown without --force is refused for the inhibitor of %s", holder))
	}

	return results
}

// unitGraph reports the findings of cssc verify about the unit dependencies.
func unitGraph(f Facts) []Result {
	var results []Result
	if !f.Host.Targets {
		do := []string{"systemctl daemon-reload; then: journalctl -b -t cssc-generator"}
		if f.Host.SELinux {
			do = append(do, "SELinux may deny generators that it does not know: ausearch -m avc -c cssc-generator",
				"to allow it: semanage permissive -a systemd_generic_generator_t; systemctl daemon-reload")
		}
		results = append(results, fail("the targets of the levels are missing: cssc-generator has not written them", do...))
	}
	for _, text := range f.Units {
		results = append(results, warn(text, "details: cssc verify"))
	}
	if len(results) == 0 {
		results = append(results, pass("members are started by their level only, and no ordering contradicts the levels"))
	}
	for _, text := range f.UnitNotes {
		results = append(results, note("%s", text))
	}

	return results
}

// guard checks that the guard runs if this node needs it, and reports self_fence.
func guard(f Facts) []Result {
	unit := names.UnitOf(f.Group, names.GuardUnit)
	switch {
	case f.Config.Value.ClusterOfOne():
		return []Result{pass("a cluster of one needs no guard")}
	case !f.Config.Value.Levels.Eligible:
		return []Result{pass("this node never holds a role and needs no guard")}
	case !f.Host.GuardActive.ok():
		return []Result{skip("the guard", f.Host.GuardActive.Why)}
	case f.Host.GuardActive.Value != "active":
		return []Result{fail(fmt.Sprintf("%s is %s: if the agent hangs, the master's services are not stopped when the lease ends",
			unit, f.Host.GuardActive.Value),
			"systemctl daemon-reload; systemctl start "+shell.Quote(unit), "details: systemctl status "+shell.Quote(unit))}
	}
	results := []Result{pass("%s is running", unit)}
	switch watchdog := f.Host.GuardWatchdog; {
	case !watchdog.ok():
		results = append(results, skip("the guard's own watchdog", watchdog.Why))
	case watchdog.Value == 0 || watchdog.Value > f.Config.Value.Mastership.Lease:
		results = append(results, warn(fmt.Sprintf("the guard's watchdog (%v) does not match the lease of %v",
			watchdog.Value, f.Config.Value.Mastership.Lease),
			"regenerate it: systemctl daemon-reload; systemctl restart "+shell.Quote(unit)))
	}
	if f.Config.Value.Mastership.SelfFence != "reboot" {
		results = append(results, pass("self_fence is off: services that survive SIGKILL are reported, and the node stays up"))
	} else {
		results = append(results, pass("self_fence reboots the node if its services survive SIGKILL"))
	}

	return results
}

// watchdog checks that systemd monitors the agent and that a hardware watchdog monitors PID 1.
func watchdog(f Facts) []Result {
	var results []Result
	switch agent := f.Host.AgentWatchdog; {
	case !agent.ok():
		results = append(results, skip("the agent's watchdog", agent.Why))
	case agent.Value == 0:
		results = append(results, warn("systemd does not detect a hung agent (WatchdogSec= of "+names.AgentUnit+" is off)",
			"systemctl revert "+names.AgentUnit))
	default:
		results = append(results, pass("systemd monitors the agent (%v)", agent.Value))
	}
	switch hardware := f.Host.HardwareWatchdog; {
	case hasGuardWatchdog(f):
		results = append(results, guardWatchdog(f)...)
	case !hardware.ok():
		results = append(results, skip("the hardware watchdog", hardware.Why))
	case hardware.Value > 0:
		results = append(results, pass("a hardware watchdog monitors PID 1 (%v)", hardware.Value))
	case f.Config.ok() && !f.Config.Value.ClusterOfOne() && f.Config.Value.Levels.Eligible:
		results = append(results, warn("no hardware watchdog is set: nothing resets this node if its kernel or PID 1 hangs",
			"if there is a watchdog device: set RuntimeWatchdogSec=20 in /etc/systemd/system.conf.d/watchdog.conf, then systemctl daemon-reexec"))
	default:
		results = append(results, pass("no hardware watchdog is set; this node does not need one"))
	}

	return results
}

// bus checks that the D-Bus policy and the polkit actions are installed.
func bus(f Facts) []Result {
	results := []Result{pass("the bus policy is installed")}
	if !f.Host.BusPolicy {
		results[0] = fail("the bus policy org.cssc.Agent1.conf is not installed: the agent cannot own its bus name, or any user could",
			"reinstall the package, then run: systemctl reload dbus")
	}
	switch {
	case !f.Host.Polkit.ok():
		return append(results, skip("polkit", f.Host.Polkit.Why))
	case !f.Host.Polkit.Value:
		return append(results, pass("polkit is not installed: only root may control the cluster"))
	case !f.Host.PolkitActions:
		return append(results, warn("polkit does not know the actions of cssc: only root may control the cluster",
			"reinstall the package; it contains /usr/share/polkit-1/actions/org.cssc.agent1.policy"))
	default:
		return append(results, pass("polkit decides who besides root may control the cluster"))
	}
}

const (
	mib = 1 << 20
	// Below lowFreeBytes, the check warns.
	lowFreeBytes = 64 * mib
)

// state checks for damaged state files and for free space.
func state(f Facts) []Result {
	var results []Result
	for _, file := range f.Host.Damaged {
		results = append(results, warn("a damaged state file was set aside: "+file, advice.DamagedStateFile))
	}
	for _, place := range []struct {
		path  string
		space Fact[freespace.Space]
	}{{names.StateDir, f.Host.StateSpace}, {names.RunDir, f.Host.RunSpace}} {
		space := place.space.Value
		switch {
		case !place.space.ok():
			results = append(results, skip("the free space of "+place.path, place.space.Why))
		case space.IsFull():
			results = append(results, fail(fmt.Sprintf("%s is full: %d MiB and %d inodes are left; the agent cannot save new state",
				place.path, space.FreeBytes/mib, space.FreeInodes), "free up space on that file system: df -h "+shell.Quote(place.path)))
		case space.FreeBytes < lowFreeBytes:
			results = append(results, warn(fmt.Sprintf("%s is nearly full: %d MiB are left", place.path, space.FreeBytes/mib),
				"free up space on that file system: df -h "+shell.Quote(place.path)))
		}
	}
	if len(results) == 0 {
		results = []Result{pass("%d MiB are free in /var/lib/cssc", f.Host.StateSpace.Value.FreeBytes/mib)}
	}
	if f.Host.IsStateHidden {
		results = append(results, skip("damaged state files", "only root can list /var/lib/cssc"))
	}

	return results
}

// journal checks that the journal survives a reboot.
func journal(f Facts) []Result {
	if !f.Host.PersistentJournal {
		return []Result{warn("the journal is not persistent: its messages are lost at every reboot",
			"mkdir -p /var/log/journal; systemctl restart systemd-journald")}
	}

	return []Result{pass("the journal is persistent")}
}

// Gossip packets have up to gossipSize bytes; headers are those of IPv6 and UDP.
const (
	gossipSize = 1400
	headers    = 48
)

// network checks that gossip packets fit the MTU.
func network(f Facts) []Result {
	switch {
	case f.Config.Value.ClusterOfOne():
		return []Result{pass("a cluster of one sends no messages")}
	case !f.Host.MTU.ok():
		return []Result{skip("the MTU", f.Host.MTU.Why)}
	case f.Host.MTU.Value < gossipSize+headers:
		return []Result{warn(fmt.Sprintf("MTU %d: gossip packets of up to %d bytes are fragmented, and some firewalls drop fragments",
			f.Host.MTU.Value, gossipSize), fmt.Sprintf("raise the MTU to at least %d on the whole path", gossipSize+headers))}
	default:
		return []Result{pass("gossip packets fit the MTU of the interface (%d)", f.Host.MTU.Value)}
	}
}

// maxClockOffset is the offset of system clocks above which the journals of two nodes are hard to
// compare.
const maxClockOffset = time.Second

// clock compares the system clocks, which matter for logs only, and the rates of the lease clocks,
// which matter for safety.
func clock(f Facts) []Result {
	var results []Result
	switch synchronized := f.Host.Synchronized; {
	case !synchronized.ok():
		results = append(results, skip("clock synchronization", synchronized.Why))
	case !synchronized.Value:
		results = append(results, warn("the system clock is not synchronized; journals and certificates need it, leases do not",
			"timedatectl set-ntp true, or run chrony"))
	default:
		results = append(results, pass("the system clock is synchronized"))
	}
	for _, other := range f.Others {
		if other.Why == "" {
			results = append(results, clockOf(f, other)...)
		}
	}

	return results
}

func clockOf(f Facts, other Other) []Result {
	if !other.Clock.ok() {
		return []Result{skip("the clocks of "+string(other.Node), other.Clock.Why)}
	}
	c := other.Clock.Value
	rate := max(c.Rate, -c.Rate)
	var results []Result
	if allowed := f.Config.Value.Mastership.ClockErrorPermille; f.Config.ok() && rate-c.RateError > float64(allowed) {
		results = append(results, fail(
			fmt.Sprintf("the lease clock of %s differs by %.1f permille from this node's, more than clock_error_permille (%d): "+
				"leases are not safe", other.Node, c.Rate, allowed),
			"fix the clock source on one of the two nodes: cat /sys/devices/system/clocksource/clocksource0/current_clocksource",
			"until then, lock one of them: cssc lock "+string(other.Node)))
	}
	if c.Ahead.Abs()-c.Error > maxClockOffset {
		word := "ahead of"
		if c.Ahead < 0 {
			word = "behind"
		}
		results = append(results, warn(
			fmt.Sprintf("the system clock of %s is %v %s this node's", other.Node, c.Ahead.Abs().Round(time.Millisecond), word),
			"on the node with the wrong time: timedatectl; leases are not affected"))
	}
	if f.Config.ok() && c.RateError > float64(f.Config.Value.Mastership.ClockErrorPermille) {
		results = append(results, skip("the lease clock of "+string(other.Node),
			fmt.Sprintf("its responses were too slow to measure differences below %.1f permille", c.RateError)))
	}
	if len(results) == 0 {
		results = append(results, pass("%s: system clock within %v, lease clock within %.1f permille", other.Node,
			(c.Ahead.Abs()+c.Error).Round(time.Millisecond), rate+c.RateError))
	}

	return results
}
