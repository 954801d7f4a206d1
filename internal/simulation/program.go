package simulation

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/simulation/history"
	"github.com/cssc-ha/cssc/levels"
	levelsmachine "github.com/cssc-ha/cssc/levels/machine"
)

// The faults of a program. They concern the call that makes it primary, or the call that ends that.
const (
	faultSlowPromote    = "slow-promote"
	faultSlowDemote     = "slow-demote"
	faultPromoteFails   = "promote-fails"
	faultDemoteFails    = "demote-fails"
	faultRefusesCatchUp = "refuse-catch-up"
)

const (
	callTimeout = 20 * time.Second
	// programRestartDelay is RestartSec=, and connectDelay the time that a program with Type=simple needs to register.
	programRestartDelay = 500 * time.Millisecond
	connectDelay        = 40 * time.Millisecond
	// storePoll is how often a program tries to reach the store that it needs.
	storePoll = 250 * time.Millisecond
)

// program is one process of a service with callbacks. A tier has two calls in init, promote and demote. The second one makes it primary
// on a master, or a standby again. Like the Python client, it works on one call at a time.
type program struct {
	unit *unit
	pid  uint32
	// client is empty without a connection.
	client       levels.ClientID
	isRegistered bool
	isPrimary    bool
	// isOfMaster reports that it was started for that role, and so has no shut callback.
	isOfMaster bool
	// calls are all that it has received, queue those that it has not finished, and answers the finished ones that no agent has heard of.
	calls, queue, answers []*call
}

// call is an invocation with its result.
type call struct {
	levelsmachine.Invoke

	// finishedAt is 0 while the call is open, acceptedAt unless the agent has accepted its answer.
	receivedAt, finishedAt, acceptedAt time.Duration
	isOK                               bool
}

func (u *unit) isProgram() bool { return slices.Contains(history.Programs(), u.short) }

func (u *unit) hasTrait(trait history.Trait) bool {
	return u.system.world.judge.initial.HasTrait(u.short, trait)
}

func (u *unit) isPrimary() bool { return u.program != nil && u.program.isPrimary }

func (s *system) programs() []*program {
	return lists.FilterMap(s.systemd.units, func(u *unit) (*program, bool) { return u.program, u.program != nil })
}

// callbackLevels returns the levels of the program's callbacks in a sequence. Adjacent tiers share a level.
func (u *unit) callbackLevels(sequence levels.Sequence) []levels.Level {
	switch tier := levels.Level(slices.Index(history.Programs(), u.short)); {
	case sequence == levels.Shut && !u.isOfMaster:
		return []levels.Level{4 - tier}
	case u.short == history.Flush:
		return nil
	case sequence == levels.Promote, sequence == levels.Init && !u.hasTrait(history.NoInit):
		return []levels.Level{1 + tier, 2 + tier}
	case sequence == levels.Demote:
		return []levels.Level{3 - tier, 4 - tier}
	default:
		return nil
	}
}

// startProgram begins the process. With Type=notify, its registration makes the unit active.
func (u *unit) startProgram() {
	u.system.lastID++
	u.program = &program{unit: u, pid: u.system.lastID, isOfMaster: u.isOfMaster}
	if u.hasTrait(history.Simple) {
		u.activate()
		u.program.after(connectDelay, u.program.connect)
	} else {
		u.program.connect()
	}
}

func (g *program) exit() {
	g.unit.program = nil
	for _, c := range g.queue {
		c.finishedAt = g.unit.system.world.now()
	}
	if client := g.client; client != "" {
		g.unit.system.send(func(p *process) { p.agent.ClientVanished(client) })
	}
}

// after runs a function later, unless the process has got a signal by then.
func (g *program) after(delay time.Duration, do func()) {
	g.unit.system.after(delay+time.Duration(g.pid)*time.Microsecond, func() {
		if g.unit.program == g && g.unit.state != unitDeactivating {
			do()
		}
	})
}

func (g *program) connect() {
	if s := g.unit.system; g.client == "" && !s.has(faultNoBus) {
		s.lastID++
		g.client = levels.ClientID(fmt.Sprint(":2.", s.lastID))
		g.register()
	}
}

func (g *program) registrations() (list []levels.Registration) {
	u := g.unit
	for _, sequence := range levels.Sequences() {
		for _, level := range u.callbackLevels(sequence) {
			r := levels.Registration{
				Component: u.short, Position: levels.Position{Sequence: sequence, Level: level}, Client: g.client, Unit: u.name, PID: g.pid,
				Timeout: callTimeout, CatchUp: u.hasTrait(history.CatchUp), EndsWithUnit: true, ServesInUnit: true,
			}
			if u.hasTrait(history.Optional) {
				r.OnFailure = levels.PolicyContinue
			} else if sequence == levels.Init { // the default would wait for an operator
				r.OnFailure = levels.PolicyRetry
			}
			if u.system.world.plant == plantLostOptions {
				r.CatchUp = false
				r.NoCatchUp = true
				r.OnFailure = levels.PolicyInherit
			}
			list = append(list, r)
		}
	}

	return list
}

