// Package vacancy judges the probes of two nodes with two_node = "available": what one result means to the election, and whether the
// results of healthy nodes show that the probe works in their network.
package vacancy

import (
	"cmp"
	"time"

	"github.com/cssc-ha/cssc/internal/addressunit"
	"github.com/cssc-ha/cssc/internal/agreed"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

const (
	// failuresForFlaw is the number of wrong results in a row that make a flaw. One lost packet must not end the takeovers.
	failuresForFlaw = 5
	// RetryInterval follows a result that the cluster state does not have yet, flawInterval a known flaw, and testInterval any other.
	RetryInterval = time.Second
	flawInterval  = 5 * time.Second
	testInterval  = time.Minute
)

// FindingOf returns the meaning of a result.
func FindingOf(result addressunit.ProbeResult) election.Finding {
	switch {
	case result.User != "":
		return election.FoundOccupied
	case result.Doubt != "":
		return election.FoundNothingSure
	case !result.HasLink:
		return election.FoundNoLink
	default:
		return election.FoundVacant
	}
}

// Test follows one node's probes while the master serves and both nodes are in touch. The master must find nobody, and the other node
// must find somebody. The zero value is ready.
type Test struct{ failures int }

// Note takes a result. It returns what the cluster state should say, and the time until the next probe.
func (t *Test) Note(known agreed.Probe, isMaster bool, result addressunit.ProbeResult) (agreed.Probe, time.Duration) {
	next, flaw := known, result.User
	switch finding := FindingOf(result); {
	case finding == election.FoundNoLink:
		t.failures = 0

		return known, flawInterval
	case isMaster:
		next.Stranger = flaw
	case finding == election.FoundOccupied:
		next.IsProven, next.Flaw, flaw = true, "", ""
	default:
		flaw = cmp.Or(result.Doubt, unansweredText(known))
		next.Flaw = flaw
	}
	if t.failures++; flaw == "" {
		t.failures = 0
	}
	switch {
	case next == known && flaw == "":
		return known, testInterval
	case next == known:
		return known, flawInterval
	case flaw != "" && t.failures < failuresForFlaw:
		return known, RetryInterval
	default:
		return next, RetryInterval
	}
}

// unansweredText explains a probe that misses a serving master. Only a network in which it has never worked may be unfit for it.
func unansweredText(known agreed.Probe) string {
	if known.IsProven {
		return "the master no longer answers ARP or neighbor discovery for its address; check the switch ports of both nodes; " +
			"if clients get no answer, run: cssc switchover"
	}

	return "the master has its address, but has never answered ARP or neighbor discovery for it; check the switch ports of both nodes; " +
		"if the network does not pass these requests, use a witness or fence devices"
}

// PendingCheck returns a check of the clients' network that has not passed on this node yet, although it can pass, or "". After a boot or
// a new carrier, a switch may not forward for half a minute.
func PendingCheck(checks []levels.CheckView) string {
	for _, check := range checks {
		if check.Unit == "" && check.Kind == "ping" && check.Weight != levels.CheckMinor && check.State != levels.CheckPassing &&
			!check.NeverPassed {
			return check.Name
		}
	}

	return ""
}

// Explain says why the probe proves nothing, or is empty.
func Explain(probe agreed.Probe) string {
	switch {
	case probe.Flaw != "":
		return "a probe proves nothing here: " + probe.Flaw
	case probe.Stranger != "":
		return "another machine, " + probe.Stranger + ", answers for the master's address; remove the address there, or turn off its proxy ARP"
	default:
		return ""
	}
}
