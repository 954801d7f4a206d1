package holder

import (
	"slices"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

const (
	lease     = 2 * time.Second
	electedAt = election.Instant(time.Hour)
)

// waiting returns the machine of n2, which was just elected in term 5, and its situation. n1 is the holder of term 4.
func waiting(t *testing.T, change ...func(*Situation)) (*Machine, *Situation) {
	t.Helper()
	s := &Situation{
		Self: Entry{Node: "n2", Identity: Identity{2, "boot 2"}, Term: 5}, Stored: Entry{Node: "n1", Identity: Identity{1, "boot 1"}, Term: 4},
		IsRequired: true, IsCommitted: true, Eligible: []election.NodeID{"n1", "n2", "n3"}, Lease: lease, DriftPermille: 10,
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

func receive(m *Machine, kind election.Kind, voter election.VoterID, term election.Term, refusal election.Refusal) {
	m.Observe(election.Received{Message: election.Message{Kind: kind, From: "n1", Voter: voter, Term: term, Refusal: refusal}}, nil)
}

func TestProofs(t *testing.T) {
	t.Parallel()
	answer := func(voter election.VoterID, boot string, hasStopped bool) func(*Machine) {
		return func(m *Machine) { m.NoteAnswer(5, "n1", Answer{Identity{voter, boot}, hasStopped}) }
	}
	for name, c := range map[string]struct {
		learn func(*Machine)
		want  Proof
	}{
		"release":                     {func(m *Machine) { receive(m, election.KindRelease, 1, 4, 0) }, ProofMessage},
		"release of an earlier term":  {func(m *Machine) { receive(m, election.KindRelease, 1, 3, 0) }, ProofNone},
		"release of another machine":  {func(m *Machine) { receive(m, election.KindRelease, 9, 4, 0) }, ProofNone},
		"vote in a later term":        {func(m *Machine) { receive(m, election.KindVoteReply, 1, 5, 0) }, ProofMessage},
		"vote in its own term":        {func(m *Machine) { receive(m, election.KindVoteReply, 1, 4, 0) }, ProofNone},
		"refused vote":                {func(m *Machine) { receive(m, election.KindVoteReply, 1, 5, election.RefusalServing) }, ProofNone},
		"promise":                     {func(m *Machine) { receive(m, election.KindPromise, 1, 5, 0) }, ProofNone},
		"answer":                      {answer(1, "boot 1", true), ProofAnswer},
		"answer after a reboot":       {answer(1, "boot 7", true), ProofAnswer},
		"answer without a state file": {answer(9, "boot 1", true), ProofAnswer},
		"answer of another machine":   {answer(9, "boot 7", true), ProofNone},
		"answer that it still runs":   {answer(1, "boot 1", false), ProofNone},
		"answer to an earlier term":   {func(m *Machine) { m.NoteAnswer(3, "n1", Answer{Identity{1, "boot 1"}, true}) }, ProofNone},
		"power-off":                   {func(m *Machine) { m.NotePowerOff(5, "n1", true, 0) }, ProofPowerOff},
		"failed power-off":            {func(m *Machine) { m.NotePowerOff(5, "n1", false, 0) }, ProofNone},
		"power-off of another term":   {func(m *Machine) { m.NotePowerOff(3, "n1", true, 0) }, ProofNone},
		"statement":                   {func(m *Machine) { m.DeclareOff([]election.NodeID{"n1"}, 4) }, ProofOperator},
		"statement before its term":   {func(m *Machine) { m.DeclareOff([]election.NodeID{"n1"}, 3) }, ProofNone},
		"statement on another node":   {func(m *Machine) { m.DeclareOff([]election.NodeID{"n3"}, 5) }, ProofNone},
		"statement in another cluster": {func(m *Machine) {
			m.DeclareOff([]election.NodeID{"n1"}, 9)
			m.Observe(election.ForgetRequested{}, nil)
		}, ProofNone},
	} {
		m, s := waiting(t)
		c.learn(m)
		plan, got := m.Step(electedAt.Add(24*time.Hour), s), ProofNone
		if len(plan.Proven) > 0 {
			got = plan.Proven[0].Proof
		}
		if got != c.want || plan.MustWrite != (c.want != ProofNone) || plan.MayStart {
			t.Errorf("%s: plan %+v, want the proof %q", name, plan, c.want)
		}
	}
}

func TestStartNeedsTheCommittedEntryWithTheWatchdog(t *testing.T) {
	t.Parallel()
	m, s := waiting(t)
	s.HasWatchdog, s.PoweredOff = true, "n1"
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
	s.PoweredOff = "n1"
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
	s.PoweredOff = "n1"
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
	end := electedAt.Add(20200 * time.Millisecond)
	if plan := m.Step(end-1, s); plan.Wake != end || plan.MustWrite {
		t.Errorf("plan just before the end: %+v", plan)
	}
	if plan := m.Step(end, s); !slices.Equal(plan.Proven, []Proven{{"n1", ProofWatchdog}}) {
		t.Errorf("plan at the end: %+v", plan)
	}
}

func TestPowerOffWaitsOneLeaseAndSparesAReplacement(t *testing.T) {
	t.Parallel()
	m, s := waiting(t, func(s *Situation) { s.CanPowerOff = true })
	begin := electedAt.Add(lease)
	if plan := m.Step(begin-1, s); plan.PowerOff != "" || plan.Wake != begin || m.Step(begin, s).PowerOff != "n1" {
		t.Errorf("plan within the first lease: %+v", plan)
	}
	m.NotePowerOff(5, "n1", false, begin+9)
	if m.Step(begin+8, s).PowerOff != "" || m.Step(begin+9, s).PowerOff != "n1" {
		t.Error("a failed attempt is not repeated at its time")
	}
	s.Voters = []election.Voter{{Node: "n1", ID: 9}}
	if plan := m.Step(begin+9, s); plan.PowerOff != "" || !plan.Waits[0].IsReplaced {
		t.Errorf("plan when another machine has the name: %+v", plan)
	}
}

func TestWithoutAnEntryEveryEligibleNodeNeedsAProof(t *testing.T) {
	t.Parallel()
	m, s := waiting(t, func(s *Situation) { s.Stored, s.CanPowerOff = Entry{}, true })
	m.NoteAnswer(5, "n3", Answer{HasStopped: true})
	if plan := m.Step(electedAt.Add(time.Hour), s); len(plan.Waits) != 1 || plan.Waits[0].Node != "n1" || plan.PowerOff != "" {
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
	receive(m, election.KindRelease, 1, 4, 0)
	if plan := m.Step(electedAt, s); !plan.MayStart || !plan.MustWrite || plan.Next != (Entry{}) {
		t.Errorf("plan after the proof: %+v", plan)
	}
}

func TestEntryOfAnEarlierTermAllowsNoStart(t *testing.T) {
	t.Parallel()
	_, s := waiting(t)
	s.Stored = s.Self
	s.Stored.Term--
	if plan := New().Step(electedAt, s); plan.MayStart || plan.Next != s.Self || !slices.Equal(plan.Proven, []Proven{{"n2", ProofSelf}}) {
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
		s.Self.Term = founder.View().Term + 1
		plan := m.Step(electedAt, s)
		if len(plan.Waits) != 1 || plan.Waits[0].Node != "n3" || !slices.Equal(plan.Proven, []Proven{{"n1", ProofOperator}}) {
			t.Errorf("plan after %T: %+v", statement, plan)
		}
	}
}

// newFounder returns the election of n2, which has no record and hears only n3, after it has accepted the statement.
func newFounder(t *testing.T, statement election.Event) *election.Machine {
	t.Helper()
	config := election.Config{Self: "n2", Lease: lease, DriftPermille: 10}
	for _, id := range []election.NodeID{"n1", "n2", "n3"} {
		config.Nodes = append(config.Nodes, election.Node{ID: id, Vote: true, Eligible: true})
	}
	founder := election.New(election.Options{
		Config: config.DefaultTimes(), Now: 1, FirstRound: 1, FirstSerial: 1, NewVoter: 2, NewCluster: 7,
		Readiness: election.Readiness{Qualified: true, Up: true},
	})
	probe := election.Message{Kind: election.KindProbe, Wire: election.Wire2, From: "n3", To: "n2", Voter: 3, Serial: 1, Unproven: true}
	for _, event := range []election.Event{election.Received{Message: probe}, statement} {
		if err := founder.Step(electedAt, event).Err; err != nil {
			t.Fatal(err)
		}
	}

	return founder
}
