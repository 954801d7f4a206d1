package agent

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

func (c *cluster) applyAs(id levels.NodeID, text string, request levels.ApplyRequest) levels.ApplyResult {
	c.t.Helper()
	request.File, request.By = []byte(text), "test"
	result, err := c.nodes[id].agent.ApplyConfiguration(c.t.Context(), request)
	if err != nil {
		c.t.Fatal(err)
	}

	return result
}

// rolledOut waits until no node is pending, and returns the states and details.
func (c *cluster) rolledOut(id levels.NodeID, generation uint64) (states, details string) {
	c.t.Helper()
	c.nodes[id].waitStatus("the end of the rollout", func(*levels.Status) bool {
		nodes, err := c.nodes[id].agent.Rollout(c.t.Context(), generation)
		if err != nil {
			c.t.Fatal(err)
		}
		states, details = "", ""
		for _, node := range nodes {
			states, details = fmt.Sprintf("%s %s:%s", states, node.Node, node.State), details+node.Detail
		}
		time.Sleep(100 * time.Millisecond)

		return !strings.Contains(states, string(levels.RolloutPending))
	})

	return strings.TrimSpace(states), details
}

func (c *cluster) configHistory(id levels.NodeID) levels.ConfigHistory {
	c.t.Helper()
	history, err := c.nodes[id].agent.ConfigHistory(c.t.Context())
	if err != nil {
		c.t.Fatal(err)
	}

	return history
}

func showsProblem(kind levels.ProblemKind) func(*levels.Status) bool {
	return func(s *levels.Status) bool {
		return slices.ContainsFunc(s.Diagnosis, func(p levels.Problem) bool { return p.Kind == kind && p.Node == s.Node })
	}
}

func (c *cluster) requireRuns(want ...int) {
	c.t.Helper()
	if runs := c.runsInForce(); !slices.Equal(runs, want) {
		c.t.Errorf("history_runs of the nodes: %v, want %v", runs, want)
	}
}

// TestStalePlanIsRefused lets several operators confirm plans for the same generation at once.
func TestStalePlanIsRefused(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		base := c.applyAs("n2", fileWithRuns(70), levels.ApplyRequest{DryRun: true}).Base
		var operators sync.WaitGroup
		results := make([]error, 3)
		for i, id := range []levels.NodeID{"n1", "n2", "n3"} {
			operators.Go(func() {
				request := levels.ApplyRequest{File: []byte(fileWithRuns(70 + i)), By: "test", Base: &base}
				_, results[i] = c.nodes[id].agent.ApplyConfiguration(c.t.Context(), request)
			})
		}
		operators.Wait()
		winner := slices.Index(results, nil)
		for i, err := range results {
			if i != winner && (!errors.Is(err, levels.ErrRefused) || !strings.Contains(err.Error(), "the plan was made for generation 1")) {
				t.Errorf("operator %d: %v, want a stale plan; all: %v", i, err, results)
			}
		}
		if states, _ := c.rolledOut("n3", base+1); states != "n1:active n2:active n3:active" {
			t.Errorf("rollout: %s", states)
		}
		c.requireRuns(70+winner, 70+winner, 70+winner)
		history := c.configHistory("n3")
		if entries := history.Entries; !history.Confirmed || len(entries) != 2 || entries[0].By != fmt.Sprintf("test on n%d", winner+1) ||
			len(entries[0].Changes) != 1 || entries[1].Text != tableOf("", "n1", "n2", "n3") {
			t.Errorf("history: %+v", history)
		}
	}, withFiles)
}

// TestRolloutTellsTheTruth has a node that is away, one that cannot install, and one on which an added unit fails.
func TestRolloutTellsTheTruth(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		h, n1, n3 := c.machines(), c.nodes["n1"], c.nodes["n3"]
		n3.set(func() { n3.readOnly = true })
		if _, err := c.apply("n1", fileWithRuns(70)); err == nil || !strings.Contains(err.Error(), "n3: refused: read-only") {
			t.Errorf("apply with a read-only directory on n3: %v", err)
		}
		h.cut("n3")
		time.Sleep(10 * testLease)
		generation := c.applyAs("n2", fileWithRuns(70), levels.ApplyRequest{}).Generation
		if states, _ := c.rolledOut("n2", generation); states != "n1:active n2:active n3:away" {
			t.Errorf("rollout without n3: %s", states)
		}
		h.boot("n3")
		n3.waitStatus("n3 cannot install", showsProblem(levels.ProblemConfigNotInstalled))
		time.Sleep(time.Second)
		if states, details := c.rolledOut("n2", generation); states != "n1:active n2:active n3:failed" || !strings.Contains(details, "read-only") {
			t.Errorf("rollout with n3: %s, %s", states, details)
		}
		n3.set(func() { n3.readOnly = false })
		n3.waitStatus("n3 has installed", func(s *levels.Status) bool { return s.Generation == generation && len(s.Problems) == 0 })
		n1.set(func() {
			n1.failing["new.service"] = 100
			n1.generate = func() error {
				n1.generate = nil
				n1.addMember("master-1", "new.service")

				return nil
			}
		})
		generation = c.applyAs("n2", fileWithRuns(71), levels.ApplyRequest{}).Generation
		if states, details := c.rolledOut("n2", generation); states != "n1:failed n2:active n3:active" || !strings.Contains(details, "new.service") {
			t.Errorf("rollout with a unit that fails: %s, %s", states, details)
		}
	}, withFiles)
}

