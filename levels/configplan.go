package levels

import "strings"

// ConfigPlan is the answer to a dry run of an ApplyRequest, for a program that acts on its steps.
type ConfigPlan struct {
	// Steps has the lines of ApplyResult.Plan. It is empty if nothing changes.
	Steps []ConfigStep
	// Base is the generation that the plan was made for.
	Base uint64
}

// ConfigStepKind says what a ConfigStep announces. A later release may add kinds.
type ConfigStepKind string

// The kinds of steps.
const (
	// ConfigStepOther is any line without a kind of its own.
	ConfigStepOther ConfigStepKind = ""
	// ConfigStepStop means that the nodes run and are no longer listed. The requester must shut them down before the change.
	ConfigStepStop ConfigStepKind = "stop-nodes"
	// ConfigStepReplaceEdit means that the nodes have an edited cssc.toml, which the change replaces.
	ConfigStepReplaceEdit ConfigStepKind = "replace-edit"
	// ConfigStepTrial is a result of the trial of a check. Even as a warning it announces no disruption.
	ConfigStepTrial ConfigStepKind = "trial"
)

// ConfigStep is one line of a plan.
type ConfigStep struct {
	Kind ConfigStepKind
	// Nodes is set if the kind speaks of nodes.
	Nodes []NodeID
	// Text is the whole line, for a person.
	Text string
}

// IsWarning reports whether the line begins with PlanWarning.
func (s ConfigStep) IsWarning() bool { return strings.HasPrefix(s.Text, PlanWarning) }

// IsTrial reports whether the kind is ConfigStepTrial. For a failure in a named group, a colon and that name follow.
func (s ConfigStep) IsTrial() bool {
	return strings.HasPrefix(string(s.Kind)+":", string(ConfigStepTrial)+":")
}

// ConfigSteps returns one step of the kind for each line.
func ConfigSteps(kind ConfigStepKind, lines ...string) []ConfigStep {
	var steps []ConfigStep
	for _, line := range lines {
		steps = append(steps, ConfigStep{Kind: kind, Text: line})
	}

	return steps
}

// Lines returns the texts of the steps, or nil if there are none.
func (p ConfigPlan) Lines() []string {
	var lines []string
	for _, step := range p.Steps {
		lines = append(lines, step.Text)
	}

	return lines
}

// Nodes returns the nodes of all steps of a kind.
func (p ConfigPlan) Nodes(kind ConfigStepKind) []NodeID {
	var nodes []NodeID
	for _, step := range p.Steps {
		if step.Kind == kind {
			nodes = append(nodes, step.Nodes...)
		}
	}

	return nodes
}
