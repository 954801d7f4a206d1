package agent

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/disk"
	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/internal/port"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// TestFullRunRejectsRequestsAndRecovers checks that a full /run refuses requests but applies observations, and that
// the agent recovers when there is space.
func TestFullRunRejectsRequestsAndRecovers(t *testing.T) {
	runTest(t, func(w *testEnv) {
		t := w.t
		w.addMember("init-1", "a.service")
		r := w.startAgent()
		w.register(":1.5", &component{name: "naming"}, "shut:1")
		w.waitUp()
		w.set(func() { w.fail.boot = true })
		_, err := r.agent.Register(t.Context(), levels.Registration{Component: "late", Client: ":1.6", Position: at("shut:1")})
		if !errors.Is(err, levels.ErrTryAgain) || !strings.Contains(err.Error(), "make room in /run") {
			t.Errorf("Register on a full disk = %v, want ErrTryAgain and what to do", err)
		}
		r.agent.ClientVanished(":1.5") // an observation
		status := w.waitStatus("the problem", func(s *levels.Status) bool { return len(s.Problems) == 1 && len(s.Registrations) == 0 })
		if !strings.Contains(status.Problems[0], "no space left") {
			t.Errorf("problems = %q", status.Problems)
		}
		for range 40 { // requests that come faster than disk.RetryInterval
			err = r.agent.SubscribeCancellation(t.Context(), ":1.7")
			time.Sleep(25 * time.Millisecond)
		}
		if err == nil || strings.Count(err.Error(), "no space left") != 1 {
			t.Errorf("after many tries the text is %v, want the cause once", err)
		}
		w.set(func() { w.fail.boot = false })
		for begin := time.Now(); err != nil; time.Sleep(25 * time.Millisecond) {
			if err = r.agent.SubscribeCancellation(t.Context(), ":1.7"); time.Since(begin) > 2*disk.RetryInterval {
				t.Fatalf("still refused %s after there was room: %v", time.Since(begin), err)
			}
		}
		w.waitStatus("no problem", func(s *levels.Status) bool { return len(s.Problems) == 0 })
		w.register(":1.6", &component{name: "late"}, "shut:1")
		r.end()
		r = w.startAgent()
		status = w.waitStatus("back", func(s *levels.Status) bool { return s.State == levels.StateUp })
		if len(status.Registrations) != 1 || status.Registrations[0].Component != "late" {
			t.Errorf("registrations = %+v after a restart, want late alone", status.Registrations)
		}
		r.end()
	})
}

// TestFullRunAtTheStart kills an agent whose /run is full. The next one must know everything from before that.
func TestFullRunAtTheStart(t *testing.T) {
	runTest(t, func(w *testEnv) {
		w.addMember("init-1", "a.service")
		w.set(func() { w.fail.boot = true })
		r := w.startAgent()
		status := w.waitUp()
		if len(status.Problems) != 1 || !strings.Contains(status.Problems[0], "would forget") {
			w.t.Errorf("problems = %q, want one", status.Problems)
		}
		r.stop()
		if err := <-r.result; err != nil {
			w.t.Fatal(err)
		}
		w.set(func() { w.fail.boot = false })
		r = w.startAgent()
		w.waitUp()
		if got := w.serviceLog(); got != "start a.service" {
			w.t.Errorf("services saw %s, want one start", got)
		}
		r.end()
	})
}

// TestReadOnlyVar checks that a node with a read-only /var works and reports a problem until it is writable.
func TestReadOnlyVar(t *testing.T) {
	runTest(t, func(w *testEnv) {
		t := w.t
		w.set(func() { w.fail.durable = true })
		r := w.startAgent()
		status := w.waitUp()
		if len(status.Problems) != 1 || !strings.Contains(status.Problems[0], "/var/lib/cssc") || status.Role != levels.RoleMaster {
			t.Errorf("role %s, problems %q; want a master with one problem", status.Role, status.Problems)
		}
		w.set(func() { w.fail.durable = false })
		w.waitStatus("no problem", func(s *levels.Status) bool { return len(s.Problems) == 0 })
		if durable, err := w.newStore().LoadDurable(); err != nil || durable.Term != 1 {
			t.Errorf("durable = %+v, %v; want term 1", durable, err)
		}
		r.end()
	})
}

