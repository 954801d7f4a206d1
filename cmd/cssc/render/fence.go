package render

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// ReadFenceAttempts returns the newest attempts of all nodes first; limit 0 means all.
func ReadFenceAttempts(ctx context.Context, a *cli.App, status *levels.Status, limit int) (all []levels.FenceAttempt, _ []cli.MissingNode) {
	answers, missing := cli.Collect(ctx, a, diagnose.Agents(status),
		func(ctx context.Context, agent *cli.Agent, node levels.NodeID) ([]levels.FenceAttempt, error) {
			return agent.FenceHistory(ctx, string(node), limit)
		})
	for _, one := range answers {
		all = append(all, one.Value...)
	}
	slices.SortStableFunc(all, func(x, y levels.FenceAttempt) int { return AttemptStart(y).Compare(AttemptStart(x)) })
	if limit > 0 {
		all = lists.Head(all, limit)
	}

	return all, missing
}

// AttemptStart returns the zero time if the attempt has no valid start.
func AttemptStart(attempt levels.FenceAttempt) time.Time {
	return cli.Record{StartedAt: attempt.StartedAt}.Begin()
}

// AttemptTitle returns a text such as "off n1".
func AttemptTitle(attempt levels.FenceAttempt) string {
	return cli.Printable(fmt.Sprintf("%s %s", attempt.Action, attempt.Target))
}

// AttemptDuration returns "" if the attempt has not ended.
func AttemptDuration(attempt levels.FenceAttempt) string {
	if attempt.TookUSec == 0 {
		return ""
	}

	return cli.DurationText(time.Duration(attempt.TookUSec) * time.Microsecond)
}
