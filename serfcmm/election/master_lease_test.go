package election

import (
	"math/big"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// Goal: a lease never ends after the promises on which it rests (the lease rule).
// Method: exact arithmetic with random leases, values of ρ, clock rates within 1 ± ρ, clock readings and
// delays.
func TestLeaseEndsBeforeThePromise(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		config := Config{DriftPermille: rapid.IntRange(0, maxDriftPermille).Draw(t, "ρ")}
		lease := time.Duration(rapid.Int64Range(1, int64(longestLease)).Draw(t, "lease"))
		const fine = 1_000_000 // resolution of the random rates
		rate := func(label string) *big.Rat {
			part := rapid.OneOf(rapid.Just(int64(-fine)), rapid.Just(int64(fine)), rapid.Int64Range(-fine, fine)).Draw(t, label)

			return big.NewRat(permille*fine+int64(config.DriftPermille)*part, permille*fine)
		}
		delay := rapid.Int64Range(0, int64(time.Hour)).Draw(t, "delay")

		// Both clocks start at the true time 0. The request arrives later, and each clock has its own rate.
		asker := new(big.Rat).Quo(big.NewRat(int64(config.masterLease(lease)), 1), rate("asker"))
		voter := new(big.Rat).Quo(big.NewRat(int64(config.promiseLength(lease)), 1), rate("voter"))
		voter.Add(voter, big.NewRat(delay, 1))
		if asker.Cmp(voter) > 0 {
			t.Fatalf("lease %v, ρ %d ‰: the asker acts until %s, the voter is free from %s on",
				lease, config.DriftPermille, asker.FloatString(3), voter.FloatString(3))
		}
	})
}

// Goal: rounding costs at most one nanosecond. Method: comparison with exact fractions.
func TestLeaseRounding(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		drift := rapid.IntRange(0, maxDriftPermille).Draw(t, "ρ")
		lease := time.Duration(rapid.Int64Range(1, int64(longestLease)).Draw(t, "lease"))
		exact := new(big.Rat).Mul(big.NewRat(int64(lease), 1), big.NewRat(int64(drift), permille))
		more := new(big.Rat).Sub(big.NewRat(int64(driftMargin(lease, drift)), 1), exact)
		if more.Sign() < 0 || more.Cmp(big.NewRat(1, 1)) >= 0 {
			t.Fatalf("share of %d ‰ of %d ns: got %d ns, want %s rounded up", drift, lease, driftMargin(lease, drift), exact.FloatString(3))
		}
	})
}

// Goal: two quorums of one record share a voter, and so do quorums of two records that differ by one vote.
// No quorum is larger than necessary.
// Method: every record of five voters with up to two votes, every change by one vote, and every set of voters.
func TestQuorumsShareAVoter(t *testing.T) {
	t.Parallel()
	const voters = 5
	machine := func(votes [voters]int) *Machine {
		m := &Machine{}
		for i, n := range votes {
			if n > 0 {
				m.state.Record.Voters = append(m.state.Record.Voters, Voter{ID: VoterID(i + 1), Votes: n})
			}
		}

		return m
	}
	sum := func(votes [voters]int, set int) (n int) {
		for i, v := range votes {
			n += v * (set >> i & 1)
		}

		return n
	}
	for number := 1; number < 243; number++ {
		var now [voters]int
		for i, rest := 0, number; i < voters; i, rest = i+1, rest/3 {
			now[i] = rest % 3
		}
		before := machine(now)
		if all := before.allVotes(); !before.isQuorum(all/2+1) || before.isQuorum(all/2) {
			t.Fatalf("%v: a quorum must be the least more than half", now)
		}
		for changed := range voters {
			for _, by := range []int{0, 1, -1} {
				then := now
				then[changed] += by
				if then[changed] < 0 || sum(then, 1<<voters-1) == 0 {
					continue
				}
				after := machine(then)
				for set := range 1 << voters {
					if before.isQuorum(sum(now, set)) && after.isQuorum(sum(then, 1<<voters-1-set)) {
						t.Fatalf("%v, then %v: %05b and the others are quorums", now, then, set)
					}
				}
			}
		}
	}
}

// Goal: arithmetic keeps an instant without an end.
func TestForeverStaysForever(t *testing.T) {
	t.Parallel()
	if got := Forever.Sub(7); got != Endless {
		t.Errorf("forever - 7: got %v, want endless", got)
	}
	if got := Instant(7).Add(Endless); got != Forever {
		t.Errorf("7 + endless: got %d, want forever", got)
	}
	if got := Forever.Add(time.Second); got != Forever {
		t.Errorf("forever + 1 s: got %d, want forever", got)
	}
}

