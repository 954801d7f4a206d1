package disk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"syscall"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/levels"
)

// A voter saves nothing between elections, so a probe tests its disk. Each save of the vote counts as a test, too.
const (
	// ProbeInterval is the interval between tests of a working disk.
	ProbeInterval = time.Minute
	// recheckInterval is the interval after a test that failed or was slow, and the delay of the first one.
	recheckInterval = 5 * time.Second
	// minSlowTests is the number of consecutive slow tests that make a disk slow.
	minSlowTests = 3
	// minHangTimeout is the least time after which an unfinished write counts as failed.
	minHangTimeout = 10 * time.Second
)

// health is what the tests have shown.
type health struct {
	// saveLimit is the longest save that the lease allows. It is zero in a cluster of one, which needs no test.
	saveLimit   time.Duration
	probeAt     levels.Instant
	save, probe diskTest
	// slowTests counts the newest tests that exceeded saveLimit. slowTime is the duration of the last one that changed the verdict.
	slowTests int
	slowTime  time.Duration
}

// diskTest is the state of the saves, or of the probes.
type diskTest struct {
	// started is zero unless a write is in progress.
	started levels.Instant
	// err is the result of the last write, or errHangs.
	err error
}

var errHangs = errors.New("a write does not return")

// SetLease sets the time within which a vote request needs its answer. A voter may have to finish one save before it begins
// that of the vote, so each gets half.
func (d *State) SetLease(ceaseAfter time.Duration, isAlone bool) {
	if d.health.saveLimit == 0 {
		d.health.probeAt = d.clock().Add(recheckInterval)
	}
	d.health.saveLimit = ceaseAfter / 2
	if isAlone {
		d.health.saveLimit = 0
	}
	d.reportHealth()
}

func (h *health) hangDeadline(test diskTest) levels.Instant {
	return timers.If(test.started != 0 && !errors.Is(test.err, errHangs), test.started.Add(max(minHangTimeout, 4*h.saveLimit)))
}

// ProbeDeadline is the time of the next Probe.
func (d *State) ProbeDeadline() levels.Instant {
	h := &d.health
	next := timers.If(h.probe.started == 0, h.probeAt)

	return timers.If(h.saveLimit != 0, min(next, h.hangDeadline(h.save), h.hangDeadline(h.probe)))
}

// Probe begins a test of the disk if one is due, and notices writes that hang.
func (d *State) Probe(now levels.Instant) {
	h := &d.health
	for _, test := range []*diskTest{&h.save, &h.probe} {
		if now >= h.hangDeadline(*test) {
			test.err = errHangs
			d.reportHealth()
		}
	}
	if h.probe.started == 0 && now >= h.probeAt {
		d.runTest(&h.probe, d.store.ProbeVote, func(error) {})
	}
}

// ProbeSoon follows a hint at a fault or a repair, such as the result of another write.
func (d *State) ProbeSoon() { d.health.probeAt = d.clock() }

// runTest runs a write as a task, records its result and its duration, and calls then in the loop.
func (d *State) runTest(test *diskTest, write func() error, then func(error)) {
	test.started = d.clock()
	d.tasks.Go(func(ctx context.Context) {
		begin := time.Now()
		err := write()
		took := time.Since(begin)
		d.tasks.Send(ctx, func() {
			*test = diskTest{err: err}
			d.health.noteTest(d.clock(), took, test == &d.health.probe)
			d.reportHealth()
			then(err)
		})
	})
}

func (h *health) noteTest(now levels.Instant, took time.Duration, isProbe bool) {
	switch {
	case h.saveLimit == 0 || took <= h.saveLimit:
		h.slowTests = 0
	case h.slowTests < minSlowTests:
		h.slowTests++
		h.slowTime = took
	}
	if isProbe {
		h.probeAt = now.Add(ProbeInterval)
	}
	if h.probe.err != nil || h.slowTests > 0 && h.slowTests < minSlowTests {
		h.probeAt = min(h.probeAt, now.Add(recheckInterval))
	}
}

// failure is why this node cannot save a vote, or nil. A cluster of one continues without; its durable state reports the disk.
func (h *health) failure() error {
	if h.saveLimit == 0 {
		return nil
	}

	return cmp.Or(h.save.err, h.probe.err)
}

func (h *health) isSlow() bool { return h.saveLimit != 0 && h.slowTests >= minSlowTests }

// CanSaveVote reports whether the last save and the last probe have succeeded.
func (d *State) CanSaveVote() bool { return d.health.failure() == nil }

// IsOutOfFiles reports whether the last save or probe has failed because this process can open no more files.
func (d *State) IsOutOfFiles() bool { return errors.Is(d.health.failure(), syscall.EMFILE) }

// VoteProblem tells the other nodes that this one cannot save a vote, or is too slow to. It is zero without a problem.
func (d *State) VoteProblem() levels.Problem {
	h := &d.health
	switch err := h.failure(); {
	case err != nil:
		if cause, ok := errors.AsType[syscall.Errno](err); ok {
			err = cause
		}

		return levels.NewProblem(levels.ProblemCannotVote, fmt.Sprintf("cannot save a vote: %v", err))
	case h.isSlow():
		return levels.NewProblem(levels.ProblemDiskSlow,
			fmt.Sprintf("needs %v to save a vote, the limit is %v", h.slowTime.Round(time.Millisecond), h.saveLimit))
	}

	return levels.Problem{}
}

func (d *State) reportHealth() {
	const topic = "vote"
	switch err := d.health.failure(); {
	case err != nil:
		d.problems.Advise(topic, advice.CannotVote, err)
	case d.health.isSlow():
		d.problems.Advise(topic, advice.DiskSlow, d.VoteProblem().Text)
	default:
		d.problems.Clear(topic)
	}
}
