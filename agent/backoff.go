package agent

import (
	"fmt"
	"time"

	"github.com/cssc-ha/cssc/agent/clusterview"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/levels"
)

// backoffText writes the texts about a promote back-off. It caches the end as a time of day, so that the text stays
// the same.
type backoffText struct {
	*common

	end  levels.Instant
	text string
}

// endText is the end of a back-off as a time of day.
func (b *backoffText) endText(backoff *levels.PromoteBackoff) string {
	if backoff.Until == 0 {
		return "until an operator says so"
	}
	if backoff.Until != b.end {
		b.end = backoff.Until
		b.text = "until " + time.Now().Add(backoff.Until.Sub(b.ports.Clock())).Format(time.TimeOnly)
	}

	return b.text
}

// reportBackoff sets the problem of a failed promote, with the commands that help.
func (b *backoffText) reportBackoff(view *levels.View) {
	backoff := view.Barred
	if backoff == nil {
		b.problems.Clear("promote")

		return
	}
	times := "once"
	if backoff.Failures != 1 {
		times = fmt.Sprintf("%d times in a row", backoff.Failures)
	}
	b.problems.Set("promote", levels.ProblemPromoteFailed,
		fmt.Sprintf("promote to %s failed %s: %s; the cluster gives this node no role %s; "+
			"fix the cause, then \"cssc sequence retry promote\" or \"cssc unlock\"",
			backoff.Role, times, clusterview.ShortReason(backoff.Reason), b.endText(backoff)),
		"cssc unlock", problems.RetryPromote)
}
