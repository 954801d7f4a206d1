package machine

import (
	"fmt"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

// actionText returns an action as text.
func actionText(action Action) string {
	flag := func(set bool, text string) string {
		if set {
			return text
		}

		return ""
	}
	list := func(label string, units []string) string {
		return flag(len(units) > 0, label+strings.Join(units, " "))
	}
	switch a := action.(type) {
	case Invoke:
		return fmt.Sprintf("invoke %s at %v, tag %d, client %s, as %v in %v term %d%s%s", a.Registration.Component, a.Position,
			a.Tag, a.Registration.Client, a.Info.Role, a.Info.State, a.Info.Term, flag(a.Noboot, ", noboot"), flag(a.Failover, ", failover")+flag(a.Resume, ", resume")) +
			flag(a.CatchUp, ", catch-up") + flag(a.IsOwed, ", owed") + flag(a.Initial, ", initial") + flag(a.Peer.Node != "", fmt.Sprintf(": %s at %s %s", a.Peer.Node, a.Peer.Address, a.Peer.Event))
	case NotifyCanceled:
		return fmt.Sprintf("notify canceled %v, last level %v, to %v", a.Sequence, a.LastLevel, a.Clients)
	case StartUnits:
		return fmt.Sprintf("start %v (task %d)%s%s", a.Target, a.Task, list(" only ", a.Units), list(" sparing ", a.Spared)+flag(a.Resume, " resume"))
	case StopUnits:
		var keep []string
		for _, target := range a.Keep {
			keep = append(keep, target.String())
		}
		target := flag(a.Target != (levels.Target{}), " "+a.Target.String())

		return fmt.Sprintf("stop%s (task %d)%s%s%s", target, a.Task, list(" only ", a.Units), list(" keep ", keep)+list(" except ", a.NotKept)+list(" emptying ", a.Primaries), flag(a.Kill, " kill")+flag(a.Overdue > 0, " overdue"))
	case PersistQualified:
		return fmt.Sprintf("persist qualified %t", a.Qualified)
	case ReleaseRole:
		return strings.TrimSpace(fmt.Sprintf("release role %s", a.To))
	case ReportRestart:
		return fmt.Sprintf("report restart %d of %s: %s", a.Attempt, a.Unit, a.Reason)
	case RequestSwitchover:
		return fmt.Sprintf("request switchover to %s: %s", a.To, a.Reason)
	case LeaveCluster:
		return strings.TrimSpace(fmt.Sprintf("leave cluster, %v %s", a.Mode, a.Reason))
	default:
		return noticeText(action)
	}
}

// noticeText returns a notice as text.
func noticeText(action Action) string {
	switch a := action.(type) {
	case ReportStateChanged:
		return fmt.Sprintf("report state %v/%v, was %v/%v", a.State, a.Role, a.OldState, a.OldRole)
	case ReportSequenceStarted:
		return fmt.Sprintf("report run %d: %v started, term %d: %s", a.Run, a.Sequence, a.Term, a.Cause)
	case ReportLevelReached:
		return fmt.Sprintf("report run %d: %v reached", a.Run, a.Position)
	case ReportSequenceFinished:
		text := fmt.Sprintf("report run %d: %v %s", a.Record.Run, a.Record.Sequence, a.Record.Outcome)
		if a.Record.Reason != "" {
			text += ": " + a.Record.Reason
		}
		for _, level := range a.Record.Levels {
			var who []string
			for _, wait := range level.Waits {
				who = append(who, fmt.Sprintf("%v for %v", wait.Phase, wait.Until.Sub(wait.Since)))
			}
			for _, p := range level.Participants {
				who = append(who, p.Name+" "+p.Outcome.String())
			}
			text += fmt.Sprintf("\n      level %v: %s", level.Level, strings.Join(who, ", "))
		}

		return text
	case ReportFailed:
		if a.Run == 0 && a.Policy == levels.PolicyContinue {
			return fmt.Sprintf("report %s failed at %v: %s", a.Participant.Name, a.Participant.Position, a.Participant.Reason)
		}
		if a.Run == 0 && a.Participant.Kind == levels.KindCallback {
			return fmt.Sprintf("report %s is not well, registered at %v: %s", a.Participant.Name, a.Participant.Position, a.Participant.Reason)
		}
		if a.Run == 0 {
			return fmt.Sprintf("report %v %s of %v failed after its start: %s", a.Participant.Kind, a.Participant.Name, a.Participant.Target, a.Participant.Reason)
		}

		return fmt.Sprintf("report run %d: %v %s failed at %v: %s → %v", a.Run, a.Participant.Kind, a.Participant.Name,
			a.Participant.Position, a.Participant.Reason, a.Policy)
	case ReportMissed:
		return fmt.Sprintf("report %s missed %v", a.Callback.Component, a.Callback.Position)
	case ReportHeld:
		return fmt.Sprintf("report run %d: held at %v: %s", a.Run, a.Position, a.Reason)
	case ReportWaiting:
		return fmt.Sprintf("report run %d: waiting at %v: %s", a.Run, a.Position, a.Reason)
	case ReportMasterReady:
		return fmt.Sprintf("report master ready %s, term %d", a.Node, a.Term)
	case ReportQualified:
		return fmt.Sprintf("report qualified %s %t", a.Node, a.Qualified)
	case ReportOperationStarted:
		return fmt.Sprintf("report operation %d: %v started by %s", a.Operation.ID, a.Operation.Kind, a.Operation.By)
	case ReportOperationFinished:
		text := fmt.Sprintf("report operation %d: %v %v", a.Operation.ID, a.Operation.Kind, a.Operation.Result)
		if a.Operation.Error != "" {
			text += ": " + a.Operation.Error
		}

		return text
	case ReportNoSuccessor:
		return fmt.Sprintf("report operation %d: %v continues without a successor: %s", a.Operation.ID, a.Operation.Kind, a.Reason)
	case ReportTargetLost:
		return fmt.Sprintf("report target lost %v", a.Target)
	case ReportDropped:
		return "report ignored: " + a.Reason
	default:
		return fmt.Sprintf("%T %+v", action, action)
	}
}

// decisionText returns a text such as: "doubt": move to n2 for check web at 21s.
func decisionText(d levels.Decision) string {
	text := string(d.Action)
	if d.To != "" {
		text += " to " + string(d.To)
	}
	if d.Fault.Kind != "" {
		text += fmt.Sprintf(" for %s %s", d.Fault.Kind, d.Fault.Name)
	}
	if d.IsWithheld && d.Action != levels.RecoveryWait {
		text = "no " + text
	} else if d.At != 0 {
		text += fmt.Sprint(" at ", time.Duration(d.At))
	}

	return fmt.Sprintf("%q: %s", d.Rule, text)
}
