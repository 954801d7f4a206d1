//go:build integration && trials

package timing_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/integration/history"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/levels"
)

// Goal: ordinary users may read as much as they like; the master stays master, and root's requests to other nodes are
// answered. With CSSC_TRIALS set, it tries that with the shortest lease.
// Method: a full history on every node, and on the master eight loops of another user that read status and history and ask
// a silent node for its status.
func TestTrialReadersCostNoLease(t *testing.T) {
	lease, rounds := 2*time.Second, 2
	if os.Getenv("CSSC_TRIALS") != "" { // a lease of 250 ms needs a machine without other work
		lease, rounds = 250*time.Millisecond, 10
	}
	f := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3}, lease)
	for _, node := range f.Members() {
		writeHistory(t, filepath.Join(node.Root(), "var/lib/cssc"))
	}
	f.Boot(t)
	before := f.WaitStable()
	spare := f.Spares(before)[0]
	recorders := f.RecorderProcesses()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	spare.Freeze(t)
	for _, call := range []string{"GetStatus t 0", "History ut 0 0", "NodeStatus st " + spare.Name + " 0", "NodeHistory sut " + before.Vice.Name + " 0 0"} {
		for range 2 {
			loop := "while :; do busctl call org.cssc.Agent1 /org/cssc/Agent1 org.cssc.Agent1.Manager " + call + "; done >/dev/null 2>&1"
			if err := before.Master.Command(ctx, 65534, "sh", "-c", loop).Start(); err != nil {
				t.Fatal(err)
			}
		}
	}
	for range rounds {
		f.SleepLeases(4)
		f.RequireCommand(before.Master, 0, "(?s)^source "+before.Vice.Name, "status", before.Vice.Name)
	}
	spare.Thaw(t)
	f.WriteRecord(history.Heal, "-", "")
	f.RequireUnchanged(before, recorders)
}

// writeHistory fills the history of a node that is off.
func writeHistory(t *testing.T, folder string) {
	t.Helper()
	disk := store.New(store.Options{RunDir: t.TempDir(), StateDir: folder, HistoryRuns: 200})
	for run := range levels.RunNumber(200) {
		entry := store.HistoryEntry{Run: run + 1, Sequence: levels.Init, Outcome: "completed", StartedAt: time.Now(), EndedAt: time.Now()}
		for level := range 10 {
			record := levels.LevelRecord{Level: levels.Level(level)}
			for member := range 5 {
				record.Participants = append(record.Participants, levels.Participant{Name: fmt.Sprintf("service-%d-%d.service", level, member), Kind: levels.KindMember, Position: levels.Position{Sequence: levels.Init}})
			}
			entry.Levels = append(entry.Levels, record)
		}
		if err := disk.AppendHistory(entry); err != nil {
			t.Fatal(err)
		}
	}
	if runs, err := disk.History(0); err != nil || len(runs) != 200 {
		t.Fatalf("the history has %d runs, %v", len(runs), err)
	}
}
