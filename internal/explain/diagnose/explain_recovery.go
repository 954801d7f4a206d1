package diagnose

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// NodeDecision is a present decision of the recovery on one node, in words.
type NodeDecision struct {
	Node   levels.NodeID `json:"node"`
	Group  string        `json:"group,omitempty"`
	Rule   levels.Rule   `json:"rule,omitempty"`
	Text   string        `json:"text"`
	Advice string        `json:"advice,omitempty"`
}

// decisionsOf returns the present decisions of a node.
func decisionsOf(status *levels.Status) []levels.Decision {
	present := lists.Filter(status.Decisions, func(d levels.Decision) bool { return d.TakenAt == 0 && !isExpected(status, d) })

	return lists.Filter(present, func(d levels.Decision) bool { return !isSaidOfRole(present, d) })
}

// isSaidOfRole reports whether a withheld restart would only repeat the decision about the role.
func isSaidOfRole(all []levels.Decision, d levels.Decision) bool {
	return d.Action == levels.RecoveryRestart && d.IsWithheld && slices.ContainsFunc(all, func(move levels.Decision) bool {
		isAlike := move.Rule == d.Rule && (d.Advice == "" || d.Advice == move.Advice)

		return move.Action == levels.RecoveryMove && move.Fault == d.Fault && isAlike
	})
}

// isExpected reports whether the decision is about a check with one_node, which must fail on a standby.
func isExpected(status *levels.Status, d levels.Decision) bool {
	return slices.ContainsFunc(status.Faults, func(f levels.Fault) bool {
		return f.IsExpected && f.Kind == d.Fault.Kind && f.Name == d.Fault.Name
	})
}

// Recovery describes what the node of the status does about its faults, when, and by which rule.
func (e Explainer) Recovery(status *levels.Status) []Reason {
	return lists.Map(decisionsOf(status), func(d levels.Decision) Reason { return e.Decision(status, d) })
}

// LastRecovery describes why the nodes have last moved the role or restarted a unit, the oldest step first.
func (e Explainer) LastRecovery(statuses ...*levels.Status) []Reason {
	type step struct {
		age  time.Duration
		text string
	}
	var steps []step
	for _, status := range statuses {
		for _, d := range lists.Filter(status.Decisions, func(d levels.Decision) bool { return d.TakenAt != 0 }) {
			steps = append(steps, step{e.on(status).Now.Sub(d.TakenAt), e.Decision(status, d).Text})
		}
	}
	slices.SortStableFunc(steps, func(a, b step) int { return cmp.Compare(b.age, a.age) })

	return lists.Map(steps, func(s step) Reason { return good("history", e.Duration(s.age)+" ago: "+s.text) })
}

// NodeDecisions returns the present decisions of this node and of the others.
func (e Explainer) NodeDecisions(here *levels.Status, others map[levels.NodeID]*levels.Status) (list []NodeDecision) {
	for _, node := range here.Nodes {
		status := others[node.Node]
		if node.Self {
			status = here
		} else if status == nil {
			continue
		}
		for _, d := range decisionsOf(status) {
			list = append(list, NodeDecision{node.Node, here.Group, d.Rule, e.Decision(status, d).Text, d.Advice})
		}
	}

	return list
}

// Decision words a decision of the node of the status.
func (e Explainer) Decision(status *levels.Status, d levels.Decision) Reason {
	when := "now"
	if e = e.on(status); d.At > e.Now {
		when = "in " + e.Duration(d.At.Sub(e.Now))
	}
	text := string(status.Node) + " " + stepText(d, when, FindNode(status.Nodes, d.To).Alive)
	if d.IsWithheld {
		text = string(status.Node) + " " + withheldText(d)
	}
	if d.Rule != "" {
		text += fmt.Sprintf("; rule %q: %s", d.Rule, d.Why)
	}
	if d.Advice == "" {
		return good("recovery", text)
	}

	return good("recovery", text, d.Advice)
}

func stepText(d levels.Decision, when string, isTargetAlive bool) string {
	when = " " + when
	if d.TakenAt != 0 {
		when = ""
	}
	cause := ""
	if d.Fault.Kind != "" {
		cause = ", because " + d.Fault.String()
	}
	switch {
	case d.Action == levels.RecoveryRestart:
		return fmt.Sprintf("restarts %s%s (attempt %d)%s", d.Unit, when, d.Attempt, cause)
	case d.Action == levels.RecoveryPromote:
		return fmt.Sprintf("takes a role again%s (attempt %d)", when, d.Attempt)
	case d.Action == levels.RecoveryFailback:
		return fmt.Sprintf("hands the master role back to the preferred node %s%s", d.To, when)
	case d.Action != levels.RecoveryMove:
		return fmt.Sprintf("plans %s%s", d.Action, when)
	case d.To == "":
		return "gives up the master role" + when + cause
	case !isTargetAlive && d.TakenAt == 0:
		return fmt.Sprintf("steps down%s, in case the unreachable node %s can serve", when, d.To)
	case d.Damped:
		return fmt.Sprintf("has reached mastership.flap_limit: it hands the master role over to the healthier node %s%s%s", d.To, when, cause)
	case d.Rule == "" || d.Rule == "own fault":
		return fmt.Sprintf("hands the master role over to the healthier node %s%s%s", d.To, when, cause)
	default:
		return fmt.Sprintf("hands the master role over to %s%s%s", d.To, when, cause)
	}
}

func withheldText(d levels.Decision) string {
	switch {
	case d.Action == levels.RecoveryFailback:
		return fmt.Sprintf("keeps the master role from the preferred node %s", d.To)
	case d.Action == levels.RecoveryMove && d.To != "":
		return fmt.Sprintf("does not fail over to %s although %v", d.To, d.Fault)
	case d.Action == levels.RecoveryMove:
		return fmt.Sprintf("stays master although %v", d.Fault)
	case d.Action != levels.RecoveryRestart && d.Fault.Kind == levels.FaultCheck:
		return "waits for check " + d.Fault.Name + ", which does not pass yet"
	case d.Action != levels.RecoveryRestart:
		return "does nothing about its faults for now"
	case d.Unit == "":
		return fmt.Sprintf("restarts nothing although %v", d.Fault)
	default:
		return "does not restart " + d.Unit
	}
}
