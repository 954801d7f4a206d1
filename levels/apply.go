package levels

import (
	"strings"
	"time"
)

// ApplyRequest replaces the configuration of the whole cluster.
type ApplyRequest struct {
	// File is the content of cssc.toml, in any supported encoding.
	File []byte
	// By is the requester. Reason is written to the journal.
	By, Reason string
	// DryRun only checks the file and reports what it would change.
	DryRun bool
	// Base, unless nil, is the generation for which the plan was made. The request is refused if the cluster has another one.
	Base *uint64
	// Force accepts a new name that a node lacks, a new or changed check that fails on a node without a fault, and a removal that leaves
	// the master without a successor.
	Force bool
	// KeepKeys leaves the keys to the nodes that the change removes. Otherwise the master rotates them when all remaining nodes answer.
	KeepKeys bool
}

// ApplyResult is the answer to an ApplyRequest.
type ApplyResult struct {
	// Plan lists the changes, steps and warnings. It is empty if nothing changes.
	Plan []string `json:"plan"`
	// Base is the generation that the plan was made for. Generation is the one that a quorum has saved; it equals Base
	// after a dry run or an empty plan.
	Base       uint64 `json:"base"`
	Generation uint64 `json:"generation"`
}

// ConfigHistory is the agreed configuration and the earlier ones that the cluster keeps.
type ConfigHistory struct {
	// Entries are the newest first. They are empty until a text is agreed.
	Entries []ConfigEntry `json:"entries"`
	// Confirmed is false if no quorum could be asked. The entries are then this node's copy, which may be outdated.
	Confirmed bool `json:"confirmed"`
}

// ConfigEntry is one agreed text of cssc.toml, without [local].
type ConfigEntry struct {
	Generation uint64    `json:"generation"`
	Text       string    `json:"text"`
	By         string    `json:"by"`
	Reason     string    `json:"reason,omitempty"`
	At         time.Time `json:"at"`
	// Changes describes how the settings differ from those of the entry before.
	Changes []string `json:"changes,omitempty"`
}

// RolloutState says how far a node is with a generation of the configuration.
type RolloutState string

// The states of a rollout.
const (
	RolloutActive  RolloutState = "active"  // it has loaded that generation or a later one, and started what that adds
	RolloutPending RolloutState = "pending" // it is reachable, and has not finished
	RolloutAway    RolloutState = "away"    // it is not reachable, and installs the configuration when it returns
	RolloutFailed  RolloutState = "failed"  // it could not install or load the file, or start what that adds
)

// NodeRollout is what a node reports about a generation of the configuration.
type NodeRollout struct {
	Node  NodeID       `json:"node"`
	State RolloutState `json:"state"`
	// Generation is the one that is active there, or 0 if that is unknown.
	Generation uint64 `json:"generation"`
	// Detail says what has failed and what to do, or what the node waits for.
	Detail string `json:"detail,omitempty"`
}

// JoinRequest asks a node to take the configuration of a cluster and to join it.
type JoinRequest struct {
	// Address is that of any member, Keyring the file with the keys of the cluster; empty without encryption.
	Address, Keyring string
	By               string
	DryRun           bool
}

// PlanWarning begins a line of the plan of an ApplyRequest that is a warning and not a step.
const PlanWarning = "warning: "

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
	// ConfigStepRotateKeys means that the keys are rotated after the change, to lock out the nodes.
	ConfigStepRotateKeys ConfigStepKind = "rotate-keys"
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
