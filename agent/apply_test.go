package agent

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// TestReloadReadsTheKeyring checks that a bad keyring changes nothing, and that the agent restarts for new keys.
func TestReloadReadsTheKeyring(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitRole("n1", levels.RoleMaster)
		w := c.nodes["n1"]
		w.set(func() { w.badKeyring = errors.New("/etc/cssc/keyring: it is UTF-16") })
		if err := w.agent.Reload(c.t.Context()); !errors.Is(err, levels.ErrInvalid) || !strings.Contains(err.Error(), "it is UTF-16") {
			c.t.Errorf("Reload with a bad keyring = %v, want ErrInvalid and its text", err)
		}
		w.set(func() { w.badKeyring, w.newKeys = nil, true })
		if err := w.agent.Reload(c.t.Context()); err != nil {
			c.t.Fatal(err)
		}
		c.restarted("n1")
		c.waitRole("n1", levels.RoleMaster)
	}, func(c *cluster) {
		for _, w := range c.nodes {
			w.write(strings.Replace(tableOf("", "n1", "n2", "n3"), "insecure = true", `keyring = "/etc/cssc/keyring"`, 1))
		}
	})
}

// tableOf returns a configuration file with these nodes and further settings.
func tableOf(more string, nodes ...string) string {
	text := "[security]\ninsecure = true\n[cluster]\nname = \"plant\"\n" + more
	for _, node := range nodes {
		text += fmt.Sprintf("[[node]]\nname = %q\naddress = %q\n", node, node)
	}

	return text
}

// write replaces the configuration file of a node.
func (t *testEnv) write(text string) {
	if t.etc == "" { // an agent may read it afterwards
		t.etc = filepath.Join(t.dir, "etc")
	}
	if err := os.MkdirAll(t.etc, 0o755); err != nil {
		t.t.Fatal(err)
	}
	text = config.JoinLocal(text, fmt.Sprintf("node = %q\n", t.config.Levels.Node))
	if err := os.WriteFile(filepath.Join(t.etc, "cssc.toml"), []byte(text), 0o644); err != nil {
		t.t.Fatal(err)
	}
}

// withFiles gives every node the same configuration file.
func withFiles(c *cluster) {
	for _, w := range c.nodes {
		w.write(tableOf("", "n1", "n2", "n3"))
	}
}

func (c *cluster) apply(id levels.NodeID, text string) ([]string, error) {
	c.t.Helper()

	return c.nodes[id].agent.Apply(c.t.Context(), levels.ApplyRequest{File: []byte(text), By: "test"})
}

// holds waits until the active configuration of the node satisfies the condition.
func (c *cluster) holds(id levels.NodeID, what string, holds func(*config.Config) bool) {
	c.t.Helper()
	w := c.nodes[id]
	w.waitStatus(fmt.Sprintf("%s has %s", id, what), func(*levels.Status) bool { return holds(w.agent.loop.Config()) })
	text, err := os.ReadFile(filepath.Join(w.etc, "cssc.toml"))
	if err != nil || !strings.Contains(string(text), "node = \""+string(id)+"\"") {
		c.t.Errorf("%s: its file has lost [local], %v:\n%s", id, err, text)
	}
}

func historyOf(runs int) func(*config.Config) bool {
	return func(c *config.Config) bool { return c.Limits.HistoryRuns == runs }
}

// restarted waits until the agent has ended by itself, and starts it again as systemd does.
func (c *cluster) restarted(id levels.NodeID) {
	c.t.Helper()
	if err := <-c.lives[id].result; err != nil {
		c.t.Fatalf("%s: Run = %v, want nil before a restart", id, err)
	}
	c.lives[id].stop()
	c.lives[id] = c.nodes[id].startAgent()
}

