package election

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// Goal: with any clock a leap rises, and by no more than nodes of earlier releases accept.
func TestLeapIsBounded(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		lowest := Term(rapid.Uint64Range(1, 1<<36).Draw(t, "lowest"))
		at := time.Unix(leapEpoch+rapid.Int64Range(-3*leapSeconds, 3*leapSeconds).Draw(t, "clock"), 0)
		if got := (leap{at, leapEra}).term(lowest, rapid.IntRange(0, MaxVoters).Draw(t, "position")); got < lowest || got-lowest >= 1<<32 {
			t.Fatalf("from %d the term leaps to %d at %v", lowest, got, at)
		}
	})
}

// voterOfTwo returns one of two voters that have had a master in the term.
func voterOfTwo(self NodeID, term Term) FastMachine {
	config := Config{Self: self, Lease: time.Second, Nodes: []Node{{"n1", true, true}, {"n2", true, true}}}.DefaultTimes()

	return NewFast(Options{Config: config, State: Formed{config, term, "n1"}.State(), Readiness: Readiness{Qualified: true, Up: true}, Now: 1})
}

// failOver confirms that the other node is off, and returns the last renewal of the new mastership.
func failOver(t *testing.T, m FastMachine, at time.Time) (renewal Message) {
	t.Helper()
	fenced := FencingConfirmed{Nodes: []NodeID{m.View().Peers[0].Node}, Leap: 1, Time: at}
	for _, event := range []Event{fenced, Ticked{}, Ticked{}} {
		for _, action := range m.Step(m.now.Add(200*time.Millisecond), event).Actions {
			if send, ok := action.(Send); ok && send.Message.Kind == KindRenew {
				renewal = send.Message
			}
		}
	}
	if !m.isMaster() {
		t.Fatalf("no master after the failover: %s", m.View().Why)
	}

	return renewal
}

// Goal: terms rise when two nodes take over from each other in turn without ever meeting, also after random leaps of earlier releases.
func TestTermsRiseAcrossFailovers(t *testing.T) {
	t.Parallel()
	for _, last := range []Term{3, 806_126_505, 5_000_000_000} {
		nodes := []FastMachine{voterOfTwo("n1", last), voterOfTwo("n2", last)}
		at := time.Date(2027, time.March, 1, 0, 0, 0, 0, time.UTC)
		for _, i := range []int{1, 0, 1, 1, 1, 0} {
			at = at.Add(2 * time.Second)
			m := nodes[i]
			term := failOver(t, m, at).Term
			if term <= last {
				t.Errorf("%s leads in term %d after term %d", m.config.Self, term, last)
			}
			last, nodes[i] = term, NewFast(Options{Config: m.config, State: &m.state, Readiness: m.readiness, Now: 1})
		}
	}
}

// Goal: of two nodes that take over at the same time, exactly one gives up when they meet, even if their terms are equal.
func TestSimultaneousFailoversLeaveOneMaster(t *testing.T) {
	t.Parallel()
	for _, at := range []time.Time{time.Unix(leapEpoch, 0), {}} {
		n1, n2 := voterOfTwo("n1", 3), voterOfTwo("n2", 3)
		of1, of2 := failOver(t, n1, at), failOver(t, n2, at)
		if (of1.Term == of2.Term) != at.IsZero() {
			t.Errorf("at %v: terms %d and %d, want equal ones only without a clock", at, of1.Term, of2.Term)
		}
		n1.Step(n1.now, Received{of2})
		n2.Step(n2.now, Received{of1})
		if n1.isMaster() == n2.isMaster() {
			t.Errorf("at %v: want one master, got\n%s%s", at, n1.Describe(), n2.Describe())
		}
	}
}

// Goal: any request or report with a newer term ends the lease and has the members killed in the same step.
func TestNewerTermEndsTheLease(t *testing.T) {
	t.Parallel()
	for _, kind := range []Kind{KindRenew, KindProbe, KindReport, KindPreVote, KindVote, KindRelease} {
		m := voterOfTwo("n1", 3)
		old := failOver(t, m, time.Time{}).Term
		message := Formed{m.config, old + 1, "n2"}.Message(Message{Kind: kind, From: "n2", To: "n1", Term: old + 1, Round: 1, Lease: time.Second})
		killed := slices.ContainsFunc(m.Step(m.now, Received{message}).Actions, func(action Action) bool {
			kill, ok := action.(KillMembers)

			return ok && kill.Term == old
		})
		if !killed || m.Lease() != (Lease{}) {
			t.Errorf("%v: members killed: %t, lease %v; want them killed and no lease", kind, killed, m.Lease())
		}
	}
}
