package fencing

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/register"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/internal/decide/holder"
	"github.com/cssc-ha/cssc/internal/decide/mastership"
	"github.com/cssc-ha/cssc/internal/decide/takeover"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

const (
	// holderAskTimeout bounds one question to a former master, which may be too busy for a quick answer. holderAskInterval is
	// the time until the next one, and until the next attempt to write the entry.
	holderAskTimeout  = peer.ResponseTimeout
	holderAskInterval = 250 * time.Millisecond
	// holderReportDelay keeps the wait of an ordinary handover out of the status.
	holderReportDelay = time.Second
)

// holderPart runs the machine of require_stopped. It tells the election whose retirement this master awaits, records this node
// as the next one, and keeps it from starting until then.
type holderPart struct {
	*Feature

	proofs *holder.Machine
	// situation and plan are those of the last step.
	situation holder.Situation
	plan      holder.Plan
	// obstacle is why the last read or write of the cluster state has failed.
	obstacle error
	// askAt is the time of the next question on each route, or timers.Never while one is outstanding.
	askAt map[route]levels.Instant
	// answeredAt is the time of the last answer of each suspect.
	answeredAt map[election.NodeID]levels.Instant
	// mustYield is the last result of othersCanFence, which hold cannot ask: the roster asks for the holds.
	mustYield bool
	// pendingSince is since when a proof or the entry is missing, or 0. isOverdue reports that the status shows it.
	pendingSince levels.Instant
	isOverdue    bool
	stepAt       levels.Instant
}

// route leads to a suspect, directly or through another node.
type route struct{ to, via levels.NodeID }

// isConfigured reports whether the setting applies, by a file or by default. A single node has no other master to wait for.
func (p *holderPart) isConfigured() bool {
	c := p.Config()

	return c.Mastership.RequireStopped && !c.ClusterOfOne() || p.risks.hasAny()
}

// isCertain reports whether every master would apply the setting, whatever only it can see.
func (p *holderPart) isCertain() bool {
	return p.isConfigured() && (p.Config().Mastership.RequireStopped || p.risks.hasCertain())
}

// isInUse reports whether the setting applies, or an entry remains from it.
func (p *holderPart) isInUse() bool { return p.isConfigured() || p.Register.Stored().Holder.Node != "" }

// hold keeps an elected node from starting; a plan for another term or setting frees nothing. It also counts a mount that is left to a
// shutdown as a service. Otherwise the release would be a false proof, and the guard would disarm the watchdog.
func (p *holderPart) hold() mastership.Hold {
	s := &p.situation
	hold := mastership.Hold{Yields: mastership.YieldsIfUnable, Problem: p.peerProblem()}
	isCurrent := levels.Term(s.Self.Term) == p.Role.Decision().Term && (s.IsRequired == p.isConfigured() || p.oldNodes() != nil)
	if p.isInUse() && (!isCurrent || !p.plan.MayStart) || p.risks.isOutdated() {
		hold.Blocks |= mastership.Start
	}
	if isCurrent && p.mustYield {
		hold.Yields = mastership.YieldsNow
	}
	if p.Role.HasMounts() && (p.isInUse() || p.Config().Mastership.Watchdog != "") {
		hold.Blocks |= mastership.Rest
	}

	return hold
}

// othersCanFence reports whether this master waits for a node that it has failed to power off, and its vice reports no fault, so that
// its devices work. A new term would begin the wait for a watchdog again.
func (p *holderPart) othersCanFence() bool {
	isOutOfReach := func(wait holder.Wait) bool { return wait.Watchdog == 0 && !p.fence.canFence(levels.NodeID(wait.Node)) }
	if p.attempts.lastErr == nil || !slices.ContainsFunc(p.plan.Waits, isOutOfReach) {
		return false
	}
	cluster := p.Roster.Cluster()
	vice := cluster.Find(p.Role.Decision().Vice)
	obstacles := cluster.Takeover.Obstacles(vice.NodeView, takeover.Evidence{}).For(takeover.Forced)

	return vice.Answers() && len(obstacles) == 0 && vice.TroubleKind == "" && !takeover.HasPresentFault(vice.Faults)
}

