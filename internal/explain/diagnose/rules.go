package diagnose

import (
	"fmt"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
	"github.com/cssc-ha/cssc/levels"
)

// ruleText words a rule of the recovery for the status, cssc explain, the journal and cssc-recovery(7). advise returns what ends its wait.
// To find a rule in the code, search package levels for its name in quotes.
type ruleText struct {
	rule   levels.Rule
	why    string
	advise func(d *levels.Decision, node levels.NodeID) string
}

// WordDecisions sets the reason of each decision of a node in a group, and the advice of those that wait.
func WordDecisions(node levels.NodeID, group string, decisions []levels.Decision) []levels.Decision {
	for i := range decisions {
		d := &decisions[i]
		row, _ := lists.Find(ruleTexts(), func(row ruleText) bool { return row.rule == d.Rule })
		isWaiting := d.TakenAt == 0 && (d.IsWithheld || d.At != 0)
		d.Why = row.why
		if isWaiting && row.advise != nil {
			d.Advice = advice.InGroup(group, row.advise(d, node))
		}
	}

	return decisions
}

func ruleTexts() []ruleText { return append(moveTexts(), restartTexts()...) }

func moveTexts() []ruleText {
	return []ruleText{
		{"report only", "on_member_failure says that this fault is only reported", byHand},
		{"weak check", "a check that is minor or has never passed says little about the service", reviewOrRestart},
		{"new service", "the service has never run on any node, so another node would probably fail too", restartByHand},
		{"shared", "it fails or has failed on another node too, so the cause may be elsewhere, and some clients may be served", sharedStep},
		{"kept stop", "somebody has stopped a service of the master, and the next master would start it", always(advice.EndStop)},
		{"interrupted", "the stop or restart of another service may cause this fault, so the role stays until 15 s after its end", byHand},
		{"restart only", "a standby restarts a unit in place, and so does a master whose on_member_failure says so", byHand},
		{"forced", "an operator has chosen this master despite the fault; only a dead link or unit overrules that, after 30 s", byHand},
		{"down everywhere", "no client is served and other nodes fail too, so restarts go on, and nodes that look no worse take turns", byHand},
		{"flap limit", "this node has reached flap_limit for this fault, so failovers do not seem to help", byHand},
		{"own fault", "only this node is known to have the fault, so a master fails over if it can, and otherwise the unit is restarted", nil},

		{"pause", "the cluster is paused, because an operator is working on it", always(advice.EndPause)},
		{"locked", "the node is locked, because an operator is working on it", always(advice.EndLock)},
		{"operation", "a sequence or an operation is in progress, and must end first", nil},
		{"optional", "an optional unit or component moves no role, and only a crashed unit is restarted", byHand},
		{"transition", "the unit is being stopped or started, which is a fault only if it fails", nil},
		{"no verdict", "after a start, a check has its start_period to pass (90 s by default), and until then its unit is left alone", nil},
		{"no lease", "without a master that has its lease, no role is handed over and no unit of a role starts", nil},
		{"failed start", "promote has failed before anything was served, so another node may as well try", nil},
		{"back-off", "after a failed promote the node takes no role for a while, so that another node gets its attempt", retryHere},

		{"no successor", "no other node can take over", explainPeer},
		{"same fault", "the other node has the same fault now, or has failed to start the unit, which a restart here may repair", explainPeer},
		{"no gain", "the faults of the other node weigh as much as those of this one, or more", explainPeer},
		{"stuck unit", "a unit has survived SIGKILL, and the next master must not start it beside that process", nil},
		{"restarting", "a restart in place is in progress, and may end the fault", nil},
		{"doubt", "a check or unit of the other node has not passed yet, and gets 20 s, or any time while clients here are served", explainPeer},
		{"next turn", "the role has moved for this fault before, so the next attempt is made only while no client is served", retryThere},
		{"refused", "the last handover was refused or has failed, so the next request waits", explainPeer},
		{"slow start", "a component, a retry, or the stop or restart of a service of all nodes may only be slow, so it gets a few seconds", nil},
		{"new master", "a node that is becoming master gives the others 2 s to report the same fault", nil},
		{"ending", "a fault has just ended on the other node, and may end here too", restartByHand},
		{"settling", "clients lose little meanwhile, so the other node gets 0.2 s to report the same fault", nil},
		{"failback", "a preferred node gets the role back when it has been healthy for the time that failback sets", byHand},
		{"switched over", "an operator has moved the role away from the preferred node, which suspends failback", byHand},

		{"uncertain", "the other node is unreachable, and a master steps down only for a certain fault that clients notice", explainPeer},
		{"stepped down", "no node took over at its last chance, so the master steps down again only after 40 s without service", explainPeer},

		{"working", "the unit computes or waits for a disk without pause, so it gets its TimeoutStopSec= to answer again", endWork},
		{"warm-up", "the unit has not answered since its restart and may only be slow, so each attempt gets twice as long", restartByHand},
	}
}

