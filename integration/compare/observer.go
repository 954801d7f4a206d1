package compare

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	// statusInterval is the time between two calls of "cssc status --check" during an outage.
	statusInterval = 2 * time.Second
	// statusGrace is how long the status may pass while a client gets no answer. Checks need some seconds, too.
	statusGrace = 10 * time.Second
)

// observer watches a site from outside, while the steps are played.
type observer struct {
	*faults

	clients []*client
	begin   time.Time
	running sync.WaitGroup

	// These belong to the goroutine of watchAddress.
	twoHolders time.Duration
	moves      int

	// disagreements has a key for each step that has not held, and one for all passes of the status during an outage.
	disagreements sync.Map
}

// newObserver returns when every client has had an answer.
func newObserver(ctx context.Context, s *site) *observer {
	o := &observer{faults: newFaults(s)}
	for _, v := range s.row.services {
		for _, n := range s.networks {
			if v.hasClient && v.isBehind(n.home) {
				c := newClient(s, v, n)
				lab.Eventually(s.t, setUpLimit, "first answer of "+v.unit, func() error { return c.greet(ctx) })
				o.clients = append(o.clients, c)
			}
		}
	}

	return o
}

// start observes until the context ends.
func (o *observer) start(ctx context.Context) {
	o.begin = time.Now()
	for _, c := range o.clients {
		c.lastAnswer = o.begin
		o.running.Go(func() { c.keepSession(ctx) })
		o.running.Go(func() { o.eachInterval(ctx, func(at time.Time) { o.running.Go(func() { c.sample(at) }) }) })
	}
	o.running.Go(func() { o.watchAddress(ctx) })
	if o.manager.commands()["status"] != "" {
		o.running.Go(func() { o.watchStatus(ctx) })
	}
}

// eachInterval skips no call, even if this process is late, because each one stands for its interval.
func (o *observer) eachInterval(ctx context.Context, do func(at time.Time)) {
	for next := o.begin; lab.Pause(ctx, time.Until(next)); next = next.Add(interval) {
		do(next)
	}
}

func (o *observer) logf(format string, args ...any) {
	o.t.Logf("%.1fs: "+format, append([]any{time.Since(o.begin).Seconds()}, args...)...)
}

// holders returns the machines that have the network's address, and that its clients can hear.
func (o *observer) holders(n network) []*lab.Node {
	return slices.DeleteFunc(slices.Clone(o.lab.Nodes()), func(node *lab.Node) bool { return !node.HasAddress(n.address()) || o.isSilent(node, n) })
}

// isHeldTwice reports whether two machines have an address, or run a service that must run once.
func (o *observer) isHeldTwice() bool {
	return slices.ContainsFunc(o.networks, func(n network) bool { return len(o.holders(n)) > 1 }) ||
		slices.ContainsFunc(o.row.services, func(v service) bool {
			isIdle := func(node *lab.Node) bool { return o.isFrozen(node) || !o.runs(node, v) }

			return v.isOnce && len(slices.DeleteFunc(slices.Clone(o.lab.Nodes()), isIdle)) > 1
		})
}

func (o *observer) watchAddress(ctx context.Context) {
	sole, last := o.servers[0], o.servers[:1]
	o.eachInterval(ctx, func(time.Time) {
		now := o.holders(o.networks[0])
		if o.isHeldTwice() && o.isHeldTwice() { //nolint:staticcheck // a move between the looks at two nodes shows both only once
			o.twoHolders += interval
		}
		if len(now) == 1 && now[0] != sole {
			sole = now[0]
			o.moves++
		}
		if !slices.Equal(now, last) {
			o.logf("the address is on [%s]", names(now))
		}
		last = now
	})
}

func names(nodes []*lab.Node) string {
	var all []string
	for _, node := range nodes {
		all = append(all, node.Name)
	}

	return strings.Join(all, " ")
}

func (o *observer) isUnserved() bool { return slices.ContainsFunc(o.clients, (*client).isUnserved) }

// watchStatus asks the servers in turn, since a monitor may ask any of them.
func (o *observer) watchStatus(ctx context.Context) {
	for turn := 0; lab.Pause(ctx, statusInterval); turn++ {
		node := o.servers[turn%len(o.servers)]
		if !o.isUnserved() {
			continue
		}
		output, code, err := o.exec(ctx, node, 3*time.Second, o.manager.commands()["status"])
		if err == nil && code == 0 && o.isUnserved() {
			o.logf("the status of %s passes during an outage:\n%s", node.Name, output)
			o.disagreements.Store("", true)
		}
	}
}

// result returns the figures, when all goroutines have ended. It may switch the machines off.
func (o *observer) result(ctx context.Context) Result {
	r := Result{TwoHolders: o.twoHolders.Seconds(), Moves: o.moves, Status: noStatus}
	if o.manager.commands()["status"] != "" {
		count := 0
		for range o.disagreements.Range {
			count++
		}
		r.Status = statusOf(count)
	}
	for _, c := range o.clients {
		c.logOutages(o.begin)
		r.Outage += (time.Duration(len(c.failed)) * interval).Seconds()
		r.Broken += c.broken
		if c.endsUnserved() {
			r.Unserved++
		}
		if c.service.isDatabase() {
			r.Lost += o.lostWrites(ctx, c)
		}
	}

	return r
}

// lateness returns an error if the clients could not keep their times.
func (o *observer) lateness() error {
	for _, c := range o.clients {
		if c.delay > patience/2 {
			return fmt.Errorf("the machine is too busy: a client was late by %v; end other work, or lower -jobs", c.delay)
		}
	}

	return nil
}

// checkSpared returns an error if the address of the healthy node has missed a request.
func (o *observer) checkSpared() error {
	for _, c := range o.clients {
		if c.isSpared && len(c.failed)+c.broken > 0 {
			return fmt.Errorf("%s of the healthy node has missed %d requests and broken %d connections", c.address, len(c.failed), c.broken)
		}
	}

	return nil
}

// lostWrites asks the database at its address. If none answers, it starts one on a further machine. Data that this cannot read is lost.
func (o *observer) lostWrites(ctx context.Context, c *client) int {
	lost, err := c.lost(ctx)
	if err != nil {
		o.logf("%s does not answer, so another machine reads its files: %v", c.address, err)
		c.address = fmt.Sprintf("%s:%d", o.startReader(c.service).Address, c.service.port)
		err = lab.Await(ctx, setUpLimit/2, func() (err error) {
			lost, err = c.lost(ctx)

			return err
		})
	}
	o.logf("%s has lost %d of %d writes (error: %v)", c.service.unit, lost, len(c.acknowledged), err)

	return lost
}
