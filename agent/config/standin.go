package config

import (
	"slices"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

// CheckStandIn is the kind of a check that fails once the stand-in for keepalived has been stopped, which is how many scripts give up
// the address.
const CheckStandIn = "stand_in"

const (
	// standInTool is the only program that has a stand-in, and the key of the commands that run by its rules.
	standInTool = "keepalived"
	// standInInterval is short, because a backup follows a keepalived that stops within a second.
	standInInterval = 250 * time.Millisecond
)

// HasStandIn reports whether the stand-in replaces keepalived on this node.
func (c Config) HasStandIn() bool {
	return c.Levels.Eligible && slices.ContainsFunc(c.Checks, isStandIn)
}

func isStandIn(check HealthCheck) bool { return check.Kind == CheckStandIn }

func defaultStandIn() HealthCheck {
	return HealthCheck{Kind: CheckStandIn, Interval: standInInterval, Timeout: time.Second, Fall: 1, Rise: 1, Weight: levels.CheckMajor}
}

// checkScript reads the keys of a check that comes from keepalived.
func (r *reader) checkScript(t *table, entry *HealthCheck) {
	counts := true
	t.flag(standInTool, &entry.Keepalived)
	t.flag("counts", &counts)
	entry.IgnoresResult = !counts
	t.requireFor(entry.Kind == CheckCommand && entry.Unit == "", "a check with command and without unit", standInTool)
	t.requireFor(entry.Keepalived, "a check with keepalived = true", "counts")
	if !isStandIn(*entry) {
		return
	}
	t.requireFor(false, "other kinds of checks", "unit", "minor", "fall")
	if entry.Target != standInTool {
		t.problem(CheckStandIn, "want %q, got %.80q", standInTool, entry.Target)
	} else if slices.ContainsFunc(r.config.Checks, isStandIn) {
		t.problem(CheckStandIn, "another check has it already; remove one")
	}
}
