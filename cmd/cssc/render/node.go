package render

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/charmbracelet/x/ansi"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/internal/decide/takeover"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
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

// Explainer returns one for the present time.
func Explainer(a *cli.App) diagnose.Explainer {
	return diagnose.Explainer{Now: a.Boot(), Duration: cli.DurationText}
}

// TakeoverObstacle returns what keeps the vice from running the master's services, or the zero value. Several obstacles become
// one with all their texts. The master answers it for a switchover: it compares its units with those of the vice.
func TakeoverObstacle(ctx context.Context, agent *cli.Agent, status *levels.Status) levels.Problem {
	if status.Master == "" || status.Vice == "" || !status.MasterReady {
		return levels.Problem{}
	}
	obstacles, _ := agent.ListObstacles(ctx, dbusapi.OperationRequest{
		Kind: levels.OperationSwitchover,
		To:   status.Vice,
	}) // the check is optional
	obstacles = slices.DeleteFunc(obstacles, func(p levels.Problem) bool { return p.Node != status.Vice || takeover.IsPrecaution(p.Kind) })
	if len(obstacles) == 0 {
		return levels.Problem{}
	}

	return levels.NewProblem(obstacles[0].Kind, strings.Join(levels.ProblemTexts(obstacles), "; "))
}

// FindingText formats a finding of explain or doctor: its label, its text beside it, and the steps that fix it.
func FindingText(p cli.Painter, label, text string, steps []string, width int) string {
	indent := ansi.StringWidth(label) + 1
	var lines strings.Builder
	fmt.Fprintf(&lines, "%s %s\n", label, cli.Wrapped(cli.Printable(text), indent, width))
	for _, step := range steps {
		fmt.Fprintf(&lines, "%s%s %s\n", strings.Repeat(" ", indent), p.Warn("→"), cli.Wrapped(cli.Printable(step), indent+2, width))
	}

	return lines.String()
}