// TestMasterThatCannotInstallStartsNothing elects a node that has missed a file and cannot install it.
func TestMasterThatCannotInstallStartsNothing(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		h, n2 := c.machines(), c.nodes["n2"]
		h.powerOff("n2")
		c.mustApply("n1", fileWithRuns(71))
		time.Sleep(5 * time.Second)
		n2.set(func() { n2.readOnly, n2.starts["lead.service"] = true, 0 })
		h.boot("n2")
		time.Sleep(10 * testLease)
		h.cut("n1")
		h.cut("n2")
		h.cut("n3")
		h.boot("n2", "n3")
		c.waitRole("n3", levels.RoleMaster)
		n2.set(func() {
			if n2.starts["lead.service"] != 0 {
				t.Error("n2 has started the master's unit with the old file")
			}
		})
	}, withFiles)
}

// TestApplyWithoutAMaster repairs a cluster in which no node can be master. Reading the history must not cause an election there.
func TestApplyWithoutAMaster(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		for _, id := range []levels.NodeID{"n3", "n2", "n1"} {
			c.request(id, machine.OperationRequested{Kind: levels.OperationDisqualify, Force: true})
			c.waitEnded(id)
		}
		time.Sleep(10 * testLease)
		term := c.recordOf("n2").Term
		if history := c.configHistory("n2"); history.Confirmed || len(history.Entries) != 1 || c.recordOf("n2").Term != term {
			t.Errorf("history without a master: %+v; term %d after %d", history, c.recordOf("n2").Term, term)
		}
		if states, _ := c.rolledOut("n2", c.applyAs("n2", fileWithRuns(71), levels.ApplyRequest{}).Generation); strings.Count(states, "active") != 3 {
			t.Errorf("rollout: %s", states)
		}
		c.requireRuns(71, 71, 71)
		if serving := c.servingNodes(); len(serving) > 0 {
			t.Errorf("%v serve although all nodes are locked", serving)
		}
	}, withFiles)
}

// TestApplyOnANodeAlone applies a file while the node is locked, and while it is down.
func TestApplyOnANodeAlone(t *testing.T) {
	runTest(t, func(w *testEnv) {
		w.write("")
		life := w.startAgent()
		w.waitUp()
		c := &cluster{t: w.t, nodes: map[levels.NodeID]*testEnv{"n1": w}}
		for i, request := range []machine.OperationRequested{
			{Kind: levels.OperationDisqualify, Force: true}, {Kind: levels.OperationShutdown, Mode: levels.ModeNoboot},
		} {
			c.request("n1", request)
			c.waitEnded("n1")
			for range 2 { // also after a restart of the agent
				runs := w.agent.loop.Config().Limits.HistoryRuns + 1
				result := c.applyAs("n1", fmt.Sprintf("[limits]\nhistory_runs = %d\n", runs), levels.ApplyRequest{})
				if states, _ := c.rolledOut("n1", result.Generation); states != "n1:active" || w.agent.loop.Config().Limits.HistoryRuns != runs {
					t.Errorf("case %d: rollout %s", i, states)
				}
				life.end()
				life = w.startAgent()
				time.Sleep(time.Second)
			}
		}
		if history := c.configHistory("n1"); !history.Confirmed || len(history.Entries) != 5 {
			t.Errorf("history: %+v", history)
		}
		life.end()
	})
}

// TestNodeThatForbidsAppliesKeepsItsFile checks security.remote_operations without "apply", on a node that is up and on one that returns.
func TestNodeThatForbidsAppliesKeepsItsFile(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		if _, err := c.apply("n1", fileWithRuns(71)); err == nil || !strings.Contains(err.Error(), "other nodes may not replace") {
			t.Errorf("apply on another node: %v", err)
		}
		c.rolledOut("n3", c.applyAs("n3", fileWithRuns(71), levels.ApplyRequest{}).Generation)
		h := c.machines()
		h.powerOff("n3")
		c.mustApply("n1", fileWithRuns(72))
		h.boot("n3")
		c.nodes["n3"].waitStatus("the problem", showsProblem(levels.ProblemConfigNotInstalled))
		c.requireRuns(72, 72, 71)
		c.editAndReload("n3", fileWithRuns(72))
		c.nodes["n3"].waitStatus("no problem", func(s *levels.Status) bool { return len(s.Problems) == 0 && s.Generation == 3 })
	}, withFiles, func(c *cluster) {
		dir := filepath.Join(c.nodes["n3"].etc, "conf.d")
		own := []byte("[security]\nremote_operations = [\"shutdown\"]\n")
		if err := errors.Join(os.Mkdir(dir, 0o755), os.WriteFile(filepath.Join(dir, "own.toml"), own, 0o644)); err != nil {
			t.Fatal(err)
		}
	})
}