// TestApplyChangesEveryNode applies a file on a spare and checks that every node loads it and keeps its role and
// services.
func TestApplyChangesEveryNode(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		time.Sleep(2 * time.Second)
		if plan, err := c.apply("n2", tableOf("", "n1", "n2", "n3")); err != nil || len(plan) > 0 {
			t.Errorf("the file in force gives the plan %q, %v", plan, err)
		}
		before := c.nodes["n2"].serviceLog()
		plan, err := c.apply("n3", "\ufeff"+strings.ReplaceAll(tableOf("flap = 1\n", "n1", "n2", "n3"), "flap = 1\n", "[limits]\nhistory_runs = 77\n[mastership]\nflap_limit = 5\n"))
		if err != nil {
			t.Fatal(err)
		}
		if text := strings.Join(plan, "\n"); !strings.Contains(text, "limits.history_runs: default → 77") {
			t.Errorf("plan:\n%s", text)
		}
		for _, id := range []levels.NodeID{"n1", "n2", "n3"} {
			c.holds(id, "the file", func(c *config.Config) bool { return c.Limits.HistoryRuns == 77 && c.Mastership.FlapLimit == 5 })
		}
		c.requireSingleMaster(10 * testLease)
		c.waitFormed()
		if after := c.nodes["n2"].serviceLog(); after != before || c.waitRole("n1", levels.RoleMaster).Term != 1 {
			t.Errorf("the vice's units saw %q after %q, want nothing new", after, before)
		}
	}, withFiles)
}

// TestApplyDuringLoad checks that a file is loaded that is installed while n3 still loads the one before.
func TestApplyDuringLoad(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		time.Sleep(2 * time.Second)
		c.nodes["n3"].set(func() { c.nodes["n3"].reloadTime = 2 * time.Second })
		for _, runs := range []int{71, 72} {
			if _, err := c.apply("n1", tableOf(fmt.Sprintf("[limits]\nhistory_runs = %d\n", runs), "n1", "n2", "n3")); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
		}
		c.holds("n3", "the second file", historyOf(72))
	}, withFiles)
}

// TestStatusShowsAFileThatIsNotLoaded checks what "cssc apply" waits for. Otherwise it would take the end of an earlier
// apply for the end of its own.
func TestStatusShowsAFileThatIsNotLoaded(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		time.Sleep(2 * time.Second)
		n3 := c.nodes["n3"]
		n3.set(func() { n3.reloadTime = 2 * time.Second })
		for _, runs := range []int{71, 72} {
			if _, err := c.apply("n3", tableOf(fmt.Sprintf("[limits]\nhistory_runs = %d\n", runs), "n1", "n2", "n3")); err != nil {
				t.Fatal(err)
			}
			n3.agent.WaitPublished(c.t.Context())
			if !n3.agent.Status().NeedReload {
				t.Errorf("n3 needs no reload right after the file with history_runs = %d was installed", runs)
			}
			time.Sleep(time.Second)
		}
		n3.waitStatus("n3 needs no reload", func(s *levels.Status) bool { return !s.NeedReload })
		if got := n3.agent.loop.Config().Limits.HistoryRuns; got != 72 {
			t.Errorf("history_runs is %d when no reload is needed, want 72", got)
		}
	}, withFiles)
}

// TestApplyReachesWhoReturns checks that a node that was off or isolated gets the newest file when it returns, also if it
// asks the master while that one still loads the file.
func TestApplyReachesWhoReturns(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		time.Sleep(2 * time.Second)
		c.killAgent("n3")
		time.Sleep(10 * testLease)
		c.nodes["n1"].set(func() { c.nodes["n1"].reloadTime = 10 * time.Second })
		for _, runs := range []int{71, 72} {
			if _, err := c.apply("n2", tableOf(fmt.Sprintf("[limits]\nhistory_runs = %d\n", runs), "n1", "n2", "n3")); err != nil {
				t.Fatal(err)
			}
		}
		c.lives["n3"] = c.nodes["n3"].startAgent()
		c.holds("n3", "the newest file", historyOf(72))
		c.network.isolate("n3")
		time.Sleep(10 * testLease)
		if _, err := c.apply("n1", tableOf("[limits]\nhistory_runs = 73\n", "n1", "n2", "n3")); err != nil {
			t.Fatal(err)
		}
		c.network.heal()
		c.holds("n3", "the newest file", historyOf(73))
	}, withFiles)
}

