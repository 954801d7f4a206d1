package machine

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/cssc-ha/cssc/levels"
)

// notificationChecker records the events and the calls for Reconnect and NodeChange, independent of the machine's state.
type notificationChecker struct {
	progress MasterProgress
	// terms has the term of the last call for Reconnect.
	terms map[levels.RegistrationID]levels.Term
	// changes has Machine.PrimaryChanges at that call.
	changes map[levels.RegistrationID]uint64
	// told has the nodes that the calls of a registration have named as present, observed those of the last observations.
	told     map[levels.RegistrationID]map[levels.NodeID]bool
	observed map[levels.NodeID]bool
}

func newNotificationChecker() notificationChecker {
	return notificationChecker{
		terms: map[levels.RegistrationID]levels.Term{}, changes: map[levels.RegistrationID]uint64{},
		told: map[levels.RegistrationID]map[levels.NodeID]bool{}, observed: map[levels.NodeID]bool{},
	}
}

// TestRandomHistoriesDeliverNotifications applies mostly changes of master and of nodes, with restarts. Each call must keep
// the order. In the end, every registration must have reconnected to the last master and know which nodes are present.
func TestRandomHistoriesDeliverNotifications(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		h := newRandomHistory(t)
		h.becomeSpare()
		for range rapid.IntRange(20, 80).Draw(t, "length") {
			h.step(h.notificationEvent())
			if rapid.IntRange(0, 9).Draw(t, "restart") == 0 {
				h.restore()
				h.step(Resumed{})
			}
		}
		h.becomeSpare()
		h.now = h.now.Add(gossipLag)
		h.step(Ticked{})
		h.finishAll()
		h.requireDelivered()
	})
}

// becomeSpare makes n2 the ready master of a new term, and responds to everything.
func (r *randomHistory) becomeSpare() {
	r.term++
	r.step(RoleChanged{Role: levels.RoleSpare, Term: r.term, Master: "n2"})
	r.step(MasterProgress{Master: "n2", Term: r.term, Started: true, Reached: levels.Last, Complete: true, Ready: true})
	r.finishAll()
	r.step(SkipRequested{levels.Init}) // a required component is missing
	r.finishAll()
}

func (r *randomHistory) notificationEvent() Event {
	switch choice := rapid.IntRange(0, 19).Draw(r.t, "choice"); {
	case choice < 4:
		return r.notificationRegistered()
	case choice < 8:
		return r.done()
	case choice < 12:
		return r.nodesObserved()
	case choice < 15:
		return MasterProgress{
			Master: r.machine.View().Master, Term: r.term, Started: true, Reached: r.level(), Complete: true,
			Ready: rapid.IntRange(0, 3).Draw(r.t, "ready") == 0,
		}
	case choice < 17:
		return r.role()
	case choice < 19:
		r.now = r.now.Add(time.Duration(rapid.IntRange(0, 12).Draw(r.t, "seconds")) * time.Second)

		return Ticked{}
	default:
		return r.event()
	}
}

func (r *randomHistory) notificationRegistered() Event {
	position := levels.Position{Sequence: rapid.SampledFrom([]levels.Sequence{levels.Reconnect, levels.Reconnect, levels.NodeChange, levels.MasterChange}).Draw(r.t, "kind")}
	if position.Sequence == levels.Reconnect {
		position.Level = r.level()
	}

	return Registered{levels.Registration{Component: rapid.SampledFrom([]string{"b", "c"}).Draw(r.t, "component"), Client: r.client(), Position: position}}
}

func (r *randomHistory) nodesObserved() Event {
	observed := NodesObserved{IsComplete: rapid.IntRange(0, 5).Draw(r.t, "complete") == 0, LossDelay: 2 * time.Second}
	for _, node := range []levels.NodeID{"n2", "n3"} {
		if rapid.IntRange(0, 3).Draw(r.t, "listed") == 0 {
			continue
		}
		event := rapid.SampledFrom([]levels.PeerEvent{levels.PeerJoined, levels.PeerJoined, levels.PeerLeft, levels.PeerLost}).Draw(r.t, "event")
		observed.Nodes = append(observed.Nodes, NodeObservation{
			Node: node, Address: string(node) + ".example", Event: event, Boot: rapid.SampledFrom([]string{"", "a", "b"}).Draw(r.t, "boot"),
			IsUnconfirmed: rapid.Bool().Draw(r.t, "unconfirmed"), IsUnseen: event != levels.PeerJoined && rapid.Bool().Draw(r.t, "unseen"),
		})
	}

	return observed
}

