package units

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// task is one start or stop of units. It continues on the next connection if the bus is lost. The
// goroutine that called Start or Stop owns it.
type task struct {
	driver *Driver
	verb   string
	// target is the unit of the level target. It is empty in a stop of single units.
	target string
	// since is the time of the request. Older time stamps of a unit are not results of this task.
	since monotonic
	// only are the units that the order names. If it is empty, the task covers all members of the
	// target.
	only  []string
	parts []*part
	// wake receives after the end of any job. It has capacity 1 and is never closed.
	wake   chan struct{}
	report func(levels.Member)
	// progress is nil if it is not reported.
	progress *progressWatch
	// subunits are those of the members, from readSubunits.
	subunits subunitMap
	// kill makes a stop send SIGKILL every killInterval.
	kill bool
}

// part is the state of one unit in a task.
type part struct {
	unit string
	// job is the job whose end is awaited, or 0.
	job      uint32
	finished bool
	// isTarget marks the level target itself. Its end is awaited but not reported.
	isTarget bool
	member   levels.Member
	// survived counts the reads that found processes in the inactive unit after SIGKILL.
	survived int
	// terminatedAt is when the processes of the inactive unit have got SIGTERM, or 0.
	terminatedAt monotonic
}

func (d *Driver) newTask(verb, target string, only []string) *task {
	w := &task{
		driver: d, verb: verb, target: target, only: only, since: monotonicNow(), wake: make(chan struct{}, 1), report: func(levels.Member) {},
	}
	d.jobs.open(w)

	return w
}

// endTask makes the caller read the units again if their changes were not reported meanwhile.
func (d *Driver) endTask(w *task) {
	d.jobs.close(w)
	if d.watch.isSuspended() {
		d.notifyChanged()
	}
}

// runAttempts repeats the attempt on each new connection until one finishes or fails for another
// reason than a lost connection.
func (d *Driver) runAttempts(ctx context.Context, w *task, attempt func(ctx context.Context, s *session) error) ([]levels.Member, error) {
	for {
		s, err := d.link.session(ctx)
		if err == nil {
			err = attempt(ctx, s)
		}
		switch {
		case err == nil:
			return w.members(), nil
		case errors.Is(err, errLost) && ctx.Err() == nil:
			if s.conn.Context().Err() == nil {
				_ = s.conn.Close() // no reply within callTimeout: use a new connection
			}
		default:
			return w.members(), fmt.Errorf("%s %s: %w", w.verb, w.object(), err)
		}
	}
}

// object names the subject of the task in error messages.
func (t *task) object() string {
	return cmp.Or(t.target, cmp.Or(t.only...), "nothing")
}

// members returns the outcomes of the finished members.
func (t *task) members() []levels.Member {
	out := make([]levels.Member, 0, len(t.parts))
	for _, p := range t.parts {
		if p.finished && !p.isTarget {
			out = append(out, p.member)
		}
	}

	return out
}

// addParts adds a part for each new unit. Existing parts keep their state.
func (t *task) addParts(units []string) {
	known := map[string]bool{}
	for _, p := range t.parts {
		known[p.unit] = true
	}
	if len(units) > 0 {
		t.driver.watch.suspend()
	}
	for _, unit := range units {
		if !known[unit] {
			known[unit] = true
			t.parts = append(t.parts, &part{unit: unit})
		}
	}
}

// addTarget adds a part for the level target itself.
func (t *task) addTarget(job uint32) {
	t.parts = append(t.parts, &part{unit: t.target, isTarget: true, job: job})
}

func (t *task) dropTarget() {
	t.parts = slices.DeleteFunc(t.parts, func(p *part) bool { return p.isTarget })
}

func (t *task) openUnits() []string {
	return lists.FilterMap(t.parts, func(p *part) (string, bool) { return p.unit, !p.finished })
}

// finishPart sets the outcome of a part and reports it.
func (t *task) finishPart(p *part, outcome levels.Outcome, reason string) {
	p.finished = true
	p.member.Unit = p.unit
	p.member.Outcome = outcome
	p.member.Reason = reason
	if !p.isTarget {
		t.report(p.member)
	}
}

// runTargetJob requests a job for the level target itself, and waits for its end.
func (t *task) runTargetJob(ctx context.Context, s *session, mode string) error {
	t.dropTarget()
	jobs, err := s.enqueue(ctx, t.target, t.verb, mode)
	if err != nil {
		return err
	}
	t.addTarget(jobs[0].id)

	return t.wait(ctx, s, func(p *part, _ *state, _ string) { p.finished = true })
}

// assign stores the jobs in the parts of their units.
func (t *task) assign(jobs []jobRef) {
	for _, job := range jobs {
		for _, p := range t.parts {
			if p.unit == job.unit && !p.finished {
				p.job = job.id
			}
		}
	}
}

