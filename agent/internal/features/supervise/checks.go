package supervise

import (
	"cmp"
	"context"
	"reflect"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/checker"
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/register"
	"github.com/cssc-ha/cssc/agent/internal/resync"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/wire/checkwire"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

const (
	// maxCheckerDelay bounds the delay between two starts of a checker that fails again and again.
	maxCheckerDelay = 5 * time.Second
	// maxCheckMessages bounds the journal messages about one check within checkMessageWindow.
	maxCheckMessages   = 10
	checkMessageWindow = time.Minute
)

// checkPart tells cssc-check which checks must run, and tells the machine their states.
type checkPart struct {
	*feature

	// source is the configuration that tracked is made from.
	source  *config.Config
	tracked []*trackedCheck
	lastID  uint64
	// ordered are the IDs of the last request.
	ordered []uint64
	// requests has capacity 1 and holds the newest request that the task has not taken. disconnect ends the task. Both are nil
	// without a task.
	requests   chan checkwire.Request
	disconnect context.CancelFunc
	// observed and health are those of the last event. isObserved reports that this process has sent one.
	observed   []levels.CheckView
	health     levels.NodeHealth
	isObserved bool
	writer     *register.Keeper
	// resumedAt is the end of the last pause, and doubtEnd the next time at which a failure counts again. Each can be 0.
	resumedAt, doubtEnd levels.Instant

	isStandInStopped, hasCheckerFailed bool
}

// trackedCheck is a check of the active configuration.
type trackedCheck struct {
	// order has the ID 0 while the check must not run.
	order  checkwire.Order
	result checkwire.Result
	// target is what the status shows as the target.
	target string
	digest string
	// isResting means that an operator restarts the unit, so that only IsNotServing counts of the result.
	isResting bool
	// comparedOutput is that of the result from before the last resync that has read the unit.
	comparedOutput string
	// failsAt is when compareSilence fails the check, or 0.
	failsAt levels.Instant
	// hasLoggedFailure reports that the last change for the journal was to failing.
	hasLoggedFailure bool
	// messages counts the journal messages since windowStart.
	messages    int
	windowStart levels.Instant
}

// follow brings the checker and the machine in line with the configuration and with the units that must run.
func (p *checkPart) follow(now levels.Instant) {
	if p.dial == nil || p.Units.Members == nil {
		return
	}
	if c := p.Config(); c != p.source {
		p.track(c)
	}
	var ids []uint64
	for _, check := range p.tracked {
		p.compareSilence(now, check)
		p.notePassed(check)
		p.updateOrder(check)
		if check.order.ID != 0 {
			ids = append(ids, check.order.ID)
		}
	}
	// The checker also runs beside idle checks, so that a takeover does not wait for it and its failure is known before.
	p.connect(len(ids) > 0 || len(p.tracked) > 0 && p.source.Levels.Eligible && checker.IsInService(p.Units))
	if !slices.Equal(ids, p.ordered) {
		p.ordered = ids
		p.sendRequest()
	}
	p.noteStandIn()
	p.publish(now)
	p.recordPassed(now)
}

// track replaces the checks. One that has not changed keeps its state, also through a restart of the agent.
func (p *checkPart) track(c *config.Config) {
	before := p.tracked
	isFirst := p.source == nil
	p.source = c
	p.tracked = nil
	if isFirst {
		p.observed = p.View.Checks
		p.health = p.View.NodeHealth
	}
	for _, check := range c.NodeChecks() {
		next := &trackedCheck{order: checkwire.Order{Check: check}, target: check.PublicTarget(), digest: digestOf(check)}
		if i := slices.IndexFunc(before, func(old *trackedCheck) bool { return reflect.DeepEqual(old.order.Check, check) }); i >= 0 {
			next = before[i]
		}
		if i := slices.IndexFunc(p.observed, func(old levels.CheckView) bool { return old.Name == check.Name }); i >= 0 && isFirst {
			old := p.observed[i]
			next.result = checkwire.Result{
				State: old.State, Output: old.Output, Failure: old.Failure, SinceStart: old.SinceStart, Untested: old.Untested,
				IsOccupied: old.IsOccupied, StopTime: old.StopTime,
			}
			next.order.HasPassed = old.State == levels.CheckFailing && !old.NeverPassed
			next.hasLoggedFailure = next.result.State == levels.CheckFailing
			if check.Kind == config.CheckStandIn && old.State == levels.CheckPassing { // it may have been stopped while no agent ran
				next.result = checkwire.Result{State: levels.CheckUnknown}
			}
		}
		p.tracked = append(p.tracked, next)
	}
}

// updateOrder gives a check a new ID each time that it begins to run, so that earlier results do not count.
func (p *checkPart) updateOrder(check *trackedCheck) {
	isMember, mustRun := checker.MustRun(p.Units, check.order.Check, p.source)
	settings := &p.source.Levels
	unit := check.order.Check.Unit
	hasStartPeriod := settings.Recovery.Checks[check.order.Check.Name].HasStartPeriod
	isCompared := mustRun && !hasStartPeriod && p.Levels.RunsOnAllNodes(unit)
	if isResting := isMember && (unit == p.Facts.Restarting || p.Levels.IsEnding(unit)); isResting != check.isResting {
		check.isResting = isResting
		check.order.ID = 0
		check.result = checkwire.Result{}
	}
	switch {
	case !mustRun, check.isResting && !isCompared:
		check.order.ID = 0
		check.result = checkwire.Result{State: levels.CheckIdle}
	case check.order.ID == 0 || check.order.IsMember != isMember || check.order.IsCompared != isCompared:
		p.lastID++
		check.order.ID = p.lastID
		check.comparedOutput = ""
		check.order.IsMember = isMember
		check.order.IsCompared = isCompared
		check.order.StartTimeout = 0
		if !hasStartPeriod {
			check.order.StartTimeout = p.Levels.StartTimeout(unit)
		}
		if check.result.State == levels.CheckIdle || check.result.State == "" {
			check.result = checkwire.Result{State: levels.CheckUnknown}
		}
	}
}

func (p *checkPart) request() (request checkwire.Request) {
	for _, check := range p.tracked {
		if order := check.order; order.ID != 0 {
			order.State = check.result.State
			order.Output = check.result.Output
			order.Failure = check.result.Failure
			order.SinceStart = check.result.SinceStart
			order.IsOccupied = check.result.IsOccupied
			order.StopTime = check.result.StopTime
			request.Orders = append(request.Orders, order)
		}
	}

	return request
}

func (p *checkPart) sendRequest() {
	if p.requests == nil {
		return
	}
	select {
	case <-p.requests:
	default:
	}
	p.requests <- p.request() // only the loop sends, so there is room
}

// connect starts or ends the task that talks to the checker.
func (p *checkPart) connect(isNeeded bool) {
	switch {
	case isNeeded && p.requests == nil:
		ctx, cancel := context.WithCancel(p.Tasks.Context())
		requests := make(chan checkwire.Request, 1)
		p.requests = requests
		p.disconnect = cancel
		p.Tasks.Go(func(context.Context) { p.keepConnected(ctx, requests) })
	case !isNeeded && p.requests != nil:
		p.disconnect()
		p.requests = nil
		p.disconnect = nil
		p.hasCheckerFailed = false
		p.Problems.Clear("checker")
	}
}

// keepConnected is the task. It starts the checker again after each failure, for as long as it takes.
func (p *checkPart) keepConnected(ctx context.Context, requests chan checkwire.Request) {
	session := checker.Session{Requests: requests, Observe: func(results []checkwire.Result, err error) {
		p.Tasks.Send(ctx, func() {
			if p.requests == requests {
				p.applyReport(results, err)
			}
		})
	}}
	for delay := checker.RetryDelay; ; delay = min(2*delay, maxCheckerDelay) {
		began := time.Now()
		conn, err := checker.Connect(ctx, p.dial, p.Units)
		if err == nil {
			first, _ := tasks.Get(ctx, p.Tasks, p.request)
			err = session.Run(ctx, conn, first)
		}
		if time.Since(began) > 2*maxCheckerDelay {
			delay = checker.RetryDelay
		}
		session.Observe(nil, err)
		if !async.Sleep(ctx, delay) {
			return
		}
	}
}

// applyReport records the results of the checker, or that it has failed. The next batch passes them on.
func (p *checkPart) applyReport(results []checkwire.Result, failure error) {
	p.hasCheckerFailed = failure != nil
	p.Problems.PutIf(p.hasCheckerFailed, "checker", problems.Of(advice.CheckerFailed, checkwire.Service, failure))
	for _, check := range p.tracked {
		i := slices.IndexFunc(results, func(result checkwire.Result) bool { return result.ID == check.order.ID })
		switch {
		case check.order.ID == 0:
		case failure != nil:
			check.result.State = levels.CheckUnknown
			check.result.Output = checkwire.Service + " does not answer"
			check.result.Failures = 0
			check.result.Failure = ""
			check.result.SinceStart = false
			check.result.IsOccupied = false
			check.result.StopTime = 0
			check.result.IsNotServing = false
		case i >= 0 && check.isResting:
			check.result = checkwire.Result{State: levels.CheckIdle, IsNotServing: results[i].IsNotServing}
		case i >= 0:
			isNew := results[i].Output != check.result.Output
			check.result = results[i]
			if isNew && check.awaitsResync() {
				p.Resync.Request()
			}
		}
	}
}

// awaitsResync reports that only the checker has seen that a member is not active. It may have exited, or be waiting for its socket. The
// reason is withheld until the agent has looked too, because a command takes an idle check with a reason for a verdict.
func (c *trackedCheck) awaitsResync() bool {
	return c.order.IsMember && c.result.State == levels.CheckIdle && c.result.Output != c.comparedOutput
}

func (p *checkPart) joinResync(query *resync.Query) host.Resync {
	outputs := map[uint64]string{}
	for _, check := range p.tracked {
		outputs[check.order.ID] = check.result.Output
	}

	return host.Resync{Apply: func() {
		for _, check := range p.tracked {
			if query.Err == nil && len(query.Observed) > 0 && query.Tasks == p.Units.Begun {
				check.comparedOutput = outputs[check.order.ID]
			}
		}
	}}
}

// publish sends the states to the machine if they have changed.
func (p *checkPart) publish(now levels.Instant) {
	views := make([]levels.CheckView, len(p.tracked))
	for i, tracked := range p.tracked {
		check := tracked.order.Check
		result := tracked.result
		if tracked.awaitsResync() {
			result.Output = ""
		}
		views[i] = levels.CheckView{
			Name: check.Name, Kind: check.Kind, Target: cmp.Or(result.Interface, tracked.target), Unit: check.Unit,
			State: result.State, Failures: result.Failures, Output: result.Output, Failure: result.Failure, Untested: result.Untested,
			SinceStart: result.SinceStart, NeverPassed: result.State == levels.CheckFailing && !tracked.order.HasPassed, Weight: check.Weight,
			PeerLost: result.PeerLost && result.State == levels.CheckPassing, IsOccupied: result.IsOccupied, StopTime: result.StopTime,
			HasBacklog: result.HasBacklog && result.Failure == levels.CheckBusy, IsNotServing: result.IsNotServing,
			AnswersWrongly: result.AnswersWrongly,
		}
	}
	node := p.ofOtherGroups()
	views = slices.Concat(views, node.Checks, p.clients.faults(), p.spaceFaults())
	p.doubtAfterPause(now, views)
	if slices.Equal(views, p.observed) && reflect.DeepEqual(node.NodeHealth, p.health) && (p.isObserved || len(views) == 0) {
		return
	}
	for i, view := range views[:len(p.tracked)] {
		p.logChange(now, p.tracked[i], view)
	}
	p.observed = views
	p.health = node.NodeHealth
	p.isObserved = true
	p.pushBeforePause(machine.ChecksObserved{Checks: slices.Clone(views), NodeHealth: node.NodeHealth})
}

// ofOtherGroups returns what this group must know of the others on its node.
func (p *checkPart) ofOtherGroups() (node machine.ChecksObserved) {
	if p.Group != "" {
		return *cmp.Or(p.Family.Health.Load(), &node)
	}
	for _, m := range p.Family.Members() {
		if status := m.Status(); status != nil && status.Role == levels.RoleMaster && len(p.source.OfNode.Units) > 0 {
			node.NodeHealth.HasClients = true
		}
	}

	return node
}

// spaceFaults returns a failing check for a standby whose /run is full, since addresses and services may not start there. It is minor,
// because after the loss of the master a try is better than none. What the master runs has started already.
func (p *checkPart) spaceFaults() []levels.CheckView {
	if !p.Disk.IsRunFull() || !p.source.Levels.Eligible || p.View.Role == levels.RoleMaster {
		return nil
	}

	return []levels.CheckView{{
		Name: "space:/run", Kind: "space", Target: "/run", State: levels.CheckFailing, Weight: levels.CheckMinor,
		Output: "/run is full, so services may not start; free some space",
	}}
}

// logChange logs that a check has begun to fail or passes again.
func (p *checkPart) logChange(now levels.Instant, check *trackedCheck, view levels.CheckView) {
	isFailing := view.State == levels.CheckFailing
	if isFailing == check.hasLoggedFailure || !isFailing && view.State != levels.CheckPassing {
		check.hasLoggedFailure = check.hasLoggedFailure && view.State != levels.CheckIdle

		return
	}
	check.hasLoggedFailure = isFailing
	if now.Sub(check.windowStart) >= checkMessageWindow {
		check.windowStart = now
		check.messages = 0
	}
	fields := []any{"check", view.Name, "kind", view.Kind, "target", view.Target, "unit", view.Unit}
	check.messages++
	switch {
	case check.messages > maxCheckMessages:
	case check.messages == maxCheckMessages:
		p.Journal.Log(journal.CheckFlapping, fields...)
	case isFailing:
		p.Journal.Log(journal.CheckFailing, append(fields, "output", view.Output)...)
	default:
		p.Journal.Log(journal.CheckPassing, fields...)
	}
}
