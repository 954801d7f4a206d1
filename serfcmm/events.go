package serfcmm

import (
	"context"
	"slices"
	"time"

	"github.com/hashicorp/serf/serf"

	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
	"github.com/cssc-ha/cssc/serfcmm/wire"
)

const (
	keysName    = "cssc-keys"
	gossipLimit = 1024
)

// wrapEvent adds the sender, so that the receiver of a query can check its machine.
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
	case *serf.Query:
		if event.Name != keysName {
			return
		}
		from, data, ok := n.unwrapEvent(event.Payload)
		if ok && string(from) == event.SourceNode() && string(data) == listQuery {
			push(s.keyQueries, event, &n.counters.eventsDropped)
		}
	}
}

// recordOwners records the machine at each address of the node table.
func (n *Node) recordOwners(members []serf.Member) {
	table := n.table.Load()
	for i := range members {
		member := &members[i]
		name := levels.NodeID(member.Name)
		origin := originOf(member)
		if member.Status == serf.StatusAlive && origin != (wire.Origin{}) && table.admits(name, member.Addr, member.Port) == nil {
			n.nameOwners.locate(name, origin)
			n.nameOwners.claim(name, origin, time.Now())
		}
	}
}

// unwrapEvent checks the sender, because nodes outside the table may also have the key.
func (n *Node) unwrapEvent(payload []byte) (levels.NodeID, []byte, bool) {
	sealed, ok := parseEvent(payload)
	if !ok {
		n.counters.malformed.Add(1)

		return "", nil, false
	}
	own := sealed.from == n.options.Self && sealed.origin == n.options.Origin

	return sealed.from, sealed.data, own || n.checkSender(sealed.from, sealed.origin)
}
