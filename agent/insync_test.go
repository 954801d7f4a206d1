package agent

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// TestAdditionIsShownOnlyWhenCommitted delays the commit. If the master died meanwhile, the added node could not take over.
func TestAdditionIsShownOnlyWhenCommitted(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		master := c.nodes["n1"]
		members := func() int { return len(master.agent.Status().ReplicationOf("db").Members()) }
		c.addInSync()
		c.network.isolate("n1")
		added := make(chan struct{})
		go func() {
			defer close(added)
			c.addInSync("n2")
		}()
		time.Sleep(testLease / 8)
		if got := members(); got != 1 {
			c.t.Errorf("%d members before the commit, want 1", got)
		}
		c.network.heal()
		if <-added; members() != 2 {
			c.t.Errorf("%d members after the commit, want 2", members())
		}
	}, withFiles)
}

func (c *cluster) addInSync(nodes ...levels.NodeID) {
	c.t.Helper()
	change := levels.InSyncChange{Verb: levels.InSyncAdd, Component: "db", Term: 1, Nodes: nodes, By: "test"}
	if _, err := c.nodes["n1"].agent.ChangeInSync(c.t.Context(), change); err != nil {
		c.t.Error(err)
	}
}

// TestIneligibleNodeLeavesTheSet checks that a node cannot return as a member after a time in which no service has waited for it.
func TestIneligibleNodeLeavesTheSet(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		c.addInSync("n2", "n3")
		c.mustApply("n1", tableOf("", "n1", "n2", "n3")+"eligible = false\n")
		c.mustApply("n1", tableOf("", "n1", "n2", "n3"))
		if got, err := c.nodes["n1"].agent.InSync(c.t.Context(), "db"); err != nil || !slices.Equal(got, []levels.NodeID{"n1", "n2"}) {
			c.t.Errorf("got the members %v and %v, want n1 and n2", got, err)
		}
	}, withFiles)
}

// TestVerdictOfAStandby checks that a verdict reaches all nodes, outlasts the agent, and expires.
func TestVerdictOfAStandby(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		c.addInSync("n2")
		n3 := c.nodes["n3"].agent
		err := errors.Join(n3.ReportReplicas(c.t.Context(), "db", []levels.ReplicaReport{{Node: "n3", State: "streaming"}}),
			n3.ReportStandby(c.t.Context(), "db", levels.StandbyReport{CurrentFor: 10 * time.Second, IsExcluded: true}))
		if err != nil {
			c.t.Fatal(err)
		}
		await := func(want levels.Freshness) {
			c.nodes["n1"].waitStatus(string(want), func(s *levels.Status) bool { return s.ReplicationOf("db").Replicas[2].Freshness == want })
		}
		await(levels.FreshnessCurrent)
		c.waitNoDiagnosis()
		c.killAgent("n3")
		c.lives["n3"] = c.nodes["n3"].startAgent()
		c.nodes["n3"].waitStatus("the verdict", func(s *levels.Status) bool { return len(s.OwnCopies(levels.FreshnessCurrent)) == 1 })
		await(levels.FreshnessStale)
	}, withFiles)
}

// TestDataThatWereSetAsideAreShown checks that a report reaches another node, leaves its own fit, and is withdrawn or expires.
func TestDataThatWereSetAsideAreShown(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		report := func(list ...levels.SetAside) {
			if err := c.nodes["n2"].agent.ReportSetAside(c.t.Context(), "db", list); err != nil {
				c.t.Fatal(err)
			}
			c.nodes["n3"].waitStatus("the report", func(s *levels.Status) bool { return len(s.SetAside) == len(list) && len(s.Diagnosis) == len(list) })
		}
		report(levels.SetAside{Path: "/srv/kept", Bytes: 7})
		status, want := c.nodes["n3"].agent.Status(), levels.SetAside{Node: "n2", Component: "db", Path: "/srv/kept", Bytes: 7}
		if status.SetAside[0] != want || status.Diagnosis[0].Kind != levels.ProblemSetAside || status.Vice != "n2" {
			c.t.Errorf("got %+v and %+v with the vice %s", status.SetAside, status.Diagnosis, status.Vice)
		}
		began := time.Now()
		if report(); time.Since(began) > time.Second {
			c.t.Errorf("the withdrawal took %v", time.Since(began))
		}
		report(want)
		c.waitNoDiagnosis()
	}, withFiles)
}

// TestStalledRemovalIsShown leaves the master a majority that renews its lease, but cannot save.
func TestStalledRemovalIsShown(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		c.addInSync("n2", "n3")
		master, full := c.nodes["n1"], c.nodes["n2"]
		full.set(func() { full.fail.durable = true })
		c.machines().cut("n3")
		removed := make(chan struct{})
		go func() {
			defer close(removed)
			change := levels.InSyncChange{Verb: levels.InSyncRemove, Component: "db", Term: 1, Nodes: []levels.NodeID{"n3"}, By: "test"}
			for err := levels.ErrTryAgain; errors.Is(err, levels.ErrTryAgain); {
				_, err = master.agent.ChangeInSync(c.t.Context(), change)
			}
		}()
		isStalled := func(s *levels.Status) bool {
			return slices.ContainsFunc(s.Diagnosis, func(p levels.Problem) bool { return p.Kind == levels.ProblemSetStalled })
		}
		master.waitStatus("the stall", isStalled)
		full.set(func() { full.fail.durable = false })
		<-removed
		master.waitStatus("its end", func(s *levels.Status) bool { return !isStalled(s) })
	}, withFiles)
}

// TestAvailablePairCanOnlyDeleteItsData covers a set or a checkpoint that was there when a reload set two_node. No probe has run, so the
// guarantee is that of "hold".
func TestAvailablePairCanOnlyDeleteItsData(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{t: t, network: newNetwork(), nodes: map[levels.NodeID]*testEnv{}, lives: map[levels.NodeID]*agentProcess{}}
		machines := c.machines()
		machines.off["n3"] = true
		for _, id := range []levels.NodeID{"n1", "n2"} {
			w := c.newNode(id)
			w.config.Nodes, w.config.Mastership.TwoNode = w.config.Nodes[:2], config.TwoNodeAvailable
			c.nodes[id], c.network.boxes[election.NodeID(id)] = w, make(chan election.Message, 1024)
		}
		machines.boot("n1", "n2")
		defer c.end()
		master := c.nodes["n1"].agent
		machines.run("n1 serves", func() bool { return master.Status() != nil && master.Status().IsServing() })
		status := master.Status()
		if status.Guarantee.Kind != levels.GuaranteeHold || status.Succession.Probe != levels.ProbeUntested {
			t.Errorf("got %+v and %+v, want an untested probe", status.Guarantee, status.Succession)
		}
		for verb, isRefused := range map[levels.InSyncVerb]bool{levels.InSyncAdd: true, levels.InSyncDelete: false} {
			_, err := master.ChangeInSync(t.Context(), levels.InSyncChange{Verb: verb, Component: "db", Term: status.Term, By: "test"})
			if errors.Is(err, agreed.ErrSetOfTwins) != isRefused {
				t.Errorf("%v: got %v, want a refusal: %t", verb, err, isRefused)
			}
		}
		for data, isRefused := range map[string]bool{"state": true, "": false} {
			if _, err := master.SetCheckpoint(t.Context(), "app", status.Term, []byte(data)); errors.Is(err, levels.ErrRefused) != isRefused {
				t.Errorf("the checkpoint %q: got %v, want a refusal: %t", data, err, isRefused)
			}
		}
	})
}
