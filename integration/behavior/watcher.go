package behavior

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/integration/behavior/life"
	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	// interval is the time between two requests of the client, and between two looks at the nodes.
	interval = 250 * time.Millisecond
	// warmUp is how long the service works before the event. cssc treats a fault in the first 30 s differently.
	warmUp = 32 * time.Second
	// window is how long a cell is watched unless all is well. It outlasts the 90 s of systemd and cssc.
	window = 110 * time.Second
	// calm is how long all must be well and unchanged for an earlier end.
	calm = 16 * time.Second
	// statusGrace is how long the status may pass while the client gets no answer, as in the comparison.
	statusGrace = 10 * time.Second
	// statusInterval is the time between two calls of "cssc status --check" before the end.
	statusInterval = 20 * time.Second
	// maxDelay is how late a look may be before the load of the machine spoils the cell.
	maxDelay = 2 * time.Second
	// jobSilence is longer than the interval of the timer.
	jobSilence = 10 * time.Second
)

// watcher looks at a site from outside.
type watcher struct {
	*site

	folder string
	client *lab.WebClient
	// first is the master at the event.
	first *lab.Node
	// begin, changedAt and movedAt are times of [lab.Now].
	begin, changedAt, movedAt time.Duration
	// beganAt is begin by the clock of the journal.
	beganAt time.Time
	// earlier is the number of processes that began before the event.
	earlier int
	seen    observation
}

// newWatcher returns after the warm-up.
func newWatcher(ctx context.Context, s *site, folder string) *watcher {
	master, lives := s.master().Name, s.lives()
	w := &watcher{site: s, folder: folder, first: s.master(), earlier: len(lives)}
	lab.Pause(ctx, warmUp)
	s.awaitService(ctx)
	if s.master().Name != master || len(s.lives()) != len(lives) {
		s.t.Fatalf("the cluster has changed before the event")
	}
	w.seen = observation{holders: []string{master}, before: slices.DeleteFunc(lives, func(l life.Life) bool { return !l.IsAlive })}
	if !slices.ContainsFunc(w.seen.before, func(l life.Life) bool { return l.Node == master }) {
		s.t.Fatalf("the master has no process of the service")
	}
	w.client = s.StartWebClient(ctx, s.t, serviceURL, interval)
	w.client.AwaitAnswer(s.t, setUpLimit)

	return w
}

// watch runs the event's script on the master, and returns when all is well or the window has ended.
func (w *watcher) watch(ctx context.Context, script string) observation {
	w.begin, w.beganAt = lab.Now(), time.Now()
	w.changedAt, w.seen.command = w.begin, commandWaits
	ended := w.startEvent(ctx, script)
	asking, stopAsking := context.WithCancel(ctx)
	w.t.Cleanup(stopAsking)
	passedInOutage := make(chan bool, 1)
	go func() { passedInOutage <- w.passesInOutage(asking) }()
	for askAt := w.begin; lab.Now()-w.begin < window; {
		w.pause(ctx)
		select {
		case w.seen.command = <-ended:
			w.changedAt = lab.Now()
		default:
		}
		w.look()
		if now := lab.Now(); now > askAt && now-max(w.changedAt, w.client.ServedSince(gap)) > calm && w.seen.command != commandWaits {
			if askAt = now + statusInterval; w.statusPasses(ctx) == nil {
				break
			}
		}
	}
	stopAsking()
	w.seen.passedInOutage = <-passedInOutage
	w.conclude(ctx)

	return w.seen
}

func (w *watcher) pause(ctx context.Context) {
	due := lab.Now() + interval
	if !lab.Pause(ctx, interval) {
		w.t.Fatalf("%v", ctx.Err())
	}
	if delay := lab.Now() - due; delay > maxDelay {
		w.t.Fatalf("the machine is too busy: a look was late by %v; end other work, or lower JOBS", delay)
	}
}

func (w *watcher) logf(format string, args ...any) {
	w.t.Logf("%.1fs: "+format, append([]any{(lab.Now() - w.begin).Seconds()}, args...)...)
}

