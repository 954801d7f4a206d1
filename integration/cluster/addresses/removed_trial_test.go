//go:build integration && trials

package addresses_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

const restartAgent = "systemctl restart cssc-agent"

// TestTrialRemovedNodeHasTakenOver
//
// Goal: a node that boots starts nothing while a node that it has removed serves, also after a restart of its agent. Both commands that
// its status names work. If its link comes late, it gives up the service.
func TestTrialRemovedNodeHasTakenOver(t *testing.T) {
	t.Parallel()
	t.Run("follow it", func(t *testing.T) {
		p, kept, removed := takeOverOnRemovedNode(t)
		kept.Boot(t)
		p.awaitHeldBack(kept, removed)
		harness.Shell(t, kept, restartAgent)
		p.awaitHeldBack(kept, removed)
		p.follow(kept, removed)
		p.requireNoStart(kept)
		p.RequireSuccess(removed, "cssc", "switchover", "--yes")
		p.awaitOnlyOn(kept)
	})
	t.Run("serve without it", func(t *testing.T) {
		p, kept, removed := takeOverOnRemovedNode(t)
		kept.Boot(t)
		p.awaitHeldBack(kept, removed)
		statement := "cssc failover --fenced " + removed.Name
		p.Expect(kept, 4, statement+" --yes", "still answers")
		removed.PowerCut(t)
		kept.PowerCut(t)
		kept.Boot(t)
		p.WaitStatusText(kept, statement)
		p.requireNoStart(kept)
		harness.AwaitSuccess(t, kept, statement+" --yes")
		p.awaitOnlyOn(kept)
	})
	t.Run("lost state", func(t *testing.T) {
		p, kept, removed := takeOverOnRemovedNode(t)
		if err := os.RemoveAll(filepath.Join(kept.Root(), "var/lib/cssc")); err != nil {
			t.Fatal(err)
		}
		kept.Boot(t)
		p.awaitHeldBack(kept, removed)
		p.requireNoStart(kept)
		p.follow(kept, removed)
	})
	t.Run("late link", func(t *testing.T) {
		p, kept, removed := takeOverOnRemovedNode(t)
		p.Isolate(t, kept)
		kept.Boot(t)
		harness.AwaitSuccess(t, kept, "systemctl is-active answer.service")
		p.Heal(t)
		p.awaitHeldBack(kept, removed)
		p.follow(kept, removed)
	})
}

// TestTrialRemovedTwinIsAddedAgain
//
// Goal: the removed node of an available pair has served, and given up. The commands of its status add it without a stop of the service.
func TestTrialRemovedTwinIsAddedAgain(t *testing.T) {
	t.Parallel()
	p := newStoppedTwins(t)
	p.Boot(t)
	kept, removed := p.awaitReady()
	removed.PowerCut(t)
	harness.AwaitSuccess(t, kept, "cssc failover --yes --fenced "+removed.Name)
	harness.AwaitSuccess(t, kept, "cssc node remove --yes "+removed.Name)
	kept.PowerCut(t)
	removed.Boot(t)
	p.awaitOnlyOn(removed)
	kept.Boot(t)
	p.awaitOnlyOn(kept)
	before := harness.MainPIDs(t, kept, "answer.service")
	p.Expect(removed, 0, "cssc status || true", "cssc voter forget")
	p.Expect(removed, 0, "cssc voter forget --yes")
	p.Expect(kept, 0, "timeout 30 cssc node add "+removed.Name+"="+removed.Address)
	p.awaitReady()
	if harness.MainPIDs(t, kept, "answer.service") != before {
		t.Errorf("%s has restarted its service", kept.Name)
	}
}

// takeOverOnRemovedNode removes the vice of a pair with "hold" while it is off. It then serves, and the other node is off.
func takeOverOnRemovedNode(t *testing.T) (p *twins, kept, removed *lab.Node) {
	t.Helper()
	p = newStoppedTwins(t)
	p.Boot(t)
	kept, removed = p.awaitReady()
	p.Expect(kept, 4, "cssc node remove --yes "+removed.Name, "would be stopped first")
	p.ExpectApply(kept, 0, strings.Replace(kept.Run(t, "cssc", "config", "show"), `"available"`, `"hold"`, 1), "--yes")
	removed.PowerCut(t)
	harness.AwaitSuccess(t, kept, "cssc node remove --yes "+removed.Name)
	kept.PowerCut(t)
	removed.Boot(t)
	harness.AwaitSuccess(t, removed, "cssc failover --yes --fenced "+kept.Name)
	p.awaitOnlyOn(removed)

	return p, kept, removed
}

func (p *twins) awaitHeldBack(kept, removed *lab.Node) {
	p.T.Helper()
	p.WaitStatusText(kept, "the removed node "+removed.Name+" has taken over")
	p.awaitOnlyOn(removed)
}

// follow does what the status says, and waits until the node is the vice.
func (p *twins) follow(kept, removed *lab.Node) {
	p.T.Helper()
	before := harness.MainPIDs(p.T, removed, "answer.service")
	kept.WriteFile(p.T, "/etc/cssc/cssc.toml", removed.ReadFile(p.T, "/etc/cssc/cssc.toml"))
	p.Expect(kept, 0, "cssc reload")
	harness.AwaitSuccess(p.T, kept, "cssc status | grep vice="+kept.Name) // the agent restarts
	p.awaitOnlyOn(removed)
	if harness.MainPIDs(p.T, removed, "answer.service") != before {
		p.T.Errorf("%s has restarted its service", removed.Name)
	}
}

// requireNoStart fails if the service has run on the node since its boot.
func (p *twins) requireNoStart(node *lab.Node) {
	p.T.Helper()
	p.Expect(node, 0, "journalctl --sync; journalctl -q -b -u answer.service", `\A\z`)
}
