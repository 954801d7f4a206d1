package replication

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/register"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/internal/decide/mastership"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// inSyncPart writes the in-sync sets while this node is master. Unlike other writes of the cluster state, they are bound to one term
// and never go to another master, and they take effect in the order of their arrival.
type inSyncPart struct {
	*Feature

	queue []*inSyncWrite
	// delay is why the last write had to wait, or has failed.
	delay error
	// pendingSince is since when no write has been confirmed, although callers may have given up and repeated theirs. It is 0 otherwise.
	pendingSince levels.Instant
	// isSettled reports that no earlier proposal can still take effect, not even one of the last process.
	isSettled bool
	// resetTerm is the term in which this node has made itself the only member, after an accepted loss of data.
	resetTerm levels.Term
}

// inSyncWrite is a read or a change of the sets in one term.
type inSyncWrite struct {
	*agreed.Write

	term levels.Term
	// canceled is closed when the caller no longer waits. It is nil for the agent's own writes.
	canceled <-chan struct{}
	done     func(agreed.State, error)
}

type inSyncResult struct {
	members []levels.NodeID
	err     error
}

// InSync is agent.Agent.InSync.
func (f *Feature) InSync(ctx context.Context, component string) ([]levels.NodeID, error) {
	ctx, cancel := context.WithTimeout(ctx, register.Timeout)
	defer cancel()
	result, err := tasks.Query(ctx, f.Tasks, func(reply chan<- inSyncResult) { f.inSync.read(component, ctx.Done(), reply) })
	if errors.Is(result.err, election.ErrNotMaster) {
		var state agreed.State
		state, err = f.Register.ReadUnderMaster(ctx)
		result = inSyncResult{members: state.InSync[component].Nodes()}
	}
	if errors.Is(err, context.DeadlineExceeded) {
		err = fmt.Errorf(advice.ChangeUnconfirmed, levels.ErrTryAgain)
	}
	if err = errors.Join(err, result.err); err != nil {
		return nil, fmt.Errorf("read the in-sync set of %s: %w", component, err)
	}

	return result.members, nil
}

// ChangeInSync is agent.Agent.ChangeInSync.
func (f *Feature) ChangeInSync(ctx context.Context, change levels.InSyncChange) ([]levels.NodeID, error) {
	if c := f.Config(); c != nil && c.IsAvailable() && change.Verb != levels.InSyncDelete {
		return nil, fmt.Errorf(`%w: %w; set two_node = "hold" and add a witness, or set two_node = "fence"`,
			levels.ErrRefused, agreed.ErrSetOfTwins)
	}
	waiting, cancel := context.WithTimeout(ctx, register.Timeout)
	defer cancel()
	result, err := tasks.Query(waiting, f.Tasks, func(reply chan<- inSyncResult) { f.inSync.change(change, waiting.Done(), reply) })
	if errors.Is(err, context.DeadlineExceeded) {
		delay, _ := tasks.Get(ctx, f.Tasks, func() error { return f.inSync.delay })
		err = register.Doubt(cmp.Or(delay, err))
	}
	if err = errors.Join(err, result.err); err != nil {
		return nil, fmt.Errorf("change the in-sync set of %s: %w", change.Component, err)
	}
	f.WaitPublished(ctx)

	return result.members, nil
}

func (p *inSyncPart) term() levels.Term { return levels.Term(p.Election.Machine.Lease().Term) }

func (p *inSyncPart) self() election.Identity {
	identity, _ := p.Election.Machine.IdentityOf(election.NodeID(p.Self()))

	return identity
}

// read answers after all earlier changes. A service may rely on the answer, so a write buries a change whose outcome is unknown.
func (p *inSyncPart) read(component string, canceled <-chan struct{}, reply chan<- inSyncResult) {
	if p.term() == 0 {
		reply <- inSyncResult{err: election.ErrNotMaster}

		return
	}
	write := p.add(p.term(), canceled, func(state agreed.State, err error) {
		reply <- inSyncResult{state.InSync[component].Nodes(), err}
	})
	write.Edit = func(*agreed.State) error {
		if p.isSettled {
			return agreed.ErrUnchanged
		}

		return nil
	}
}

