package agent

import (
	"errors"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/resync"
	"github.com/cssc-ha/cssc/levels"
)

// TestReload checks that an invalid configuration changes nothing, that a valid one is loaded, and that changed files
// are reported. The unit of an address that the file does not have any more is stopped, that of an address on another interface is
// started again, and what it reports is a problem.
func TestReload(t *testing.T) {
	runTest(t, func(w *testEnv) {
		t := w.t
		address := config.Address{IP: netip.MustParsePrefix("192.0.2.100/24"), Target: levels.PlainTarget("master")}
		moving := config.Address{IP: netip.MustParsePrefix("192.0.2.101/24"), Target: address.Target}
		w.config.Addresses, w.members[address.Target] = []config.Address{address, moving}, []string{address.Unit(), moving.Unit()}
		r := w.startAgent()
		w.waitUp()
		w.mu.Lock()
		w.badFile, w.digest = errors.New("cssc.toml:1:1: unknown key"), "d2"
		w.mu.Unlock()
		w.waitStatus("need reload", func(s *levels.Status) bool { return s.NeedReload })
		if err := r.agent.Reload(t.Context()); !errors.Is(err, levels.ErrInvalid) || !strings.Contains(err.Error(), "cssc.toml:1:1") {
			t.Errorf("Reload of a bad file = %v, want ErrInvalid and its text", err)
		}
		w.mu.Lock()
		w.badFile = nil
		w.config.Digest, w.config.Hash, w.config.Addresses = "d2", "h2", []config.Address{{IP: moving.IP, Interface: "eth1", Target: moving.Target}}
		if _, up := w.active[address.Unit()]; !up {
			t.Error("the address was not added")
		}
		w.members[address.Target] = []string{moving.Unit()}
		w.statusTexts = map[string]string{moving.Unit(): "another machine uses it"}
		w.config.Levels.Sequences[levels.Init].LevelRange.Top = 7
		w.mu.Unlock()
		if err := r.agent.Reload(t.Context()); err != nil {
			t.Fatal(err)
		}
		w.waitStatus("reloaded", func(s *levels.Status) bool { return !s.NeedReload && s.ConfigHash == "h2" })
		if top, err := r.agent.ConfigValue("levels.init"); err != nil || top != int32(7) {
			t.Errorf("ConfigValue(levels.init) = %v, %v; want 7", top, err)
		}
		if _, up := w.active[address.Unit()]; up {
			t.Error("the removed address is still there")
		}
		if w.starts[moving.Unit()] != 2 {
			t.Errorf("the address on another interface was started %d times, want twice", w.starts[moving.Unit()])
		}
		w.waitStatus("the address reports a problem", func(s *levels.Status) bool {
			return slices.Contains(s.Problems, moving.Unit()+" reports: another machine uses it")
		})
		if w.reloads != 1 {
			t.Errorf("systemd was reloaded %d times, want once", w.reloads)
		}
		if _, err := r.agent.ConfigValue("levels.lunch"); !errors.Is(err, levels.ErrInvalid) {
			t.Errorf("ConfigValue of an unknown key = %v, want ErrInvalid", err)
		}
		r.end()
	})
}

// TestNewestFileStaysInForce checks that a slow reload does not bring back the configuration that a later one has replaced.
func TestNewestFileStaysInForce(t *testing.T) {
	runTest(t, func(w *testEnv) {
		t := w.t
		r := w.startAgent()
		w.waitUp()
		w.mu.Lock()
		w.reloadTime = 2 * time.Second
		w.mu.Unlock()
		first := make(chan error, 1)
		go func() { first <- r.agent.Reload(t.Context()) }()
		time.Sleep(time.Second)
		w.mu.Lock()
		w.config.Hash, w.reloadTime = "newer", 0
		w.mu.Unlock()
		if err := errors.Join(r.agent.Reload(t.Context()), <-first); err != nil {
			t.Fatal(err)
		}
		r.agent.WaitPublished(t.Context())
		if got := r.agent.Status().ConfigHash; got != "newer" {
			t.Errorf("configuration in force: got %q, want the newer one", got)
		}
		r.end()
	})
}

