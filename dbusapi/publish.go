package dbusapi

import (
	"fmt"
	"slices"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// Publish makes the status readable and sends the signals: first the changed properties, one signal
// for each object, then the notices in order. It never blocks. Signals are lost if the bus does not
// accept them, but the properties stay correct. Only the agent's event loop calls it.
func (s *Server) Publish(status *Status, notices []machine.Action) {
	before := s.snapshot.Swap(newSnapshot(status))
	if before == nil {
		before = newSnapshot(&Status{})
	}
	qualified := s.qualifiedSignals(before.Status, status)
	current := s.session.Load()
	if current == nil {
		return
	}
	for _, message := range slices.Concat(
		propertySignals(before.Status, status), membershipSignals(before.Status, status), remoteEvents(before.Status, status), qualified,
		checkpointSignals(before.Status, status),
	) {
		current.send(message)
	}
	for _, notice := range notices {
		if message := noticeSignal(notice, status); message != nil {
			current.send(message)
		}
	}
}

// send queues a signal, or drops it if the queue is full.
func (s *session) send(message *dbus.Message) {
	if !s.sendQueue.put(message) {
		s.server.log.Debug("signal dropped, the bus is not accepting data", "member", message.Headers[dbus.FieldMember].String())
	}
}

// Invoke sends the signal Callback to the registered client. An error means that it was not sent.
func (s *Server) Invoke(invoke machine.Invoke) error {
	r := &invoke.Registration
	current := s.session.Load()
	if current == nil {
		return fmt.Errorf("invoke %s at %s: %w", r.Component, invoke.Position, ErrNotConnected)
	}
	s.watchClients(r.Client)
	message, err := encodeCallback(&invoke)
	if err != nil {
		return fmt.Errorf("invoke %s at %s: %w", r.Component, invoke.Position, err)
	}
	if !current.sendQueue.put(message) {
		return fmt.Errorf("invoke %s at %s: %w: the bus is not accepting data", r.Component, invoke.Position, levels.ErrBusy)
	}

	return nil
}

// NotifyCanceled sends the signal SequenceCanceled to the clients.
func (s *Server) NotifyCanceled(notice machine.NotifyCanceled) {
	current := s.session.Load()
	if current == nil {
		return
	}
	for _, client := range notice.Clients {
		current.send(signalMessage(string(client), RootPath, ManagerInterface, "SequenceCanceled",
			notice.Sequence.String(), int32(notice.LastLevel), map[string]any{}))
	}
}

// propertySignals returns the PropertiesChanged signals for the difference of two statuses.
func propertySignals(before, after *Status) []*dbus.Message {
	var messages []*dbus.Message
	add := func(path dbus.ObjectPath, iface string, changed map[string]dbus.Variant) {
		if len(changed) > 0 {
			messages = append(messages, signalMessage("", path, propertiesInterface, "PropertiesChanged", iface, changed, []string{}))
		}
	}
	add(RootPath, ManagerInterface, changedProperties(managerProperties(before), managerProperties(after)))
	for index := range after.Nodes {
		now := &after.Nodes[index]
		if old := nodeAt(before, index, now.Node); old != nil {
			add(NodePath(now.Node), NodeInterface, changedProperties(nodeProperties(old), nodeProperties(now)))
		}
	}
	for index := range after.Operations {
		now := &after.Operations[index]
		if old := lists.FindPointer(before.Operations, func(o *levels.OperationView) bool { return o.ID == now.ID }); old != nil && *old != *now {
			add(OperationPath(now.ID), OperationInterface, changedProperties(operationProperties(old), operationProperties(now)))
		}
	}

	return messages
}

// electionAway is the state of the election on a node that has left the cluster and does not see the others.
const electionAway = "away"

// membershipSignals returns the signals for nodes that joined, left or failed. The status always
// lists all configured nodes, so the field Alive counts.
func membershipSignals(before, after *Status) []*dbus.Message {
	var messages []*dbus.Message
	add := func(member string, node levels.NodeID) {
		messages = append(messages, managerSignal(member, string(node), map[string]any{}))
	}
	for index := range after.Nodes {
		if node := &after.Nodes[index]; node.Alive && aliveNode(before, index, node.Node) == nil {
			add("NodeJoined", node.Node)
		}
	}
	for index := range before.Nodes {
		old := &before.Nodes[index]
		if !old.Alive || aliveNode(after, index, old.Node) != nil || after.Election == electionAway {
			continue
		}
		if now := nodeAt(after, index, old.Node); now != nil {
			old = now // its last published state
		}
		if old.State.HasLeft() && old.Problem.Kind != levels.ProblemNodeSilent {
			add("NodeLeft", old.Node)
		} else {
			add("NodeFailed", old.Node)
		}
	}

	return messages
}

// nodeAt finds a node in another status. It tries the same index first, which fits unless the node
// table has changed. With hundreds of nodes, a search for each would be slow.
func nodeAt(status *Status, index int, node levels.NodeID) *levels.NodeView {
	if index < len(status.Nodes) && status.Nodes[index].Node == node {
		return &status.Nodes[index]
	}

	return lists.FindPointer(status.Nodes, func(n *levels.NodeView) bool { return n.Node == node })
}

// aliveNode is nodeAt restricted to nodes that are alive.
func aliveNode(status *Status, index int, node levels.NodeID) *levels.NodeView {
	if found := nodeAt(status, index, node); found != nil && found.Alive {
		return found
	}

	return nil
}

func managerSignal(member string, body ...any) *dbus.Message {
	return signalMessage("", RootPath, ManagerInterface, member, body...)
}

// noticeSignal returns the signal for a notice, or nil if only the journal or a property reports
// it.
func noticeSignal(notice machine.Action, status *Status) *dbus.Message {
	switch n := notice.(type) {
	case machine.ReportMasterReady:
		return managerSignal("MasterReady", string(n.Node), uint64(n.Term), map[string]any{})
	case machine.ReportStateChanged:
		if n.Role == n.OldRole {
			return nil
		}

		return managerSignal("RoleChanged", string(status.Node), n.Role.String(), n.OldRole.String(),
			uint64(status.Term), map[string]any{})
	case machine.ReportSequenceStarted:
		return managerSignal("SequenceStarted", uint64(n.Run), n.Sequence.String(), n.Cause,
			map[string]any{"term": uint64(n.Term)})
	case machine.ReportLevelReached:
		return managerSignal("LevelReached", uint64(n.Run), n.Position.Sequence.String(), int32(n.Position.Level),
			map[string]any{})
	case machine.ReportSequenceFinished:
		return managerSignal("SequenceFinished", uint64(n.Record.Run), n.Record.Sequence.String(), n.Record.Outcome,
			map[string]any{
				"reason": printable(n.Record.Reason),
				"cause":  n.Record.Cause,
				"role":   n.Record.Role.String(),
				"term":   uint64(n.Record.Term),
			})
	case machine.ReportFailed:
		info := map[string]any{"kind": n.Participant.Kind.String()}
		if n.Run == 0 && n.Policy == levels.PolicyInherit {
			info["after_start"] = true
		} else {
			info["policy"] = n.Policy.String()
			info["run"] = uint64(n.Run)
		}
		if n.Participant.Kind == levels.KindMember {
			info["target"] = n.Participant.Target.String()
		}

		return managerSignal("ComponentFailed", n.Participant.Name, n.Participant.Position.Sequence.String(),
			int32(n.Participant.Position.Level), printable(n.Participant.Reason), info)
	case machine.ReportOperationStarted:
		return operationSignal("OperationNew", &n.Operation)
	case machine.ReportOperationFinished:
		return operationSignal("OperationRemoved", &n.Operation)
	default:
		return nil // properties, qualifiedSignals or only the journal report it
	}
}

// operationSignal returns the signal for the start or end of an operation.
func operationSignal(member string, o *levels.OperationView) *dbus.Message {
	info := map[string]any{
		"operation": o.Kind.String(),
		"by":        o.By,
		"mode":      o.Mode.String(),
		"to":        string(o.To),
		"reason":    printable(o.Reason),
	}
	if member == "OperationNew" {
		return managerSignal(member, uint64(o.ID), OperationPath(o.ID), string(o.Node), info)
	}
	info["error"] = printable(o.Error)

	return managerSignal(member, uint64(o.ID), OperationPath(o.ID), string(o.Node), o.Result.String(), info)
}
