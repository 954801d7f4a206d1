package main

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/wire/checkwire"
	"github.com/cssc-ha/cssc/levels"
)

// sharedPorts runs one watch for all groups and networks on the same port. Several would use up the ARP rate of the interface, and each
// would take the addresses of the other groups for machines outside the cluster.
type sharedPorts struct {
	mu      sync.Mutex
	watches map[string]*sharedWatch
}

// sharedWatch is the watch of one port.
type sharedWatch struct {
	users []*portUser
	state levels.CheckState
	// stop returns when the watch has ended.
	stop func()
}

type portUser struct {
	// port is the key of its watch.
	port   string
	order  checkwire.Order
	report func(checkwire.Result)
}

type watchFunc func(context.Context, checkwire.Order, func(checkwire.Result))

// run reports the results for an order until ctx ends. Each new order starts the watch again, with the addresses of all.
func (p *sharedPorts) run(ctx context.Context, order checkwire.Order, report func(checkwire.Result), watch watchFunc) {
	surveys := time.Tick(maxSurveyDelay)
	user := &portUser{cmp.Or(portOf(&order.Check), order.Check.Name), order, report}
	p.join(context.WithoutCancel(ctx), user, watch)()
	for {
		select {
		case <-ctx.Done():
			p.leave(user)()

			return
		case <-surveys:
			if port := portOf(&order.Check); port != "" && port != user.port {
				p.leave(user)()
				user.port = port
				user.order.State = ""
				p.join(context.WithoutCancel(ctx), user, watch)()
			}
		}
	}
}

// portOf returns the interface and the protocol of a check that names only a network. It is empty if that is not known.
func portOf(check *config.HealthCheck) string {
	if check.Target != "" {
		return ""
	}
	name, err := interfaceOf(check.Network)
	if err != nil {
		return ""
	}

	return name + " " + config.Address{IP: check.Network}.Family()
}

// join and leave return what must follow outside the lock.
func (p *sharedPorts) join(ctx context.Context, user *portUser, watch watchFunc) func() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.watches == nil {
		p.watches = map[string]*sharedWatch{}
	}
	order := user.order
	before := cmp.Or(p.watches[user.port], &sharedWatch{stop: func() {}})
	for _, other := range before.users {
		order.Check.Ignored = slices.Concat(order.Check.Ignored, other.order.Check.Ignored)
		if other.order.Check.Name < order.Check.Name { // the same on each node and after each boot
			order.Check.Name = other.order.Check.Name
			order.Check.Network = other.order.Check.Network
		}
	}
	order.State = cmp.Or(before.state, order.State)
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	next := &sharedWatch{users: append(before.users, user), state: order.State, stop: func() {
		cancel()
		running.Wait()
	}}
	p.watches[user.port] = next
	before.users = nil
	running.Go(func() {
		watch(ctx, order, func(result checkwire.Result) {
			p.mu.Lock()
			defer p.mu.Unlock()
			next.state = result.State
			for _, to := range next.users {
				result.ID = to.order.ID
				to.report(result)
			}
		})
	})

	return before.stop
}

func (p *sharedPorts) leave(user *portUser) func() {
	p.mu.Lock()
	defer p.mu.Unlock()
	w := p.watches[user.port]
	if w.users = slices.DeleteFunc(w.users, func(other *portUser) bool { return other == user }); len(w.users) > 0 {
		return func() {}
	}
	delete(p.watches, user.port)

	return w.stop
}
