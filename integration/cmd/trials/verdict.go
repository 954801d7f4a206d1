package main

import (
	"fmt"
	"strings"
)

// verdict is what a run says about a commit.
type verdict struct {
	commit commit
	// failures are those that are not known, also from earlier runs.
	failures []trial
	// unfinished names the parts of the release check that were cut off.
	unfinished []string
	// cured names the known failures that have passed at this commit.
	cured []string
	// cutOff names the trials whose last run has reached its time limit.
	cutOff []string
	// scope says what a verdict covers that is not that of the release check.
	scope           string
	passed, waiting int
	known           knownCounts
	knownTrials     int
}

// judge sorts the trials by their last runs. A failure counts until the trial passes, so that another selection cannot hide it.
func (r record) judge(trials []trial, at commit, known knownTrials) verdict {
	v := verdict{commit: at}
	for _, texts := range known {
		v.knownTrials += len(texts)
	}
	for _, t := range trials {
		last := r[t.name]
		switch {
		case last.result == failed:
			v.failures = append(v.failures, t)
		case last.hasPassedAt(at):
			v.passed++
			if known[t.name] != nil {
				v.cured = append(v.cured, t.name)
			}
		case last.result == cutOff:
			v.waiting, v.cutOff = v.waiting+1, append(v.cutOff, t.name)
		case last.result != excused || last.commit != at.String():
			v.waiting++
		}
	}

	return v
}

func (v verdict) isGood() bool {
	return len(v.failures) == 0 && len(v.unfinished) == 0 && !v.commit.isDirty
}

// String returns the report, whose last line is the verdict.
func (v verdict) String() string {
	var text strings.Builder
	for _, name := range v.cured {
		fmt.Fprintf(&text, "%s is a known failure, but has passed; if it is fixed, remove it from %s\n", name, knownFile)
	}
	if len(v.cutOff) > 0 {
		fmt.Fprintf(&text, "The last run was cut off, so that nothing is known of: %s\n", strings.Join(v.cutOff, ", "))
	}
	for _, t := range v.failures {
		fmt.Fprintf(&text, "%s has failed\n%s", t.name, t.hint(t.failureLog()))
	}
	fmt.Fprintf(&text, "%d passed at this commit, %d failed, %d wait for their turn\n", v.passed, len(v.failures), v.waiting)
	word, reason := "GOOD", ""
	switch {
	case len(v.failures) > 0:
		word, reason = "BAD", "; fix each new failure, or list it as a known one"
	case v.commit.isDirty:
		word, reason = "UNDECIDED", "; commit the changes of the work tree, and repeat the run"
	case len(v.unfinished) > 0:
		word, reason = "UNDECIDED", "; raise MINUTES, which did not suffice for "+strings.Join(v.unfinished, ", ")
	case v.known.unsafe > 0:
		reason = fmt.Sprintf("; but release nothing: %d of them lose data or have two masters", v.known.unsafe)
	}
	fmt.Fprintf(&text, "%s: commit %s%s, known failures: %d (simulation %d, comparison %d, behavior %d, trials %d)%s\n", word, v.commit, v.scope,
		v.known.histories+v.known.rows+v.known.cells+v.knownTrials, v.known.histories, v.known.rows, v.known.cells, v.knownTrials, reason)

	return text.String()
}
