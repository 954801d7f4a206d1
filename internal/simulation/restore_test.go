package simulation

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// restoreCase begins with a backup of all nodes, while n1 is master.
type restoreCase struct {
	name, settings, steps string
	// discarded are the nodes that end as new voters, in each group. says is in the status of n1, and under a master in that of n2.
	discarded, says string
	isHeadless      bool
}

func TestRestoresAreToldFromOtherEvents(t *testing.T) {
	const (
		pair, three = "nodes=n1,n2 db=master", "nodes=n1,n2,n3 db=master"
		restored    = "n1 was restored from a backup"
		move        = "+9s power-cut all;+0s back-up all;+0s restore "
		alone       = "+0s shutdown n2 poweroff;+9s back-up n1;"
	)
	for _, c := range []restoreCase{
		{"snapshot", pair, "+3s restore n1 snapshot", "n1", restored, true},
		{"copy of the last moment", pair, "+0s restore n1", "n1", restored, true},
		{"twice", pair, "+9s restore n1 snapshot;+15s restore n1 snapshot", "n1", restored, true},
		{"blackout", pair, "+9s power-cut n2 for=20s;+0s restore n1 snapshot;+9s power-cut n1 for=1s", "n1", restored, true},
		{"way out", pair, "+9s restore n1 snapshot;+15s failover n2 fenced=n1 accept-data-loss", "n1", "", false},
		{"changed configuration", "nodes=n1,n2", "+0s apply n1 dns=master;+9s restore n1 snapshot", "n1", restored, true},
		{"vice", pair, "+9s restore n2 snapshot", "n2", "", false},
		{"three", three, "+9s restore n1 snapshot", "n1", "", false},
		{"witness", pair + " cssc_witness=1 keyring=yes", "+9s restore n1 snapshot", "n1", "", false},
		{"only a voter knows", three + " witness=n3", "+20s power-cut all;+0s restore n1 snapshot;+0s boot n3;+60s boot n2", "n1", "", false},
		{
			"voter has missed the later work", three + " witness=n3",
			"+0s power-cut n3;+20s power-cut all;+0s restore n1 snapshot;+0s boot n3;+200s boot n2",
			"", "n1 became master with the old data of a backup", false,
		},
		{
			"sole replica", three + " witness=n3",
			"+0s power-cut n2;+9s power-cut n1 for=1s;+20s back-up n1;+20s restore n1 snapshot;+20s boot n2;+9s failover n2 accept-data-loss",
			"n1", "", false,
		},
		{"copy beside a witness", pair + " cssc_witness=1 keyring=yes", "+9s power-cut n2 for=30s;+0s restore n1", "n1", "", false},
		{"available", "nodes=n1,n2 available=yes address=yes", "+0s apply n1 dns=master;+9s restore n1", "n1", "", false},
		{"groups", three + " app=master group=app", "+0s power-cut all for=1s;+20s restore n1 snapshot", "n1", "", false},
		{
			"sole voter", pair + " checkpoints=yes", // alone, it saves more often than it has forgotten
			alone + "+0s boot n2;+20s power-cut n2;+0s restore n1 snapshot;+200s restart-agent n1;+9s boot n2",
			"", "n1 became master with the old data of a backup", false,
		},
		{
			"sole voter serves and yields", pair,
			alone + "+0s boot n2;+20s switchover n1 to=n2;+9s cut n1 from=n2 for=70s;+0s restore n1 snapshot;+70s boot n2",
			"n1", "n1 was master with the old data of a backup", false,
		},
		{"state deleted after a restore", three, "+9s restore n1 snapshot;+0s wipe n1;+1s boot n1", "n1", "", false},

		{"nothing has changed", "nodes=n1,n2", "+9s restore n1", "", "", false},
		{"power cuts", pair, "+1s power-cut n1 for=1s;+20s power-cut all for=1s", "", "", false},
		{"unsynced save", pair, "+0s disk-slow n1 takes=9s for=9s;+7s power-cut n1 for=1s", "", "", false},
		{"failed save", pair, "+0s disk-readonly n1 for=9s;+7s power-cut n1 for=1s", "", "", false},
		{"agent restarts", pair, "+1s kill-agent all;+5s restart-agent all", "", "", false},
		{"cluster of one", "nodes=n1 db=master", "+9s restore n1", "", "", false},
		{"all restored", three, "+9s restore all snapshot", "", "", false},
		{"all moved", three + " app=master group=app", move + "all;+20s power-cut n1 for=1s", "", "", false},
		{"all moved in turn", pair, move + "n1;+9s power-cut n1 for=1s;+9s restore n2", "", "", false},
		{"sole voter moved", pair, alone + "+0s restore n1;+60s boot n2", "", "", false},
	} {
		t.Run(c.name, c.play)
	}
}

func (c restoreCase) play(t *testing.T) {
	text := "settings " + c.settings + "\n+5s back-up all\n" + strings.ReplaceAll(c.steps, ";", "\n")
	playUnjudged(t, text, 40*time.Second, func(t *testing.T, w *world) {
		t.Helper()
		for _, group := range w.worlds {
			for _, name := range parse(t, text).Settings.Nodes() {
				c.check(t, group.machine(name))
			}
		}
	})
}

func (c restoreCase) checkShownToServices(t *testing.T, m *machine) {
	t.Helper()
	voter, hasLed := fmt.Sprintf("%016x", uint64(m.state.vote.Voter)), strings.HasPrefix(c.says, m.name+" became master")
	for _, view := range m.freshStatus(context.Background()).Replication {
		if view.Voter != voter || view.RestoredMaster != hasLed {
			t.Errorf("%s shows the voter %s (restored master: %t), want %s (%t)", m.name, view.Voter, view.RestoredMaster, voter, hasLed)
		}
	}
}