func (r *randomHistory) checkNotifications(event Event, result Result) {
	c := &r.notifications
	if progress, ok := event.(MasterProgress); ok {
		c.progress = progress
	}
	if nodes, ok := event.(NodesObserved); ok && r.machine.WatchesNodes() {
		if nodes.IsComplete {
			clear(c.observed)
		}
		for _, node := range nodes.Nodes {
			c.observed[node.Node] = node.Event == levels.PeerJoined
		}
	}
	for _, action := range result.Actions {
		switch call, ok := action.(Invoke); {
		case !ok || call.Resume:
		case call.Position.Sequence == levels.Reconnect:
			r.checkReconnect(call)
		case call.Position.Sequence == levels.NodeChange:
			r.checkNodeChange(call)
		}
	}
}

// checkReconnect requires one call in a term, and one more for each primary that has caught up since. It comes after the master's
// level and after the lower levels of this node.
func (r *randomHistory) checkReconnect(call Invoke) {
	c, view, level := &r.notifications, r.machine.View(), call.Position.Level
	hasRestarted := c.changes[call.Registration.ID] != r.machine.PrimaryChanges()
	c.changes[call.Registration.ID] = r.machine.PrimaryChanges()
	if last := c.terms[call.Registration.ID]; last > call.Info.Term || last == call.Info.Term && !hasRestarted {
		r.fatal("registration %d is called twice in term %d", call.Registration.ID, call.Info.Term)
	}
	c.terms[call.Registration.ID] = call.Info.Term
	p := c.progress
	hasReached := p.Term == call.Info.Term && (p.Ready || level != levels.Last && p.Reached >= level)
	if call.Info.Master != view.Node && !hasReached {
		r.fatal("%v is called in term %d, but the master's progress is %+v", call.Position, call.Info.Term, p)
	}
	isLower := func(other levels.Position) bool {
		return other.Sequence == levels.Reconnect && other.Level != levels.Last && (level == levels.Last || other.Level < level)
	}
	for _, open := range view.Pending {
		if isLower(open.Position) || open.Position.Sequence == levels.Reconnect && open.Info.Term != call.Info.Term {
			r.fatal("%v is called while %v of term %d is open", call.Position, open.Position, open.Info.Term)
		}
	}
	for _, other := range view.Registrations {
		if isLower(other.Position) && c.terms[other.ID] != call.Info.Term {
			r.fatal("%v is called before %v", call.Position, other.Position)
		}
	}
}

// checkNodeChange requires one call at a time, and that the events of a node alternate.
func (r *randomHistory) checkNodeChange(call Invoke) {
	c, id := &r.notifications, call.Registration.ID
	for _, open := range r.machine.View().Pending {
		if open.Registration.ID == id && open.Tag != call.Tag {
			r.fatal("registration %d has two open calls", id)
		}
	}
	if c.told[id] == nil {
		c.told[id] = map[levels.NodeID]bool{}
	}
	wasPresent, isKnown := c.told[id][call.Peer.Node]
	isPresent := call.Peer.Event == levels.PeerJoined
	if call.Initial && isKnown || !call.Initial && wasPresent == isPresent {
		r.fatal("registration %d gets %+v (initial: %t), which is no change", id, call.Peer, call.Initial)
	}
	c.told[id][call.Peer.Node] = isPresent
}

func (r *randomHistory) requireDelivered() {
	c, view := &r.notifications, r.machine.View()
	if len(view.Pending) > 0 {
		return // a held run keeps finishAll from answering
	}
	for _, registration := range view.Registrations {
		kind := registration.Position.Sequence
		if kind == levels.Reconnect && view.State == levels.StateUp && c.terms[registration.ID] != r.term {
			r.fatal("registration %d has not reconnected in term %d", registration.ID, r.term)
		}
		for _, node := range []levels.NodeID{"n2", "n3"} {
			if kind == levels.NodeChange && c.told[registration.ID][node] != c.observed[node] {
				r.fatal("registration %d has %s as present: %t, want %t", registration.ID, node, !c.observed[node], c.observed[node])
			}
		}
	}
}