// TestFrozenHistory checks that sequences go on while the history cannot be written, and that it gets them afterwards.
func TestFrozenHistory(t *testing.T) {
	runTest(t, func(w *testEnv) {
		thaw := make(chan struct{})
		w.set(func() { w.fail.thaw = thaw })
		r := w.startAgent()
		w.waitUp()
		if _, _, err := r.agent.Operation(w.t.Context(), machine.OperationRequested{Kind: levels.OperationDisqualify, Force: true}); err != nil {
			w.t.Error(err)
		}
		w.waitStatus("a lock", func(s *levels.Status) bool { return !s.Qualified && s.Run == nil })
		close(thaw)
		r.end()
		if runs, err := w.newStore().History(10); err != nil || len(runs) < 2 {
			w.t.Errorf("got %d runs and %v, want init and those of the lock", len(runs), err)
		}
	})
}

// TestDamagedFilesAreReported flips a bit in each state file between two processes of the agent.
func TestDamagedFilesAreReported(t *testing.T) {
	for _, name := range []string{"run/events.log", "run/snapshot.json", "var/state.json"} {
		runTest(t, func(w *testEnv) {
			t := w.t
			w.addMember("init-1", "a.service")
			r := w.startAgent()
			w.waitUp()
			r.agent.ClientVanished(":1.77")
			time.Sleep(time.Second)
			if name == "run/events.log" { // a kill leaves events in it, a planned stop does not
				w.set(func() { w.killAt = w.appends + 1 })
				r.agent.ClientVanished(":1.78")
				if err, ended := <-r.result; ended {
					t.Fatalf("Run = %v, want it killed", err)
				}
				w.set(func() { w.killAt = 0 })
			} else {
				r.end()
			}
			flip(t, w.dir+"/"+name)
			r = w.startAgent()
			status := w.waitUp()
			if len(status.Problems) != 1 || !strings.Contains(status.Problems[0], name+".damaged-1") {
				t.Errorf("%s: problems = %q, want one that names the file kept", name, status.Problems)
			}
			if got := w.serviceLog(); got != "start a.service" {
				t.Errorf("%s: services saw %s, want one start", name, got)
			}
			if status.Term < 1 {
				t.Errorf("%s: term %d", name, status.Term)
			}
			r.end()
		})
	}
}

// TestNewerStatePreventsStart checks that the agent does not start on a state file of a newer format.
func TestNewerStatePreventsStart(t *testing.T) {
	runTest(t, func(w *testEnv) {
		r := w.startAgent()
		w.waitUp()
		r.end()
		rewrite(w.t, w.dir+"/var/state.json", `{"format":2}`)
		r = w.startAgent()
		if err := <-r.result; err == nil || !strings.Contains(err.Error(), "install the newer version again") {
			w.t.Errorf("Run = %v, want it refused", err)
		}
	})
}

// TestBadConfigurationAtTheStart checks that an invalid configuration stops the agent after a boot. Later in the same
// boot, the agent uses the previous configuration.
func TestBadConfigurationAtTheStart(t *testing.T) {
	runTest(t, func(w *testEnv) {
		w.set(func() { w.badFile = errors.New("cssc.toml:3:1: unknown key") })
		r := w.startAgent()
		if err := <-r.result; err == nil || !strings.Contains(err.Error(), "cssc.toml:3:1") {
			w.t.Errorf("Run = %v, want the place of the mistake", err)
		}
		w.set(func() { w.badFile = nil })
		r = w.startAgent()
		w.waitUp()
		r.end()
		w.set(func() { w.badFile = errors.New("cssc.toml:3:1: unknown key") })
		r = w.startAgent()
		status := w.waitStatus("up with a problem", func(s *levels.Status) bool { return s.State == levels.StateUp && len(s.Problems) > 0 })
		if !strings.Contains(status.Problems[0], "cssc.toml:3:1") || status.Term != 1 {
			w.t.Errorf("term %d, problems %q; want the mistake named and term 1", status.Term, status.Problems)
		}
		r.end()
	})
}

// testDisk is the store of a running agent on a disk that can become slow, read-only or frozen.
type testDisk struct {
	*faultyStore

	// syncTime is in nanoseconds. Writes wait while isFrozen.
	syncTime, probes      atomic.Int64
	isReadOnly, isFrozen  atomic.Bool
	isRunFull, hasReserve atomic.Bool
	isStateFull           atomic.Bool
	isOutOfFiles          atomic.Bool
}

func (d *testDisk) SetReserve(isHeld bool) { d.hasReserve.Store(isHeld) }

func (d *testDisk) IsRunFull() bool { return d.isRunFull.Load() }

func (d *testDisk) IsStateFull() bool { return d.isStateFull.Load() }

