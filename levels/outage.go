package levels

import (
	"cmp"
	"slices"

	"github.com/cssc-ha/cssc/internal/base/advice"
)

// OutageKind says why services cannot be used. Later versions may add kinds.
type OutageKind string

// The kinds of outages.
const (
	OutageFailure OutageKind = "failure" // a unit or a component has failed or has not started, or there is no other kind for the cause
	OutageStopped OutageKind = "stopped" // another program has stopped a unit, or an operator has skipped its start
	OutageUpgrade OutageKind = "upgrade" // a package manager has stopped a unit, which starts when that has finished
	OutageCheck   OutageKind = "check"   // a check fails
	OutagePing    OutageKind = "ping"    // a ping or port check of the node fails, perhaps only because its target is silent
	OutageDoubt   OutageKind = "doubt"   // a check has no verdict
)

// Outage says why the services of a node cannot be used. The zero value means that they can.
type Outage struct {
	Kind OutageKind `json:"kind"`
	Node NodeID     `json:"node"`
	// Name is that of the unit, the component or the check, if one is the cause.
	Name string `json:"name,omitempty"`
	// Text has no output of a check, so it lasts as long as the cause.
	Text string `json:"-"`
	// IsWait reports that Node is elected and waits before it starts. Unlike a failure, that holds only while Node reports it.
	IsWait bool `json:"-"`
}

// Impairment says why services that this node has started cannot be used: a member has failed, restarts or was stopped, or a
// check fails or is in doubt. It is empty without such a reason.
func (v *View) Impairment() string { return v.OwnOutage().Text }

// ImpairmentOf is Impairment for the members of some targets, their checks, and the checks of the node.
func (v *View) ImpairmentOf(counts func(Target) bool) string { return v.outageOf(counts).Text }

// OwnOutage is Impairment with its cause.
func (v *View) OwnOutage() Outage { return v.outageOf(func(Target) bool { return true }) }

func (v *View) outageOf(counts func(Target) bool) Outage {
	var stopped, deferred Outage
	for _, member := range slices.Concat(v.MissingMembers, v.EndedMembers) {
		outage := func(kind OutageKind, text string) Outage {
			return Outage{Kind: kind, Node: v.Node, Name: member.Name(), Text: text}
		}
		switch {
		case member.Optional || !counts(member.Target):
		case member.Unstarted && !member.Ended: // the cause says more
			deferred = cmp.Or(deferred, outage(OutageFailure, member.FailureText()))
		case !member.Ended:
			return outage(OutageFailure, member.Unit+" did not start")
		case member.Outcome == OutcomeFailed && stopped.Kind != "" && (member.Unstarted || v.hasStopBelow(member.Target)):
			// It waits for that unit now.
		case member.Outcome == OutcomeFailed, member.IsUnready:
			return outage(OutageFailure, member.FailureText())
		case member.Outcome == OutcomeWaiting:
			return outage(OutageFailure, member.Unit+" is not active: "+member.Reason)
		case member.IsUnconfigured:
			stopped = cmp.Or(stopped, outage(OutageUpgrade, member.Unit+" is stopped until its package is configured"))
		case member.IsInUpgrade:
			stopped = cmp.Or(stopped, outage(OutageUpgrade, member.Unit+" is stopped until the package manager has finished"))
		default:
			stopped = cmp.Or(stopped, outage(OutageStopped, member.Unit+" was stopped, but not by the agent"+advice.DoubtIf(member.IsEndUnseen)))
		}
	}
	if stopped = cmp.Or(stopped, deferred, v.skippedOutage(counts), v.nodeOutage()); stopped.Kind != "" {
		return stopped
	}
	var unanswered, doubt Outage
	for _, check := range v.Checks {
		outage := func(kind OutageKind, state string) Outage {
			return Outage{Kind: kind, Node: v.Node, Name: check.Name, Text: "check " + check.Name + state}
		}
		isOwner := func(member MemberView) bool { return member.Unit == check.Unit }
		isCounted := func(member MemberView) bool { return isOwner(member) && counts(member.Target) }
		switch {
		case check.Weight == CheckMinor, slices.ContainsFunc(v.Members, isOwner) && !slices.ContainsFunc(v.Members, isCounted):
		case check.State == CheckFailing && check.Reading().Sensor.NeedsReplies():
			unanswered = cmp.Or(unanswered, outage(OutagePing, " fails"))
		case check.State == CheckFailing:
			return outage(OutageCheck, " fails")
		case check.IsInDoubt():
			doubt = cmp.Or(doubt, outage(OutageDoubt, " is not passing"))
		}
	}

	return cmp.Or(doubt, unanswered)
}

func (v *View) hasStopBelow(target Target) bool {
	return slices.ContainsFunc(v.EndedMembers, func(member MemberView) bool {
		isBelow := member.Target.Group == target.Group && member.Target.Height() < target.Height()

		return isBelow && member.Outcome == OutcomeDone && !member.Optional
	})
}

// skippedOutage names the first member that an operator has skipped on this master. The recovery leaves it alone, so it has not ended.
func (v *View) skippedOutage(counts func(Target) bool) Outage {
	if v.Role != RoleMaster || v.Run != nil {
		return Outage{}
	}
	for i := range v.Members {
		member := &v.Members[i]
		isOfMaster := member.Target.Group == RoleMaster.String() || member.Target.Group == Init.String()
		if member.Outcome == OutcomeFailed && !member.Ended && !member.Optional && isOfMaster && counts(member.Target) {
			return Outage{Kind: OutageStopped, Node: v.Node, Name: member.Unit, Text: member.Unit + " did not start, and was skipped"}
		}
	}

	return Outage{}
}

// nodeOutage names the first unit of the node that does not run.
func (v *View) nodeOutage() Outage {
	for _, u := range v.NodeHealth.Units {
		if u.Outage != "" {
			return Outage{Kind: u.Outage, Node: v.Node, Name: u.Unit, Text: u.OutageText}
		}
	}

	return Outage{}
}
