package simulation

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// playUnjudged plays a history, and lets look examine the world some time after the last step.
func playUnjudged(t *testing.T, text string, after time.Duration, look func(*testing.T, *world)) {
	t.Helper()
	h := parse(t, text)
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(calendarAge)
		w := newWorld(h, nil)
		w.mu.Lock()
		defer w.mu.Unlock()
		defer w.end()
		w.install(h.Settings.Installed())
		for _, step := range h.Steps {
			w.pass(step.After + time.Microsecond)
			w.perform(step)
		}
		w.pass(after)
		look(t, w)
	})
}

// statusAfter returns the status of n2 half a second after the last step of a history.
func statusAfter(t *testing.T, text string) (status *levels.Status) {
	t.Helper()
	playUnjudged(t, text, time.Second/2, func(_ *testing.T, w *world) { status = w.machine("n2").freshStatus(context.Background()) })

	return status
}

// TestNodeWithoutMasterSaysWhatToType walks n2 of each kind of cluster through the states without a master. A boot takes 6 s, and
// one of a running node only lets time pass.
func TestNodeWithoutMasterSaysWhatToType(t *testing.T) {
	const (
		blackout = "+5s power-cut all\n+2s boot n2\n"
		failover = "cssc failover --fenced n1"
		unlock   = "cssc unlock n2"
	)
	for _, cluster := range []struct{ settings, others string }{
		{"nodes=n1,n2", "n1"},
		{"nodes=n1,n2 available=yes", "n1"},
		{"nodes=n1,n2 two_node=fence", "n1"},
		{"nodes=n1,n2 cssc_witness=1 keyring=yes", "n1,n6"},
		{"nodes=n1,n2,n3", "n1,n3"},
	} {
		survivor := blackout + "+15s failover n2 fenced=" + cluster.others + "\n+15s power-cut n2\n+1s boot n2\n"
		for _, state := range []struct {
			steps, command string
			// endsIfAvailable marks a state that a probe has ended by then.
			endsIfAvailable bool
		}{
			{"+5s board-fails n1\n+0s power-cut n1\n+0s power-cut n3\n+0s power-cut n6\n+20s boot n2", failover, true},
			{blackout + "+6s boot n2", failover, false},
			{blackout + "+20s boot n2", failover, true},
			{"+5s pause n1 for=2h\n" + blackout + "+20s boot n2", failover, false},
			{"+5s shutdown n2 poweroff\n+10s power-cut all\n+2s boot n2\n+7s boot n2", failover, false},
			{"+5s lock n2\n" + blackout + "+20s boot n2", "cssc unlock", false},
			{"+5s lock n2\n+3s lock n3\n+3s lock n1 force\n+20s boot n2", unlock, false},
			{"+5s power-cut all\n+1s wipe n2\n+1s boot n2\n+20s boot n2", "cssc voter reset", false},
			{survivor + "+6s boot n2", failover, false},
			{survivor + "+60s boot n2", "", false},
		} {
			text := "settings address=yes " + cluster.settings + "\n" + state.steps
			status := statusAfter(t, text)
			shown, explained := statusTexts(status)
			hasMaster := state.command == "" || state.endsIfAvailable && strings.Contains(cluster.settings, "available")
			switch {
			case strings.Contains(shown+explained, "cssc join"):
				t.Errorf("%s\na member is told to join:\n%s\n%s", text, shown, explained)
			case hasMaster != (status.Master != ""):
				t.Errorf("%s\nthe master is %q:\n%s", text, status.Master, shown)
			case !hasMaster && (status.Why == "" || !strings.Contains(shown, state.command) || !strings.Contains(explained, state.command)):
				t.Errorf("%s\nwant a reason and %q in the status:\n%s\nand in the explanation:\n%s", text, state.command, shown, explained)
			}
		}
	}
}

func TestLockedSingleNodeNamesTheUnlock(t *testing.T) {
	status := statusAfter(t, "settings nodes=n2\n+5s lock n2 force\n+20s boot n2")
	if _, explained := statusTexts(status); !strings.Contains(status.Nodes[0].Why, "cssc unlock n2") ||
		!strings.Contains(explained, "cssc unlock n2") {
		t.Errorf("want the unlock in the node's line %q, and in the explanation:\n%s", status.Nodes[0].Why, explained)
	}
}

// statusTexts returns what needs attention in "cssc status", and what "cssc explain" says of each node.
func statusTexts(status *levels.Status) (shown, explained string) {
	var lines []string
	for _, node := range status.Nodes {
		for _, reason := range (diagnose.Explainer{Duration: time.Duration.String}).Node(status, node) {
			lines = append(append(lines, reason.Text), reason.Do...)
		}
	}

	return strings.Join(levels.ProblemTexts(diagnose.Attention(status)), "\n"), strings.Join(lines, "\n")
}

func TestLastResortIsRefusedWhileTheWitnessReachesTheMaster(t *testing.T) {
	for fault, master := range map[string]levels.NodeID{"cut n1 from=n2": "", "power-cut n1": "n2"} {
		status := statusAfter(t, "settings nodes=n1,n2 db=master cssc_witness=1 keyring=yes\n+5s replica-lags n2\n+20s "+fault+
			"\n+20s failover n2 last-resort unchecked\n+20s boot n2")
		if status.Master != master {
			t.Errorf("after %s, n2 knows the master %q, want %q", fault, status.Master, master)
		}
	}
}

func TestStandbyNamesAStatementOnlyIfNoVoterHearsTheMaster(t *testing.T) {
	const cut = "\n+5s cut n1 from=n2\n"
	for _, cluster := range []string{"nodes=n1,n2 cssc_witness=1 keyring=yes", "nodes=n1,n2,n3 witness=n3"} {
		for steps, isHeard := range map[string]bool{
			cut + "+30s boot n2":                    true,
			"\n+5s pause n1" + cut + "+30s boot n2": true,
			cut + "+30s power-cut n1\n+5s boot n2":  false,
		} {
			text := "settings db=master " + cluster + steps
			shown, explained := statusTexts(statusAfter(t, text))
			if strings.Contains(shown, "still does") != isHeard || strings.Contains(shown+explained, "cssc failover") == isHeard {
				t.Errorf("%s\nwant the master to be heard (%t), or else a statement:\n%s\n%s", text, isHeard, shown, explained)
			}
		}
	}
}
