package agent

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/internal/agreed"
	"github.com/cssc-ha/cssc/internal/holder"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

const (
	// holderAskTimeout bounds one question to a former master, which may be too busy for a quick answer. holderAskInterval is
	// the time until the next one, and until the next attempt to write the entry.
	holderAskTimeout  = responseTimeout
	holderAskInterval = 250 * time.Millisecond
	// powerOffRetryDelay is the time between two attempts to power a former master off.
	powerOffRetryDelay = 5 * time.Second
	// holderReportDelay keeps the wait of an ordinary handover out of the status.
	holderReportDelay = time.Second
)

// holderPart runs the machine of require_stopped. It collects the proofs that the last holder has stopped, records this node
// as the next one, and keeps its gate closed until then.
type holderPart struct {
	*common
	election   *electionPart
	watchdog   *watchdogPart
	fence      *fencePart
	agreed     *agreedPart
	files      *filePart
	role       *rolePart
	activation *activationPart
	leftovers  *leftoverPart

	proofs *holder.Machine
	// situation and plan are those of the last step.
	situation holder.Situation
	plan      holder.Plan
	// obstacle is why the last read or write of the cluster state has failed.
	obstacle error
	// askAt is the time of the next question to each node, or timers.Never while one is outstanding.
	askAt map[election.NodeID]levels.Instant
	// cancelPowerOff ends the attempt in progress. powerOffErr is the result of the last one, poweredOff the node that must be
	// switched on again.
	cancelPowerOff func()
	powerOffErr    error
	poweredOff     levels.NodeID
	// pendingSince is since when a proof or the entry is missing, or 0. isOverdue reports that the status shows it.
	pendingSince levels.Instant
	isOverdue    bool
	stepAt       levels.Instant
}

// isConfigured reports whether the setting applies. A single node has no other master to wait for.
func (p *holderPart) isConfigured() bool {
	c := p.config.Load()

	return c.Mastership.RequireStopped && !c.ClusterOfOne()
}

// isInUse reports whether the setting applies, or an entry remains from it.
func (p *holderPart) isInUse() bool { return p.isConfigured() || p.agreed.stored().Holder.Node != "" }

// holdsMaster is the gate. A plan for another term or setting opens nothing.
func (p *holderPart) holdsMaster() bool {
	s := &p.situation
	isCurrent := levels.Term(s.Self.Term) == p.role.decision.Term && (s.IsRequired == p.isConfigured() || p.oldNodes() != nil)

	return p.isInUse() && (!isCurrent || !p.plan.MayStart)
}

// mustYield reports whether this node could not serve after the wait. Another node should do the waiting then.
func (p *holderPart) mustYield() bool {
	return !isElectable(p.view) || !p.disk.CanSaveVote() || p.activation.guard.isOverdue || p.activation.units.isOverdue
}

// mayBeMounted reports whether a mount that is left to a shutdown must count as a service. Otherwise the release would be
// a false proof, and the guard would disarm the watchdog.
func (p *holderPart) mayBeMounted() bool {
	return p.leftovers.mounted && (p.isInUse() || p.config.Load().Mastership.Watchdog != "")
}

// noteEvent takes the proofs from an event of the election. It reports whether the part waits for such events.
func (p *holderPart) noteEvent(event election.Event, err error) bool {
	if err == nil {
		p.proofs.Observe(event, p.election.machine)
	}
	_, isTick := event.(election.Ticked)

	return p.pendingSince != 0 && !isTick
}

func (p *holderPart) deadline() levels.Instant { return timers.If(p.stepAt != 0, p.stepAt) }

// follow steps the machine and performs its plan.
func (p *holderPart) follow(now levels.Instant) {
	if p.situation.Self.Term == 0 && (!p.election.hasLease() || !p.isInUse()) {
		return
	}
	before := p.plan
	p.step()
	for _, proven := range p.plan.Proven {
		if proven.Proof != holder.ProofSelf {
			p.journal.Log(journal.HolderStopped, "node", proven.Node, "proof", proven.Proof, "term", p.situation.Self.Term)
		}
	}
	if term := p.situation.Self.Term; p.plan.MustArm {
		p.watchdog.arm(levels.Term(term), func(timeout time.Duration, _ error) { p.proofs.NoteArmed(p.election.readClock(), term, timeout) })
		p.step() // the answer may have come at once
	}
	if p.plan.MustWrite && p.situation.IsCommitted && (p.situation.IsServing || !p.files.holdsMaster()) { // the setting may still change
		p.write()
	}
	p.followPowerOff()
	p.schedule(now)
	if !slices.Equal(before.Waits, p.plan.Waits) {
		p.publisher.NoteChange(true)
	}
}

