package holder

import (
	"slices"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

const electedAt = election.Instant(time.Hour)

// waiting returns the machine of n2, which was just elected in term 5, and its situation. n1 is the holder of term 4.
func waiting(t *testing.T, change ...func(*Situation)) (*Machine, *Situation) {
	t.Helper()
	s := &Situation{
		Self: Entry{Node: "n2", Identity: Identity{2, "boot 2"}, Term: 5}, Stored: Entry{Node: "n1", Identity: Identity{1, "boot 1"}, Term: 4},
		IsRequired: true, IsCommitted: true, Eligible: []election.NodeID{"n1", "n2", "n3"}, DriftPermille: 10, Retirement: retired("", 0),
	}
	for _, apply := range change {
		apply(s)
	}
	m := New()
	if plan := m.Step(electedAt, s); len(plan.Waits) == 0 || plan.MayStart || plan.MustWrite {
		t.Fatalf("plan without a proof: %+v", plan)
	}

	return m, s
}

// retired stands for an election that has retired one node up to a term.
func retired(node election.NodeID, upTo election.Term) func(election.Identity, election.Term) election.Evidence {
	return func(voter election.Identity, term election.Term) election.Evidence {
		if voter.Node != node || term > upTo {
			return election.EvidenceNone
		}

		return election.EvidencePowerOff
	}
}

func TestOnlyTheRetirementOfTheHoldersTermEndsTheWait(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		node   election.NodeID
		upTo   election.Term
		isFree bool
	}{{"n1", 4, true}, {"n1", 3, false}, {"n3", 5, false}} {
		m, s := waiting(t)
		s.Retirement = retired(c.node, c.upTo)
		if plan := m.Step(electedAt.Add(24*time.Hour), s); plan.MustWrite != c.isFree || plan.MayStart {
			t.Errorf("%s is retired up to term %d: plan %+v", c.node, c.upTo, plan)
		}
	}
}

func TestAnswers(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		term    election.Term
		answer  Answer
		isProof bool
	}{
		"answer":                      {5, Answer{Identity{1, "boot 1"}, true}, true},
		"answer after a reboot":       {5, Answer{Identity{1, "boot 7"}, true}, true},
		"answer without a state file": {5, Answer{Identity{9, "boot 1"}, true}, true},
		"answer of another machine":   {5, Answer{Identity{9, "boot 7"}, true}, false},
		"answer that it still runs":   {5, Answer{Identity{1, "boot 1"}, false}, false},
		"answer to an earlier term":   {3, Answer{Identity{1, "boot 1"}, true}, false},
	} {
		m, s := waiting(t)
		if got := m.NoteAnswer(c.term, m.Step(electedAt, s).Waits[0], c.answer); got != c.isProof {
			t.Errorf("%s: proof %t, want %t", name, got, c.isProof)
		}
	}
}

func TestStartNeedsTheCommittedEntryWithTheWatchdog(t *testing.T) {
	t.Parallel()
	m, s := waiting(t)
	s.HasWatchdog, s.Retirement = true, retired("n1", 4)
	if plan := m.Step(electedAt, s); !plan.MustArm || plan.MustWrite || m.Step(electedAt, s).MustArm {
		t.Fatalf("plan before the watchdog is armed: %+v", plan)
	}
	m.NoteArmed(electedAt, 5, 7*time.Second)
	plan := m.Step(electedAt, s)
	if !plan.MustWrite || plan.Next.Watchdog != 7*time.Second || plan.Next.Term != 5 {
		t.Fatalf("plan after it: %+v", plan)
	}
	if s.Stored, s.IsCommitted = plan.Next, false; m.Step(electedAt, s).MayStart {
		t.Error("the role starts before the commit")
	}
	s.IsCommitted, s.HasWatchdog = true, false
	if plan := New().Step(electedAt, s); !plan.MayStart || plan.MustWrite || plan.MustArm {
		t.Errorf("plan of a restarted agent with another configuration: %+v", plan)
	}
}

// Version 0.3 has recorded the timeout of a device that counts twice.
func TestRestartedAgentCorrectsTheTimeOfTheWatchdog(t *testing.T) {
	t.Parallel()
	_, s := waiting(t)
	s.Stored, s.HasWatchdog, s.IsServing = s.Self, true, true
	s.Stored.Watchdog = 10 * time.Second
	m := New()
	if plan := m.Step(electedAt, s); !plan.MustArm || !plan.MayStart || plan.MustWrite {
		t.Fatalf("first plan: %+v", plan)
	}
	m.NoteArmed(electedAt, 5, 20*time.Second)
	if plan := m.Step(electedAt.Add(time.Hour), s); plan.MustArm || !plan.MustWrite || plan.Next.Watchdog != 20*time.Second {
		t.Errorf("plan after the guard's answer: %+v", plan)
	}
}

func TestFailedWatchdogDelaysNothingAndIsTriedAgain(t *testing.T) {
	t.Parallel()
	m, s := waiting(t, func(s *Situation) { s.HasWatchdog = true })
	m.NoteArmed(electedAt, 5, 0)
	s.Retirement = retired("n1", 4)
	plan := m.Step(electedAt, s)
	if !plan.MustWrite || plan.MustArm || plan.Next.Watchdog != 0 {
		t.Fatalf("plan after the failure: %+v", plan)
	}
	s.Stored, s.IsServing = plan.Next, true
	if !m.Step(plan.Wake, s).MustArm {
		t.Fatal("the watchdog is not tried again")
	}
	m.NoteArmed(plan.Wake, 5, time.Second)
	if plan = m.Step(plan.Wake, s); !plan.MustWrite || plan.Next.Watchdog != time.Second {
		t.Errorf("plan after the second attempt: %+v", plan)
	}
}