func (w *watcher) startEvent(ctx context.Context, script string) <-chan commandEnd {
	if w.kind.hasGroup() {
		script = "export CSSC_GROUP=" + ownGroup + "\n" + script
	}
	ended := make(chan commandEnd, 1)
	w.logf("the event begins on %s", w.first.Name)
	go func() {
		output, code, _ := w.first.ExecContext(ctx, "sh", "-ec", script)
		w.logf("its script has ended with status %d: %s", code, strings.TrimSpace(output))
		ended <- map[bool]commandEnd{true: commandSucceeds, false: commandFails}[code == 0]
	}()

	return ended
}

// look reads the addresses and the processes.
func (w *watcher) look() {
	o, holders, lives := &w.seen, w.holders(address), w.lives()
	if len(holders) == 1 && holders[0] != o.master() {
		o.holders = append(o.holders, holders[0])
		w.movedAt = lab.Now()
		w.changedAt = w.movedAt
		w.logf("the address is on %s", holders[0])
	}
	o.isHeld = len(holders) > 0
	// A move between the looks at two nodes shows both only once.
	o.wasHeldTwice = o.wasHeldTwice || len(holders) > 1 && len(w.holders(address)) > 1
	o.ranTwice = o.ranTwice || len(o.before) == 1 && len(liveNodes(lives)) > 1 && len(liveNodes(w.lives())) > 1
	if w.kind.hasGroup() {
		o.hasOtherMoved = o.hasOtherMoved || !slices.Equal(w.holders(otherAddress), o.holders[:1])
	}
	before := slices.Clone(o.before)
	for i, l := range before {
		before[i] = lives[slices.IndexFunc(lives, func(now life.Life) bool { return now.Path == l.Path })]
	}
	if after := lives[w.earlier:]; !slices.Equal(before, o.before) || !slices.Equal(after, o.after) {
		o.before, o.after, w.changedAt = before, after, lab.Now()
		w.logf("%d new processes; the service runs on %v", len(after), liveNodes(lives))
	}
}

// outage returns the time since the client's last answer.
func (w *watcher) outage() time.Duration { return lab.Now() - w.client.Last().Received }

// passesInOutage asks all nodes during each long outage, until the context ends.
func (w *watcher) passesInOutage(ctx context.Context) (hasPassed bool) {
	for isFirst := true; lab.Pause(ctx, interval); {
		if w.outage() < statusGrace {
			continue
		}
		if isFirst {
			w.keepExplanation(ctx, "explain-in-outage.txt", w.first)
		}
		for _, node := range w.Nodes() {
			// The status may know of the end of the outage before the client does.
			if output, passes := ask(ctx, node, "status", "--check"); passes && lab.Pause(ctx, gap) && w.outage() > statusGrace {
				w.logf("the status of %s passes during an outage:\n%s", node.Name, output)
				hasPassed = true
			}
		}
		isFirst = false
		lab.Pause(ctx, statusInterval)
	}

	return hasPassed
}

// conclude takes the last look. A status counts as passing only if it does so twice, because a restart in vain may hide a fault briefly.
func (w *watcher) conclude(ctx context.Context) {
	o := &w.seen
	w.look()
	o.rest = lab.Now() - w.movedAt
	o.isServed, o.longestOutage = w.outage() < gap, longestGap(w.client.Answers())
	for node, at := range w.jobRuns() {
		if o.hasJob = true; time.Since(at) < jobSilence {
			o.jobNodes = append(o.jobNodes, node)
		}
	}
	for _, node := range w.Nodes() {
		output, passes := ask(ctx, node, "status", "--check")
		if passes && lab.Pause(ctx, time.Second) {
			output, passes = ask(ctx, node, "status", "--check")
		}
		if w.logf("the status of %s passes: %t\n%s", node.Name, passes, output); !passes {
			o.failing = append(o.failing, node.Name)
		}
	}
}
