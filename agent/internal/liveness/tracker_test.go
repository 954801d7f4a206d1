package liveness

import (
	"fmt"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"pgregory.net/rapid"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

const (
	lease    = 2 * time.Second
	interval = 400 * time.Millisecond // between two renewals
)

// network has a tracker for each node. n1 is the master.
type network struct {
	now      election.Instant
	round    election.Round
	trackers map[election.NodeID]*Tracker
	configs  map[election.NodeID]*config.Config
	isCut    map[election.NodeID]bool
}

func newNetwork(size int) *network {
	n := &network{
		now: election.Instant(time.Hour), trackers: map[election.NodeID]*Tracker{}, configs: map[election.NodeID]*config.Config{},
		isCut: map[election.NodeID]bool{},
	}
	var nodes []config.Node
	for i := range size {
		nodes = append(nodes, config.Node{Name: levels.NodeID(fmt.Sprint("n", i+1)), Vote: true})
	}
	for _, node := range nodes {
		n.trackers[election.NodeID(node.Name)] = &Tracker{}
		n.configs[election.NodeID(node.Name)] = &config.Config{
			Levels: machine.Config{Node: node.Name}, Nodes: nodes, Hash: "same",
			Mastership: config.Mastership{Lease: lease, RenewEvery: lease / 8, CeaseAfter: lease * 6 / 10},
		}
	}

	return n
}

// request sends a request, and its answer, unless one of the nodes is cut off.
func (n *network) request(kind election.Kind, from, to election.NodeID) election.Message {
	up := election.Readiness{Up: true}
	message := election.Message{Kind: kind, From: from, To: to, Round: n.round, Serial: uint64(n.round), Hash: "same", Readiness: up}
	n.trackers[from].NoteSent(n.now, n.configs[from], &message)
	if !n.isCut[from] && !n.isCut[to] {
		n.trackers[to].NoteReceived(n.now, n.configs[to], &message, "n1")
		n.trackers[from].NoteReceived(n.now, n.configs[from], &election.Message{Kind: election.KindPromise, From: to, Readiness: up}, "n1")
	}

	return message
}

// renew lets the pause pass before each of so many rounds of renewals, and returns the last renewal.
func (n *network) renew(rounds int, pause time.Duration) (last election.Message) {
	for range rounds {
		n.now, n.round = n.now.Add(pause), n.round+1
		for _, node := range n.configs["n1"].Nodes[1:] {
			last = n.request(election.KindRenew, "n1", election.NodeID(node.Name))
		}
	}

	return last
}

func (n *network) require(t *testing.T, when string, on, about election.NodeID, want Verdict) {
	t.Helper()
	if got := n.trackers[on].Verdict(n.now, n.configs[on], about); got != want {
		t.Errorf("%s: %s has the verdict %d on %s, want %d", when, on, got, about, want)
	}
}

func TestFollowerIsSilentOnEveryNodeWithinALease(t *testing.T) {
	n := newNetwork(3)
	n.require(t, "at the start", "n2", "n3", Unknown)
	n.renew(2, interval)
	n.require(t, "without a message of its own", "n2", "n3", Up)
	n.isCut["n3"] = true
	n.renew(3, interval)
	n.require(t, "after three lost renewals", "n1", "n3", Up)
	n.renew(1, interval)
	n.require(t, "within a lease", "n1", "n3", Silent)
	n.require(t, "within a lease", "n2", "n3", Silent)
	n.renew(100, interval)
	n.require(t, "much later", "n2", "n3", Silent)
	if silence := n.now.Sub(n.trackers["n2"].ReportedAt("n3")); silence != 101*interval {
		t.Errorf("n3 was reported to answer %v ago, want the renewal before its verdict", silence)
	}
	n.isCut["n3"] = false
	n.renew(2, interval)
	n.require(t, "after its return", "n2", "n3", Up)
}

func TestStallOfTheMasterSilencesNoNode(t *testing.T) {
	n := newNetwork(3)
	n.renew(2, interval)
	n.isCut["n1"] = true // the answers wait in its queue
	n.renew(1, interval)
	n.renew(1, lease)
	n.require(t, "after a stall", "n1", "n2", Up)
	n.renew(1, time.Minute)
	n.renew(5, time.Millisecond)
	n.require(t, "after a long stall", "n1", "n2", Unknown)
}

func TestLostMasterIsSilentAtTheFirstProbe(t *testing.T) {
	n := newNetwork(3)
	n.renew(2, interval)
	n.isCut["n1"], n.now = true, n.now.Add(lease)
	n.request(election.KindProbe, "n2", "n1")
	n.request(election.KindProbe, "n2", "n3")
	n.require(t, "after a lease", "n2", "n1", Silent)
	n.require(t, "after a lease", "n2", "n3", Up)
}

func TestOwnEvidenceOutweighsThatOfTheMaster(t *testing.T) {
	n := newNetwork(3)
	n.isCut["n3"] = true
	n.renew(10, interval)
	n.trackers["n2"].NoteReceived(n.now, n.configs["n2"], &election.Message{Kind: election.KindProbe, From: "n3"}, "n1")
	n.renew(2, interval)
	n.require(t, "cut off from the master alone", "n2", "n3", Answering)
}

func TestIncompleteSummarySaysNothingOfOtherNodes(t *testing.T) {
	n := newNetwork(maxEntries + 10)
	for i := 3; i <= maxEntries+10; i++ {
		n.isCut[election.NodeID(fmt.Sprint("n", i))] = true
	}
	n.renew(20, interval)
	n.require(t, "listed", "n2", "n3", Silent)
	n.require(t, "beyond the list", "n2", election.NodeID(fmt.Sprint("n", maxEntries+10)), Unknown)

	n = newNetwork(3)
	n.configs["n2"].Hash = "other"
	n.renew(20, interval)
	n.require(t, "with another node table", "n2", "n3", Unknown)
}

func TestOutageIsThatOfTheNewestRenewal(t *testing.T) {
	n := newNetwork(2)
	late := n.renew(1, interval)
	n.trackers["n1"].SetOutage(levels.Outage{Kind: levels.OutageStopped, Node: "n3", Name: "a b", Text: "\x1b[2J" + strings.Repeat("ä", maxOutage)})
	n.renew(1, interval)
	follower := n.trackers["n2"]
	follower.NoteReceived(n.now, n.configs["n2"], &late, "n1")
	outage, known := follower.Outage("n1")
	if outage.Kind != levels.OutageStopped || outage.Node != "n3" || outage.Name != "a b" {
		t.Errorf("the cause is %+v", outage)
	}
	if text := outage.Text; !known || !strings.HasPrefix(text, " [2Jää") || len(text) > maxOutage || !utf8.ValidString(text) {
		t.Errorf("Outage = %q, %v; want a short text without control characters", text, known)
	}
	if _, known := follower.Outage("n3"); known {
		t.Error("the outage of another master is known")
	}
	late.Summary, late.Serial = "", 9
	follower.NoteReceived(n.now, n.configs["n2"], &late, "n1")
	if _, known := follower.Outage("n1"); known {
		t.Error("the outage of a master without a summary is known")
	}
}

func TestRenewalTellsAWaitFromAFailure(t *testing.T) {
	n := newNetwork(2)
	for _, isWait := range []bool{true, false} {
		want := levels.Outage{Kind: levels.OutageFailure, Node: "n1", Text: "no service", IsWait: isWait}
		n.trackers["n1"].SetOutage(want)
		n.renew(1, interval)
		if got, _ := n.trackers["n2"].Outage("n1"); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
}

func TestAnySummaryDecodesToValidValues(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s, _ := decodeSummary(string(rapid.SliceOf(rapid.Byte()).Draw(t, "summary")), rapid.String().Draw(t, "cause"))
		for _, entry := range s.entries {
			if entry.verdict > Up {
				t.Errorf("verdict %d", entry.verdict)
			}
		}
		if !utf8.ValidString(s.outage.Text + s.outage.Name) {
			t.Errorf("outage %q of %q", s.outage.Text, s.outage.Name)
		}
	})
}