func (p *inSyncPart) change(change levels.InSyncChange, canceled <-chan struct{}, reply chan<- inSyncResult) {
	if err := p.checkAdded(change); err != nil {
		reply <- inSyncResult{err: err}

		return
	}
	write := p.add(change.Term, canceled, func(state agreed.State, err error) {
		members := state.InSync[change.Component].Nodes()
		if err == nil {
			p.log(fmt.Sprintf("%s: %s [%s] by %s; members: [%s]", change.Component, change.Verb, problems.Names(change.Nodes),
				change.By, problems.Names(members)))
		}
		reply <- inSyncResult{members, err}
	})
	write.Edit = func(state *agreed.State) error {
		state.InSync.DropReplaced(p.Election.Machine.IdentityOf)

		return state.ChangeInSync(change, p.self(), p.answeringIdentity)
	}
}

// answeringIdentity knows no node that misses renewals. That one may return as a new voter after a restore, and would be dropped just after
// the service has added it.
func (p *inSyncPart) answeringIdentity(id election.NodeID) (election.Identity, bool) {
	identity, isKnown := p.Election.Machine.IdentityOf(id)

	return identity, isKnown && (identity == p.self() || !p.Election.Machine.IsUnheardBy(id))
}

// checkAdded refuses to add a node that can never be master.
func (p *inSyncPart) checkAdded(change levels.InSyncChange) error {
	if change.Verb != levels.InSyncAdd {
		return nil
	}
	table := p.Config().Election().Nodes
	peers := p.Election.Machine.Summary().Peers
	for _, node := range change.Nodes {
		id := election.NodeID(node)
		switch at := slices.IndexFunc(table, func(n election.Node) bool { return n.ID == id }); {
		case at < 0:
			return fmt.Errorf(advice.UnknownSetMember, levels.ErrNoSuchNode, node)
		case !table[at].Eligible:
			return fmt.Errorf("%w: %s is not eligible by its configuration", levels.ErrInvalid, node)
		case slices.ContainsFunc(peers, func(other election.PeerView) bool { return other.Node == id && other.Outdated }):
			return register.ExchangeError(register.OldNodesError(string(node)), false)
		}
	}

	return nil
}

// add queues a write, whose Edit the caller sets.
func (p *inSyncPart) add(term levels.Term, canceled <-chan struct{}, done func(agreed.State, error)) *inSyncWrite {
	write := &inSyncWrite{Write: register.NewWrite(nil), term: term, canceled: canceled, done: done}
	p.queue = append(p.queue, write)

	return write
}

func (p *inSyncPart) isWaiting() bool { return len(p.queue) > 0 }

func (p *inSyncPart) log(text string) {
	p.Journal.Log(journal.Election, "topic", "in-sync", "text", text)
	p.Journal.Note(levels.LogEntry{Kind: levels.LogInSync, Text: "in-sync set: " + text})
}

// serve continues the writes as far as the register allows now.
func (p *inSyncPart) serve(levels.Instant) {
	if !p.isWaiting() && p.term() != 0 {
		p.addOwnWrite()
	}
	for p.isWaiting() && p.attempt(p.queue[0]) {
		p.queue = p.queue[1:]
	}
}

func (p *inSyncPart) isGone(set agreed.InSyncSet, node levels.NodeID) bool {
	isBarred := func(n config.Node) bool { return n.Name == node && !n.Eligible && node != p.Self() }

	return !set.Has(node, p.Election.Machine.IdentityOf) || slices.ContainsFunc(p.Config().Nodes, isBarred)
}

// addOwnWrite resets the sets after an accepted loss of data, and removes the nodes that were reinstalled or are no longer eligible.
// No service waits for those, so they would be stale members if they returned.
func (p *inSyncPart) addOwnWrite() {
	term := p.term()
	switch {
	case p.mustReset():
		p.add(term, nil, func(_ agreed.State, err error) {
			if err == nil {
				p.resetTerm = term
				p.log(p.lossCause() + ": this node is the only member of every set")
			}
		}).Edit = func(state *agreed.State) error {
			state.InSync.Reset(p.self())

			return nil
		}
	case p.Election.Machine.IsInSync() && p.Register.Stored().InSync.HasMember(p.isGone):
		p.add(term, nil, func(_ agreed.State, err error) {
			if err == nil {
				p.log("a node that has a new state file or is not eligible is no longer a member")
			}
		}).Edit = func(state *agreed.State) error {
			state.InSync.DropMembers(p.isGone)

			return nil
		}
	}
}

