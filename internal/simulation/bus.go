package simulation

import (
	"context"
	"time"

	"github.com/cssc-ha/cssc/internal/simulation/history"
	"github.com/cssc-ha/cssc/levels"
	levelsmachine "github.com/cssc-ha/cssc/levels/machine"
)

// faultNoBus stops the system bus until its repair or the next boot. With the word hung, its connections stay open.
const faultNoBus = "no-bus"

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

func (b busPort) Alive(ctx context.Context, _ []levels.ClientID) (map[levels.ClientID]bool, error) {
	if err := b.p.reachBus(ctx); err != nil {
		return nil, err
	}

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
	b.disconnectPrograms()
	for _, s := range b.systems {
		s.send(func(p *process) { p.agent.BusLost() })
		if s.process != nil {
			s.process.startAdapter()
		}
		for i, g := range s.programs() {
			g.after(100*time.Millisecond+time.Duration((i+s.index)%3)*600*time.Millisecond, g.connect)
		}
	}
}

func (b *boot) disconnectPrograms() {
	for _, s := range b.systems {
		for _, g := range s.programs() {
			g.client = ""
			g.isRegistered = false
			g.answers = nil
		}
	}
}

// stopBus begins faultNoBus. Its repair is a restart of the bus.
func (s *system) stopBus(step history.Step) {
	s.addFault(fault{kind: faultNoBus}, step)
	s.disconnectPrograms()
	if !step.Has("hung") {
		for _, own := range s.systems {
			own.send(func(p *process) { p.agent.BusLost() })
		}
	}
	s.followBus()
}

func (s *system) followBus() {
	if s.has(faultNoBus) {
		s.after(busPollInterval, s.followBus)

		return
	}
	s.restartBus()
	for _, own := range s.systems {
		own.systemd.noteFiles()
	}
}

// busPollInterval is the time after which the agent and the programs notice that the bus is back.
const busPollInterval = 500 * time.Millisecond

// reachBus waits for the bus, as each call over it does.
func (p *process) reachBus(ctx context.Context) error {
	return p.do(func() error { return p.awaitBus(ctx) })
}

// awaitBus is reachBus inside a port.
func (p *process) awaitBus(ctx context.Context) (err error) {
	for err == nil && p.has(faultNoBus) {
		err = p.sleep(ctx, busPollInterval)
	}

	return err
}
