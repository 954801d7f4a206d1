package agent

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/internal/upgrade/compatfiles"
	"github.com/cssc-ha/cssc/levels"
)

func upgradeTexts() compatfiles.Texts {
	return compatfiles.Texts{
		names.CompatName: "[compat]\nunlimited_arp = true\n", names.Compat04Name: "[compat]\nkeep_stopped_units = true\n",
	}
}

func upgradeKeys() []levels.CompatKey {
	return []levels.CompatKey{levels.CompatKeepStoppedUnits, levels.CompatUnlimitedARP}
}

// upgradedNodes gives the nodes the files of an upgrade.
func upgradedNodes(nodes ...levels.NodeID) func(*cluster) {
	return func(c *cluster) {
		for _, id := range nodes {
			c.writeCompat(id, upgradeTexts())
		}
	}
}

func (c *cluster) writeCompat(id levels.NodeID, texts compatfiles.Texts) {
	if err := compatfiles.Write(c.nodes[id].etc, texts); err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) deleteCompatAndReload(id levels.NodeID) {
	c.writeCompat(id, compatfiles.Texts{names.CompatName: ""})
	if err := c.nodes[id].agent.Reload(c.t.Context()); err != nil {
		c.t.Fatal(err)
	}
}

// requireCompat lets the nodes agree, and checks their keys and whether they report a problem with the text.
func (c *cluster) requireCompat(nodes, problem string, keys ...levels.CompatKey) {
	c.t.Helper()
	time.Sleep(30 * time.Second)
	for id := range strings.FieldsSeq(nodes) {
		status := c.nodes[levels.NodeID(id)].waitUp()
		got := strings.Join(levels.ProblemTexts(status.Diagnosis), "; ")
		if !slices.Equal(status.Compat, keys) || !strings.Contains(got, problem) || problem == "" && got != "" {
			c.t.Fatalf("%s has the keys %v and the problems %q, want %v and %q", id, status.Compat, got, keys, problem)
		}
	}
}

func TestReinstalledNodeGetsTheOldBehavior(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.requireCompat("n1 n2 n3", "", upgradeKeys()...)
		c.killAgent("n3")
		c.writeCompat("n3", compatfiles.Complete(nil))
		if err := compatfiles.SetMark(c.nodes["n3"].etc, ""); err != nil {
			c.t.Fatal(err)
		}
		c.lives["n3"] = c.nodes["n3"].startAgent()
		c.requireCompat("n3", "", upgradeKeys()...)
		c.mustApply("n2", tableOf("[limits]\nhistory_runs = 77\n", "n1", "n2", "n3"))
		c.requireCompat("n1 n2 n3", "", upgradeKeys()...)
	}, withFiles, upgradedNodes("n2", "n3"))
}

func TestCompatFileIsDeletedOnEveryNode(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.requireCompat("n1 n2 n3", "", upgradeKeys()...)
		c.deleteCompatAndReload("n1")
		c.killAgent("n1")
		c.lives["n1"] = c.nodes["n1"].startAgent()
		c.requireCompat("n1", "make compat.toml in /etc/cssc the same on all nodes", levels.CompatKeepStoppedUnits)
		c.killAgent("n3")
		c.deleteCompatAndReload("n2")
		time.Sleep(time.Minute)
		c.lives["n3"] = c.nodes["n3"].startAgent()
		c.requireCompat("n1 n2 n3", "", levels.CompatKeepStoppedUnits)
	}, withFiles, upgradedNodes("n1", "n2", "n3"))
}

func TestUpgradeLeavesDifferentCompatFilesAlone(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.requireCompat("n1 n2", "the nodes differ", upgradeKeys()...)
		c.requireCompat("n3", "the nodes differ", levels.CompatKeepStoppedUnits)
		if _, err := c.nodes["n3"].agent.EndCompat(c.t.Context(), "test", false); err != nil {
			c.t.Fatal(err)
		}
		c.requireCompat("n1 n2 n3", "")
	}, withFiles, upgradedNodes("n1", "n2", "n3"), func(c *cluster) { c.writeCompat("n3", compatfiles.Texts{names.CompatName: ""}) })
}

