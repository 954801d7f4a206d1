package recovery

import "github.com/cssc-ha/cssc/levels"

// Each step of the recovery has a time, which rules can only delay. The rule with the latest time decides, and gives the step its name.
// Each rule is declared in the file that applies it, and worded in internal/explain/diagnose/rules.go.

// never is the time of a step that is not taken.
const never = levels.Instant(1<<63 - 1)

// due is the earliest time of a step, with the rule that has set it. Of two rules with the same time, the first one stays.
type due struct {
	// at is that time.
	at levels.Instant
	// rule is empty while no rule has delayed the step.
	rule levels.Rule
}

func (d due) notBefore(at levels.Instant, rule levels.Rule) due {
	if at > d.at {
		return due{at, rule}
	}

	return d
}

func (d due) after(other due) due { return d.notBefore(other.at, other.rule) }

func (d due) unless(isForbidden bool, rule levels.Rule) due {
	if isForbidden {
		return d.notBefore(never, rule)
	}

	return d
}

// decide describes a step for the status.
func decide(now levels.Instant, action levels.RecoveryAction, f *Fault, when due, node levels.NodeID) levels.Decision {
	d := levels.Decision{
		Action: action, Unit: f.Unit, To: node, Damped: action == levels.RecoveryMove && when.rule == ruleFlapLimit,
		Fault: levels.Fault{Kind: f.Kind, Name: f.Name}, Rule: when.rule, IsWithheld: when.at == never,
	}
	if when.at > now && !d.IsWithheld {
		d.At = when.at
	}

	return d
}
