package election_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// founder is a new node, the first of n1 to n4. n4 has no vote and is not eligible.
type founder struct {
	machine election.FastMachine
	cluster election.Formed
	round   election.Round
}

func newFounder() founder {
	config := voterConfig()
	config.Self = "n1"
	config.Nodes = append(config.Nodes, election.Node{ID: "n4"})
	f := founder{cluster: election.Formed{Config: config}, machine: election.NewFast(election.Options{
		Config: config, Readiness: election.Readiness{Qualified: true, Up: true}, Now: second, FirstRound: 100, NewVoter: 11, NewCluster: 12,
	})}
	for _, message := range sent(f.machine.Step(second, election.Ticked{})) {
		if message.Kind == election.KindProbe {
			f.round = message.Round
		}
	}

	return f
}

// tell delivers a message of another new node.
func (f founder) tell(from election.NodeID, change func(*election.Message)) {
	message := question(election.KindReport, from, 0)
	message.To, message.Round, message.Unproven, message.Cluster = "n1", f.round, true, 0
	if change != nil {
		change(&message)
	}
	f.machine.Step(second, election.Received{Message: message})
}

// Goal: a cluster is founded only when every listed node has reported to this process that it knows none,
// with the same table.
// Method: three reports, of which one is changed in one respect.
func TestFoundingNeedsAReportOfEachNode(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		change func(*election.Message)
		founds bool
	}{
		"no node knows a cluster": {func(*election.Message) {}, true},
		"one is silent":           {func(m *election.Message) { m.From = "n9" }, false},
		"one knows a term":        {func(m *election.Message) { m.Term = 1 }, false},
		"one knows who votes":     {func(m *election.Message) { m.Unproven = false }, false},
		"one has another table":   {func(m *election.Message) { m.Hash = "b" }, false},
		"one report is too old":   {func(m *election.Message) { m.Round = 99 }, false},
		"one only sends a probe":  {func(m *election.Message) { m.Kind = election.KindProbe }, false},
	} {
		for _, changed := range []election.NodeID{"n2", "n4"} {
			f := newFounder()
			for _, from := range []election.NodeID{"n2", "n3", "n4"} {
				if from == changed {
					f.tell(from, test.change)
				} else {
					f.tell(from, nil)
				}
			}
			f.machine.Step(second+1, election.Ticked{})
			if got := f.machine.View().MayVote; got != test.founds {
				t.Errorf("%s (%s): founded %v, want %v", name, changed, got, test.founds)
			}
		}
	}
}

// Goal: a new cluster of hundreds of nodes finds its first master although some of them answer late. So their messages make
// the founder ask them again soon, but not all others.
// Method: 300 nodes for three seconds. m0 sends a message every 10 ms and reports nothing, m1 is silent, all others report.
func TestFounderAsksOnlyForMissingReports(t *testing.T) {
	t.Parallel()
	config := voterConfig()
	config.Self = "n1"
	for i := range 297 {
		config.Nodes = append(config.Nodes, election.Node{ID: election.NodeID(fmt.Sprint("m", i))})
	}
	machine := election.NewFast(election.Options{
		Config: config, Readiness: election.Readiness{Qualified: true, Up: true}, Now: second, FirstRound: 100, NewVoter: 11, NewCluster: 12,
	})
	asked := map[election.NodeID]int{}
	for now := second; now < 4*second; now += election.Instant(10 * time.Millisecond) {
		silent := question(election.KindProbe, "m0", 0)
		silent.To, silent.Unproven, silent.Cluster = "n1", true, 0
		messages := append(sent(machine.Step(now, election.Ticked{})), sent(machine.Step(now, election.Received{Message: silent}))...)
		for _, message := range messages {
			if message.Kind != election.KindProbe {
				continue
			}
			asked[message.To]++
			if message.To != "m0" && message.To != "m1" {
				report := question(election.KindReport, message.To, 0)
				report.To, report.Round, report.Unproven, report.Cluster = "n1", message.Round, true, 0
				machine.Step(now, election.Received{Message: report})
			}
		}
	}
	for id, want := range map[election.NodeID][2]int{"m0": {100, 150}, "m1": {6, 12}, "m2": {6, 12}} {
		if got := asked[id]; got < want[0] || got > want[1] {
			t.Errorf("%s is asked %d times, want %v", id, got, want)
		}
	}
}

// Goal: a late report does not hide a term that a voter has reported, but a new state file does.
// Method: n3 reports a term, then none in an older message or with another identity.
func TestLateReportDoesNotAllowFounding(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		serial uint64
		voter  election.VoterID
		founds bool
	}{
		"a late report":              {serial: 5, voter: 3},
		"a newer one, of one file":   {serial: 15, voter: 3},
		"a new file":                 {serial: 15, voter: 33, founds: true},
		"a late report, older file":  {serial: 5, voter: 33},
		"a late report, equal count": {serial: 10, voter: 33},
	} {
		f := newFounder()
		f.tell("n3", func(m *election.Message) { m.Term, m.Serial = 1, 10 })
		f.tell("n2", nil)
		f.tell("n4", nil)
		f.tell("n3", func(m *election.Message) { m.Serial, m.Voter = test.serial, test.voter })
		if got := f.machine.View().MayVote; got != test.founds {
			t.Errorf("%s: founded %v, want %v", name, got, test.founds)
		}
	}
}

// Goal: a node that forgets its cluster is a new voter and needs new reports.
func TestForgottenClusterNeedsNewReports(t *testing.T) {
	t.Parallel()
	f := newFounder()
	f.tell("n2", nil)
	f.tell("n3", nil)
	old := f.round
	for _, message := range sent(f.machine.Step(second+1, election.ForgetRequested{Voter: 21, Cluster: 22})) {
		f.round = max(f.round, message.Round)
	}
	if f.round == old {
		t.Fatal("it sends no new probe")
	}
	f.tell("n4", nil)
	if f.machine.View().MayVote {
		t.Error("it founds a cluster with reports to its previous voter")
	}
	for _, message := range sent(f.machine.Step(3*second+time1, election.Ticked{})) {
		f.round = max(f.round, message.Round)
	}
	for _, from := range []election.NodeID{"n2", "n3", "n4"} {
		f.tell(from, nil)
	}
	if !f.machine.View().MayVote {
		t.Errorf("it founds no cluster after new reports: %s", f.machine.View().Why)
	}
}

const time1 = election.Instant(time.Millisecond)
