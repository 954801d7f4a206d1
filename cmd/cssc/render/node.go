package render

import (
	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// StateText returns the state of a node, "silent" if it sends no messages, or "unknown" if it never has.
func StateText(status *levels.Status, node levels.NodeView) string {
	switch {
	case diagnose.IsUnseen(node), !node.Self && status.Election == diagnose.ElectionAway:
		return "unknown"
	case diagnose.IsSilent(node):
		return "silent"
	default:
		return node.State.String()
	}
}

// Presence is StateText in color.
func Presence(p cli.Painter, status *levels.Status, node levels.NodeView) string {
	switch text := StateText(status, node); {
	case !node.Self && status.Election == diagnose.ElectionAway:
		return p.Dim(text)
	case diagnose.IsSilent(node):
		return p.Bad(text)
	case node.State == levels.StateUp:
		return p.Good(text)
	default:
		return p.Warn(text)
	}
}

// RoleText colors the role of a node; an unknown one is empty.
func RoleText(p cli.Painter, node levels.NodeView) string {
	switch node.Role {
	case levels.RoleMaster, levels.RoleVice:
		return p.Good(node.Role.String())
	case levels.RoleOffline:
		return p.Warn(node.Role.String())
	case levels.RoleUnknown:
		return ""
	case levels.RoleSpare, levels.RoleNone:
	}

	return node.Role.String()
}

// NodeWhy explains briefly why a node is not fully up or has no role. Only this node knows its run.
func NodeWhy(node levels.NodeView, status *levels.Status) string {
	run := status.Run
	switch {
	case !node.Self:
		return node.Why
	case diagnose.IsHeld(status) && len(diagnose.FailedParticipants(run)) > 0:
		return "held: " + ParticipantNames(diagnose.FailedParticipants(run)) + " failed"
	case run != nil && run.Phase != levels.PhaseRunning && run.Reason != "":
		return run.Phase.String() + ": " + run.Reason
	case run != nil:
		return run.Phase.String() + ", " + run.Cause
	case status.Syncing:
		return "starting missing units of levels that are reached"
	default:
		return node.Why
	}
}

// ReachedLevel returns "" unless the level counts.
func ReachedLevel(level levels.Level, counts bool) string {
	if !counts {
		return ""
	}

	return level.String()
}
