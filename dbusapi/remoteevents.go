package dbusapi

import (
	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/levels"
)

// remoteEvents returns the signals for events on other nodes, so that every node sends the same
// signals. They follow from the status. So no event is lost with a message between nodes, but two
// quick changes may give one signal.
func remoteEvents(before, after *Status) []*dbus.Message {
	if before.Node == "" {
		return nil // the first status contains no events
	}
	var messages []*dbus.Message
	add := func(member string, body ...any) {
		messages = append(messages, managerSignal(member, append(body, map[string]any{})...))
	}
	for index := range after.Nodes {
		now := &after.Nodes[index]
		old := aliveNode(before, index, now.Node)
		if now.Self || !now.Alive || old == nil || old.Role == now.Role {
			continue
		}
		add("RoleChanged", string(now.Node), now.Role.String(), old.Role.String(), uint64(now.Term))
	}
	ready := after.MasterReady && after.Master != "" && after.Master != after.Node
	if ready && (!before.MasterReady || before.Master != after.Master || before.Term != after.Term) {
		add("MasterReady", string(after.Master), uint64(after.Term))
	}

	return messages
}

// qualifiedSignals returns the signals for nodes, this one included, that can no longer hold a role, or can again. A
// shutdown disqualifies its node, too. So that every node sends the signals in pairs, the server remembers the last one
// while a node is away.
func (s *Server) qualifiedSignals(before, after *Status) []*dbus.Message {
	var messages []*dbus.Message
	for index := range after.Nodes {
		now := &after.Nodes[index]
		was, known := s.qualified[now.Node]
		is := now.Role != levels.RoleOffline
		switch {
		case known && now.Role == levels.RoleUnknown && now.State.HasLeft() && aliveNode(before, index, now.Node) != nil:
			is = false // it may have been offline for less than the time between two statuses
		case !now.Alive, now.Role == levels.RoleUnknown, now.Role == levels.RoleNone:
			continue
		}
		s.qualified[now.Node] = is
		if known && is != was {
			member := "NodeDisqualified"
			if is {
				member = "NodeQualified"
			}
			messages = append(messages, managerSignal(member, string(now.Node), map[string]any{}))
		}
	}

	return messages
}
