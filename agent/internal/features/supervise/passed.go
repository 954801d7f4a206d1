package supervise

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"slices"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/levels"
)

// A check that has never passed may be wrong, so the recovery ignores it. The cluster state lists the checks that have passed on any
// node, because a new master cannot know that otherwise.

// digestOf identifies what a check asks, but not how often.
func digestOf(check config.HealthCheck) string {
	check.Name = ""
	check.Interval = 0
	check.Fall = 0
	check.Rise = 0
	check.StartPeriod = 0
	check.Wait = false
	check.PassesOnOne = false
	text, _ := json.Marshal(check) // the type has no value that JSON lacks
	sum := sha256.Sum256(text)

	return hex.EncodeToString(sum[:4])
}

// needsNoRecord reports whether the check has no target that an operator could mistype.
func needsNoRecord(check *trackedCheck) bool {
	return slices.Contains([]string{config.CheckLink, config.CheckPort, config.CheckStandIn}, check.order.Check.Kind)
}

// isRecorded reports whether the cluster state knows that the check has passed, or need not know.
func (p *checkPart) isRecorded(check *trackedCheck) bool {
	return needsNoRecord(check) || slices.Contains(p.Register.Stored().PassedChecks, check.digest)
}

// notePassed lets a check that is newly known to be right begin again, unless it passes: its unit may still have time to start.
func (p *checkPart) notePassed(check *trackedCheck) {
	isPassing := check.result.State == levels.CheckPassing
	if check.order.HasPassed || !isPassing && !p.isRecorded(check) {
		return
	}
	check.order.HasPassed = true
	if !isPassing && check.order.Check.Unit != "" {
		check.order.ID = 0
		check.result.State = ""
	}
}

func (p *checkPart) recordDeadline() levels.Instant {
	isNew := func(check *trackedCheck) bool {
		return check.result.State == levels.CheckPassing && !p.isRecorded(check)
	}

	return p.writer.Deadline(p.Register.Exists() && p.View.MasterReady && slices.ContainsFunc(p.tracked, isNew))
}

// recordPassed adds the checks that pass here to the cluster state.
func (p *checkPart) recordPassed(now levels.Instant) {
	if now < p.recordDeadline() {
		return
	}
	digests := lists.FilterMap(p.tracked, func(c *trackedCheck) (string, bool) { return c.digest, c.order.HasPassed && !needsNoRecord(c) })
	p.writer.Write(func(next *agreed.State) error { return next.AddPassedChecks(digests) })
}
