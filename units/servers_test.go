package units

import (
	"fmt"
	"maps"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/internal/decide/listening"
	"github.com/cssc-ha/cssc/internal/linux/process"
	"github.com/cssc-ha/cssc/internal/linux/sockets"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// formerServer has listened for the first minute of the boot, and has no process left. successor then has its port, if it has a group.
func formerServer(t *testing.T, successor sockets.Socket) *server {
	t.Helper()
	s, address := &server{group: process.Group{7: t.TempDir()}}, netip.MustParseAddrPort("127.0.0.1:0")
	for now := time.Second; now < 2*time.Minute; now += time.Second {
		switch {
		case now < time.Minute:
			s.look(now, []sockets.Socket{{Address: address, Group: 7, User: 33}})
		case successor.Group != 0:
			successor.Address = address
			s.look(now, []sockets.Socket{successor})
		default:
			s.look(now, nil)
		}
	}

	return s
}

func TestActiveUnitWithoutItsDaemon(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name      string
		state     state
		successor sockets.Socket
		hasFailed bool
	}{
		{name: "crashed", state: state{activeState: "active"}, hasFailed: true},
		{name: "reloading", state: state{activeState: "reloading"}},
		{name: "restarted", state: state{activeState: "active", activeEnter: 70e6}},
		{name: "started by hand", state: state{activeState: "active"}, successor: sockets.Socket{Group: 8, User: 33}},
		{name: "started by root", state: state{activeState: "active"}, successor: sockets.Socket{Group: 8}},
		{name: "another user has it", state: state{activeState: "active"}, successor: sockets.Socket{Group: 8, User: 1000}, hasFailed: true},
	} {
		f := newFake(t)
		f.target("cssc-init-0.target", map[string]*fakeUnit{"a.service": {state: c.state}})
		d := newDriver(t, f)
		d.servers.mu.Lock()
		d.servers.all["a.service"] = formerServer(t, c.successor)
		d.servers.mu.Unlock()
		ended, err := d.Ended(limited(t), []string{"a.service"})
		if err != nil || (len(ended) > 0) != c.hasFailed || c.hasFailed && ended[0].Outcome != levels.OutcomeFailed {
			t.Errorf("%s: got %+v, %v", c.name, ended, err)
		}
		if _, err = d.Start(limited(t), machine.StartUnits{Target: level(0)}, nil); err != nil {
			t.Fatal(err)
		}
		if restarts := f.count("EnqueueUnitJob a.service try-restart"); (restarts > 0) != c.hasFailed {
			t.Errorf("%s: %d restarts", c.name, restarts)
		}
	}
}

func TestServerIsNoFinishedScript(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	f.target("cssc-init-0.target", map[string]*fakeUnit{"server.service": {}, "script.service": {}})
	d := newDriver(t, f)
	d.servers.mu.Lock()
	d.servers.all["server.service"] = formerServer(t, sockets.Socket{})
	d.servers.mu.Unlock()
	s, err := d.link.session(limited(t))
	if err != nil {
		t.Fatal(err)
	}
	ended := []levels.Member{{Unit: "server.service", ScriptTime: time.Minute}, {Unit: "script.service", ScriptTime: time.Minute}}
	ended, err = d.withDeadServers(limited(t), s, ended, []string{"server.service", "script.service"}, nil)
	if err != nil || len(ended) != 2 || ended[0].ScriptTime != 0 || ended[1].ScriptTime == 0 {
		t.Errorf("got %+v, %v", ended, err)
	}
}

func TestKnownPortHoldsForTheSameCommands(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	start := func(script, settings string, more ...string) string {
		writeBelow(t, folder, "start", "#!/bin/sh\n"+script)
		writeBelow(t, folder, "settings", settings)

		return commandDigest([][]any{{"/bin/sh", append([]string{"sh", "-c", fmt.Sprintf("%s/start -c %[1]s/settings", folder)}, more...)}})
	}
	known := serviceunit.Servers{"a.service": {{Port: 1, Commands: start("daemon &", "good")}, {Port: 1, Commands: "of another node"}}}
	for _, c := range []struct {
		name      string
		server    server
		hasFailed bool
	}{
		{"unchanged", server{startedAt: 5, commands: start("daemon &", "good")}, true},
		{"other settings", server{startedAt: 5, commands: start("daemon &", "mistake")}, true},
		{"another script", server{startedAt: 5, commands: start("job", "good")}, false},
		{"another argument", server{startedAt: 5, commands: start("daemon &", "good", "--once")}, false},
		{"not read since the start", server{startedAt: 4, commands: start("daemon &", "good")}, false},
	} {
		w := serverWatch{all: map[string]*server{"a.service": &c.server}, known: known}
		if ended := w.judge(nil, "a.service", "a.service", &state{activeState: "active", activeEnter: 5}, true); (len(ended) > 0) != c.hasFailed {
			t.Errorf("%s: got %+v", c.name, ended)
		}
	}
}

func TestServerOfAnEarlierAgentKeepsItsEntry(t *testing.T) {
	t.Parallel()
	s := &server{startedAt: 5, commands: "edited", processes: listening.Processes{All: []int{2}}, addresses: make([]netip.AddrPort, 1)}
	s.Listens(time.Second, s.processes)
	s.Listens(time.Minute, s.processes)
	d, known := &Driver{servers: serverWatch{all: map[string]*server{"a.service": s}}}, serviceunit.Servers{"a.service": {{Port: 1}}}
	if own := d.ShareServers(known); len(own) != 1 {
		t.Errorf("a start that this agent has seen: got %v", own)
	}
	d.servers.createdAt = 6
	if replaced, added := d.ShareServers(known), d.ShareServers(nil); len(replaced) != 0 || len(added) != 1 {
		t.Errorf("an earlier start: got %v with an entry, and %v without", replaced, added)
	}
}

func TestServerIsKnownAgainAfterAQuickRestart(t *testing.T) {
	t.Parallel()
	s, changes := &server{group: process.Group{7: t.TempDir()}}, 0
	for second := 1; second < 120; second++ {
		if second == 60 {
			s.startedAt = 60e6
		}
		if s.look(time.Duration(second)*time.Second, []sockets.Socket{{Group: 7}}) {
			changes++
		}
	}
	if changes != 2 {
		t.Errorf("%d looks have reported a change, want one for each start", changes)
	}
}

// TestLookReadsOnlyNewProcessesAndOrphans has numbers that no process can have, so a reading gives the parent 0.
func TestLookReadsOnlyNewProcessesAndOrphans(t *testing.T) {
	t.Parallel()
	const daemon, worker, child = 5_000_001, 5_000_002, 5_000_003
	folder := t.TempDir()
	s := &server{group: process.Group{7: folder}, parents: map[int]int{daemon: 1, worker: daemon}}
	for _, want := range []map[int]int{{daemon: 1, worker: daemon, child: 0}, {worker: 0}} {
		if err := os.WriteFile(folder+"/cgroup.procs", []byte(strings.Trim(fmt.Sprint(slices.Collect(maps.Keys(want))), "[]")), 0o600); err != nil {
			t.Fatal(err)
		}
		if !s.readProcesses() || !maps.Equal(s.parents, want) || slices.Contains(s.processes.Daemons, daemon) != (want[daemon] == 1) {
			t.Errorf("got %v and %+v, want %v", s.parents, s.processes, want)
		}
	}
}