// TestApplyReachesWhoHearsNoMaster checks that a node gets the file although addresses have changed while it was off.
func TestApplyReachesWhoHearsNoMaster(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		time.Sleep(2 * time.Second)
		c.network.isolate("n3")
		time.Sleep(10 * testLease)
		if _, err := c.apply("n1", tableOf("[limits]\nhistory_runs = 73\n", "n1", "n2", "n3")); err != nil {
			t.Fatal(err)
		}
		for _, w := range c.nodes {
			w.set(func() { w.streams = true })
		}
		c.holds("n3", "the newest file", historyOf(73))
		c.network.heal()
	}, withFiles)
}

// TestApplySurvivesACrash ends each agent before and after it replaces its file. Each node must then have the old or
// the new file, and another apply must make them equal.
func TestApplySurvivesACrash(t *testing.T) {
	for _, id := range []levels.NodeID{"n1", "n2"} {
		for _, after := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s after %v", id, after), func(t *testing.T) {
				runClusterTest(t, func(c *cluster) {
					c.waitFormed()
					time.Sleep(2 * time.Second)
					w := c.nodes[id]
					w.set(func() { w.dieBeforeReplace, w.dieAfterReplace = !after, after })
					_, _ = c.apply("n3", tableOf("[limits]\nhistory_runs = 71\n", "n1", "n2", "n3"))
					if err := <-c.lives[id].result; err != nil {
						t.Errorf("%s: Run = %v, want it killed", id, err)
					}
					c.lives[id].stop()
					w.set(func() { w.dying, w.dieBeforeReplace, w.dieAfterReplace = false, false, false })
					if _, err := config.Load(w.etc); err != nil {
						t.Errorf("the file is neither old nor new: %v", err)
					}
					c.lives[id] = w.startAgent()
					w.waitStatus("a master", func(s *levels.Status) bool { return s.Master != "" })
					time.Sleep(10 * time.Second)
					if _, err := c.apply("n2", tableOf("[limits]\nhistory_runs = 72\n", "n1", "n2", "n3")); err != nil {
						t.Fatal(err)
					}
					for _, other := range []levels.NodeID{"n1", "n2", "n3"} {
						c.holds(other, "the second file", historyOf(72))
					}
				}, withFiles)
			})
		}
	}
}

// TestApplyRefuses checks that a file that cannot be applied is refused with its reason and changes nothing.
func TestApplyRefuses(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		time.Sleep(2 * time.Second)
		good := tableOf("[limits]\nhistory_runs = 71\n", "n1", "n2", "n3")
		refuses := func(what, text, want string, kind error) {
			t.Helper()
			if _, err := c.apply("n2", text); err == nil || !errors.Is(err, kind) || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: %v, want %v with %q", what, err, kind, want)
			}
		}
		refuses("no TOML", "x", "not valid TOML", levels.ErrInvalid)
		refuses("a running node left out", tableOf("", "n1", "n2"), "does not list n3, which runs", levels.ErrRefused)
		refuses("a table without the master", tableOf("", "n2", "n3"), "does not list n1, which is the master; first run: cssc switchover", levels.ErrRefused)
		refuses("a node twice", tableOf("", "n1", "n2", "n3", "n2"), "listed twice", levels.ErrInvalid)
		refuses("too large", good+strings.Repeat("# comment\n", 20000), "limit", levels.ErrInvalid)
		refuses("not UTF-8", good+"# \xe4\n", "invalid UTF-8", levels.ErrInvalid)
		conf := filepath.Join(c.nodes["n3"].etc, "conf.d")
		if err := errors.Join(os.Mkdir(conf, 0o755), os.WriteFile(filepath.Join(conf, "x.toml"), []byte("[[component]]\nname = \"a\"\n"), 0o644)); err != nil {
			t.Fatal(err)
		}
		refuses("a file that n3 refuses", good+"[[component]]\nname = \"a\"\n", `n3: `, levels.ErrInvalid)
		for id := range c.nodes {
			if runs := c.nodes[id].agent.loop.Config().Limits.HistoryRuns; runs == 71 {
				t.Errorf("%s has the refused file", id)
			}
		}
		c.killAgent("n1")
		c.killAgent("n3")
		time.Sleep(5 * testLease)
		refuses("no majority", good, "no master is known", levels.ErrRefused)
		c.lives["n1"], c.lives["n3"] = c.nodes["n1"].startAgent(), c.nodes["n3"].startAgent()
	}, withFiles)
}

