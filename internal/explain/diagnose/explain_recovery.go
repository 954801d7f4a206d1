package diagnose

import (
	"fmt"
	"slices"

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

// decisionsOf returns the present decisions of a node. An agent up to 0.6 has only a plan, which names no rules.
func decisionsOf(status *levels.Status) []levels.Decision {
	if len(status.Decisions) == 0 {
		return lists.Map(status.RecoveryPlan, func(item levels.RecoveryItem) levels.Decision {
			return levels.Decision{RecoveryItem: item, IsWithheld: item.InUpgrade}
		})
	}

	return lists.Filter(status.Decisions, func(d levels.Decision) bool { return d.TakenAt == 0 && !isExpected(status, d) })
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

// LastRecovery describes why the node has last moved the role or restarted a unit.
func (e Explainer) LastRecovery(status *levels.Status) []Reason {
	return lists.FilterMap(status.Decisions, func(d levels.Decision) (Reason, bool) {
		reason := e.Decision(status, d)
		reason.About, reason.Text = "history", e.Duration(e.on(status).Now.Sub(d.TakenAt))+" ago: "+reason.Text

		return reason, d.TakenAt != 0
	})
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
	if when = " " + when; d.TakenAt != 0 {
		when = ""
	}
	cause := ""
	if d.Fault.Kind != "" {
		cause = ", because " + d.Fault.String()
	}
	switch {
	case d.Action == levels.RecoveryRestart:
		return fmt.Sprintf("restarts %s%s (attempt %d)", d.Unit, when, d.Attempt)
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
	default:
		return fmt.Sprintf("hands the master role over to the healthier node %s%s%s", d.To, when, cause)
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
	case d.Action != levels.RecoveryRestart:
		return "does nothing about its faults for now"
	case d.Unit == "":
		return fmt.Sprintf("restarts nothing although %v", d.Fault)
	default:
		return "does not restart " + d.Unit
	}
}
