package compare

import (
	"context"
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

	statusMutex   sync.Mutex
	disagreements int
}

// newObserver returns when every client has had an answer.
func newObserver(ctx context.Context, s *site) *observer {
	o := &observer{faults: newFaults(s)}
	for _, v := range s.row.services {
		for _, n := range s.networks {
			if v.hasClient {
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
	for next := o.begin; pause(ctx, time.Until(next)); next = next.Add(interval) {
		do(next)
	}
}

func (o *observer) logf(format string, args ...any) {
	o.t.Logf("%.1fs: "+format, append([]any{time.Since(o.begin).Seconds()}, args...)...)
}

// holders returns the servers that have the address, and that clients can hear.
func (o *observer) holders() []*lab.Node {
	return slices.DeleteFunc(slices.Clone(o.servers), func(node *lab.Node) bool {
		return !hasAddress(node, o.networks[0].address()) || o.hidesFromClients(node)
	})
}

func (o *observer) watchAddress(ctx context.Context) {
	sole, last := o.servers[0], o.servers[:1]
	o.eachInterval(ctx, func(time.Time) {
		now := o.holders()
		if len(now) > 1 {
			o.twoHolders += interval
		} else if len(now) == 1 && now[0] != sole {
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

// isUnserved reports whether a client has had no answer for longer than the status may take to notice.
func (o *observer) isUnserved() (is bool) {
	for _, c := range o.clients {
		c.update(func() { is = is || time.Since(c.lastAnswer) > statusGrace })
	}

	return is
}

// watchStatus asks the servers in turn, since a monitor may ask any of them.
func (o *observer) watchStatus(ctx context.Context) {
	for turn := 0; pause(ctx, statusInterval); turn++ {
		node := o.servers[turn%len(o.servers)]
		if !o.isUnserved() {
			continue
		}
		if passes, output := o.status(ctx, node); passes && o.isUnserved() {
			o.disagree("the status of %s passes during an outage:\n%s", node.Name, output)
		}
	}
}

func (o *observer) status(ctx context.Context, node *lab.Node) (passes bool, output string) {
	output, code, err := o.exec(ctx, node, 3*time.Second, o.manager.commands()["status"])

	return err == nil && code == 0, output
}

func (o *observer) disagree(format string, args ...any) {
	o.logf(format, args...)
	o.statusMutex.Lock()
	defer o.statusMutex.Unlock()
	o.disagreements++
}

// result returns the figures, after the context of start has ended.
func (o *observer) result(ctx context.Context) Result {
	o.running.Wait()
	r := Result{TwoHolders: o.twoHolders.Seconds(), Moves: o.moves, Status: noStatus}
	if o.manager.commands()["status"] != "" {
		r.Status = map[bool]string{true: statusAgreed, false: statusWrong}[o.disagreements == 0]
	}
	for _, c := range o.clients {
		c.logOutages(o.begin)
		r.Outage += (time.Duration(len(c.failed)) * interval).Seconds()
		r.Broken += c.broken
		if !c.service.isDatabase() {
			continue
		}
		if lost, err := c.lost(ctx); err == nil {
			r.Lost += lost
		} else {
			o.logf("the data of %s cannot be read: %v", c.service.unit, err)
			r.IsUnread = true
		}
	}

	return r
}