func (p *inSyncPart) lossCause() string {
	if p.Election.Machine.Restore().HasLed {
		return "the master was restored from a backup"
	}

	return "an operator has accepted a loss of data"
}

// attempt reports whether the write has ended.
func (p *inSyncPart) attempt(w *inSyncWrite) bool {
	if tasks.IsClosed(w.canceled) {
		return true
	}
	state, err := p.propose(w)
	p.delay = err
	if register.IsPending(err) {
		if p.pendingSince == 0 {
			p.pendingSince = p.Clock()
		}

		return false
	}
	p.isSettled = p.isSettled || err == nil && slices.Contains(state.Writes, w.ID)
	p.pendingSince = 0
	w.done(state, register.ProposalError(w.Write, err))

	return true
}

// propose returns the final state of a write, or election.ErrPending while a proposal is on its way.
func (p *inSyncPart) propose(w *inSyncWrite) (agreed.State, error) {
	if err := p.Register.RequireTerm(w.term); err != nil {
		return agreed.State{}, err
	}
	if w.canceled != nil && p.holdsMaster() {
		return agreed.State{}, fmt.Errorf("%w yet", election.ErrNotMaster)
	}
	state, isProposed, err := p.Register.Propose(w.Write)
	p.isSettled = p.isSettled && !isProposed

	return state, err
}

func (p *inSyncPart) mustReset() bool {
	return p.Election.Machine.HasAcceptedLoss() && p.resetTerm != p.term()
}

// holdsMaster reports whether this node is elected, and the sets do not yet say that it has the data.
func (p *inSyncPart) holdsMaster() bool { return p.mustReset() || !p.Election.Machine.IsInSync() }

// hold yields if this node is elected without the data, and has forgotten the operator's permission in a restart.
func (p *inSyncPart) hold() (hold mastership.Hold) {
	if p.Role.IsElected() && p.holdsMaster() {
		hold.Blocks = mastership.Start
		hold.Wait = "waits until the in-sync sets list it"
		if !p.Election.Machine.HasAcceptedLoss() {
			hold.Yields = mastership.YieldsNow
		}
	}

	return hold
}

// describeStall reports a master that has a lease, and cannot change the sets. Its services then acknowledge nothing.
func (p *inSyncPart) describeStall(report *host.Report) {
	text := string(report.Node) + ": writes may wait"
	switch _, awaitsSuccessor := errors.AsType[*election.SuccessorError](p.delay); {
	case errors.Is(p.delay, election.ErrUnsaved) && !p.Disk.CanSaveVote() && p.term() != 0:
		text += ", because it cannot save the in-sync sets"
	case !p.isWaiting() || p.pendingSince == 0:
		return
	case errors.Is(p.delay, election.ErrPending) && p.Clock().Sub(p.pendingSince) >= register.Timeout:
		report.Found.Advise("in-sync sets", advice.SetStalled)
		text += ", because no majority saves the in-sync sets"
	case awaitsSuccessor:
		text += " for up to a minute, because the other node is unreachable and may still take over"
	default:
		return
	}
	report.Wait = levels.Outage{Kind: levels.OutageFailure, Node: report.Node, Text: text, IsWait: true}
	report.WaitElsewhere = report.Wait
}

// markNodes sets NodeView.OutOfSync. The master shows an addition only when it is committed, because its loss could undo it.
func (p *inSyncPart) markNodes(nodes []levels.NodeView) {
	stored := p.Register.Stored()
	committed := p.Register.Committed()
	identityOf := func(id election.NodeID) (election.Identity, bool) {
		identity, isKnown := p.Election.Machine.IdentityOf(id) // only a master knows that of another node

		return identity, isKnown || p.Election.Machine.IsReplaced(id)
	}
	for i := range nodes {
		node := &nodes[i]
		if !node.Eligible {
			continue
		}
		node.OutOfSync = stored.InSync.Lacking(node.Node, identityOf)
		if committed != nil && committed != stored && p.Election.HasLease() && !node.Self {
			all := slices.Concat(node.OutOfSync, committed.InSync.Lacking(node.Node, identityOf))
			node.OutOfSync = lists.Union(all)
		}
	}
}
