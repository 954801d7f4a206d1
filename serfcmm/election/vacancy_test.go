package election_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// provenMark, in the data, says that the probe works.
const provenMark = " proven"

// twins is a pair with Config.Available, whose probes return what the test sets.
type twins struct {
	*smallCluster

	// hasStranger means that the answers do not come from the other node.
	hasStranger bool
	// isQuiet means that no interface receives a packet.
	isQuiet bool
	// hasDoubt means that a check of the network fails.
	hasDoubt bool
}

func newTwins(t *testing.T, suffix string) *twins {
	t.Helper()
	p := &twins{smallCluster: &smallCluster{
		t: t, now: 1, suffix: suffix, machines: map[election.NodeID]*election.Machine{}, config: election.Config{
			Nodes: []election.Node{{ID: "n1", Vote: true, Eligible: true}, {ID: "n2", Vote: true, Eligible: true}},
			Lease: pairLease, DriftPermille: 10, Available: true, FlapLimit: 1, FlapWindow: time.Hour, RestartGrace: 5 * pairLease,
		}.DefaultTimes(),
	}}
	p.start("n1", election.Options{NewVoter: 1, NewCluster: 7})
	p.start("n2", election.Options{NewVoter: 2, NewCluster: 8})
	p.run(3 * pairLease)

	return p
}

// probe lets the time pass with these findings. Services stop at once.
func (p *twins) probe(length time.Duration, first, second election.Finding) {
	for end := p.now.Add(length); p.now < end; p.run(pairTick) {
		for id, finding := range map[election.NodeID]election.Finding{"n1": first, "n2": second} {
			m := p.machines[id]
			_ = p.step(id, election.AddressProbed{
				ID: m.AddressProbe(), Finding: finding, HasAddress: m.Lease().Term != 0, IsTwin: !p.hasStranger, IsQuiet: p.isQuiet,
				HasDoubt: p.hasDoubt, Time: time.Date(2027, 1, 1, 0, 0, 0, int(p.now), time.UTC),
			})
			_ = p.step(id, election.ServingChanged{Serving: m.Lease().Term != 0})
		}
	}
}

func (p *twins) requireMasters(want string) {
	p.t.Helper()
	var got []string
	for _, node := range p.config.Nodes {
		if p.machines[node.ID].Lease().Term != 0 {
			got = append(got, string(node.ID))
		}
	}
	if strings.Join(got, " ") != want {
		p.t.Fatalf("the masters are %q, want %q:\n%s\n%s", got, want, p.machines["n1"].Describe(), p.machines["n2"].Describe())
	}
}

func TestOnlyAProvenVacancyAllowsATakeover(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		suffix  string
		finding election.Finding
		want    string
	}{
		{provenMark, election.FoundVacant, "n1 n2"},
		{provenMark, election.FoundOccupied, "n1"},
		{provenMark, election.FoundNothingSure, "n1"},
		{provenMark, election.FoundNoLink, "n1"},
		{provenMark + pauseMark, election.FoundVacant, "n1"},
		{provenMark + inSyncMark + "12", election.FoundVacant, "n1"},
		{"", election.FoundVacant, "n1"},
	} {
		p := newTwins(t, c.suffix)
		p.isCut = true
		p.probe(pairLease/2, election.FoundVacant, c.finding)
		p.requireMasters("n1")
		p.probe(pairLease, election.FoundVacant, c.finding)
		p.requireMasters(c.want)
	}
}

func TestOneAnswerBeginsTheWaitAnew(t *testing.T) {
	t.Parallel()
	p := newTwins(t, provenMark)
	p.isCut = true
	for range 5 {
		p.probe(pairLease/2, election.FoundVacant, election.FoundOccupied)
		p.probe(pairLease/2, election.FoundVacant, election.FoundVacant)
	}
	p.requireMasters("n1")
}

func TestSoleVoterNeedsAProbeForEachTerm(t *testing.T) {
	t.Parallel()
	p := newTwins(t, provenMark)
	p.isCut = true
	p.probe(2*pairLease, election.FoundNoLink, election.FoundVacant)
	p.requireMasters("n2")
	first := p.machines["n2"].Lease().Term
	p.probe(2*pairLease, election.FoundVacant, election.FoundNoLink) // flap_limit holds nothing back
	p.requireMasters("n1")
	if second := p.machines["n1"].Lease().Term; second <= first {
		t.Errorf("the term %d follows %d", second, first)
	}
	p.boot("n2")
	p.probe(time.Minute, election.FoundVacant, election.FoundOccupied)
	p.requireMasters("n1")
}