func (d *testDisk) write(syncs int64, save func() error) error {
	for d.isFrozen.Load() {
		time.Sleep(10 * time.Millisecond)
	}
	if d.isReadOnly.Load() {
		return &fs.PathError{Op: "open", Path: "/var/lib/cssc", Err: syscall.EROFS}
	}
	if d.isOutOfFiles.Load() {
		return &fs.PathError{Op: "open", Path: "/var/lib/cssc", Err: syscall.EMFILE}
	}
	time.Sleep(time.Duration(syncs * d.syncTime.Load()))

	return save()
}

func (d *testDisk) SaveVote(state *election.State) error {
	return d.write(1, func() error { return d.faultyStore.SaveVote(state) })
}

func (d *testDisk) SaveDurable(state *store.DurableState) error {
	return d.write(2, func() error { return d.faultyStore.SaveDurable(state) })
}

func (d *testDisk) ProbeVote() error {
	d.probes.Add(1)

	return d.write(1, d.faultyStore.ProbeVote)
}

// runDiskTest runs a test on a cluster that has formed on test disks.
func runDiskTest(t *testing.T, scenario func(c *cluster, disks map[levels.NodeID]*testDisk)) {
	t.Helper()
	disks := map[levels.NodeID]*testDisk{}
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		time.Sleep(10 * time.Second)
		scenario(c, disks)
	}, func(c *cluster) {
		for id, w := range c.nodes {
			disks[id] = &testDisk{}
			w.dialChecker = func(context.Context) (net.Conn, error) { return nil, errors.New("no check is configured") }
			w.wrapStore = func(s *faultyStore) port.Store {
				disks[id].faultyStore = s

				return disks[id]
			}
		}
	})
}

// requireDiskProblem waits until all nodes report the disk of a node. It fails if that takes longer than a few probes.
func (c *cluster) requireDiskProblem(node levels.NodeID, kind levels.ProblemKind, text string) {
	c.t.Helper()
	begin := time.Now()
	for id, w := range c.nodes {
		w.waitStatus(fmt.Sprintf("%s reports %s", id, kind), func(s *levels.Status) bool {
			return slices.ContainsFunc(s.Diagnosis, func(p levels.Problem) bool {
				return p.Kind == kind && p.Node == node && strings.Contains(p.Text, text)
			})
		})
	}
	if took := time.Since(begin); took > disk.ProbeInterval+15*time.Second {
		c.t.Errorf("%s was reported after %v", kind, took)
	}
}

func (c *cluster) waitNoDiagnosis() {
	c.t.Helper()
	for _, w := range c.nodes {
		w.waitStatus("no problem", func(s *levels.Status) bool { return len(s.Diagnosis) == 0 })
	}
}

// TestFullRunMakesAStandbyUnfit fills /run on the idle vice. It is not chosen while another node is fit, and is fit again with free space.
func TestFullRunMakesAStandbyUnfit(t *testing.T) {
	runDiskTest(t, func(c *cluster, disks map[levels.NodeID]*testDisk) {
		disks["n2"].isRunFull.Store(true)
		c.requireDiskProblem("n2", levels.ProblemNodeUnfit, "/run is full")
		_, _, err := c.nodes["n1"].agent.Operation(c.t.Context(), machine.OperationRequested{Kind: levels.OperationSwitchover, To: "n2"})
		requireRefusal(c.t, "switchover", err, "n2 cannot take over: it is less healthy than the master: check space:/run fails")
		c.waitRole("n3", levels.RoleVice)
		disks["n2"].isRunFull.Store(false)
		c.waitNoDiagnosis()
	})
}

// TestFullDisksOfTheMasterAreReported fills /run and /var on the idle master. It says so, and keeps its role.
func TestFullDisksOfTheMasterAreReported(t *testing.T) {
	runDiskTest(t, func(c *cluster, disks map[levels.NodeID]*testDisk) {
		for path, isFull := range map[string]*atomic.Bool{"/run": &disks["n1"].isRunFull, "/var/lib/cssc": &disks["n1"].isStateFull} {
			isFull.Store(true)
			c.nodes["n1"].waitStatus(path+" is full", func(s *levels.Status) bool {
				return s.Role == levels.RoleMaster && len(s.Diagnosis) == 1 && s.Diagnosis[0].Kind == levels.ProblemStateUnwritable &&
					strings.HasPrefix(s.Diagnosis[0].Text, path)
			})
			isFull.Store(false)
			c.waitNoDiagnosis()
		}
	})
}