func TestMastersVerdictOnAWitnessThatThisNodeHears(t *testing.T) {
	n := newNetwork(3)
	for _, c := range n.configs {
		c.Nodes, c.Witness.Name = c.Nodes[:2], "n3"
	}
	vice, c := n.trackers["n2"], n.configs["n2"]
	require := func(when string, master election.NodeID, want Verdict) {
		t.Helper()
		if got := vice.MastersVerdict(n.now, c, master, "n3"); got != want {
			t.Errorf("%s: got the verdict %d, want %d", when, got, want)
		}
	}
	// run returns how many renewals have changed something for the vice, which always hears the witness.
	run := func(isMasterCut bool) (changes int) {
		for range 10 {
			n.now, n.round = n.now.Add(interval), n.round+1
			n.isCut["n3"] = false
			n.request(election.KindProbe, "n2", "n3")
			n.isCut["n3"] = isMasterCut
			renewal := n.request(election.KindRenew, "n1", "n3")
			if vice.NoteReceived(n.now, c, &renewal, "n1") {
				changes++
			}
		}

		return changes
	}
	require("at the start", "n1", Unknown)
	run(false)
	require("with all links", "n1", Up)
	if changes := run(true); changes != 1 {
		t.Errorf("the cut is reported as %d changes, want 1", changes)
	}
	require("after the cut", "n1", Silent)
	n.require(t, "after the cut", "n2", "n3", Up)
	require("under another master", "n4", Unknown)
	run(false)
	require("after the repair", "n1", Up)
	n.now = n.now.Add(3 * lease)
	require("without renewals", "n1", Unknown)
}
