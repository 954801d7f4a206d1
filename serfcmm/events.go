package serfcmm

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/hashicorp/serf/serf"

	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
	"github.com/cssc-ha/cssc/serfcmm/wire"
)

const (
	// MaxEvent is the maximum size of an event in bytes. Serf accepts larger ones but never delivers them.
	MaxEvent = 700

	eventName   = "cssc-event"
	keysName    = "cssc-keys"
	gossipLimit = 1024
)

// Event is a message that another node has sent to all nodes.
type Event struct {
	From levels.NodeID
	Data []byte
}

// wrapEvent adds the sender, which Serf does not deliver with an event.
func (n *Node) wrapEvent(data []byte) []byte {
	return slices.Concat(n.options.Origin[:], []byte{byte(len(n.options.Self))}, []byte(n.options.Self), data)
}

// eventEnvelope is an event with its sender.
type eventEnvelope struct {
	from   levels.NodeID
	origin wire.Origin
	data   []byte
}

// parseEvent inverts wrapEvent.
func parseEvent(sealed []byte) (eventEnvelope, bool) {
	head := len(wire.Origin{}) + 1
	if len(sealed) < head {
		return eventEnvelope{}, false
	}
	length := int(sealed[head-1])
	if length == 0 || length > election.MaxName || len(sealed) < head+length || len(sealed) > gossipLimit {
		return eventEnvelope{}, false
	}

	return eventEnvelope{
		from: levels.NodeID(sealed[head : head+length]), origin: wire.Origin(sealed[:head-1]), data: sealed[head+length:],
	}, true
}

// Broadcast sends an event to all nodes. It arrives within about a second, at most once, or not at all.
// Broadcast returns ErrTooLarge for more than MaxEvent bytes and ErrAway without a network.
//
// Deprecated: The agent sends no events. Use [Node.Call], which tells whether the data has arrived.
func (n *Node) Broadcast(data []byte) error {
	s := n.session.Load()
	switch {
	case len(data) > MaxEvent:
		return fmt.Errorf("event of %d bytes, limit %d: %w", len(data), MaxEvent, ErrTooLarge)
	case s == nil:
		return ErrAway
	}

	defer s.notifyNews()

	return s.serf.UserEvent(eventName, n.wrapEvent(data), false)
}

// Events returns the events of other nodes. If the channel is full, the oldest event is dropped.
//
// Deprecated: The agent sends no events, see [Node.Broadcast].
func (n *Node) Events() <-chan Event { return n.events }

// drainEvents reads Serf's events without delay, because Serf silently drops them if its channel is full.
func (n *Node) drainEvents(ctx context.Context, s *session) {
	receiveUntil(ctx.Done(), s.events, func(event serf.Event) { n.handleEvent(s, event) })
}

func (n *Node) handleEvent(s *session, event serf.Event) {
	switch event := event.(type) {
	case serf.MemberEvent:
		own := func(m serf.Member) bool { return m.Name == string(n.options.Self) }
		if slices.ContainsFunc(event.Members, own) {
			s.notifyNews()
		} else {
			async.Wake(s.learned)
		}
		n.recordOwners(event.Members)
		if event.Type == serf.EventMemberJoin { // it has a key of this node now
			for i := range event.Members {
				n.problems.setStanding(keyTopic(event.Members[i].Addr.String()), "")
			}
		}
		s.notifyMembersChanged()
		n.notifyChanged()
	case serf.UserEvent:
		from, data, ok := n.unwrapEvent(event.Name == eventName, event.Payload)
		if ok && from != n.options.Self {
			push(n.events, Event{From: from, Data: append([]byte(nil), data...)}, &n.counters.eventsDropped)
		}
	case *serf.Query:
		from, data, ok := n.unwrapEvent(event.Name == keysName, event.Payload)
		if ok && string(from) == event.SourceNode() {
			push(s.keyQueries, keyQuery{query: event, data: data}, &n.counters.eventsDropped)
		}
	}
}

// recordOwners records the machine at each address of the node table, and which nodes read version 2 of the
// messages.
func (n *Node) recordOwners(members []serf.Member) {
	table := n.table.Load()
	for i := range members {
		member, name := &members[i], levels.NodeID(members[i].Name)
		if before, reads := *n.readers.Load(), member.Tags[tagWire] != ""; before[name] != reads {
			next := maps.Clone(before)
			next[name] = reads
			n.readers.Store(&next)
		}
		origin := originOf(member)
		if member.Status == serf.StatusAlive && origin != (wire.Origin{}) && table.admits(name, member.Addr, member.Port) == nil {
			n.nameOwners.locate(name, origin)
			n.nameOwners.claim(name, origin, time.Now())
		}
	}
}

// unwrapEvent checks the sender, because nodes outside the table may also have the key.
func (n *Node) unwrapEvent(ours bool, payload []byte) (levels.NodeID, []byte, bool) {
	if !ours {
		return "", nil, false
	}
	sealed, ok := parseEvent(payload)
	if !ok {
		n.counters.malformed.Add(1)

		return "", nil, false
	}
	own := sealed.from == n.options.Self && sealed.origin == n.options.Origin

	return sealed.from, sealed.data, own || n.checkSender(sealed.from, sealed.origin)
}
