package diagnose

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
	"github.com/cssc-ha/cssc/levels"
)

// Unit explains a unit of a level on this node: its place, its last result, and what keeps it from
// starting. It returns nil if the unit belongs to no level.
func Unit(status *levels.Status, unit string) []Reason {
	var list []Reason
	for _, member := range status.Members {
		if member.Unit == unit {
			list = append(list, good("unit", unit+" belongs to "+placeText(member.Target)), resultReason(member))
			list = append(list, obstacles(status, member)...)
		}
	}
	if slices.ContainsFunc(status.Services, func(s levels.ServiceView) bool { return s.KeptStopped && s.Unit == unit }) {
		list = append(list, bad("waits", levels.ProblemServiceStopped, unit+" is stopped on all nodes", serviceunit.StartCommand(unit)))
	}
	if len(list) > 0 && status.Outage != "" && status.Master != status.Node {
		list = append(list, masterReason(status))
	}
	for _, check := range status.Checks {
		if text := fmt.Sprintf("check %s is %s", check.Name, check.State); check.Unit == unit && check.State == levels.CheckFailing {
			list = append(list, bad("fitness", levels.ProblemNodeUnfit, text+": "+orDash(check.Output)))
		} else if check.Unit == unit {
			list = append(list, good("fitness", text))
		}
	}
	var positions []string
	for _, registration := range status.Registrations {
		if registration.Unit == unit {
			positions = append(positions, fmt.Sprintf("%s at %s", registration.Component, registration.Position))
		}
	}
	if len(positions) > 0 {
		list = append(list, good("unit", unit+" has registered callbacks: "+strings.Join(positions, ", ")))
	}

	return list
}

// placeText describes when a target starts its units.
func placeText(target levels.Target) string {
	_, notSequence := levels.ParseSequence(target.Group)
	switch {
	case target.Plain && target.Group == "ready":
		return "ready: it starts when init is complete"
	case target.Plain:
		return target.Group + ": it starts when the node is " + target.Group
	case notSequence != nil:
		return fmt.Sprintf("%s: it starts at level %s when the node becomes %s", target, target.Level, target.Group)
	default:
		return fmt.Sprintf("%s: it starts at level %s of %s", target, target.Level, target.Group)
	}
}

func resultReason(member levels.MemberView) Reason {
	text := "last result: " + member.Outcome.String()
	switch {
	case member.Ended && member.Outcome == levels.OutcomeDone:
		text = "it has stopped"
	case member.Outcome == levels.OutcomeAlready:
		text = "last result: nothing to do, it was in that state already"
	}
	if member.Reason != "" {
		text += ": " + member.Reason
	}
	if member.Outcome == levels.OutcomeFailed {
		return bad("result", levels.ProblemMemberFailed, text, "find the cause: journalctl -b -u "+shell.Quote(member.Unit))
	}

	return good("result", text)
}

// obstacles returns what keeps a member from starting.
func obstacles(status *levels.Status, member levels.MemberView) []Reason {
	role, err := levels.ParseRole(member.Target.Group)
	switch {
	case err == nil && status.Role != role:
		return []Reason{good("waits", fmt.Sprintf("%s is %s: %s runs only on a node that is %s", status.Node, status.Role, member.Unit, role),
			advice.Explain)}
	case slices.Contains(status.LostTargets, member.Target):
		return []Reason{bad("waits", levels.ProblemTargetStopped,
			fmt.Sprintf("cssc-%s.target was stopped outside the agent", member.Target), advice.Sync)}
	case member.Ended && member.Outcome == levels.OutcomeWaiting: // its result says that systemd restarts it
		return nil
	case slices.ContainsFunc(status.RecoveryPlan, func(item levels.RecoveryItem) bool { return item.Unit == member.Unit }):
		return []Reason{good("waits", "the agent restarts it, or fails over to a healthier node", advice.Explain)}
	case member.Ended, member.Outcome == levels.OutcomeFailed && status.Run == nil:
		return []Reason{bad("waits", levels.ProblemMemberFailed, "it will not be restarted automatically",
			"to start it: "+serviceunit.StartCommand(member.Unit))}
	case member.Outcome != levels.OutcomeWaiting && member.Outcome != levels.OutcomeFailed:
		return nil
	case status.State == levels.StateDown:
		return []Reason{bad("waits", levels.ProblemNodeLeft, string(status.Node)+" is not in the cluster", advice.Start)}
	case status.Run == nil && status.State == levels.StateUp:
		return []Reason{bad("waits", levels.ProblemOther, "its level is reached, but it has not been started",
			serviceunit.StartCommand(member.Unit))}
	default:
		return runReasons(status)
	}
}