func (p *holderPart) step() {
	c, e := p.config.Load(), p.election.machine
	term, stored := e.Lease().Term, p.agreed.stored().Holder
	if term != p.situation.Self.Term {
		p.endPowerOff()
		p.askAt, p.powerOffErr, p.pendingSince = map[election.NodeID]levels.Instant{}, nil, 0
	}
	_, p.obstacle = e.Read()
	p.situation = holder.Situation{
		Self:       holder.Entry{Node: election.NodeID(c.Levels.Node), Identity: p.identity(), Term: term},
		IsRequired: p.isConfigured() && p.oldNodes() == nil, HasWatchdog: c.Mastership.Watchdog != "",
		HasWatchdogFailed: p.watchdog.hasFailed,
		IsServing:         p.view.Role == levels.RoleMaster || p.role.acceptedTerm == levels.Term(term),
		Stored:            stored, IsCommitted: p.obstacle == nil, Voters: e.State().Record.Voters,
		CanPowerOff: p.fence.hasDevice(levels.NodeID(stored.Node)) && !e.IsPaused(), PoweredOff: e.PoweredOff(),
		Lease: c.Mastership.Lease, DriftPermille: c.Mastership.ClockErrorPermille,
	}
	if !p.situation.IsServing {
		for _, node := range c.Nodes {
			if node.Eligible {
				p.situation.Eligible = append(p.situation.Eligible, election.NodeID(node.Name))
			}
		}
	}
	p.plan = p.proofs.Step(p.election.readClock(), &p.situation)
}

func (p *holderPart) identity() holder.Identity {
	return holder.Identity{Voter: p.election.machine.State().Voter, Boot: p.incarnation}
}

// oldNodes returns the nodes that keep the cluster from having a state, so that the setting is not in effect.
func (p *holderPart) oldNodes() []election.NodeID {
	if old, isOld := errors.AsType[*election.OldNodesError](p.obstacle); isOld {
		return old.Nodes
	}

	return nil
}

// write proposes the entry. It bypasses updateAgreed, which would send it to another master after the end of this term.
func (p *holderPart) write() {
	base, next := p.election.machine.Value(), p.plan.Next
	change := agreed.Write{ID: rand.Text()[:12], Edit: func(state *agreed.State) error {
		state.Holder = next

		return nil
	}}
	data, _, err := change.Next(base)
	if err == nil {
		err = p.election.step(election.Proposed{Base: base.Stamp, Data: data})
	}
	p.obstacle = err
}

// schedule asks the nodes that are due, and sets the time of the next step.
func (p *holderPart) schedule(now levels.Instant) {
	s, next := &p.situation, timers.Never
	isPending := s.Self.Term != 0 && (!p.plan.MayStart || p.plan.MustWrite)
	if !isPending {
		p.pendingSince = 0
	} else if next = now.Add(holderAskInterval); p.pendingSince == 0 {
		p.pendingSince = now
	}
	if isOverdue := isPending && now.Sub(p.pendingSince) >= holderReportDelay; isOverdue != p.isOverdue {
		p.isOverdue = isOverdue
		p.publisher.NoteChange(true)
	}
	for _, wait := range p.plan.Waits {
		if now >= p.askAt[wait.Node] && wait.Node != s.Self.Node {
			p.ask(wait.Node)
		}
	}
	if p.plan.Wake != 0 {
		next = min(next, now.Add(p.plan.Wake.Sub(p.election.now)))
	}
	if p.stepAt = next; next == timers.Never {
		p.stepAt = 0
	}
}

func (p *holderPart) ask(node election.NodeID) {
	term, askAt := p.situation.Self.Term, p.askAt
	askAt[node] = timers.Never
	call := outgoingCall{levels.NodeID(node), methodHasStopped, hasStoppedRequest{}, holderAskTimeout}
	p.tasks.Run(holderAskTimeout, func(ctx context.Context) tasks.Result {
		answer, err := callNode[holder.Answer](ctx, p.agent, call)

		return func() {
			if askAt[node] = p.ports.Clock().Add(holderAskInterval); err == nil {
				p.proofs.NoteAnswer(term, node, answer)
			}
		}
	})
}

// answer says whether anything of the role may run here. A new agent knows that only after it has asked systemd.
func (p *holderPart) answer() holder.Answer {
	mayRun := !p.role.allowed || p.election.machine.Serving() || p.view.Role == levels.RoleMaster ||
		p.leftovers.remain() || p.leftovers.mounted

	return holder.Answer{Identity: p.identity(), HasStopped: !mayRun}
}

// followPowerOff begins or cancels the attempt, and switches the node on again after the takeover.
func (p *holderPart) followPowerOff() {
	node, term := p.plan.PowerOff, p.situation.Self.Term
	if p.poweredOff != "" && (p.plan.MayStart || term == 0) {
		p.fence.restorePower(p.poweredOff, "the takeover no longer needs it to be off")
		p.poweredOff = ""
	}
	if node == "" {
		p.endPowerOff()
	}
	if node == "" || p.cancelPowerOff != nil {
		return
	}
	cause := fmt.Sprintf("the services of term %d are not known to have stopped", p.situation.Stored.Term)
	p.cancelPowerOff = p.fence.powerOff(levels.NodeID(node), cause, func(err error) {
		if p.cancelPowerOff, p.powerOffErr = nil, err; err == nil {
			p.poweredOff = levels.NodeID(node)
		}
		p.proofs.NotePowerOff(term, node, err == nil, p.election.readClock().Add(powerOffRetryDelay))
	})
}

func (p *holderPart) endPowerOff() {
	if cancel := p.cancelPowerOff; cancel != nil {
		p.cancelPowerOff = nil
		cancel()
	}
}

// isNamedHolder reports whether a saved vote names its own node as the holder, so that units of the role may run there.
func isNamedHolder(vote *election.State, self levels.NodeID) bool {
	state, err := agreed.Decode(vote.Value)

	return err == nil && state.Holder.Node == election.NodeID(self)
}