// noteEvent follows an event of the election. It reports whether the part waits for such events.
func (p *holderPart) noteEvent(event election.Event, err error) bool {
	if err == nil {
		p.proofs.Observe(event, p.Election.Machine)
	}
	_, isTick := event.(election.Ticked)

	return p.pendingSince != 0 && !isTick
}

func (p *holderPart) deadline() levels.Instant { return timers.IfSet(p.stepAt) }

// follow steps the machine and performs its plan.
func (p *holderPart) follow(now levels.Instant) {
	p.Role.Yield() // a node that gives its term up must neither become the holder nor power the last one off
	if p.situation.Self.Term == 0 && (!p.Election.HasLease() || !p.isInUse()) {
		return
	}
	before := p.plan
	term := p.situation.Self.Term
	p.step()
	for _, proven := range p.plan.Proven {
		p.Journal.Log(journal.HolderStopped, "node", proven.Node, "proof", proven.Proof, "term", p.situation.Self.Term)
	}
	if !slices.Equal(before.Waits, p.plan.Waits) || term != p.situation.Self.Term {
		p.reportSuspects()
	}
	if term := p.situation.Self.Term; p.plan.MustArm {
		p.watchdog.arm(levels.Term(term), func(timeout time.Duration, _ error) { p.proofs.NoteArmed(p.Election.ReadClock(), term, timeout) })
		p.step() // the answer may have come at once
	}
	if p.plan.MustWrite && p.situation.IsCommitted && (p.situation.IsServing || !p.Facts.AwaitsConfiguration) { // that may change the setting
		p.write()
	}
	p.mustYield = p.othersCanFence()
	p.schedule(now)
}

func (p *holderPart) reportSuspects() {
	suspects := lists.Map(p.plan.Waits, func(wait holder.Wait) election.Suspect { return wait.Suspect })
	_ = p.Election.Step(election.SuspectsChanged{Suspects: suspects})
	p.Publisher.NoteChange(true)
}

func (p *holderPart) step() {
	c := p.Config()
	e := p.Election.Machine
	term := e.Lease().Term
	stored := p.Register.Stored().Holder
	if term != p.situation.Self.Term {
		p.askAt = map[route]levels.Instant{}
		p.answeredAt = map[election.NodeID]levels.Instant{}
		p.attempts.lastErr = nil
		p.pendingSince = 0
	}
	_, p.obstacle = e.Read()
	p.situation = holder.Situation{
		Self:       holder.Entry{Node: election.NodeID(c.Levels.Node), Identity: p.identity(), Term: term},
		IsRequired: p.isConfigured() && p.oldNodes() == nil, HasWatchdog: c.Mastership.Watchdog != "",
		TrustsMissingEntry: !p.isCertain(),
		HasWatchdogFailed:  p.watchdog.hasFailed,
		IsServing:          p.View.Role == levels.RoleMaster || p.Role.HasAccepted(levels.Term(term)),
		Stored:             stored, IsCommitted: p.obstacle == nil, Voters: e.State().Record.Voters,
		Retirement: e.Retirement, DriftPermille: c.Mastership.ClockErrorPermille,
	}
	if !p.situation.IsServing {
		p.situation.Eligible = lists.Convert[election.NodeID](core.NodeNames(c.Nodes, func(node config.Node) bool { return node.Eligible }))
	}
	p.plan = p.proofs.Step(p.Election.ReadClock(), &p.situation)
}

func (p *holderPart) identity() holder.Identity {
	return holder.Identity{Voter: p.Election.Machine.State().Voter, Boot: p.Incarnation}
}

// oldNodes returns the nodes that keep the cluster from having a state, so that the setting is not in effect.
func (p *holderPart) oldNodes() []election.NodeID {
	if old, isOld := errors.AsType[*election.OldNodesError](p.obstacle); isOld {
		return old.Nodes
	}

	return nil
}

// write proposes the entry, which must not reach the master of a later term.
func (p *holderPart) write() {
	_, _, p.obstacle = p.Register.Propose(register.NewWrite(func(state *agreed.State) error {
		state.Holder = p.plan.Next

		return nil
	}))
}

