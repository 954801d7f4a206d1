package agent

import (
	"errors"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/internal/witness"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// TestFullQueueReturnsBusy checks that a full inbox refuses requests at once and loses no observation.
func TestFullQueueReturnsBusy(t *testing.T) {
	runTest(t, func(w *testEnv) {
		t := w.t
		a := New(Options{Ports: Ports{Store: w.newStore(), Units: (*fakeUnits)(w)}})
		for range core.InboxSize {
			a.loop.Inbox <- core.Request{Event: machine.Ticked{}}
		}
		if err := a.Sync(t.Context()); !errors.Is(err, levels.ErrBusy) {
			t.Errorf("Sync with a full inbox = %v, want ErrBusy", err)
		}
		told := make(chan struct{})
		go func() {
			a.ClientVanished(":1.5")
			close(told)
		}()
		synctest.Wait()
		select {
		case <-told:
			t.Error("an observation was dropped by a full inbox")
		default:
		}
		<-a.loop.Inbox
		<-told
	})
}

// TestWatchdogStopsWhenTheLoopHangs checks that the watchdog gets no pings while the store hangs.
func TestWatchdogStopsWhenTheLoopHangs(t *testing.T) {
	runTest(t, func(w *testEnv) {
		t := w.t
		r := w.startAgent()
		w.waitUp()
		time.Sleep(time.Minute)
		synctest.Wait()
		pings := func() int {
			w.mu.Lock()
			defer w.mu.Unlock()
			count := 0
			for _, state := range w.notified {
				if state == "WATCHDOG=1" {
					count++
				}
			}

			return count
		}
		if n := pings(); n < 15 || n > 40 {
			t.Errorf("%d pings in a minute with an interval of 9s, want one every 3s", n)
		}
		hang := make(chan struct{})
		w.mu.Lock()
		w.hang = hang
		before := len(w.notified)
		w.mu.Unlock()
		r.agent.ClientVanished(":1.9")
		w.announced <- levels.ModeReboot // something to publish
		time.Sleep(time.Minute)
		w.mu.Lock()
		after := len(w.notified)
		w.mu.Unlock()
		if after > before+2 {
			t.Errorf("%d notifications while the loop hung, want none", after-before)
		}
		close(hang)
		r.end()
	})
}

// TestPanicStopsAgentAndKeepsState checks that a panic ends the agent with its state in the journal, and that the next
// process continues.
func TestPanicStopsAgentAndKeepsState(t *testing.T) {
	runTest(t, func(w *testEnv) {
		r := w.startAgent()
		w.waitUp()
		w.set(func() { w.panics = true })
		r.agent.ClientVanished(":1.9")
		if err := <-r.result; err == nil || !strings.Contains(err.Error(), "internal error: told to") {
			w.t.Errorf("Run = %v, want the panic as an error", err)
		}
		logged := strings.Join(w.journal, "\n")
		if !strings.Contains(logged, journal.InternalError.ID) || !strings.Contains(logged, "up") {
			w.t.Errorf("journal lacks the state:\n%s", logged)
		}
		w.set(func() { w.panics = false })
		r = w.startAgent()
		w.waitUp()
		r.end()
	})
}

// TestUnreadableBusClients checks that clients must register again if the agent cannot find out whether they are
// connected.
func TestUnreadableBusClients(t *testing.T) {
	runTest(t, func(w *testEnv) {
		r := w.startAgent()
		w.register(":1.5", &component{name: "naming"}, "shut:1")
		w.waitUp()
		r.end()
		w.set(func() { w.deafBus = true })
		r = w.startAgent()
		w.waitStatus("nobody registered", func(s *levels.Status) bool { return len(s.Registrations) == 0 && s.State == levels.StateUp })
		w.register(":1.6", &component{name: "naming"}, "shut:1")
		r.end()
	})
}

// TestUnreadableSystemdDelaysStart checks that init waits until systemd responds, while requests are accepted.
func TestUnreadableSystemdDelaysStart(t *testing.T) {
	runTest(t, func(w *testEnv) {
		w.addMember("init-1", "a.service")
		w.set(func() { w.deafUnits = true })
		r := w.startAgent()
		w.register(":1.5", &component{name: "naming"}, "shut:1")
		status := w.waitStatus("the problem", func(s *levels.Status) bool { return len(s.Problems) == 1 })
		time.Sleep(time.Minute)
		if !strings.Contains(status.Problems[0], "systemd cannot be asked") || w.serviceLog() != "" {
			w.t.Errorf("problems %q, saw %q; want the reason and nothing begun", status.Problems, w.serviceLog())
		}
		if err := r.agent.Sync(w.t.Context()); !errors.Is(err, levels.ErrTryAgain) {
			w.t.Errorf("Sync = %v, want ErrTryAgain", err)
		}
		w.set(func() { w.deafUnits = false })
		w.waitUp()
		r.end()
	})
}

// Goal: an idle cluster allocates little memory, whatever the speed of the machine.
// Method: the allocations of the process in ten minutes of three agents in virtual time, with 12,000 renewals and their
// answers. It is not parallel, so no other test allocates meanwhile.
func TestAllocationsAtRest(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		time.Sleep(time.Minute)
		const seconds, limit = 600, 125
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		time.Sleep(seconds * time.Second)
		runtime.ReadMemStats(&after)
		each := (after.Mallocs - before.Mallocs) / seconds / 3
		t.Logf("%d allocations a second and node", each)
		if each > limit {
			t.Errorf("%d allocations a second and node, want at most %d", each, limit)
		}
	})
}

// refusedLink is the link to a witness whose machine refuses connections.
type refusedLink chan witness.Event

func (refusedLink) Configure(witness.Target)       {}
func (refusedLink) Keys() *witness.Keys            { return nil }
func (refusedLink) AllowRekey(bool)                {}
func (refusedLink) Send(witness.Frame)             {}
func (l refusedLink) Events() <-chan witness.Event { return l }

// Goal: events that do not step the election do not put off its next step.
// Method: the link of the master reports a failure much more often than the lease is renewed.
func TestIdleEventsDoNotDelayRenewals(t *testing.T) {
	var link refusedLink
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		ticker := time.NewTicker(testLease / 100)
		defer ticker.Stop()
		for range 1000 {
			<-ticker.C
			link <- witness.Event{Contact: witness.ContactUnreachable}
		}
		if status := c.waitRole("n1", levels.RoleMaster); status.Term != 1 {
			c.t.Errorf("term %d, want the first", status.Term)
		}
	}, func(c *cluster) {
		link = make(refusedLink)
		c.nodes["n1"].witness = link
	})
}
