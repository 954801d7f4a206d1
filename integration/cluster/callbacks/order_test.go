//go:build integration

package callbacks_test

import (
	"slices"
	"strings"
)

// callsFile is the log of testdata/work.
const callsFile = "/lab/calls"

// plannedRestart is the step that a test logs before it restarts a part. The demote that follows concerns that part alone.
const plannedRestart = "planned-restart"

// call is a line of callsFile.
type call struct{ node, part, step, edge, role, term string }

func (c call) promotes() bool { return c.role == "master" && c.step != "demote" }

// checkOrder fails if a part was promoted before the part below it, or demoted before a part above it.
func (a *application) checkOrder() {
	var calls []call
	for line := range strings.Lines(a.ReadShared(callsFile)) {
		words := strings.Fields(line)
		calls = append(calls, call{words[0], words[1], words[2], words[3], words[4], words[5]})
	}
	for i, c := range calls {
		tier, before, after := slices.Index(parts(), c.part), calls[:i], calls[i:]
		if tier < 0 || c.edge != "begin" {
			continue
		}
		if c.promotes() && tier > 0 && !wasPromoted(before, c.node, parts()[tier-1], c.term) {
			a.T.Errorf("call %d, %v, comes before the promotion of the part below", i+1, c)
		}
		for _, above := range parts()[tier+1:] {
			if c.step == "demote" && !isPlanned(before, c) && isPrimary(before, after, c.node, above) {
				a.T.Errorf("call %d, %v, comes while %s is primary", i+1, c, above)
			}
		}
	}
	if a.T.Failed() {
		for i, c := range calls {
			a.Printf("call %d: %v", i+1, c)
		}
	}
}

func isPlanned(before []call, demote call) bool {
	for _, c := range slices.Backward(before) {
		if c.node == demote.node && c.part == demote.part {
			return c.step == plannedRestart
		}
	}

	return false
}

func wasPromoted(calls []call, node, part, term string) bool {
	return slices.ContainsFunc(calls, func(c call) bool {
		return c.node == node && c.part == part && c.term == term && c.edge == "end" && c.promotes()
	})
}

// isPrimary reports whether the part is primary between two sections of the log. A killed process logs nothing, so the part does
// not count if its next line is a start.
func isPrimary(before, after []call, node, part string) bool {
	isOfPart := func(c call) bool { return c.node == node && c.part == part }
	if next := slices.IndexFunc(after, isOfPart); next >= 0 && after[next].step == "start" {
		return false
	}
	for _, c := range slices.Backward(before) {
		if isOfPart(c) && (c.edge == "end" || c.step == "start") {
			return c.promotes()
		}
	}

	return false
}