// wait calls finish for each open part whose job has ended or whose unit is idle, until no part is
// open. The state that finish receives was read after the end of the job.
func (t *task) wait(ctx context.Context, s *session, finish func(p *part, st *state, result string)) error {
	interval := t.driver.pollInterval
	if t.kill {
		interval = killInterval
	}
	ticks := time.Tick(interval)
	var progressTicks <-chan time.Time
	if t.progress != nil && !t.kill {
		progressTicks = time.Tick(progressInterval)
	}
	kills := map[string]int{}
	for all := false; ; { // the jobs are new, so only ended ones need a read
		if err := t.pollParts(ctx, s, all, finish); err != nil {
			return err
		}
		open := t.openUnits()
		if len(open) == 0 {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%d units have not finished, the first is %s: %w", len(open), open[0], ctx.Err())
		case <-s.done():
			return errLost
		case <-t.wake:
			t.batchJobEnds(ctx, s)
			all = false
		case <-progressTicks:
			t.progress.check(ctx, s, t)
			all = false
		case <-ticks:
			all = true
			if t.kill {
				s.killAgain(ctx, lists.Filter(open, hasProcesses), kills)
			}
		}
	}
}

// killAgain repeats SIGKILL. kills counts the signals since the stop of each unit began, which may be long after the request
// if its job waits for others. Until there are more than sparedKills, the stop commands are spared.
func (s *session) killAgain(ctx context.Context, units []string, kills map[string]int) {
	states := s.readSummary(ctx, units)
	var spared, overdue []string
	for _, unit := range units {
		if st := states[unit]; st == nil || st.subState != "exited" {
			kills[unit]++
		}
		switch {
		case kills[unit] <= sparedKills:
			spared = append(spared, unit)
		case !isResource(unit):
			overdue = append(overdue, unit)
		}
	}
	s.killAll(ctx, spared, "main")
	s.killAll(ctx, overdue, "all")
}

// batchJobEnds waits up to jobBatchDelay for the end of the other jobs. Reading many units with one
// call costs PID 1 hardly more than reading one.
func (t *task) batchJobEnds(ctx context.Context, s *session) {
	limit := time.After(jobBatchDelay)
	for slices.ContainsFunc(t.parts, t.isJobPending) {
		select {
		case <-t.wake:
		case <-limit:
			return
		case <-ctx.Done():
			return
		case <-s.done():
			return
		}
	}
}

// isJobPending reports whether the part has a job whose end was not received.
func (t *task) isJobPending(p *part) bool {
	_, ended := t.driver.jobs.result(p.job)

	return !p.finished && p.job != 0 && !ended
}

// pollParts reads the units of the open parts and finishes those that are done. Without all, it
// skips parts whose job has not ended. It reads all properties only where the summary is not
// sufficient.
func (t *task) pollParts(ctx context.Context, s *session, all bool, finish func(p *part, st *state, result string)) error {
	var names []string
	for _, p := range t.parts {
		_, ended := t.driver.jobs.result(p.job)
		p.finished = p.finished || p.isTarget && ended
		if !p.finished && (all || ended || p.job == 0) {
			names = append(names, p.unit)
		}
	}
	if len(names) == 0 {
		return nil
	}
	states := s.readSummary(ctx, names)
	names = slices.DeleteFunc(names, func(name string) bool { return states[name] != nil && t.isSummarySufficient(name, states[name]) })
	whole, err := s.readAll(ctx, names)
	if err != nil {
		return err
	}
	maps.Copy(states, whole)
	parts := slices.Clone(t.parts)
	slices.SortStableFunc(parts, t.compareCauses)
	for _, p := range parts {
		st := states[p.unit]
		if p.finished || st == nil {
			continue
		}
		// The signal for the end of a job arrives before a state without that job. If the
		// state still names the job, it is older than the end of the job. Then wake is set
		// and the state is read again.
		result, ended := t.driver.jobs.result(p.job)
		switch {
		case p.job != 0 && st.job == p.job:
		case ended || st.isIdle():
			finish(p, st, result)
		case p.job == 0:
			p.job = st.job
		}
	}

	return nil
}

// compareCauses puts units that only miss another one after that one. The first failure is shown as the cause of all.
func (t *task) compareCauses(a, b *part) int {
	rank := func(p *part) int {
		if result, _ := t.driver.jobs.result(p.job); result == "dependency" {
			return 1
		}

		return 0
	}

	return rank(a) - rank(b)
}

// isSummarySufficient reports whether the summary of a unit suffices: its job is still there, or
// the job is done and the unit has the expected state.
func (t *task) isSummarySufficient(name string, st *state) bool {
	index := slices.IndexFunc(t.parts, func(p *part) bool { return p.unit == name })
	job := t.parts[index].job
	result, _ := t.driver.jobs.result(job)
	switch {
	case job == 0:
		return false
	case st.job == job:
		return true
	case result != "done" || st.job != 0 || st.loadState != "loaded":
		return false
	case t.verb == "start":
		return st.activeState == "active"
	default:
		return st.activeState == "inactive"
	}
}
