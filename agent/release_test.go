package agent

import (
	"archive/zip"
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/agent/lease"
	"github.com/cssc-ha/cssc/agent/releasetest"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/internal/wire/peerwire"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// releaseData was written by the agent of 0.7, with keys of [compat]: killed.zip has the state files of killed agents, and values.jsonl
// one line for each type that is sent to other nodes.
const releaseData = "testdata/0.7"

// sentTypes returns one value of each type that is sent to other nodes, by its name in releaseData.
func sentTypes() map[string]any {
	types := map[string]any{"status": levels.Status{}, "question": peerwire.Request{}, "answer": peerwire.Response{}}
	peers := New(Options{}).loop.Peers
	for _, method := range peers.Names() {
		types[method+" question"], types[method+" answer"] = peers.Messages(method)
	}

	return types
}

// TestSentNamesMatchRelease compares every type that is sent to other nodes.
func TestSentNamesMatchRelease(t *testing.T) {
	releasetest.Compare(t, releaseData+"/values.jsonl", sentTypes())
}

// scene describes the surroundings of an agent of the release when it was killed.
type scene struct {
	Now    levels.Instant            `json:"now"`
	Active map[string]levels.Instant `json:"active"`
	Lease  *lease.Record             `json:"lease"`
	Tag    levels.Tag                `json:"tag"`
}

// restore gives the node the files and the surroundings of a killed agent of the release.
func (t *testEnv) restore(name string) scene {
	t.t.Helper()
	archive, err := zip.OpenReader(releaseData + "/killed.zip")
	if err != nil {
		t.t.Fatal(err)
	}
	defer func() { _ = archive.Close() }()
	folder, _ := fs.Sub(archive, name) // the name is valid
	text, err := fs.ReadFile(folder, "scene.json")
	if err != nil {
		t.t.Fatal(err)
	}
	var s scene
	if err := json.Unmarshal(text, &s); err != nil {
		t.t.Fatal(err)
	}
	if err := os.CopyFS(t.dir, folder); err != nil {
		t.t.Fatal(err)
	}
	t.started = time.Now().Add(-time.Duration(s.Now))
	maps.Copy(t.active, s.Active)
	if s.Lease != nil {
		t.lease = &fakeLease{record: *s.Lease, some: true}
	}

	return s
}

// TestUpgradeResumesARun starts the agent on the files of an agent of the release that was killed while init waited for
// a callback.
func TestUpgradeResumesARun(t *testing.T) {
	runTest(t, func(w *testEnv) {
		t := w.t
		w.addMember("init-0", "a.service")
		w.addMember("init-1", "b.service")
		before := w.restore("single")
		w.components[":1.5"] = &component{name: "slow", hangs: true}
		r := w.startAgent()
		status := w.waitStatus("the callback waits", func(s *levels.Status) bool { return len(s.Pending) == 1 })
		if status.Pending[0].Tag != before.Tag || status.Term != 2 || len(status.Registrations) != 2 || len(status.Operations) != 2 || len(status.Problems) != 0 {
			t.Errorf("tag %d, term %d, %d registrations, %d operations, problems %q; want %d, 2, 2, 2, none",
				status.Pending[0].Tag, status.Term, len(status.Registrations), len(status.Operations), status.Problems, before.Tag)
		}
		if err := r.agent.Done(t.Context(), machine.CallbackDone{Tag: before.Tag, Client: ":1.5", OK: true}); err != nil {
			t.Fatal(err)
		}
		status = w.waitUp()
		if start := status.Operations[1]; start.Kind != levels.OperationStart || start.Result != levels.ResultDone {
			t.Errorf("the operation that was in progress ended as %+v", start)
		}
		if serviceLog := w.serviceLog(); serviceLog != "" {
			t.Errorf("after the restart the services saw %s, want nothing", serviceLog)
		}
		if entries, err := w.newStore().History(0); err != nil || len(entries) != 5 {
			t.Errorf("the history has %d runs, %v; want 4 of the release and 1 more", len(entries), err)
		}
		r.end()
	})
}

// TestUpgradeResumesARollingReboot starts three agents on the files of a cluster of the release whose agents were
// killed during a rolling reboot. n3 was rebooting, and n1 coordinated it.
func TestUpgradeResumesARollingReboot(t *testing.T) {
	before := func(c *cluster) {
		for id, w := range c.nodes {
			w.restore("cluster/" + string(id))
		}
		c.nodes["n3"].boots = 1
	}
	runClusterTest(t, func(c *cluster) {
		m := c.machines()
		m.run("it is over", func() bool {
			view := c.rolling()

			return len(m.down) == 2 && len(m.off) == 0 && view.Result != levels.ResultRunning
		})
		if view := c.rolling(); view.Result != levels.ResultDone || view.Reason != "kernel" || view.ID != 1000002 {
			t.Errorf("it ended as %+v", view)
		}
		if down := strings.Join(m.down, ", "); down != "n2 reboot, n1 reboot" {
			t.Errorf("down: %s; want n2 and then n1, and n3 no second time", down)
		}
		if term := c.nodes["n1"].agent.Status().Term; term != 2 {
			t.Errorf("term %d, want 2: one switchover", term)
		}
	}, before)
}

// TestClusterOfTheFirstReleaseWritesItsFirstState boots three nodes with the files of 0.1, which has no cluster state. n3 is locked.
func TestClusterOfTheFirstReleaseWritesItsFirstState(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		master := c.nodes["n1"]
		master.waitStatus("n1 serves", func(s *levels.Status) bool { return s.Role == levels.RoleMaster && s.MasterReady })
		time.Sleep(time.Minute)
		var stored agreed.State
		if err := master.agent.inLoop(c.t.Context(), func(l *loop) { stored = *l.Register.Stored() }); err != nil {
			c.t.Fatal(err)
		}
		if !stored.Locks["n3"].IsLocked || c.nodes["n3"].agent.Status().Qualified {
			t.Errorf("the lock of n3 is lost: the cluster state is %+v", stored)
		}
		c.requireDoneOn("n2", "n3", machine.OperationRequested{Kind: levels.OperationQualify})
	}, func(c *cluster) {
		for id, w := range c.nodes {
			if err := os.CopyFS(filepath.Join(w.dir, "var"), os.DirFS("testdata/0.1")); err != nil {
				c.t.Fatal(err)
			}
			disk := w.newStore()
			state, err := disk.LoadDurable()
			if err != nil {
				c.t.Fatal(err)
			}
			state.Qualified = id != "n3"
			if err := errors.Join(disk.SaveDurable(state), disk.Close()); err != nil {
				c.t.Fatal(err)
			}
		}
	})
}
