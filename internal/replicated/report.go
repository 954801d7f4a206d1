package replicated

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

// repeatInterval separates equal reports on replicas, which expire, and which an agent forgets when it restarts.
const repeatInterval = 5 * time.Second

// Report is what the agent shows of this node.
type Report struct {
	// Problem, unless empty, makes the node unfit.
	Problem  string
	Replicas []levels.ReplicaReport
	Standby  levels.StandbyReport
	// SetAside is only shown. The status has the first levels.MaxSetAside entries, the old ones last.
	SetAside []levels.SetAside
}

// Publish passes on the newest report until ctx ends: at once, after each signal on changed, and otherwise once a second.
func (a *Agent) Publish(ctx context.Context, newest func() Report, changed <-chan struct{}) {
	var (
		sent            []levels.ReplicaReport
		aside           []levels.SetAside
		sentAt, asideAt time.Time
	)
	for reported := ""; ctx.Err() == nil; {
		r := newest()
		a.reportStandby(ctx, r.Standby)
		var problem error
		if r.Problem != "" {
			problem = errors.New(a.service.Group.Advise(r.Problem))
		}
		if r.Problem != reported && a.client.ReportHealth(ctx, a.service.Component, problem) == nil {
			reported = r.Problem
		}
		isDue := !slices.Equal(r.Replicas, sent) || time.Since(sentAt) >= repeatInterval
		if isDue && a.client.ReportReplicas(ctx, a.service.Component, r.Replicas...) == nil {
			sent = r.Replicas
			sentAt = time.Now()
		}
		isDue = !slices.Equal(r.SetAside, aside) || len(aside) > 0 && time.Since(asideAt) >= repeatInterval
		if isDue && a.client.ReportSetAside(ctx, a.service.Component, r.SetAside...) == nil {
			aside = r.SetAside
			asideAt = time.Now()
		}
		select {
		case <-ctx.Done():
		case <-changed:
		case <-time.After(refreshInterval):
		}
	}
}

// WithdrawReport deletes the last report, which would otherwise outlast the service. It also works after the end of ctx.
func (a *Agent) WithdrawReport(ctx context.Context, limit time.Duration) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), limit)
	defer cancel()
	a.reportStandby(ctx, levels.StandbyReport{})
	_ = a.client.ReportReplicas(ctx, a.service.Component) // else it expires
	_ = a.client.ReportSetAside(ctx, a.service.Component)
}

func (a *Agent) reportStandby(ctx context.Context, report levels.StandbyReport) {
	if a.service.HasReaders {
		_ = a.client.ReportStandby(ctx, a.service.Component, report) // else the last one expires
	}
}
