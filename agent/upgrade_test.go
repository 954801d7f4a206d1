package agent

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/internal/wire/peerwire"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// withTooOldVice runs 0.8 on n1, 0.6 on n2 and 0.7 on n3.
func withTooOldVice(c *cluster) {
	c.nodes["n1"].version, c.nodes["n2"].version, c.nodes["n3"].version = "0.8.0", "0.6.0", "0.7.0~20270105.120000.g9521017"
}

func TestTooOldNodeFailsTheStatusUntilItsUpgrade(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		for _, id := range []levels.NodeID{"n1", "n3"} {
			status := c.nodes[id].agent.Status()
			got := status.Diagnosis
			if len(got) != 1 || got[0].Kind != levels.ProblemNodeTooOld || got[0].Node != "n2" || diagnose.IsHealthy(status) {
				c.t.Fatalf("%s reports %+v, want only that n2 is too old", id, got)
			}
			if want := "n2 runs version 0.6.0, which is too old; upgrade it to 0.7 first"; got[0].Text != want {
				t.Errorf("%s reports %q, want %q", id, got[0].Text, want)
			}
		}
		c.lives["n2"].end()
		c.nodes["n2"].version = "0.7.0"
		c.lives["n2"] = c.nodes["n2"].startAgent()
		c.nodes["n1"].waitStatus("no problem", diagnose.IsHealthy)
	}, withTooOldVice)
}

func TestSwitchoverPassesOverATooOldNode(t *testing.T) {
	for _, isForced := range []bool{false, true} {
		runClusterTest(t, func(c *cluster) {
			c.waitPermits()
			_, err := c.requestOn("n1", "", machine.OperationRequested{Kind: levels.OperationSwitchover, To: "n2", Force: isForced})
			requireRefusal(c.t, "switchover to n2", err, "upgrade it to 0.7 first")
			c.requireDoneOn("n1", "", machine.OperationRequested{Kind: levels.OperationSwitchover, Force: isForced})
			if got := c.servingNodes(); !slices.Equal(got, []levels.NodeID{"n3"}) {
				t.Errorf("forced %t: %v serve, want n3", isForced, got)
			}
		}, withTooOldVice)
	}
}

// TestTooOldNodeStillVotes loses the master, so that no majority lacks the old node.
func TestTooOldNodeStillVotes(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		m := c.machines()
		m.cut("n1")
		m.run("another node serves", func() bool { return len(m.servingNodes()) == 1 })
	}, withTooOldVice)
}

func TestUnknownRequestSaysToUpgrade(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		data, err := c.nodes["n1"].agent.loop.Network().Call(c.t.Context(), "n2", []byte(`{"version":1,"ask":"later","body":{}}`))
		if err == nil {
			_, err = peer.DecodeResponse[struct{}]("n2", data)
		}
		requireRefusal(c.t, "an unknown request", err, `does not know the question "later" (1); upgrade cssc there`)
	})
}

func (t *testEnv) writeCompat(name, text string) {
	if err := os.WriteFile(filepath.Join(t.etc, name), []byte(text), 0o600); err != nil {
		t.t.Fatal(err)
	}
}

func TestJournalNamesIgnoredKeysOnce(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		w := c.nodes["n2"]
		for _, step := range []struct {
			keys    string
			entries int
		}{{"skip_probes = true\n", 1}, {"skip_probes = true\nunlimited_arp = true\n", 2}, {"", 2}} {
			w.writeCompat("compat.toml", "[compat]\n"+step.keys)
			if err := w.agent.Reload(c.t.Context()); err != nil {
				c.t.Fatal(err)
			}
			time.Sleep(time.Minute)
			var got []string
			w.set(func() {
				got = lists.Filter(w.journal, func(line string) bool { return strings.HasPrefix(line, journal.KeysIgnored.ID) })
			})
			if len(got) != step.entries || !strings.Contains(got[0], "skip_probes") {
				t.Errorf("with %q the journal has %q, want %d entries", step.keys, got, step.entries)
			}
			for id, node := range c.nodes {
				if problems := node.agent.Status().Diagnosis; len(problems) > 0 {
					t.Errorf("with %q, %s reports %v", step.keys, id, problems)
				}
			}
		}
	}, withFiles, func(c *cluster) { c.nodes["n2"].writeCompat("compat.toml", "[compat]\nskip_probes = true\n") })
}

// TestJoinerGetsAnEntryForEachCompatFile checks the answer from which a node of 0.7 writes its files.
func TestJoinerGetsAnEntryForEachCompatFile(t *testing.T) {
	const settings = "[mastership]\nstray = 'report'\n"
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		c.machines().cut("n3")
		time.Sleep(time.Minute)
		request := `{"version":1,"ask":"` + peerwire.MethodFile + `","body":{"joining":true}}`
		data, err := c.nodes["n3"].askAt(c.t.Context(), "", "n1:7946", "n3", []byte(request))
		if err != nil {
			c.t.Fatal(err)
		}
		answer, err := peer.DecodeResponse[peerwire.FileResponse]("n1", data)
		want := map[string]string{"compat.toml": settings, "compat-0.4.toml": "", "compat-0.5.toml": "", "compat-0.6.toml": ""}
		if err != nil || !maps.Equal(answer.Compat, want) {
			t.Errorf("got %q, %v; want %q", answer.Compat, err, want)
		}
	}, withFiles, func(c *cluster) {
		c.nodes["n1"].writeCompat("compat.toml", settings)
		c.nodes["n1"].writeCompat("compat-0.5.toml", "[compat]\nhold_shutdowns = true\n")
	})
}

func TestJoinerTakesTheSettingsOfTheCompatFiles(t *testing.T) {
	const settings = "[role.vice]\non_member_failure = 'report'\n"
	runClusterTest(t, func(c *cluster) {
		joiner := c.nodes["n2"]
		c.waitRole("n1", levels.RoleMaster)
		c.waitRole("n2", levels.RoleMaster)
		if _, err := c.apply("n1", tableOf("", "n1", "n2", "n3")); err != nil {
			t.Fatal(err)
		}
		c.restarted("n1")
		c.waitRole("n1", levels.RoleMaster)
		shutdown := machine.OperationRequested{Kind: levels.OperationShutdown, Mode: levels.ModeNoboot, By: "test"}
		if _, _, err := joiner.agent.Operation(c.t.Context(), shutdown); err != nil {
			t.Fatal(err)
		}
		joiner.waitStatus("it is down", func(s *levels.Status) bool { return s.State == levels.StateDown })
		if _, err := joiner.agent.Join(c.t.Context(), levels.JoinRequest{Address: "n1", By: "test"}); err != nil {
			t.Fatal(err)
		}
		c.restarted("n2")
		if got, err := config.Load(joiner.etc); err != nil || !maps.Equal(got.CompatFiles, map[string]string{"compat.toml": settings}) {
			t.Errorf("the joiner has the compat files %q, %v; want only that of the member", got.CompatFiles, err)
		}
	}, func(c *cluster) {
		for _, w := range c.nodes {
			w.write("")
		}
		c.nodes["n1"].writeCompat("compat.toml", settings)
		c.nodes["n2"].writeCompat("compat-0.6.toml", "[mastership]\nstray = 'report'\n")
	})
}