func TestOneMasterRemainsAfterASplit(t *testing.T) {
	t.Parallel()
	for healsCluster, want := range map[bool]string{true: "n2", false: "n1"} {
		p := newTwins(t, provenMark)
		p.isCut = true
		p.probe(10*pairLease, election.FoundVacant, election.FoundVacant)
		if p.isCut = !healsCluster; healsCluster {
			p.probe(2*pairLease, election.FoundVacant, election.FoundVacant)
		} else {
			p.probe(pairLease, election.FoundOccupied, election.FoundOccupied)
		}
		p.requireMasters(want)
		overlap := p.machines[map[string]election.NodeID{"n1": "n2", "n2": "n1"}[want]].Overlap()
		if length := overlap.Until.Sub(overlap.From); length < 8*pairLease || length > 10*pairLease {
			t.Errorf("two masters for %v, want about 9 leases", length)
		}
	}
}

// Goal: the time between the end of a split and the first message does not count as one with two masters.
func TestSplitThatAProbeHasEndedIsReportedOnce(t *testing.T) {
	t.Parallel()
	p := newTwins(t, provenMark)
	p.isCut = true
	p.probe(3*pairLease, election.FoundVacant, election.FoundVacant)
	p.probe(pairLease, election.FoundOccupied, election.FoundOccupied)
	p.probe(10*pairLease, election.FoundVacant, election.FoundOccupied)
	p.isCut = false
	p.probe(5*pairLease, election.FoundVacant, election.FoundVacant)
	if overlap := p.machines["n2"].Overlap(); overlap.Until == 0 || overlap.Until.Sub(overlap.From) > 3*pairLease {
		t.Errorf("n2 reports %+v, want about 2 leases", overlap)
	}
	if overlap := p.machines["n1"].Overlap(); overlap.Until != 0 {
		t.Errorf("n1 reports two masters for %v", overlap.Until.Sub(overlap.From))
	}
}

func TestChangeNeedsTheTwinOrAStatement(t *testing.T) {
	t.Parallel()
	p := newTwins(t, provenMark)
	require := func(want election.NodeID) {
		t.Helper()
		if got := p.machines["n1"].TwinWithoutValue(); got != want {
			t.Fatalf("n1 waits for %q, want %q", got, want)
		}
	}
	require("")
	p.isCut = true
	p.probe(2*pairLease, election.FoundVacant, election.FoundOccupied)
	require("n2")
	p.mustStep("n1", election.FencingConfirmed{Nodes: []election.NodeID{"n2"}})
	require("")
	p.isCut, p.losesValues = false, true
	p.mustStep("n1", election.Proposed{Base: p.machines["n1"].Value().Stamp, Data: "- 0 changed" + provenMark})
	p.run(pairLease)
	require("n2")
}

func TestRemovedTwinNeverTakesOver(t *testing.T) {
	t.Parallel()
	p := newTwins(t, provenMark)
	p.isCut = true
	rejected := election.Rejected{By: "n1", Cluster: p.machines["n1"].State().Cluster}
	if p.mustStep("n2", rejected); p.machines["n2"].State().ReplacedBy != "" {
		t.Error("a refusal without a reason counts as a removal")
	}
	rejected.IsUnlisted = true
	p.mustStep("n2", rejected)
	p.boot("n2")
	p.probe(time.Minute, election.FoundVacant, election.FoundVacant)
	p.requireMasters("n1")
}

func TestWipedTwinPreventsNoTakeover(t *testing.T) {
	t.Parallel()
	p := newTwins(t, provenMark)
	p.start("n1", election.Options{NewVoter: 3, NewCluster: 9})
	p.probe(3*pairLease, election.FoundVacant, election.FoundVacant)
	p.requireMasters("n2")
}

func TestAnAnswerRefutesAStatement(t *testing.T) {
	t.Parallel()
	p := newTwins(t, provenMark)
	p.isCut = true
	p.probe(3*pairLease, election.FoundVacant, election.FoundOccupied)
	if err := p.step("n2", election.FencingConfirmed{Nodes: []election.NodeID{"n1"}}); !errors.Is(err, election.ErrNotNeeded) {
		t.Errorf("got %v, want a refusal", err)
	}
}

func TestMasterWithoutItsAddressGivesUpForAnAnswer(t *testing.T) {
	t.Parallel()
	p := newTwins(t, provenMark)
	p.isCut = true
	p.run(pairLease)
	p.mustStep("n1", election.AddressProbed{ID: p.machines["n1"].AddressProbe(), Finding: election.FoundOccupied})
	p.requireMasters("")
}