func TestEndCompatReachesAnAbsentNode(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.requireCompat("n1 n2 n3", "", upgradeKeys()...)
		end := func(isDryRun bool, steps int) {
			if plan, err := c.nodes["n2"].agent.EndCompat(c.t.Context(), "test", isDryRun); err != nil || len(plan) != steps {
				c.t.Fatalf("EndCompat = %q, %v; want %d steps", plan, err, steps)
			}
		}
		end(true, 2)
		c.killAgent("n3")
		time.Sleep(time.Minute)
		end(false, 2)
		if keys := c.nodes["n1"].agent.loop.Config().Levels.Compat; len(keys) > 0 {
			c.t.Errorf("the master still has %v", keys)
		}
		c.lives["n3"] = c.nodes["n3"].startAgent()
		c.requireCompat("n1 n2 n3", "")
		end(false, 0)
	}, withFiles, upgradedNodes("n1", "n2", "n3"))
}

func TestEndCompatLoadsNoOtherEdit(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.requireCompat("n1 n2 n3", "", upgradeKeys()...)
		c.nodes["n3"].write(tableOf("[limits]\nhistory_runs = 77\n", "n1", "n2", "n3"))
		if _, err := c.nodes["n1"].agent.EndCompat(c.t.Context(), "test", false); err == nil || !strings.Contains(err.Error(), "loaded on n3;") {
			c.t.Errorf("EndCompat = %v, want it to name n3", err)
		}
		c.requireCompat("n3", "has an edit that is not loaded", upgradeKeys()...)
		c.nodes["n3"].write(tableOf("", "n1", "n2", "n3"))
		c.requireCompat("n1 n2 n3", "")
	}, withFiles, upgradedNodes("n1", "n2", "n3"))
}

func TestEndCompatHonorsRemoteOperations(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.requireCompat("n1 n2 n3", "", upgradeKeys()...)
		if _, err := c.nodes["n1"].agent.EndCompat(c.t.Context(), "test", false); !errors.Is(err, levels.ErrRefused) {
			c.t.Errorf("EndCompat = %v, want a refusal", err)
		}
		c.requireCompat("n1 n2 n3", "", upgradeKeys()...)
	}, withFiles, upgradedNodes("n1", "n2", "n3"), func(c *cluster) {
		dir := filepath.Join(c.nodes["n3"].etc, names.DropInName)
		text := []byte("[security]\nremote_operations = []\n")
		if err := errors.Join(os.Mkdir(dir, 0o700), os.WriteFile(filepath.Join(dir, "own.toml"), text, 0o600)); err != nil {
			c.t.Fatal(err)
		}
	})
}

// A node that joins a cluster of 0.6 finds such an agreement.
func TestAgreementOfSixthReleaseKeepsTheFileThatItDoesNotKnow(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.requireCompat("n1 n2 n3", "", levels.CompatSpareCallbackServices)
		if _, err := c.nodes["n1"].agent.loop.Register.Update(c.t.Context(), func(next *agreed.State) error {
			next.Compat = agreed.Compat{ID: "OLD", Files: compatfiles.Texts{names.Compat05Name: "[compat]\nhold_shutdowns = true\n"}}

			return nil
		}); err != nil {
			c.t.Fatal(err)
		}
		c.requireCompat("n1 n2 n3", "", levels.CompatHoldShutdowns, levels.CompatSpareCallbackServices)
		if _, err := c.nodes["n2"].agent.EndCompat(c.t.Context(), "test", false); err != nil {
			c.t.Fatal(err)
		}
		c.requireCompat("n1 n2 n3", "")
	}, withFiles, func(c *cluster) {
		for id := range c.nodes {
			c.writeCompat(id, compatfiles.Texts{names.Compat06Name: "[compat]\nspare_callback_services = true\n"})
		}
	})
}