// TestApplyRefusesToSplitTheCluster changes the keys of a running cluster by a file.
func TestApplyRefusesToSplitTheCluster(t *testing.T) {
	encrypted := func(path string) string {
		return strings.Replace(fileWithRuns(70), "insecure = true", fmt.Sprintf("keyring = %q", path), 1)
	}
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		c.nodes["n3"].set(func() { c.nodes["n3"].newKeys = true })
		for text, want := range map[string]string{fileWithRuns(70): "turns encryption on or off", encrypted("/b"): "n3: refused: /b has other keys"} {
			if _, err := c.apply("n2", text); !errors.Is(err, levels.ErrRefused) || !strings.Contains(err.Error(), want) {
				t.Errorf("apply = %v, want %q", err, want)
			}
		}
	}, func(c *cluster) {
		for _, w := range c.nodes {
			w.write(encrypted("/a"))
		}
	})
}

// TestPlanWarnsOfWhatStops checks that a plan promises to keep services and roles only if it does.
func TestPlanWarnsOfWhatStops(t *testing.T) {
	const address = "[[address]]\nip = \"192.0.2.9/24\"\n"
	before := tableOf(address, "n1", "n2", "n3")
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		for text, want := range map[string]string{
			before + "[limits]\nhistory_runs = 7\n":                                          "",
			tableOf("", "n1", "n2", "n3"):                                                    "address 192.0.2.9 is removed from the master",
			strings.Replace(before, "/24", "/25", 1):                                         "address 192.0.2.9 is removed and added again",
			strings.Replace(before, `address = "n1"`, "address = \"n1\"\neligible=false", 1): "n1 is the master and may no longer be",
			strings.Replace(before, `address = "n2"`, "address = \"n2\"\neligible=false", 1): "n2 is the vice and may no longer be",
			strings.Replace(before, `address = "n3"`, `address = "n3:7000"`, 1):              "the cluster address of n3 changes",
		} {
			plan := strings.Join(c.applyAs("n3", text, levels.ApplyRequest{DryRun: true}).Plan, "\n")
			if strings.Contains(plan, levels.PlanWarning+want) != (want != "") || strings.Contains(plan, "keep services and roles") != (want == "") {
				t.Errorf("want the warning %q in:\n%s", want, plan)
			}
		}
	}, func(c *cluster) {
		for _, w := range c.nodes {
			w.write(before)
		}
	})
}

// TestViceStaysWhileTheMasterLoads changes the hash of the settings. The vice has it first.
func TestViceStaysWhileTheMasterLoads(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		time.Sleep(time.Minute)
		c.nodes["n1"].set(func() { c.nodes["n1"].reloadTime = time.Second })
		c.nodes["n3"].set(func() { c.nodes["n3"].reloadTime = time.Second })
		before := c.nodes["n2"].serviceLog()
		c.mustApply("n3", tableOf("[mastership]\nflap_limit = 5\n", "n1", "n2", "n3"))
		if time.Sleep(time.Minute); c.nodes["n2"].serviceLog() != before {
			t.Errorf("the units of the vice saw %q after %q, want nothing new", c.nodes["n2"].serviceLog(), before)
		}
	}, withFiles)
}

// TestApplyIsRefusedDuringAnOperation applies a file during a switchover, and right after it.
func TestApplyIsRefusedDuringAnOperation(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		c.nodes["n1"].register(":1.5", &component{name: "data", takes: 5 * testLease}, "demote:0")
		c.request("n1", machine.OperationRequested{Kind: levels.OperationSwitchover})
		if _, err := c.apply("n3", fileWithRuns(71)); !errors.Is(err, levels.ErrOperationInProgress) {
			t.Errorf("apply during a switchover: %v", err)
		}
		c.waitRole("n2", levels.RoleMaster)
		c.mustApply("n3", fileWithRuns(71))
	}, withFiles)
}

// TestRolloutOfAStoppingAgentCanBeRepeated covers an apply that restarts the agent while the command waits for its result.
func TestRolloutOfAStoppingAgentCanBeRepeated(t *testing.T) {
	a := New(Options{})
	a.loop.Shared.Status.Store(&levels.Status{})
	a.loop.Tasks.Stop()
	if _, err := a.Rollout(t.Context(), 1); !errors.Is(err, levels.ErrTryAgain) {
		t.Errorf("got %v, want %v", err, levels.ErrTryAgain)
	}
}
