package replicated

import (
	"context"
	"errors"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

// Report is what the agent shows of this node.
type Report struct {
	// Problem, unless empty, makes the node unfit.
	Problem  string
	Replicas []levels.ReplicaReport
}

// Publish passes on the newest report until ctx ends: once a second, and at once after a signal on changed.
func (a *Agent) Publish(ctx context.Context, newest func() Report, changed <-chan struct{}) {
	ticker := time.NewTicker(refreshInterval)
	defer ticker.Stop()
	for reported := ""; ; {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		case <-changed:
		}
		r := newest()
		var problem error
		if r.Problem != "" {
			problem = errors.New(r.Problem)
		}
		if r.Problem != reported && a.client.ReportHealth(ctx, a.service.Component, problem) == nil {
			reported = r.Problem
		}
		_ = a.client.ReportReplicas(ctx, a.service.Component, r.Replicas...) // the next report replaces it
	}
}

// WithdrawReport deletes the last report, which would otherwise outlast the service. It also works after the end of ctx.
func (a *Agent) WithdrawReport(ctx context.Context, limit time.Duration) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), limit)
	defer cancel()
	_ = a.client.ReportReplicas(ctx, a.service.Component) // else it expires
}