// register gives the agent the registrations and the answers that it lacks.
func (g *program) register() {
	u := g.unit
	client := g.client
	list := g.registrations()
	if client == "" {
		return
	}
	u.system.send(func(p *process) {
		for _, r := range list {
			if _, err := p.agent.Register(p.life, r); err != nil && !errors.Is(err, levels.ErrAlreadyRegistered) {
				p.world.locked(func() { g.after(time.Second, g.register) })

				return
			}
		}
		_ = p.do(func() error { // the next agent gets another try
			if u.program == g && g.client == client {
				g.finishRegistration()
			}

			return nil
		})
	})
}

func (g *program) finishRegistration() {
	u := g.unit
	u.system.world.log("%s: %s has registered as %s", u.system.name, u.short, g.client)
	g.isRegistered = true
	u.knownAt = cmp.Or(u.knownAt, u.system.world.now())
	if u.state == unitActivating {
		u.activate()
	}
	for _, c := range g.answers {
		g.answer(c)
	}
}

func (g *program) receive(invoke levelsmachine.Invoke) {
	if slices.ContainsFunc(g.calls, func(c *call) bool { return c.Tag == invoke.Tag }) {
		return
	}
	u := g.unit
	w := g.unit.system.world
	c := &call{Invoke: invoke, receivedAt: w.now()}
	w.log("%s: %s gets %v as %v in term %d, catch-up: %t", u.system.name, u.short, c.Position, c.Info.Role, c.Info.Term, c.CatchUp)
	w.judge.noteCall(g, c)
	g.calls = append(g.calls, c)
	g.queue = append(g.queue, c)
	u.calls = append(u.calls, c)
	if len(g.queue) == 1 {
		g.work()
	}
}

// work performs the first call of the queue, and then the others.
func (g *program) work() {
	u := g.unit
	c := g.queue[0]
	isSecond := slices.Index(u.callbackLevels(c.Position.Sequence), c.Position.Level) == 1
	promotes := isSecond && c.leadsToMaster()
	demotes := isSecond && c.Position.Sequence == levels.Demote && g.isPrimary
	isUnserved := u.needsStore() && c.Position.Sequence == levels.Init && !u.system.world.hasUnit((*unit).isPrimaryStore)
	if isUnserved && !u.hasTrait(history.Simple) && !c.isOver(u.system.world.now()) {
		g.after(storePoll, g.work)

		return
	}
	var takes time.Duration
	if promotes && !g.isPrimary {
		takes = u.delay(faultSlowPromote)
	} else if demotes {
		takes = u.delay(faultSlowDemote)
	}
	if u.system.world.plant == plantEarlyAnswer {
		c.isOK = true
		g.answer(c)
	}
	g.after(cmp.Or(takes, jobTime), func() {
		s := u.system
		c.finishedAt = s.world.now()
		c.isOK = !isUnserved
		if promotes {
			c.isOK = u.canPromote(c)
			g.isPrimary = g.isPrimary || c.isOK
			s.world.judge.checkExclusion()
		} else if demotes {
			c.isOK = u.canDemote()
			g.isPrimary = !c.isOK
		}
		s.world.log("%s: %s finishes %v, success: %t, primary: %t", s.name, u.short, c.Position, c.isOK, g.isPrimary)
		if c.Registration.Client == g.client {
			g.answers = append(g.answers, c)
			g.answer(c)
		}
		if g.queue = g.queue[1:]; len(g.queue) > 0 {
			g.work()
		}
	})
}

func (u *unit) needsStore() bool {
	return u.hasTrait(history.NeedsStore) && isWanted(u.system.settings(), history.Store)
}

func (u *unit) isPrimaryStore() bool { return u.short == history.Store && u.isPrimary() }

func (u *unit) lacksStore() bool {
	return u.needsStore() && !slices.ContainsFunc(u.system.systemd.units, (*unit).isPrimaryStore)
}

func (u *unit) canPromote(c *call) bool {
	return !u.lacksStore() && !u.has(faultPromoteFails) && (!c.CatchUp || !u.has(faultRefusesCatchUp))
}

func (u *unit) canDemote() bool {
	s := u.system

	return !u.lacksStore() && !u.has(faultDemoteFails) && (!u.hasTrait(history.NeedsLease) || s.hasLease() && !s.has(faultIsolated))
}

func (c *call) leadsToMaster() bool {
	return c.Info.Role == levels.RoleMaster && (c.Position.Sequence == levels.Init || c.Position.Sequence == levels.Promote)
}

func (g *program) answer(c *call) {
	done := levelsmachine.CallbackDone{Tag: c.Tag, Client: g.client, OK: c.isOK}
	g.unit.system.send(func(p *process) {
		err := p.agent.Done(p.life, done)
		_ = p.do(func() error { // the next agent gets the answer again
			if err == nil {
				c.acceptedAt = p.world.now()
			}
			if err == nil || errors.Is(err, levels.ErrNoSuchInvocation) {
				g.answers = slices.DeleteFunc(g.answers, func(other *call) bool { return other == c })
			}

			return nil
		})
	})
}