func (c restoreCase) check(t *testing.T, m *machine) {
	t.Helper()
	status := m.freshStatus(context.Background())
	shown, _ := statusTexts(status)
	if isNew := m.state.vote.Voter != m.backup.state.vote.Voter; isNew != strings.Contains(c.discarded, m.name) {
		t.Errorf("%s is a new voter in the group %q: %t", m.name, m.world.group, isNew)
	}
	c.checkShownToServices(t, m)
	isInSync := diagnose.FindNode(status.Nodes, "n1").OutOfSync == nil && len(status.Replication) > 0 && status.Replication[0].HasSet
	if c.isHeadless && (isInSync || strings.Contains(shown, "--last-resort")) {
		t.Errorf("%s points to the restored node (in sync: %t):\n%s", m.name, isInSync, shown)
	}
	if c.isHeadless && m.name == "n2" {
		c.says = "--fenced n1"
	}
	if (status.Master == "") != c.isHeadless || !strings.Contains(shown, c.says) || c.says == "" && strings.Contains(shown, "restored") {
		t.Errorf("%s knows the master %q; want %q in:\n%s", m.name, status.Master, c.says, shown)
	}
	if strings.Contains(c.says, "became master") && m.savedState().InSync[database].Losses != 1 {
		t.Errorf("%s knows of no loss, so a standby would not keep its data", m.name)
	}
}

func TestOnlyAnOperatorChoosesTheDataOfANodeWithoutState(t *testing.T) {
	const wiped = "settings nodes=n1,n2 db=master\n+5s power-cut all\n+1s wipe n2\n+1s boot n2\n"
	for steps, want := range map[string]bool{
		"+20s failover n2 last-resort":                           true,
		"+20s voter-reset n2":                                    false,
		"+20s voter-reset n2\n+9s failover n2 last-resort":       true,
		"+20s failover n2 last-resort\n+20s power-cut n2 for=1s": false,
	} {
		if status := statusAfter(t, wiped+steps+"\n+60s boot n2"); status.Master != "n2" || status.DataChosen != want {
			t.Errorf("%s\nthe master is %q, and its data are chosen: %t", steps, status.Master, status.DataChosen)
		}
	}
}

func TestStatementSucceedsBesideAGroupThatHasNoticedNoRestore(t *testing.T) {
	const steps = "\n+5s pause n1 for=2h\n+5s back-up n1\n+9s restore n1 snapshot"
	for _, group := range []string{"app", "db"} {
		playUnjudged(t, "settings nodes=n1,n2,n3 db=master app=master group="+group+steps, 30*time.Second, func(t *testing.T, w *world) {
			t.Helper()
			var err error
			n2 := w.machine("n2").agent().agent
			w.unlocked(func() { err = n2.Failover(t.Context(), levels.FailoverRequest{Fenced: "n1", By: requester}) })
			if err != nil {
				t.Errorf("with %s in a group: %v", group, err)
			}
			w.pass(30 * time.Second)
			for _, own := range w.worlds {
				if own.machine("n2").freshStatus(t.Context()).Master == "" {
					t.Errorf("with %s in a group: the group %q has no master", group, own.group)
				}
			}
		})
	}
}

const lastInSyncIsMoved = " db=master\n+5s power-cut n2\n+20s power-cut n1\n+0s back-up n1\n+0s restore n1\n+0s boot n2\n+50s "

func TestStaleNodeNamesTheCopyThatWasLastInSync(t *testing.T) {
	for cluster, c := range map[string]struct{ says, advised string }{
		"nodes=n1,n2":                            {"n1 was the only node in sync", "last-resort"},
		"nodes=n1,n2,n3 witness=n3":              {"last in sync: n1", "last-resort"},
		"nodes=n1,n2 cssc_witness=1 keyring=yes": {"last in sync: n1", "accept-data-loss"},
	} {
		text := "settings " + cluster + lastInSyncIsMoved
		if shown, _ := statusTexts(statusAfter(t, text+"boot n2")); !strings.Contains(shown, c.says) || strings.Contains(shown, "the data is on") {
			t.Errorf("%s: want %q, and no other place for the data, in:\n%s", cluster, c.says, shown)
		}
		status := statusAfter(t, text+"failover n1 "+c.advised+"\n+30s boot n2")
		if shown, _ := statusTexts(status); status.Master != "n1" || strings.Contains(shown, c.says) {
			t.Errorf("%s: the master is %q after the advised command:\n%s", cluster, status.Master, shown)
		}
	}
}

func TestCopyThatWasLastInSyncSendsNobodyToTheStaleNode(t *testing.T) {
	playUnjudged(t, "settings nodes=n1,n2"+lastInSyncIsMoved+"boot n2", time.Second/2, func(t *testing.T, w *world) {
		t.Helper()
		shown, _ := statusTexts(w.machine("n1").freshStatus(t.Context()))
		if first, _, _ := strings.Cut(shown, "\n"); !strings.Contains(first, "--last-resort") || strings.Contains(shown, "run on n2") {
			t.Errorf("got:\n%s", shown)
		}
	})
}

func TestCopyThatIsKnownToBeOldIsNotRecommended(t *testing.T) {
	status := statusAfter(t, "settings nodes=n1,n2 db=master\n+5s power-cut n2\n+20s failover n1 fenced=n2\n+9s back-up n1\n+0s boot n2\n"+
		"+30s power-cut n2 for=1s\n+0s restore n1\n+50s boot n2")
	if shown, _ := statusTexts(status); strings.Contains(shown, "only node in sync") {
		t.Errorf("got:\n%s", shown)
	}
}
