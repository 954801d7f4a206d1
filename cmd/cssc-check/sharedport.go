package main

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"github.com/cssc-ha/cssc/internal/checkwire"
	"github.com/cssc-ha/cssc/levels"
)

// sharedPorts runs one watch for all groups that check the same port. Several would use up the ARP rate of the interface, and each would
// take the addresses of the other groups for machines outside the cluster.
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
	order  checkwire.Order
	report func(checkwire.Result)
}

type watchFunc func(context.Context, checkwire.Order, func(checkwire.Result))

// run reports the results for an order until ctx ends. Each new order starts the watch again, with the addresses of all.
func (p *sharedPorts) run(ctx context.Context, order checkwire.Order, report func(checkwire.Result), watch watchFunc) {
	user := &portUser{order, report}
	p.join(context.WithoutCancel(ctx), user, watch)()
	<-ctx.Done()
	p.leave(user)()
}

// join and leave return what must follow outside the lock.
func (p *sharedPorts) join(ctx context.Context, user *portUser, watch watchFunc) func() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.watches == nil {
		p.watches = map[string]*sharedWatch{}
	}
	order := user.order
	before := cmp.Or(p.watches[order.Check.Name], &sharedWatch{stop: func() {}})
	for _, other := range before.users {
		order.Check.Ignored = slices.Concat(order.Check.Ignored, other.order.Check.Ignored)
	}
	order.State = cmp.Or(before.state, order.State)
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	next := &sharedWatch{users: append(before.users, user), state: order.State, stop: func() {
		cancel()
		running.Wait()
	}}
	p.watches[order.Check.Name], before.users = next, nil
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
	w := p.watches[user.order.Check.Name]
	if w.users = slices.DeleteFunc(w.users, func(other *portUser) bool { return other == user }); len(w.users) > 0 {
		return func() {}
	}
	delete(p.watches, user.order.Check.Name)

	return w.stop
}