// TestFullRunBarsNoTakeover fills /run on all nodes. The master stays, and a node takes over from it after a power cut.
// That node frees its reserve, and still reports the full /run.
func TestFullRunBarsNoTakeover(t *testing.T) {
	runDiskTest(t, func(c *cluster, disks map[levels.NodeID]*testDisk) {
		for _, d := range disks {
			d.isRunFull.Store(true)
		}
		c.requireDiskProblem("n2", levels.ProblemNodeUnfit, "/run is full")
		c.requireDiskProblem("n3", levels.ProblemNodeUnfit, "/run is full")
		c.waitRole("n1", levels.RoleMaster)
		requireReserves := func(master levels.NodeID) {
			c.t.Helper()
			for _, id := range []levels.NodeID{"n2", "n3"} {
				if got := disks[id].hasReserve.Load(); got != (id != master) {
					c.t.Errorf("with the master %s, %s has a reserve: %t", master, id, got)
				}
			}
		}
		requireReserves("n1")
		c.machines().cut("n1")
		status := c.nodes["n2"].waitStatus("a master that serves", func(s *levels.Status) bool { return s.Master != "n1" && s.MasterReady })
		requireReserves(status.Master)
		c.nodes[status.Master].waitStatus("the full /run", func(s *levels.Status) bool {
			return slices.ContainsFunc(s.Problems, func(text string) bool { return strings.Contains(text, "/run is full") })
		})
	})
}

// TestTakeoverWithSlowDisks requires a lasting master in the next term although each sync is slow.
func TestTakeoverWithSlowDisks(t *testing.T) {
	for _, takes := range []time.Duration{200 * time.Millisecond, 500 * time.Millisecond, 600 * time.Millisecond, time.Second} {
		t.Run(takes.String(), func(t *testing.T) {
			runDiskTest(t, func(c *cluster, disks map[levels.NodeID]*testDisk) {
				for _, d := range disks {
					d.syncTime.Store(int64(takes))
				}
				c.machines().cut("n1")
				begin := time.Now()
				c.waitRole("n2", levels.RoleMaster)
				if took := time.Since(begin); took > testLease*11/10+2*takes {
					c.t.Errorf("the takeover took %v, want a lease and two syncs", took)
				}
				for range 300 {
					if time.Sleep(300 * time.Millisecond); len(c.servingNodes()) != 1 {
						c.t.Fatalf("%v after the power cut no master serves", time.Since(begin))
					}
				}
				if term := c.waitRole("n2", levels.RoleMaster).Term; term != 2 {
					c.t.Errorf("term %d, want 2", term)
				}
			})
		})
	}
}

// TestVoterThatCannotSaveIsReported breaks the disk of the vice, then that of the master, which hands over.
func TestVoterThatCannotSaveIsReported(t *testing.T) {
	for cause, fault := range map[string]func(*testDisk) *atomic.Bool{
		"read-only file system": func(d *testDisk) *atomic.Bool { return &d.isReadOnly },
		"does not return":       func(d *testDisk) *atomic.Bool { return &d.isFrozen },
	} {
		runDiskTest(t, func(c *cluster, disks map[levels.NodeID]*testDisk) {
			fault(disks["n2"]).Store(true)
			c.requireDiskProblem("n2", levels.ProblemCannotVote, cause)
			c.waitRole("n3", levels.RoleVice)
			request := machine.OperationRequested{Kind: levels.OperationSwitchover, To: "n2", By: "test"}
			if _, _, err := c.nodes["n1"].agent.Operation(c.t.Context(), request); err == nil || !strings.Contains(err.Error(), cause) {
				c.t.Errorf("switchover to n2 = %v, want it refused: %s", err, cause)
			}
			c.requireSingleMaster(5 * testLease)
			fault(disks["n2"]).Store(false)
			c.waitNoDiagnosis()
			if term := c.waitRole("n1", levels.RoleMaster).Term; term != 1 {
				c.t.Errorf("term %d, want 1", term)
			}

			fault(disks["n1"]).Store(true)
			c.requireDiskProblem("n1", levels.ProblemCannotVote, cause)
			c.waitRole("n3", levels.RoleMaster)
			c.requireSingleMaster(5 * testLease)
			fault(disks["n1"]).Store(false)
			c.waitNoDiagnosis()
		})
	}
}

// TestAgentOutOfFilesRestarts ends the master's agent, whose successor has the same role. After any other error of the disk it continues,
// as in TestVoterThatCannotSaveIsReported.
func TestAgentOutOfFilesRestarts(t *testing.T) {
	runDiskTest(t, func(c *cluster, disks map[levels.NodeID]*testDisk) {
		disks["n1"].isOutOfFiles.Store(true)
		select {
		case err := <-c.lives["n1"].result:
			if err != nil {
				c.t.Fatal(err)
			}
		case <-time.After(2 * disk.ProbeInterval):
			c.t.Fatal("the agent has not ended")
		}
		disks["n1"].isOutOfFiles.Store(false)
		c.lives["n1"] = c.nodes["n1"].startAgent()
		c.requireSingleMaster(5 * testLease)
		if term := c.waitRole("n1", levels.RoleMaster).Term; term != 1 {
			c.t.Errorf("term %d, want 1", term)
		}
	})
}