// schedule asks the nodes that are due, and sets the time of the next step.
func (p *holderPart) schedule(now levels.Instant) {
	s := &p.situation
	next := timers.Never
	isPending := s.Self.Term != 0 && (!p.plan.MayStart || p.plan.MustWrite)
	if !isPending {
		p.pendingSince = 0
	} else {
		next = now.Add(holderAskInterval)
		if p.pendingSince == 0 {
			p.pendingSince = now
		}
	}
	if isOverdue := isPending && now.Sub(p.pendingSince) >= holderReportDelay; isOverdue != p.isOverdue {
		p.isOverdue = isOverdue
		p.Publisher.NoteChange(true)
	}
	for _, wait := range p.plan.Waits {
		for _, way := range p.routesTo(levels.NodeID(wait.Node), s.Voters) {
			if now >= p.askAt[way] {
				p.ask(wait, way)
			}
		}
	}
	if p.plan.Wake != 0 {
		next = min(next, now.Add(p.plan.Wake.Sub(p.Election.Now)))
	}
	p.stepAt = next
}

// routesTo adds the other voters for a suspect that this node does not hear, because only the link between the two may be cut.
func (p *holderPart) routesTo(node levels.NodeID, voters []election.Voter) []route {
	if node == p.Self() {
		return nil
	}
	routes := []route{{to: node}}
	for _, voter := range voters {
		if via := levels.NodeID(voter.Node); !p.Roster.IsHeard(node) && p.Roster.IsHeard(via) {
			routes = append(routes, route{node, via})
		}
	}

	return routes
}

func (p *holderPart) ask(wait holder.Wait, way route) {
	term := p.situation.Self.Term
	askAt := p.askAt
	answeredAt := p.answeredAt
	askAt[way] = timers.Never

	p.Tasks.Run(holderAskTimeout, func(ctx context.Context) tasks.Result {
		answer, err := p.askOn(ctx, way)

		return func() {
			askAt[way] = p.Clock().Add(holderAskInterval)
			if err != nil {
				return
			}
			answeredAt[wait.Node] = p.Clock()
			if p.proofs.NoteAnswer(term, wait, answer) {
				_ = p.Election.Step(election.SuspectStopped{Suspect: wait.Suspect})
			}
		}
	})
}

func (f *Feature) askOn(ctx context.Context, way route) (holder.Answer, error) {
	if way.via == "" {
		return f.hasStopped.Call(ctx, way.to, struct{}{})
	}

	return f.askHolder.Call(ctx, way.via, askHolderRequest{Node: way.to})
}

// isRelayed reports whether a suspect answers only through other nodes, so that the election takes it for silent.
func (p *holderPart) isRelayed(wait holder.Wait) bool {
	at, hasAnswered := p.answeredAt[wait.Node]

	return hasAnswered && p.Clock().Sub(at) < max(p.Config().Mastership.Lease, holderReportDelay) && !wait.IsReplaced &&
		!p.Roster.IsHeard(levels.NodeID(wait.Node))
}

// handleHasStopped tells a new master whether anything of the role runs here.
func (f *Feature) handleHasStopped(ctx context.Context, _ levels.NodeID, _ struct{}) (holder.Answer, error) {
	return tasks.Get(ctx, f.Tasks, f.holder.answer)
}

type askHolderRequest struct {
	Node levels.NodeID `json:"node"`
}

// handleAskHolder passes on the question of a new master, and the answer.
func (f *Feature) handleAskHolder(ctx context.Context, _ levels.NodeID, request askHolderRequest) (holder.Answer, error) {
	return f.hasStopped.Call(ctx, request.Node, struct{}{})
}

// answer says whether anything of the role may run here. A new agent knows that only after it has asked systemd.
func (p *holderPart) answer() holder.Answer {
	mayRun := !p.Role.IsAllowed() || p.Election.Machine.Serving() || !p.Role.HasStopped(p.View)

	return holder.Answer{Identity: p.identity(), HasStopped: !mayRun}
}
