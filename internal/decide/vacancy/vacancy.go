// Package vacancy judges the probes of two nodes with two_node = "available": what one result means to the election, and whether the
// results of healthy nodes show that the probe works in their network.
package vacancy

import (
	"cmp"
	"fmt"
	"time"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/internal/decide/clientnet"
	"github.com/cssc-ha/cssc/internal/decide/reach"
	"github.com/cssc-ha/cssc/internal/wire/addressunit"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

const (
	// failuresForFlaw is the number of wrong results in a row that make a flaw. One lost packet must not delay a takeover.
	failuresForFlaw = 5
	// RetryInterval follows a result that has not counted yet, flawInterval a known flaw, and testInterval any other.
	RetryInterval = time.Second
	flawInterval  = 5 * time.Second
	testInterval  = time.Minute

	// After a fault of the network, an attempt of the port check fails within portNoticeTime, and one of a ping with the default times
	// within pingNoticeTime. The verdict follows within verdictTime.
	portNoticeTime = time.Second
	pingNoticeTime = 2 * time.Second
	verdictTime    = 5 * time.Second
)

// Test follows one node's probes while the master serves and both nodes are in touch. The master must find nobody, and the other node
// must find somebody. The zero value is ready.
type Test struct {
	failures int
	// flaw says why this node has not found the master lately. twin is the hardware address with which it last has.
	flaw, twin string
	// received is the count of packets in the last result for IsQuiet.
	received uint64
}

// Restart begins the count of wrong results anew, for another master.
func (t *Test) Restart() { t.failures = 0 }

// Note takes a result. It returns what the cluster state should say, and the time until the next probe.
func (t *Test) Note(known agreed.Probe, isMaster bool, result addressunit.ProbeResult) (agreed.Probe, time.Duration) {
	if !result.HasLink && result.Doubt == "" {
		t.failures = 0

		return known, flawInterval
	}
	isRight := isMaster == (result.User == "")
	t.failures++
	if isRight {
		t.failures = 0
	} else if t.failures < failuresForFlaw {
		return known, RetryInterval
	}
	next := known
	t.flaw = ""
	switch {
	case isMaster:
		next.Stranger = result.User
	case !isRight:
		t.flaw = cmp.Or(result.Doubt, unansweredText(known))
	case result.User != known.Stranger:
		next.IsProven = true
		t.twin = result.User
	}
	switch {
	case next != known:
		return next, RetryInterval
	case !isRight:
		return known, flawInterval
	default:
		return known, testInterval
	}
}

// IsNewUser reports whether a machine has answered that this node takes neither for the master nor for a stranger.
func (t *Test) IsNewUser(known agreed.Probe, result addressunit.ProbeResult) bool {
	return result.User != "" && result.User != t.twin && result.User != known.Stranger
}

// unansweredText explains a probe that misses a serving master. Only a network in which it has never worked may be unfit for it.
func unansweredText(known agreed.Probe) string {
	if known.IsProven {
		return advice.AddressUnanswered
	}

	return "the master has its address, but has never answered ARP or neighbor discovery for it; check the switch ports of both nodes; " +
		"if the network does not pass these requests, use a witness or fence devices"
}

// Judge returns what the result of a probe for a silent node means, and whether that node itself has answered. An answer counts as a
// passed test, because no other test runs while the nodes are out of touch.
func (t *Test) Judge(known agreed.Probe, checks []levels.CheckView, result addressunit.ProbeResult) (_ election.Finding, isTwin bool) {
	switch {
	case result.User != "" && result.User != known.Stranger:
		t.flaw = ""

		return election.FoundOccupied, result.User == t.twin
	case result.User != "", result.Doubt != "":
		return election.FoundDoubtful, false
	case !result.HasLink:
		return election.FoundNoLink, false
	case t.flaw != "", HasDoubt(checks):
		return election.FoundDoubtful, false
	default:
		return election.FoundVacant, false
	}
}

// IsQuiet reports whether the interfaces of the addresses are known to have received no packet since the last call.
func (t *Test) IsQuiet(result addressunit.ProbeResult) bool {
	before := t.received
	t.received = result.Received

	return result.IsCounted && result.Received == before
}

// HasDoubt reports whether the checks show that this node might not hear an answer.
func HasDoubt(checks []levels.CheckView) bool {
	return reach.Any(checks, func(r clientnet.Reading) bool { return r.MayLosePackets })
}

// VerdictDelay returns how much longer than the lease those checks need to show that the master's silence is a fault of this node: until
// their verdict if they have none or an attempt has failed, and otherwise until one would have.
func VerdictDelay(checks []levels.CheckView, lease time.Duration) time.Duration {
	var notice time.Duration
	for _, check := range checks {
		switch reading := check.Reading(); {
		case !reading.Sensor.NeedsReplies(), reading.Answer == clientnet.No:
		case reading.IsPending, reading.MayLosePackets:
			return verdictTime
		case reading.Sensor == clientnet.Ping:
			notice = cmp.Or(notice, pingNoticeTime)
		case reading.Answer == clientnet.Yes:
			notice = portNoticeTime
		}
	}

	return max(0, notice-lease*3/4) // the lease has begun up to a renewal before the fault
}

// PortState returns the state of the port of which the checks know least.
func PortState(checks []levels.CheckView) (state election.PortState) {
	for _, check := range checks {
		switch reading := check.Reading(); {
		case reading.Sensor != clientnet.Neighbors:
		case check.State == levels.CheckIdle:
			return election.PortDown
		case reading.IsPending:
			state = election.PortPending
		case reading.HasNobodyToAsk:
			state = max(state, election.PortUntested)
		}
	}

	return state
}

// Explain says what the tests have found wrong, or is empty.
func (t *Test) Explain(known agreed.Probe) string {
	effect := "a probe proves nothing here"
	if known.IsProven {
		effect = fmt.Sprintf("a takeover would wait %v", election.DoubtDelay)
	}
	switch {
	case t.flaw != "":
		return effect + ": " + t.flaw
	case known.Stranger != "":
		return effect + ": another machine, " + known.Stranger + ", answers for the master's address; " +
			"remove the address there, or turn off its proxy ARP"
	default:
		return ""
	}
}
