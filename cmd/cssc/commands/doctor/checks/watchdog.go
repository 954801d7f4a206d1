package checks

import (
	"fmt"
	"slices"

	"github.com/cssc-ha/cssc/levels"
)

// WatchdogDevice describes the configured hardware watchdog, as far as that is possible without opening it.
type WatchdogDevice struct {
	Exists bool
	// Identity is the name that its driver gives, or "" if sysfs lacks it.
	Identity string
	// CannotStop is the driver's option nowayout.
	CannotStop bool
}

// softdogIdentity is the identity of the kernel's softdog.
const softdogIdentity = "Software Watchdog"

// hasGuardWatchdog reports whether the guard of this node is to hold a hardware watchdog.
func hasGuardWatchdog(f Facts) bool {
	c := f.Config.Value

	return f.Config.ok() && c.Mastership.Watchdog != "" && c.Levels.Eligible && !c.ClusterOfOne()
}

// guardWatchdog checks the hardware watchdog of the guard, and says what it cannot prove.
func guardWatchdog(f Facts) []Result {
	settings := f.Config.Value.Mastership
	device := f.Watchdog
	results := []Result{watchdogState(f)}
	if !device.Exists {
		return results
	}
	if f.Host.Virtualization != "" {
		results = append(results, warn(fmt.Sprintf("this node is virtual (%s), and a virtual watchdog pauses with its machine: "+
			"a master that is paused, suspended or migrated is not reset, and may write again when it resumes", f.Host.Virtualization),
			"fence this node through its hypervisor with a [[fence]] entry, and remove watchdog; see cssc-safety(7)"))
	}
	if device.Identity == softdogIdentity {
		results = append(results, warn(settings.Watchdog+" is softdog, a timer of the kernel: it cannot reset a node whose kernel hangs, "+
			"so such a master may write again after the next one has started",
			"load the driver of the hardware watchdog and name that device, or use a [[fence]] entry"))
	}
	if device.CannotStop {
		results = append(results, warn(settings.Watchdog+" cannot be stopped (nowayout): whatever its role, "+
			"this node is reset up to 10 minutes after cssc-guard.service has stopped", "load the driver with nowayout=0, then reboot"))
	}
	if !settings.RequireStopped && f.Agent.Value.Holder == nil {
		results = append(results, warn("the watchdog resets a stuck master, but the next master does not wait for that",
			"set require_stopped = true in [mastership]"))
	}

	return results
}

// watchdogState takes the guard's verdict from the agent, because opening the device would start it.
func watchdogState(f Facts) Result {
	path := f.Config.Value.Mastership.Watchdog
	problems := f.Agent.Value.Attention
	at := slices.IndexFunc(problems, func(p levels.Problem) bool { return p.Kind == levels.ProblemWatchdogFailed })
	switch {
	case at >= 0:
		return fail(problems[at].Text, "see HARDWARE WATCHDOG in cssc-guard(8)").withKind(levels.ProblemWatchdogFailed)
	case !f.Watchdog.Exists:
		return fail("the hardware watchdog "+path+" does not exist", "load its driver, or name another device; to list them: ls /dev/watchdog*")
	case !f.Agent.ok():
		return skip("the hardware watchdog", NoAgent)
	case f.Watchdog.Identity != "":
		path += " (" + f.Watchdog.Identity + ")"
	}

	return pass("the guard arms the hardware watchdog %s while this node is master", path)
}