func TestWatchdogThatFailsLaterLeavesTheEntry(t *testing.T) {
	t.Parallel()
	m, s := waiting(t, func(s *Situation) { s.HasWatchdog = true })
	m.NoteArmed(electedAt, 5, 7*time.Second)
	s.Retirement = retired("n1", 4)
	s.Stored = m.Step(electedAt, s).Next
	s.IsServing, s.HasWatchdogFailed = true, true
	plan := m.Step(electedAt, s)
	if s.Stored.Watchdog != 7*time.Second || !plan.MustWrite || plan.Next.Watchdog != 0 || plan.Wake == 0 {
		t.Errorf("plan after the fault, with the entry %+v: %+v", s.Stored, plan)
	}
}

func TestWaitIsTwiceTheTimeoutOfTheHolder(t *testing.T) {
	t.Parallel()
	m, s := waiting(t, func(s *Situation) { s.Stored.Watchdog = 10 * time.Second })
	if wait := m.Step(electedAt, s).Waits[0]; wait.Watchdog != 20200*time.Millisecond {
		t.Errorf("got the wait %+v", wait)
	}
}

func TestAnotherVoterUnderTheNameIsAReplacement(t *testing.T) {
	t.Parallel()
	m, s := waiting(t)
	s.Voters = []election.Voter{{Node: "n1", ID: 9}}
	if plan := m.Step(electedAt, s); !plan.Waits[0].IsReplaced {
		t.Errorf("plan when another machine has the name: %+v", plan)
	}
}

func TestWithoutAnEntryEveryEligibleNodeNeedsAProof(t *testing.T) {
	t.Parallel()
	m, s := waiting(t, func(s *Situation) { s.Stored = Entry{} })
	s.Retirement = retired("n3", 4)
	if plan := m.Step(electedAt.Add(time.Hour), s); len(plan.Waits) != 1 || plan.Waits[0].Node != "n1" {
		t.Errorf("plan after the answer of n3: %+v", plan)
	}
	s.IsServing = true
	if plan := m.Step(electedAt.Add(time.Hour), s); !plan.MustWrite {
		t.Errorf("plan of a master that has started without the setting: %+v", plan)
	}
}

func TestMasterWithoutTheSettingHonorsAnEntryAndThenRemovesIt(t *testing.T) {
	t.Parallel()
	m, s := waiting(t, func(s *Situation) { s.IsRequired = false })
	s.Retirement = retired("n1", 4)
	if plan := m.Step(electedAt, s); !plan.MayStart || !plan.MustWrite || plan.Next != (Entry{}) {
		t.Errorf("plan after the proof: %+v", plan)
	}
}

func TestEntryOfAnEarlierTermAllowsNoStart(t *testing.T) {
	t.Parallel()
	_, s := waiting(t)
	s.Stored = s.Self
	s.Stored.Term--
	if plan := New().Step(electedAt, s); plan.MayStart || plan.Next != s.Self || !plan.MustWrite {
		t.Errorf("plan of a node that is elected again: %+v", plan)
	}
}

// Goal: after a founding, the entry may be outdated, so each eligible node needs a proof. The statement is one for the silent nodes.
func TestFounderWaitsForEveryNodeThatAnswers(t *testing.T) {
	t.Parallel()
	for _, statement := range []election.Event{
		election.FencingConfirmed{Nodes: []election.NodeID{"n1"}, Leap: 100}, election.ResetRequested{Leap: 100},
	} {
		m, s := waiting(t)
		founder := newFounder(t, statement)
		m.Observe(statement, founder)
		s.Self.Term, s.Retirement = founder.View().Term+1, founder.Retirement
		plan := m.Step(electedAt, s)
		if len(plan.Waits) != 1 || plan.Waits[0].Node != "n3" || !slices.Equal(plan.Proven, []Proven{{"n1", election.EvidenceOperator}}) {
			t.Errorf("plan after %T: %+v", statement, plan)
		}
	}
}

// newFounder returns the election of n2, which has no record and hears only n3, after it has accepted the statement.
func newFounder(t *testing.T, statement election.Event) *election.Machine {
	t.Helper()
	config := election.Config{Self: "n2", Lease: 2 * time.Second, DriftPermille: 10}
	for _, id := range []election.NodeID{"n1", "n2", "n3"} {
		config.Nodes = append(config.Nodes, election.Node{ID: id, Vote: true, Eligible: true})
	}
	founder := election.New(election.Options{
		Config: config.DefaultTimes(), Now: 1, FirstRound: 1, FirstSerial: 1, NewVoter: 2, NewCluster: 7,
		Readiness: election.Readiness{Qualified: true, Up: true},
	})
	probe := election.Message{Kind: election.KindProbe, From: "n3", To: "n2", Voter: 3, Serial: 1, Unproven: true}
	for _, event := range []election.Event{election.Received{Message: probe}, statement} {
		result := founder.Step(electedAt, event)
		if result.Err != nil {
			t.Fatal(result.Err)
		}
		for result.Persist != nil {
			result = founder.Step(electedAt, election.Persisted{})
		}
	}

	return founder
}