// TestNoMasterNamesTheDisk loses the master while another voter cannot save. The election succeeds when the disk works again.
func TestNoMasterNamesTheDisk(t *testing.T) {
	runDiskTest(t, func(c *cluster, disks map[levels.NodeID]*testDisk) {
		disks["n3"].isReadOnly.Store(true)
		c.machines().cut("n1")
		time.Sleep(5 * testLease)
		for range 100 {
			time.Sleep(300 * time.Millisecond)
			for _, id := range []levels.NodeID{"n2", "n3"} {
				text := strings.Join(levels.ProblemTexts(c.nodes[id].agent.Status().Diagnosis), "\n")
				if strings.Contains(text, "UDP") || !strings.Contains(text, "cannot save a vote") {
					c.t.Fatalf("%s reports:\n%s", id, text)
				}
			}
		}
		disks["n3"].isReadOnly.Store(false)
		c.nodes["n2"].waitStatus("a master", func(s *levels.Status) bool { return s.MasterReady })
	})
}

// TestSlowDiskIsReported also checks that an idle node probes once a minute, and that a switchover to a slow node is allowed.
func TestSlowDiskIsReported(t *testing.T) {
	runDiskTest(t, func(c *cluster, disks map[levels.NodeID]*testDisk) {
		before := disks["n2"].probes.Load()
		if time.Sleep(3 * disk.ProbeInterval); disks["n2"].probes.Load() != before+3 {
			c.t.Errorf("%d probes in three minutes", disks["n2"].probes.Load()-before)
		}
		disks["n2"].syncTime.Store(int64(700 * time.Millisecond))
		c.requireDiskProblem("n2", levels.ProblemDiskSlow, "needs 700ms to save a vote, the limit is 600ms")
		request := machine.OperationRequested{Kind: levels.OperationSwitchover, To: "n2", By: "test"}
		if _, _, err := c.nodes["n1"].agent.Operation(c.t.Context(), request); err != nil {
			c.t.Fatal(err)
		}
		c.nodes["n1"].waitStatus("another master", func(s *levels.Status) bool { return s.Term > 1 && s.MasterReady })
		disks["n2"].syncTime.Store(0)
		c.waitNoDiagnosis()
	})
}

// flip changes one bit in the middle of a file.
func flip(t *testing.T, path string) {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil || len(text) == 0 {
		t.Fatalf("%s: %d bytes, %v", path, len(text), err)
	}
	text[len(text)/2] ^= 4
	if err := os.WriteFile(path, text, 0o600); err != nil {
		t.Fatal(err)
	}
}

// record returns one record of a state file.
func record(body string) []byte {
	return fmt.Appendf(nil, "%08x %d %s\n", crc32.Checksum([]byte(body), crc32.MakeTable(crc32.Castagnoli)), len(body), body)
}

// FuzzReplay replays invalid events after a valid snapshot. The result must be an error and no panic.
func FuzzReplay(f *testing.F) {
	m := machine.New(machine.Options{Config: machine.DefaultConfig("n1"), FirstTag: 7, FirstRun: 1, Qualified: true}).Save()
	f.Add(`{"serial":1,"now":3,"kind":"CancellationSubscribed","event":{"Client":":1.5"}}`)
	f.Fuzz(func(t *testing.T, body string) {
		dir := t.TempDir()
		saved := store.New(store.Options{RunDir: dir, StateDir: dir})
		defer func() { _ = saved.Close() }()
		if err := saved.Snapshot(&store.BootState{Machine: &m}); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, "events.log"), record(body), 0o600); err != nil {
			t.Fatal(err)
		}
		boot, err := saved.LoadBoot()
		if err != nil {
			return
		}
		l := New(Options{Ports: Ports{Clock: func() levels.Instant { return 0 }, Store: saved}}).loop
		if _, err := l.Disk.Replay(boot, machine.DefaultConfig("n1")); err != nil {
			t.Log(err) // restoreMachine then starts with a new machine
		}
	})
}

// rewrite replaces a file by one valid record.
func rewrite(t *testing.T, path, body string) {
	t.Helper()
	if err := os.WriteFile(path, record(body), 0o600); err != nil {
		t.Fatal(err)
	}
}
