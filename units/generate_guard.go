package units

import (
	"fmt"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
)

const (
	guardDropIn      = "50-cssc.conf"
	guardAgentDropIn = "50-cssc-guard.conf"
	// watchdogParts divides the lease to get the guard's watchdog timeout. If guard and agent are stopped together, a new guard
	// reads the lease before it ends, unless it is shorter than 1.6 s: systemd notices a timeout up to shortestWatchdog late,
	// and needs another 0.3 s for the restart.
	watchdogParts    = 3
	shortestWatchdog = 250 * time.Millisecond
	// abortParts does the same for the time that the guard has after its watchdog timeout. After a pause of the machine it then
	// kills the members, for which it needs some milliseconds.
	abortParts    = 16
	shortestAbort = 50 * time.Millisecond
)

// GenerateGuard renders the drop-ins for a node that may hold the given lease. The agent's unit
// wants the guard. At shutdown the guard stops after all members of the master's targets. The keys
// are paths as in [Generated].
func GenerateGuard(ranges LevelRanges, installed *Installed, lease time.Duration) map[string]string {
	targets, members := installed.masterUnits(ranges.targetSpecs())
	unit := names.UnitOf(installed.group, names.GuardUnit)
	var guard strings.Builder
	guard.WriteString(madeFromConfig + ": watchdog for the lease, and order at shutdown.\n[Unit]\n")
	guard.WriteString("Wants=" + orderTarget(unit) + "\n")
	fmt.Fprintf(&guard, "[Service]\nWatchdogSec=%dms\nTimeoutAbortSec=%dms\n",
		max(lease/watchdogParts, shortestWatchdog).Milliseconds(), max(lease/abortParts, shortestAbort).Milliseconds())

	return map[string]string{
		orderTarget(unit):          renderOrderTarget(unit, append(installed.loaded(targets), lists.Filter(members, mayKill)...)),
		unit + ".d/" + guardDropIn: guard.String(),
		names.AgentUnit + ".d/" + guardAgentDropIn: madeFromConfig +
			": this node may become master of a larger cluster.\n[Unit]\nWants=" + unit + "\nAfter=" + unit + "\n",
	}
}
