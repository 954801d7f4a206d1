package election_test

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// blockingCluster is an owner without SavesInBackground. It saves before it acts, and steps a machine only for a message or at its Wake.
type blockingCluster struct {
	t         *testing.T
	now       election.Instant
	nodes     []election.Node
	machines  map[election.NodeID]*election.Machine
	disks     map[election.NodeID]election.State
	wakes     map[election.NodeID]election.Instant
	failing   []election.NodeID
	air       []election.Message
	committed []string
}

func newBlockingCluster(t *testing.T, nodes ...string) *blockingCluster {
	t.Helper()
	c := &blockingCluster{
		t: t, now: 1, machines: map[election.NodeID]*election.Machine{}, disks: map[election.NodeID]election.State{},
		wakes: map[election.NodeID]election.Instant{},
	}
	for _, text := range nodes {
		c.nodes = append(c.nodes, parseNode(text))
	}
	for _, node := range c.nodes {
		config := election.Config{Self: node.ID, Nodes: c.nodes, Lease: time.Second, DriftPermille: 10}.DefaultTimes()
		state := election.Formed{Config: config}.State()
		c.machines[node.ID] = election.New(election.Options{Config: config, State: state, Readiness: fit(), Now: 1, KnewMaster: true})
		c.disks[node.ID], c.wakes[node.ID] = *state, 1
	}

	return c
}

// step checks that no vote and no promise leaves without its save, and that no node leads in a term that it has not saved.
func (c *blockingCluster) step(id election.NodeID, event election.Event) error {
	c.t.Helper()
	m := c.machines[id]
	result := m.Step(c.now, event)
	hasFailed := result.Persist != nil && slices.Contains(c.failing, id)
	if c.wakes[id] = result.Wake; result.Persist != nil && !hasFailed {
		c.disks[id] = *result.Persist
	}
	for _, action := range result.Actions {
		if send, isSend := action.(election.Send); isSend && !hasFailed {
			c.requireSaved(send.Message)
			c.air = append(c.air, send.Message)
		} else if commit, isCommit := action.(election.ValueCommitted); isCommit {
			c.committed = append(c.committed, commit.Value.Data)
		}
	}
	if err := m.Check(); err != nil || len(c.nodes) > 1 && m.Lease().Term > c.disks[id].Term {
		c.t.Fatalf("%v; on disk is %+v:\n%s", err, c.disks[id], m.Describe())
	}
	if hasFailed {
		_ = c.step(id, election.PersistFailed{})
	}

	return result.Err
}

func (c *blockingCluster) requireSaved(m election.Message) {
	c.t.Helper()
	disk, isGranted := c.disks[m.From], m.Refusal == election.RefusalNone
	binds := isGranted && (m.Kind == election.KindVoteReply || m.Kind == election.KindPromise)
	if m.Kind == election.KindVote && disk.Term != m.Term || binds && (disk.Promised.Node != m.To || disk.PromisedTerm != m.Term) {
		c.t.Fatalf("%s sends %s, on disk is %+v", m.From, messageText(m), disk)
	}
}

// masterAfter runs for the time, and returns the master or "".
func (c *blockingCluster) masterAfter(length time.Duration) (master election.NodeID) {
	c.t.Helper()
	for end := c.now.Add(length); c.now < end; c.now = c.now.Add(time.Millisecond) {
		arriving := c.air
		c.air = nil
		for _, message := range arriving {
			_ = c.step(message.To, election.Received{Message: message})
		}
		for _, node := range c.nodes {
			if wake := c.wakes[node.ID]; wake != 0 && wake <= c.now {
				_ = c.step(node.ID, election.Ticked{})
			}
		}
	}
	for id, m := range c.machines {
		if m.MayAct(c.now) {
			master = id
		}
	}

	return master
}

func TestBlockingOwnerElectsOnlyWithWorkingDisks(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		nodes   []string
		failing []election.NodeID
		want    election.NodeID
	}{
		"no disk fails":               {nodes: []string{"n1", "n2", "n3"}, want: "n1"},
		"that of the first candidate": {nodes: []string{"n1", "n2", "n3"}, failing: []election.NodeID{"n1"}, want: "n2"},
		"those of the other voters":   {nodes: []string{"n1", "n2", "n3"}, failing: []election.NodeID{"n2", "n3"}},
		"that of a quorum by itself":  {nodes: []string{"n1", "n2:guest"}, failing: []election.NodeID{"n1"}},
		"that of the only node":       {nodes: []string{"n1"}, failing: []election.NodeID{"n1"}, want: "n1"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newBlockingCluster(t, test.nodes...)
			c.failing = test.failing
			if got := c.masterAfter(5 * time.Second); got != test.want {
				t.Fatalf("got the master %q, want %q", got, test.want)
			}
			if c.failing = nil; c.masterAfter(5*time.Second) == "" {
				t.Fatal("no master, although all disks work again")
			}
		})
	}
}

func TestBlockingOwnerGetsTheVoteWithItsSave(t *testing.T) {
	t.Parallel()
	c := newBlockingCluster(t, "n1", "n2", "n3")
	isVote := func(m election.Message) bool { return m.Kind == election.KindVote }
	for !slices.ContainsFunc(c.air, isVote) && c.now < 5*second {
		c.masterAfter(time.Millisecond)
	}
	request := c.air[slices.IndexFunc(c.air, isVote)]
	c.air = nil
	_ = c.step(request.To, election.Received{Message: request})
	if len(c.air) != 1 || messageText(c.air[0]) != "vote-reply 1 yes" {
		t.Errorf("got %+v, want the vote in the step of the request", c.air)
	}
}

func TestBlockingOwnerCommitsOnlyWhatItHasSaved(t *testing.T) {
	t.Parallel()
	c := newBlockingCluster(t, "n1")
	c.masterAfter(time.Second)
	write := func(data string) error {
		defer c.masterAfter(2 * time.Second)

		return c.step("n1", election.Proposed{Base: c.machines["n1"].Value().Stamp, Data: data})
	}
	first := write("saved")
	c.failing = []election.NodeID{"n1"}
	if err := errors.Join(first, write("lost")); err != nil {
		t.Fatal(err)
	}
	if err := write("refused"); !errors.Is(err, election.ErrUnsaved) {
		t.Errorf("got %v, want %v", err, election.ErrUnsaved)
	}
	c.failing = nil
	c.masterAfter(2 * time.Second)
	if err := write("again"); err != nil || !slices.Equal(c.committed, []string{"saved", "again"}) {
		t.Errorf("committed %q (%v), want only the saved values", c.committed, err)
	}
}
