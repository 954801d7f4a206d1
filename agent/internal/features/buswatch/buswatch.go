// Package buswatch keeps a node from a role while its agent cannot start units or call programs, because the system bus or systemd does
// not answer. It probes both after each sign of such a fault, and before an elected node starts the role: a promote that has begun could
// not be undone without them, so no other node could take over.
package buswatch

import (
	"context"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/resync"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/decide/mastership"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

const (
	// probeTimeout bounds a probe, which repeats its calls after retryDelay.
	probeTimeout = 5 * time.Second
	retryDelay   = 200 * time.Millisecond
	// maxFailures probes in a row outlast a restart of the bus and a daemon-reexec. A machine that was frozen fails only one.
	maxFailures = 2
)

// The other nodes show these texts, because cssc does not work on this one. Each has at most levels.MaxGossipProblem bytes.
const (
	noBus     = "has no system bus; run there: systemctl restart dbus"
	noSystemd = "gets no answer from systemd; run there: systemctl daemon-reexec"
)

// Bus is the connection over which the agent calls programs.
type Bus interface {
	Alive(ctx context.Context, clients []levels.ClientID) (map[levels.ClientID]bool, error)
}

type feature struct {
	*host.Host

	bus              Bus
	isDue, isProbing bool
	// failures counts the probes that have failed in a row, and cause is the problem that the last one has found.
	failures int
	cause    levels.Problem
	// answeredTerm is the term in which the last successful probe began.
	answeredTerm levels.Term
}

// Add adds the feature.
func Add(h *host.Host, bus Bus) {
	f := &feature{Host: h, bus: bus, isDue: true} // without a bus, a new agent begins no resync
	h.Add(host.Hooks{Follow: f.follow, Hold: f.hold, Stepped: f.noteLoss, Resync: f.joinResync})
}

func (f *feature) noteLoss(request *core.Request, _ core.Response) {
	_, isLost := request.Event.(machine.BusLost)
	f.isDue = f.isDue || isLost
}

// joinResync notices a bus that hangs, and so closes no connection.
func (f *feature) joinResync(query *resync.Query) host.Resync {
	return host.Resync{Apply: func() { f.isDue = f.isDue || query.Err != nil }}
}

func (f *feature) awaitsAnswer() bool {
	return f.Role.IsElected() && f.answeredTerm != f.Role.Decision().Term
}

// hold leaves a master its role: its services run without the bus, and it could not stop them for a successor.
func (f *feature) hold() (hold mastership.Hold) {
	switch {
	case f.failures >= maxFailures:
		hold = mastership.Hold{
			Blocks: mastership.Start | mastership.Stand, Keeps: mastership.KeepsMaster, Yields: mastership.YieldsNow, Problem: f.cause,
		}
		if f.Election.Machine.IsPaused() && !f.Role.IsElected() {
			hold.Keeps = mastership.KeepsMasterOrVice
		}
	case f.awaitsAnswer():
		hold = mastership.Hold{Blocks: mastership.Start, Wait: "first checks that systemd answers"}
	}

	return hold
}

func (f *feature) follow(levels.Instant) {
	if f.isProbing || !f.isDue && f.failures == 0 && !f.awaitsAnswer() {
		return
	}
	f.isDue = false
	f.isProbing = true
	term := f.Role.Decision().Term
	f.Tasks.Run(probeTimeout, func(ctx context.Context) tasks.Result {
		cause := f.probe(ctx)
		for cause != "" && async.Sleep(ctx, retryDelay) {
			cause = f.probe(ctx)
		}

		return func() { f.apply(term, cause) }
	})
}

// probe uses the connection for the programs, and the one for the units. It says what fails, or returns "".
func (f *feature) probe(ctx context.Context) string {
	if _, err := f.bus.Alive(ctx, nil); err != nil {
		return noBus
	}
	if _, err := f.Units.Port.Unstartable(ctx, []string{names.AgentUnit}); err != nil {
		return noSystemd
	}

	return ""
}

func (f *feature) apply(term levels.Term, cause string) {
	f.isProbing = false
	if cause == "" {
		f.failures = 0
		f.answeredTerm = term

		return
	}
	f.failures++
	f.cause = levels.NewProblem(levels.ProblemSystemdFailed, cause)
}