// Goal: a lease has no end only if the master is a quorum by itself, also after a restart with a lease that
// is older than the record.
// Method: agents that restart with such a lease and 1 or 2 of 3 or 4 votes.
func TestEndlessLeaseNeedsAQuorum(t *testing.T) {
	t.Parallel()
	nodes := []Node{{"n1", true, true}, {"n2", true, true}, {"n3", true, true}}
	for _, test := range []struct {
		votes   []int
		endless bool
	}{{[]int{2, 1}, true}, {[]int{2, 1, 1}, false}, {[]int{1, 1, 1}, false}, {[]int{1, 1}, false}, {[]int{1}, true}} {
		config := Config{Self: "n1", Nodes: nodes, Hash: "h", Lease: 2 * time.Second, DriftPermille: 10}.DefaultTimes()
		state := Formed{config, 5, "n1"}.State()
		state.Record.Voters = state.Record.Voters[:len(test.votes)]
		for i, n := range test.votes {
			state.Record.Voters[i].Votes = n
		}
		m := NewFast(Options{Config: config, State: state, Lease: Lease{Term: 5, From: 1, Until: Forever}, Now: 10, FirstRound: 10})
		m.Step(20, Ticked{})
		if got := m.Lease().Until; (got == Forever) != test.endless || !m.MayAct(20) || got != Forever && got > Instant(20).Add(config.Lease) {
			t.Errorf("votes %v: the lease ends at %d, want without an end %v", test.votes, got, test.endless)
		}
		if err := m.Check(); err != nil {
			t.Error(err)
		}
	}
}

// Goal: a lease ends if the voters reject the renewals. Method: both other voters reject or answer them.
func TestRefusalsEndTheLease(t *testing.T) {
	t.Parallel()
	config := Config{
		Self: "n1", Nodes: []Node{{"n1", true, true}, {"n2", true, true}, {"n3", true, true}}, Hash: "h", Lease: 2 * time.Second, DriftPermille: 10,
	}.DefaultTimes()
	cluster := Formed{config, 5, "n1"}
	for _, refusal := range []Refusal{RefusalNone, RefusalPromised, RefusalUnproven, RefusalServing} {
		now := Instant(10 * time.Second)
		m := NewFast(Options{
			Config: config, State: cluster.State(), Lease: Lease{Term: 5, From: now, Until: now.Add(config.masterLease(config.Lease))}, Now: now, FirstRound: 10,
		})
		for range 30 {
			for _, action := range m.Step(now, Ticked{}).Actions {
				if send, is := action.(Send); is && send.Message.Kind == KindRenew {
					m.Step(now, Received{cluster.Message(Message{Kind: KindPromise, From: send.Message.To, To: "n1", Term: 5, Round: send.Message.Round, Refusal: refusal})})
				}
			}
			now = now.Add(config.RenewEvery)
		}
		if acts := m.MayAct(now); acts != (refusal == RefusalNone) {
			t.Errorf("after 30 renewals answered with %v it acts: %v", refusal, acts)
		}
	}
}

// Goal: after the start of its demote a master does not continue. Method: the voters answer a ceasing
// master again.
func TestMasterDoesNotContinueAfterDemote(t *testing.T) {
	t.Parallel()
	config := Config{
		Self: "n1", Nodes: []Node{{"n1", true, true}, {"n2", true, true}, {"n3", true, true}}, Hash: "h", Lease: 2 * time.Second, DriftPermille: 10,
	}.DefaultTimes()
	cluster := Formed{config, 5, "n1"}
	for _, begun := range []bool{false, true} {
		now := Instant(10 * time.Second)
		m := NewFast(Options{
			Config: config, State: cluster.State(), Lease: Lease{Term: 5, From: now, Until: now.Add(config.masterLease(config.Lease))},
			Serving: true, Now: now, FirstRound: 10,
		})
		for end := now.Add(config.CeaseAfter); now < end; {
			now = min(m.Step(now, Ticked{}).Wake, end)
		}
		m.Step(now, Ticked{})
		if m.phase() != PhaseCeasing {
			t.Fatalf("it is %v without an answer", m.phase())
		}
		if begun {
			m.Step(now, DemoteStarted{})
		}
		m.Step(now, Received{cluster.Message(Message{Kind: KindPromise, From: "n2", To: "n1", Term: 5, Round: m.rounds[len(m.rounds)-1].round})})
		if back := m.phase() == PhaseLeading; back == begun {
			t.Errorf("demote begun %v: it is %v after an answer", begun, m.phase())
		}
	}
}

func TestLateMasterWithAnEndlessLeaseBlamesNoVoter(t *testing.T) {
	t.Parallel()
	config := Config{Self: "n1", Nodes: []Node{{"n1", true, true}}, Hash: "h", Lease: 2 * time.Second, DriftPermille: 10}.DefaultTimes()
	now := Instant(10 * time.Second)
	m := NewFast(Options{
		Config: config, State: Formed{config, 5, "n1"}.State(), Lease: Lease{Term: 5, From: now, Until: Forever},
		Serving: true, DemoteStarted: true, Now: now, FirstRound: 10,
	})
	m.Step(now, Ticked{})
	if cause, text := m.why(); cause != CauseRestoring || !m.quorate() {
		t.Errorf("it says %q, and has a quorum: %t; want only that its services still stop", text, m.quorate())
	}
}