func TestLeaseEndsWithAStoppedAgentIfTheOtherNodeCanTakeOver(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, suffix string
		request      election.RestartRequested
		end          func(m *election.Machine, graceEnd election.Instant) election.Instant
	}{
		{"stop", provenMark, election.RestartRequested{}, func(_ *election.Machine, end election.Instant) election.Instant { return end }},
		{"pause", provenMark + pauseMark, election.RestartRequested{}, func(m *election.Machine, _ election.Instant) election.Instant {
			return m.PauseEnd()
		}},
		{"no stop", provenMark, election.RestartRequested{Continues: true}, nil},
		{"no takeover", "", election.RestartRequested{}, nil},
	} {
		p := newTwins(t, c.suffix)
		m, want := p.machines["n1"], election.Forever
		if c.end != nil {
			want = c.end(m, p.now.Add(p.config.RestartGrace))
		}
		p.mustStep("n1", c.request)
		for range 2 { // also after further renewals
			if got := m.Lease().Until; got != want {
				t.Errorf("%s: the lease ends at %d, want %d", c.name, got, want)
			}
			p.run(pairLease / 2)
		}
	}
}

func TestVacancyCountsOnlyAfterTheGraceOfAStoppedAgent(t *testing.T) {
	t.Parallel()
	for _, isBack := range []bool{false, true} {
		p := newTwins(t, provenMark)
		p.mustStep("n1", election.RestartRequested{})
		held := p.machines["n1"].Lease()
		if isBack {
			p.start("n1", election.Options{State: new(p.machines["n1"].State()), Lease: held, Serving: true})
			p.run(pairLease)
		}
		p.isCut = true
		p.probe(2*pairLease, election.FoundVacant, election.FoundVacant)
		if isBack { // the next agent has shortened the promise again
			p.requireMasters("n1 n2")

			continue
		}
		p.probe(held.Until.Sub(p.now)-pairLease/4, election.FoundVacant, election.FoundVacant)
		p.requireMasters("n1")
		p.probe(pairLease, election.FoundNoLink, election.FoundVacant)
		p.requireMasters("n2")
	}
}

func TestNextAgentContinuesTheLeaseUntilTheGuardActs(t *testing.T) {
	t.Parallel()
	for _, isLate := range []bool{false, true} {
		p := newTwins(t, provenMark)
		p.mustStep("n1", election.RestartRequested{})
		held := p.machines["n1"].Lease()
		if p.now = held.Until.Add(-p.config.KillMargin); !isLate {
			p.now--
		}
		p.start("n1", election.Options{State: new(p.machines["n1"].State()), Lease: held, Serving: true})
		p.run(2 * pairLease)
		if got := p.machines["n1"].Lease(); (got.Term == held.Term && got.Until == election.Forever) == isLate {
			t.Errorf("late: %v; the lease %+v follows %+v", isLate, got, held)
		}
	}
}

// crash replaces the process of n1 after a time without one.
func (p *twins) crash(gap time.Duration) {
	m := p.machines["n1"]
	saved := m.State()
	p.now = p.now.Add(gap)
	p.start("n1", election.Options{State: &saved, Lease: m.Lease(), AttendedUntil: m.AttendedUntil(), Serving: true})
	p.mustStep("n1", election.Ticked{})
}

// Goal: the time after the guard has ended the services of a hung agent does not count as one with two masters.
func TestTakeoverFromAHungAgentIsNoOverlap(t *testing.T) {
	t.Parallel()
	p := newTwins(t, provenMark)
	hung, killAt := p.machines["n1"], p.machines["n1"].AttendedUntil()
	p.start("n1", election.Options{NewVoter: 3, NewCluster: 9}) // it only stands in while the first one gets no step
	p.isCut = true
	p.probe(killAt.Sub(p.now), election.FoundVacant, election.FoundOccupied)
	p.probe(5*pairLease, election.FoundVacant, election.FoundVacant)
	p.requireMasters("n2")
	p.machines["n1"], p.isCut = hung, false
	p.probe(3*pairLease, election.FoundOccupied, election.FoundVacant)
	if overlap := hung.Overlap(); overlap.Until != 0 {
		t.Errorf("n1 reports two masters for %v", overlap.Until.Sub(overlap.From))
	}
}

func TestMastershipOutlastsCrashesOnlyIfAnAgentKeepsRunning(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, suffix string
		gap, life    time.Duration
		survives     bool
	}{
		{"restarts", provenMark, 4 * pairLease, pairLease, true},
		{"late restart", provenMark, 6 * pairLease, pairLease, false},
		{"crash loop", provenMark, pairLease / 4, pairLease / 4, false},
		{"pause", provenMark + pauseMark, 2 * pairLease, pairLease / 4, true},
		{"no takeover", "", 6 * pairLease, pairLease / 4, true},
	} {
		p := newTwins(t, c.suffix)
		term := p.machines["n1"].Lease().Term
		p.isCut = true
		for end := p.now.Add(10 * pairLease); p.now < end && p.machines["n1"].Lease().Term == term; p.run(c.life) {
			p.crash(c.gap)
		}
		if got := p.machines["n1"].Lease().Term == term; got != c.survives {
			t.Errorf("%s: the mastership survives: %t, want %t", c.name, got, c.survives)
		}
	}
}
