package diagnose

import (
	"fmt"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
	"github.com/cssc-ha/cssc/levels"
)

// ruleText words a rule of the recovery for the status, cssc explain, the journal and cssc-recovery(7). advise returns what ends its wait.
// To find a rule in the code, search package levels for its name in quotes.
type ruleText struct {
	rule   levels.Rule
	why    string
	advise func(*levels.Decision) string
}

// WordDecision sets the reason of a decision, and its advice if it waits.
func WordDecision(d levels.Decision) levels.Decision {
	for _, row := range ruleTexts() {
		if row.rule != d.Rule {
			continue
		}
		isWaiting := d.TakenAt == 0 && (d.IsWithheld || d.At != 0)
		if d.Why = row.why; isWaiting && row.advise != nil {
			d.Advice = row.advise(&d)
		}
	}

	return d
}

func ruleTexts() []ruleText {
	return []ruleText{
		{"report only", "on_member_failure or the weight of the check says that this fault is only reported", byHand},
		{"shared", "another node has or had the same fault, so its cause is probably elsewhere, and some clients are still served", sharedStep},
		{"interrupted", "a service has been stopped, which may cause this fault on any node, and the next master would start it", byHand},
		{"restart only", "on_member_failure allows only a restart in place", byHand},
		{"forced", "an operator has chosen this master despite the fault, and only a certain fault overrules that, after 30 s", byHand},
		{"down everywhere", "other nodes have the fault too and no client is served, so each node gets an attempt within 40 s", byHand},
		{"flap limit", "this node has reached flap_limit, so failovers do not seem to help", byHand},
		{"own fault", "only this node is known to have the fault, so a master fails over if it can, and otherwise the unit is restarted", nil},

		{"pause", "the cluster is paused, because an operator is working on it", endPause},
		{"locked", "the node is locked, because an operator is working on it", endLock},
		{"operation", "a sequence or an operation is in progress, and must end first", nil},
		{"optional", "an optional unit or component causes no fault, so it is only reported", byHand},
		{"systemd", "systemd is restarting or stopping the unit, and its result counts", nil},
		{"roles only", "recover_roles_only keeps the recovery of version 0.2, which does not restart this unit", byHand},
		{"no lease", "without a master that has its lease, no role is handed over and no unit of a role starts", nil},
		{"failed start", "promote has failed before anything was served, so another node may as well try", nil},
		{"back-off", "after a failed promote the node takes no role for a while, so that another node gets its attempt", retryHere},

		{"no successor", "no other node can take over", explainPeer},
		{"same fault", "the other node has the same fault now", explainPeer},
		{"no gain", "the other node would serve no better, given its own faults", explainPeer},
		{"silent network", "nobody answers the other node on that network either, so it may only look healthy", byHand},
		{"stuck unit", "a unit has survived SIGKILL, and the next master must not start it beside that process", nil},
		{"restarting", "a restart in place is in progress, and its result counts", nil},
		{"restart first", "the other node is in doubt or has failed before, and a restart in place may help or clients notice nothing", byHand},
		{"doubt", "a check or unit of the other node has no good result yet, and gets 20 s to show whether it has the same fault", byHand},
		{"ping doubt", "the other node has just returned, and its ping gets 20 s too, because clients may still be served", byHand},
		{"failed peer", "the other node has lacked as much as master, so the fault gets 10 s to end here", retryThere},
		{"next turn", "the role has moved for this fault before, so the next attempt is made only while no client is served", retryThere},
		{"refused", "the last handover was refused or has failed, so the next request waits", byHand},
		{"slow start", "a component or a retry may only be slow, so it gets a few seconds", byHand},
		{"new master", "a node that is becoming master gives the others 2 s to report the same fault", nil},
		{"spreading", "two nodes have the fault, so the next attempt of the check on the other node may fail too", byHand},
		{"old verdicts", "the other node has just returned, and its checks may still show their old results", byHand},
		{"settling", "clients lose little meanwhile, so gossip gets 0.2 s to report the same fault of the other node", nil},
		{"failback", "a preferred node gets the role back when it has been healthy for the time that failback sets", byHand},

		{"uncertain", "the other node is unreachable, and a master steps down only for a certain fault that clients notice", explainPeer},
		{"stepped down", "no node took over at its last chance, so the master steps down again only after 40 s without service", explainPeer},
		{"peer lost", "another network shows that the other node has stopped answering, so it is off or would serve no better", explainPeer},
		{"dead ports", "all ports of this node are dead, so the other node finds the addresses vacant anyway", explainPeer},
		{"returned peer", "the other node has just been heard of again, and its answers may be on their way", nil},

		{"working", "the unit computes or waits for a disk without pause, so it gets the time that it asks for to stop", killUnit},
		{"warm-up", "the unit has not answered since its restart and may only be slow, so each attempt gets twice as long", byHand},
		{"ending", "a fault has just ended on the other node, and may end here too", byHand},

		{"move first", "the role is about to move, and a restart would delay that", nil},
		{"no unit", "the fault belongs to no unit that this group runs, so there is nothing to restart", nil},
		{"missing unit", "systemd cannot load the unit, so it must be installed or repaired first", nil},
		{"held", "the fault holds a sequence, so on_failure decides what is repeated", nil},
		{"weak check", "a check that is minor or has never passed says nothing about the unit", byHand},
		{"other job", "another start or stop is in progress, and must end first", nil},
		{"lower level", "the unit may need a unit or callback of a lower level, which has not started", nil},
		{"other group", "the fault has come with the clients of another group, so it is probably their load", byHand},
		{"restart delay", "the restarts of a unit are up to 5 s apart, so that a broken one does not load the node", byHand},
		{"still answers", "the unit still answers or works and the cause may be elsewhere, so it gets 10 s before it loses its clients", byHand},
		{"stopped", "what somebody has stopped stays stopped and moves to no other node, because its files may be in use", byHand},
		{"upgrade", "a package manager has stopped the unit, so it is started when that has finished", byHand},
		{"side effect", "the unit has stopped along with one that it requires, so it is started when that is back", nil},
		{"stop window", "with keep_stopped_units = false, a stopped unit is started again after 20 s", byHand},
	}
}

// byHand returns the command that takes the step at once.
func byHand(d *levels.Decision) string {
	switch {
	case d.Action != levels.RecoveryRestart && d.To != "":
		return fmt.Sprintf(advice.MoveByHandTo, d.To)
	case d.Action != levels.RecoveryRestart:
		return advice.MoveByHand
	case d.Unit == "":
		return ""
	case d.Fault.Kind == levels.FaultCheck:
		return "to restart it now: " + serviceunit.RestartCommand(d.Unit)
	default:
		return "to start it now: " + serviceunit.StartCommand(d.Unit)
	}
}

func sharedStep(d *levels.Decision) string {
	if d.To != "" {
		return retryThere(d)
	}

	return byHand(d)
}

func endPause(*levels.Decision) string     { return advice.EndPause }
func endLock(*levels.Decision) string      { return advice.EndLock }
func retryHere(*levels.Decision) string    { return fmt.Sprintf(advice.RetryPromote, "") }
func retryThere(d *levels.Decision) string { return fmt.Sprintf(advice.RetryPromote, " on "+d.To) }
func killUnit(d *levels.Decision) string   { return fmt.Sprintf(advice.EndWork, shell.Quote(d.Unit)) }

func explainPeer(d *levels.Decision) string {
	if d.To == "" {
		return ""
	}

	return fmt.Sprintf(advice.ExplainPeer, d.To)
}