// TestOneNodeBecomesThree checks that a running cluster of one becomes a cluster of three without stopping a service,
// and that a node that is off can be removed.
func TestOneNodeBecomesThree(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		for _, id := range []levels.NodeID{"n1", "n2", "n3"} {
			c.waitRole(id, levels.RoleMaster)
		}
		before := c.nodes["n1"].serviceLog()
		plan, err := c.apply("n1", tableOf("", "n1", "n2", "n3"))
		if err != nil {
			t.Fatal(err)
		}
		t.Log(strings.Join(plan, "\n"))
		c.restarted("n1")
		c.waitRole("n1", levels.RoleMaster)
		for _, id := range []levels.NodeID{"n2", "n3"} {
			w := c.nodes[id]
			join := levels.JoinRequest{Address: "n1", By: "test"}
			if _, err := w.agent.Join(c.t.Context(), join); !errors.Is(err, levels.ErrRefused) {
				t.Fatalf("join of a node that serves: %v, want it refused", err)
			}
			if _, _, err := w.agent.Operation(c.t.Context(), machine.OperationRequested{Kind: levels.OperationShutdown, Mode: levels.ModeNoboot, By: "test"}); err != nil {
				t.Fatal(err)
			}
			w.waitStatus("it is down", func(s *levels.Status) bool { return s.State == levels.StateDown })
			if _, err := w.agent.Join(c.t.Context(), join); err != nil {
				t.Fatal(err)
			}
			c.restarted(id)
			w.waitStatus("it is back", func(s *levels.Status) bool { return s.State == levels.StateDown })
			if _, _, err := w.agent.Operation(c.t.Context(), machine.OperationRequested{Kind: levels.OperationStart, By: "test"}); err != nil {
				t.Fatal(err)
			}
		}
		c.waitFormed()
		voters := func(want int) func(*levels.Status) bool {
			return func(*levels.Status) bool {
				count := 0
				_ = c.nodes["n1"].agent.inLoop(c.t.Context(), func(l *loop) { count = len(l.Election.Machine.View().Record.Voters) })

				return count == want
			}
		}
		c.nodes["n1"].waitStatus("three voters", voters(3))
		if after := c.nodes["n1"].serviceLog(); after != before {
			t.Errorf("the units of n1 saw %q after %q, want nothing new", after, before)
		}
		c.requireSingleMaster(10 * testLease)
		if _, _, err := c.nodes["n3"].agent.Operation(c.t.Context(), machine.OperationRequested{Kind: levels.OperationShutdown, Mode: levels.ModeNoboot, By: "test"}); err != nil {
			t.Fatal(err)
		}
		c.nodes["n3"].waitStatus("it is down", func(s *levels.Status) bool { return s.State == levels.StateDown })
		time.Sleep(5 * testLease)
		if _, err := c.apply("n2", tableOf("", "n1", "n2")); err != nil {
			t.Fatal(err)
		}
		c.nodes["n1"].waitStatus("two voters", voters(2))
		c.nodes["n1"].waitStatus("two nodes", func(s *levels.Status) bool { return len(s.Nodes) == 2 })
		c.requireSingleMaster(10 * testLease)
	}, func(c *cluster) {
		for _, w := range c.nodes {
			w.write("")
		}
	})
}

// TestFileWithCRLFCanBeLoadedAndApplied loads a command of two lines by hand, and then applies the file as the command sends it.
func TestFileWithCRLFCanBeLoadedAndApplied(t *testing.T) {
	text := tableOf("[[check]]\nname = 'dirs'\ncommand = '''\ntest -d /etc\ntest -d /run'''\n", "n1", "n2", "n3")
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		time.Sleep(2 * time.Second)
		if got := c.nodes["n2"].agent.loop.Config().Checks[0].Command[2]; got != "test -d /etc\ntest -d /run" {
			t.Errorf("the command is %q", got)
		}
		if plan, err := c.apply("n1", text); err != nil || len(plan) > 0 {
			t.Errorf("the same file gives the plan %q, %v", plan, err)
		}
	}, func(c *cluster) {
		for _, w := range c.nodes {
			w.write(strings.ReplaceAll(text, "\n", "\r\n"))
		}
	})
}
