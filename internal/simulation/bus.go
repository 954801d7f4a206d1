package simulation

import (
	"context"
	"time"

	"github.com/cssc-ha/cssc/levels"
	levelsmachine "github.com/cssc-ha/cssc/levels/machine"
)

// busPort is the system bus. Its clients are the adapter and the programs.
type busPort struct{ p *process }

// NotifyCanceled does nothing: a client finishes each call that it has received.
func (busPort) NotifyCanceled(levelsmachine.NotifyCanceled) {}

func (b busPort) Publish(status *levels.Status, _ []levelsmachine.Action) {
	b.p.world.locked(func() {
		for _, d := range levels.ChangedDecisions(b.p.decisions, status.Decisions) {
			b.p.world.countRule(d.Rule)
		}
		b.p.decisions = status.Decisions
	})
}

func (b busPort) Invoke(call levelsmachine.Invoke) error {
	return b.p.do(func() error {
		if call.Registration.Client == adapterClient {
			b.p.invokeAdapter(call)
		}
		for _, g := range b.p.programs() {
			if g.client == call.Registration.Client {
				g.receive(call)
			}
		}

		return nil
	})
}

func (b busPort) Alive(context.Context, []levels.ClientID) (map[levels.ClientID]bool, error) {
	return read(b.p, func() map[levels.ClientID]bool {
		alive := map[levels.ClientID]bool{adapterClient: b.p.hasAdapter}
		for _, g := range b.p.programs() {
			alive[g.client] = true
		}

		return alive
	})
}

// send delivers a message to the agent after all earlier ones. Without an agent, it is lost. deliver runs without the lock.
func (s *system) send(deliver func(*process)) {
	p := s.process
	if p == nil {
		return
	}
	previous := p.lastMessage
	delivered := make(chan struct{})
	p.lastMessage = delivered
	s.world.running.Go(func() {
		defer close(delivered)
		if previous != nil {
			<-previous
		}
		p.waitRunning()
		if p.life.Err() == nil {
			deliver(p)
		}
	})
}

// greetClients lets the clients notice a new agent.
func (p *process) greetClients() {
	p.startAdapter()
	for _, g := range p.programs() {
		g.register()
	}
}

// restartBus ends all connections. The programs return one after the other.
func (b *boot) restartBus() {
	for _, s := range b.systems {
		s.send(func(p *process) { p.agent.BusLost() })
		if s.process != nil {
			s.process.startAdapter()
		}
		for i, g := range s.programs() {
			g.client = ""
			g.isRegistered = false
			g.answers = nil
			g.after(100*time.Millisecond+time.Duration((i+s.index)%3)*600*time.Millisecond, g.connect)
		}
	}
}