// TestRemovedResourcesStopInReverse also checks that a resource stays while the one above it does not stop.
func TestRemovedResourcesStopInReverse(t *testing.T) {
	runTest(t, func(w *testEnv) {
		target := levels.RoleTarget(levels.RoleMaster, 0)
		disk, mount := config.Resource{Name: "disk", Target: target}, config.Resource{Name: "mount", Target: target}
		w.config.Resources, w.members[target] = []config.Resource{disk, mount}, []string{disk.Unit(), mount.Unit()}
		r := w.startAgent()
		w.waitUp()
		w.set(func() { w.config.Resources, w.busy[mount.Unit()], w.log = nil, true, nil })
		if err := r.agent.Reload(w.t.Context()); err == nil || !strings.Contains(err.Error(), mount.Unit()) {
			w.t.Errorf("Reload = %v, want an error that names the busy resource", err)
		}
		w.set(func() { clear(w.busy) })
		err := r.agent.Reload(w.t.Context())
		r.end()
		if want := []string{"stop " + mount.Unit(), "stop " + disk.Unit()}; err != nil || !slices.Equal(w.log, want) {
			w.t.Errorf("Reload = %v, and the units saw %q; want %q", err, w.log, want)
		}
	})
}

// TestAgentStopsDuringAReload stops the agent while one of its own tasks waits for a removed resource.
func TestAgentStopsDuringAReload(t *testing.T) {
	runTest(t, func(w *testEnv) {
		w.config.Resources = []config.Resource{{Name: "mount", Target: levels.RoleTarget(levels.RoleMaster, 0)}}
		r := w.startAgent()
		w.waitUp()
		r.end()
		w.config.Resources, w.stuck = nil, true
		r = w.startAgent()
		time.Sleep(time.Second)
		begin := time.Now()
		if r.end(); time.Since(begin) > time.Second {
			w.t.Errorf("the agent took %v to stop", time.Since(begin))
		}
	})
}

// TestReloadOutlastsItsCaller checks that a slow reload is completed after the caller has stopped waiting.
func TestReloadOutlastsItsCaller(t *testing.T) {
	runTest(t, func(w *testEnv) {
		r := w.startAgent()
		w.waitUp()
		w.set(func() { w.config.Hash, w.reloadTime = "newer", time.Minute })
		if err := r.agent.Reload(shortContext(w.t)); !errors.Is(err, levels.ErrTryAgain) {
			w.t.Errorf("Reload = %v, want ErrTryAgain", err)
		}
		w.waitStatus("the new configuration", func(s *levels.Status) bool { return s.ConfigHash == "newer" })
		r.end()
	})
}

// TestRemovalSurvivesACrash kills the agent, repeatedly, while it waits for the stop of a removed resource.
func TestRemovalSurvivesACrash(t *testing.T) {
	runTest(t, func(w *testEnv) {
		mount := config.Resource{Name: "mount", Target: levels.RoleTarget(levels.RoleMaster, 0)}
		w.config.Resources, w.members[mount.Target] = []config.Resource{mount}, []string{mount.Unit()}
		r := w.startAgent()
		w.waitUp()
		w.set(func() { w.config.Resources, w.stuck, w.log = nil, true, nil })
		if err := r.agent.Reload(shortContext(w.t)); !errors.Is(err, levels.ErrTryAgain) {
			w.t.Errorf("Reload = %v, want ErrTryAgain", err)
		}
		for _, isStuck := range []bool{true, false} {
			time.Sleep(time.Second)
			w.set(func() { w.dying = true })
			if err := <-r.result; err != nil {
				w.t.Errorf("Run = %v, want it killed", err)
			}
			r.stop()
			w.set(func() { w.dying, w.stuck = false, isStuck })
			r = w.startAgent()
		}
		time.Sleep(resync.ProblemInterval)
		r.end()
		if want := []string{"stop " + mount.Unit()}; !slices.Equal(w.log, want) {
			w.t.Errorf("the units saw %q, want %q", w.log, want)
		}
		if _, err := w.newStore().LoadPreviousConfig(); err == nil {
			w.t.Error("the finished change is still on record")
		}
	})
}

// TestMemberAddedWithARestartIsStarted lets systemd get a new member while no agent runs, as in a change of the keyring's path.
func TestMemberAddedWithARestartIsStarted(t *testing.T) {
	runTest(t, func(w *testEnv) {
		target := levels.RoleTarget(levels.RoleMaster, 0)
		w.members[target] = []string{"old.service"}
		r := w.startAgent()
		w.waitUp()
		r.end()
		w.members[target], w.log = []string{"new.service", "old.service"}, nil
		r = w.startAgent()
		time.Sleep(resync.ProblemInterval)
		r.end()
		if want := []string{"start new.service"}; !slices.Equal(w.log, want) {
			w.t.Errorf("the units saw %q, want %q", w.log, want)
		}
	})
}