func restartTexts() []ruleText {
	return []ruleText{
		{"move first", "the role is about to move, and a restart would delay that", nil},
		{"no unit", "the fault belongs to no unit that systemd can load, so there is nothing to restart", nil},
		{"held", "the fault holds a sequence, so on_failure decides what is repeated", nil},
		{"other job", "another start or stop is in progress, and must end first", nil},
		{"lower level", "the unit may need a unit or callback of a lower level, which has not started", nil},
		{"restart delay", "the restarts of a unit are up to 5 s apart, so that a broken one does not load the node", byHand},
		{"still answers", "the unit still answers or works, so it gets 10 s after the fault, or after the stop of another service", byHand},
		{"stopped", "what somebody has stopped stays stopped, because they may be restoring its files", byHand},
		{"upgrade", "a package manager has stopped the unit, so it is started when that has finished", nil},
		{"side effect", "the unit has stopped along with one that it requires, so it is started when that is back", nil},
	}
}

// byHand returns the command that takes the step at once. It names a switchover only with a node that would accept it.
func byHand(d *levels.Decision, node levels.NodeID) string {
	if d.Action != levels.RecoveryRestart && d.To != "" {
		return fmt.Sprintf(advice.MoveByHand, d.To)
	}

	return restartByHand(d, node)
}

// restartByHand is for the rules that distrust the other node.
func restartByHand(d *levels.Decision, node levels.NodeID) string {
	switch {
	case d.Action != levels.RecoveryRestart || d.Unit == "":
		return ""
	case d.Fault.Kind == levels.FaultCheck:
		return "to restart it now: " + serviceunit.RestartCommand(d.Unit) + " --node " + string(node)
	default:
		return "to start it now: " + serviceunit.StartCommand(d.Unit)
	}
}

// reviewOrRestart covers both causes, because only an operator can tell a wrong check from a broken service.
func reviewOrRestart(d *levels.Decision, node levels.NodeID) string {
	if d.Unit == "" {
		return advice.ReviewCheck
	}

	return advice.ReviewCheck + "; if the service is broken: " + serviceunit.RestartCommand(d.Unit) + " --node " + string(node)
}

func sharedStep(d *levels.Decision, node levels.NodeID) string {
	if d.To != "" {
		return retryThere(d, node)
	}

	return restartByHand(d, node)
}

func always(text string) func(*levels.Decision, levels.NodeID) string {
	return func(*levels.Decision, levels.NodeID) string { return text }
}

func retryHere(*levels.Decision, levels.NodeID) string { return fmt.Sprintf(advice.RetryPromote, "") }

func retryThere(d *levels.Decision, _ levels.NodeID) string {
	return fmt.Sprintf(advice.RetryPromote, " on "+d.To)
}

func endWork(d *levels.Decision, _ levels.NodeID) string {
	return fmt.Sprintf(advice.EndWork, shell.Quote(d.Unit))
}

func explainPeer(d *levels.Decision, _ levels.NodeID) string {
	if d.To == "" {
		return ""
	}

	return fmt.Sprintf(advice.ExplainPeer, d.To)
}
