package fence

import (
	"cmp"
	"slices"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/levels"
)

// MaxAttempts is the number of attempts that a node keeps.
const MaxAttempts = 200

// Finding is what a node has learned about the wiring of a method. The nodes send their findings to each other.
type Finding struct {
	// Evidence is Method.Miswired. It is empty after a test has passed.
	Evidence string `json:"evidence,omitempty"`
	// Serial is higher than that of the findings that its node knew then.
	Serial uint64 `json:"serial"`
}

// Log is what a node remembers of fencing across boots. The zero value is empty. It is not safe for concurrent use.
type Log struct {
	// Attempts begin with the oldest.
	Attempts []*levels.FenceAttempt `json:"attempts"`
	// Findings are by Method.Key.
	Findings map[string]Finding `json:"findings,omitempty"`
	// UnderTest is the key of the method with which a test is switching off, or empty.
	UnderTest string `json:"under_test,omitempty"`
	// LeftOff are the fenced nodes that may be only suspended, until an operator switches them on or they answer again.
	LeftOff []levels.NodeID `json:"left_off,omitempty"`
}

// Recover ends what the previous process has left in progress. A boot during the power-off of a test shows that the method
// switches this node.
func (l *Log) Recover(self levels.NodeID, isSameBoot bool) {
	evidence := string(self) + " lost its own power when it tested the device"
	isOwnPower := l.UnderTest != "" && !isSameBoot
	if isOwnPower {
		l.SetMiswired(l.UnderTest, evidence)
	}
	l.UnderTest = ""
	l.Attempts = slices.DeleteFunc(l.Attempts, func(attempt *levels.FenceAttempt) bool { return attempt == nil })
	for _, attempt := range l.Attempts {
		switch {
		case attempt.Outcome != levels.FenceRunning:
		case attempt.Action == levels.FenceActionTest && isOwnPower:
			attempt.Outcome = levels.FenceUnconfirmed
			attempt.Error = evidence
		default:
			attempt.Outcome = levels.FenceInterrupted
		}
	}
}

// Begin adds a running attempt, and returns the record for the caller to complete.
func (l *Log) Begin(attempt levels.FenceAttempt) *levels.FenceAttempt {
	attempt.ID = 1
	attempt.Outcome = levels.FenceRunning
	attempt.Steps = []levels.FenceStep{}
	if len(l.Attempts) > 0 {
		attempt.ID = l.Attempts[len(l.Attempts)-1].ID + 1
	}
	l.Attempts = append(l.Attempts[max(0, len(l.Attempts)+1-MaxAttempts):], &attempt)

	return &attempt
}

// Newest returns copies of the newest attempts first. A limit of 0 returns all.
func (l *Log) Newest(limit int) []levels.FenceAttempt {
	attempts := []levels.FenceAttempt{}
	for _, attempt := range slices.Backward(l.Attempts) {
		if limit == 0 || len(attempts) < limit {
			attempts = append(attempts, *attempt) // steps are only appended
		}
	}

	return attempts
}

// SetLeftOff adds a node to LeftOff, or removes it.
func (l *Log) SetLeftOff(node levels.NodeID, isLeftOff bool) {
	l.LeftOff = slices.DeleteFunc(l.LeftOff, func(n levels.NodeID) bool { return n == node })
	if isLeftOff {
		l.LeftOff = append(l.LeftOff, node)
	}
}

// Restorable is [Restorable] for the last attempt that concerns the node. What an earlier one has stopped may have run since.
func (l *Log) Restorable(c *config.Config, node levels.NodeID) (methods []Method, isLeftOff bool) {
	var steps []levels.FenceStep
	for _, attempt := range l.Attempts {
		if attempt.Target == node {
			steps = attempt.Steps
		}
	}

	return Restorable(l.Methods(c, node), steps)
}

// SetMiswired records the evidence against a method, or clears it if evidence is empty.
func (l *Log) SetMiswired(key, evidence string) {
	l.Merge(key, Finding{Evidence: evidence, Serial: l.Findings[key].Serial + 1})
}

// Merge takes a finding if it is newer, and reports that. Of two that were made independently, evidence wins.
func (l *Log) Merge(key string, finding Finding) bool {
	known := l.Findings[key]
	if cmp.Or(cmp.Compare(finding.Serial, known.Serial), cmp.Compare(finding.Evidence, known.Evidence)) <= 0 {
		return false
	}
	if l.Findings == nil {
		l.Findings = map[string]Finding{}
	}
	l.Findings[key] = finding

	return true
}

// Methods returns the methods of a node in their order, with what is known against them.
func (l *Log) Methods(c *config.Config, node levels.NodeID) []Method {
	var methods []Method
	for _, devices := range c.FenceMethods(node) {
		method := Method{Devices: devices}
		method.Miswired = l.Findings[method.Key()].Evidence
		methods = append(methods, method)
	}

	return methods
}
