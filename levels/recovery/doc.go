// Package recovery decides what follows a fault of a node: a move of the master role, a restart in place, or only a report.
// cssc-recovery(7) has the rules.
//
// The package is pure, and knows nothing of the machine that calls it. It has two kinds of state, and rules that can reach neither:
//
//	            Node, Work, Situation: plain values from the machine
//	                 │                        │
//	                 ▼                        ▼
//	observations ─▶ Units ───┐
//	and results              ├──── Gather ─▶ Facts ──▶ the rules ──▶ Plan, decisions
//	roles, peers ─▶ Memory ──┘
//
// [Units] has one record for each unit, and a [Supervision] applies events to those records. [Memory] has what has failed lately, and
// what is known of the peers. [Gather] copies all that a rule may ask into [Facts], once for all rules. So a rule changes nothing, costs
// the same for any number of units, and shows a new question as a new fact.
//
// # Files
//
// The first word of a file's name is its part:
//
//	node     what the machine says about the node
//	unit     the record of a unit, and the events that change it; unit.go draws its states
//	memory   the failures, the back-off and the peers
//	facts    what the rules read; facts.go gathers it, and facts_faults.go decides what is a fault
//	rule     the rules; rule_table.go has the table, and rule.go says how a rule gets its name
//	saved    the form of both states in a snapshot
//
// The scenarios and the random histories of package machine test the rules.
package recovery
