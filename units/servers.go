package units

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/decide/listening"
	"github.com/cssc-ha/cssc/internal/linux/process"
	"github.com/cssc-ha/cssc/internal/linux/sockets"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
	"github.com/cssc-ha/cssc/levels"
)

// serverWatch follows the listening sockets of the services that Ended was asked for. It is safe for concurrent use.
type serverWatch struct {
	mu sync.Mutex
	// all keeps a service that Ended is no longer asked for, as during a run, which must not hide a crash.
	all map[string]*server
	// outdated are those whose control group may have changed.
	outdated []string
	// crashed and unanswered are from the last call of Ended.
	crashed    []string
	unanswered []serviceunit.Unanswered
}

type server struct {
	listening.Server

	group process.Group
	// hasMain means that systemd watches a main process, which answers for the others.
	hasMain   bool
	processes listening.Processes
	// addresses are those of the last look at which it had any.
	addresses []netip.AddrPort
	queues    map[uint16]listening.Queue
	// stalled is a port at which it accepts nobody, or 0.
	stalled uint16
}

// watchServers runs until ctx ends.
func (d *Driver) watchServers(ctx context.Context) {
	for async.Sleep(ctx, listening.Interval) {
		if d.keeps(levels.CompatIgnoreListeners) {
			continue
		}
		if d.findGroups(ctx); d.servers.look(monotonicNow().since(0)) {
			d.notifyChanged()
		}
	}
}

func (d *Driver) findGroups(ctx context.Context) {
	w := &d.servers
	w.mu.Lock()
	units := w.outdated
	w.outdated = nil
	w.mu.Unlock()
	for _, unit := range units {
		s, err := d.link.session(ctx)
		if err != nil {
			return
		}
		found, err := s.unitProperties(ctx, unit, "Service.ControlGroup", "Service.MainPID")
		if err != nil {
			continue // the next call of Ended tries again
		}
		var group process.Group
		if path := value[string](found, "ControlGroup"); path != "" {
			group = process.FindGroup("/sys/fs/cgroup" + path)
		}
		w.mu.Lock()
		if w.all[unit] == nil {
			w.all[unit] = &server{}
		}
		w.all[unit].group, w.all[unit].hasMain = group, value[uint32](found, "MainPID") != 0
		w.mu.Unlock()
	}
}

// look reports whether Ended may have another result. It reads the processes first, so that they include the owner of each socket.
func (w *serverWatch) look(now time.Duration) (hasChanged bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	known := lists.Filter(slices.Collect(maps.Values(w.all)), func(s *server) bool { return s.hasMain || s.readProcesses() })
	if len(known) == 0 {
		return false
	}
	all, err := sockets.Listening()
	for i := 0; i < len(known) && err == nil; i++ {
		s := known[i]
		end, stalled := s.End(0, 0), s.stalled
		s.look(now, all)
		hasChanged = hasChanged || end != s.End(0, 0) || stalled != s.stalled
	}

	return hasChanged
}

func (s *server) readProcesses() (isKnown bool) {
	pids, err := s.group.Processes()
	if err == nil && !slices.Equal(pids, s.processes.All) {
		s.processes = listening.Processes{All: pids, Daemons: lists.Filter(pids, process.IsDaemon)}
	}

	return err == nil
}

func (s *server) look(now time.Duration, all []sockets.Socket) {
	own := lists.Filter(all, func(socket sockets.Socket) bool { return s.group[socket.Group] != "" })
	s.lookAtQueues(own)
	switch {
	case len(own) > 0:
		if s.hasMain {
			s.processes = listening.Processes{}
		}
		s.addresses = lists.Map(own, func(socket sockets.Socket) netip.AddrPort { return socket.Address })
		s.Listens(now, s.processes)
	case slices.ContainsFunc(all, func(socket sockets.Socket) bool { return slices.Contains(s.addresses, socket.Address) }):
		s.Server, s.addresses = listening.Server{}, nil // somebody has started the daemon outside its unit
	case len(s.addresses) > 0 && s.readProcesses():
		s.Closed(s.processes)
	}
}

func (s *server) lookAtQueues(own []sockets.Socket) {
	lengths, before := map[uint16]int{}, s.queues
	for _, socket := range own {
		if socket.Queued > 0 {
			lengths[socket.Address.Port()] += int(socket.Queued)
		}
	}
	s.queues, s.stalled = map[uint16]listening.Queue{}, 0
	for port, length := range lengths {
		queue, hasWaited := before[port]
		backlog := listening.Backlog{Length: length}
		if hasWaited { // a busy server often has a queue for a moment, and many connections to go through
			backlog.Waiting, _ = sockets.Waiting(port)
			backlog.CPUTime = s.group.CPUTime()
		}
		queue.Observe(backlog)
		if s.queues[port] = queue; queue.IsStalled() {
			s.stalled = max(s.stalled, port)
		}
	}
}

// withDeadServers adds the members whose unit is active although its daemon has died. It also knows that a server is no finished script.
func (d *Driver) withDeadServers(ctx context.Context, s *session, ended []levels.Member, members []string, subunits subunitMap,
) ([]levels.Member, error) {
	w, units := &d.servers, slices.Concat(members, allUnits(subunits))
	units = lists.Filter(units, func(unit string) bool {
		return unitType(unit) == "service" && mayHaveSubunits(unit) && !d.keeps(levels.CompatIgnoreListeners)
	})
	isScript := func(unit string) bool {
		return slices.ContainsFunc(ended, func(m levels.Member) bool { return m.Unit == unit && m.ScriptTime > 0 })
	}
	w.mu.Lock()
	w.outdated = units
	suspects := lists.Filter(units, func(unit string) bool {
		found := w.all[unit]

		return found != nil && (found.End(0, 0) != listening.None || found.stalled != 0 || found.HasServed(0) && isScript(unit))
	})
	w.mu.Unlock()
	states, err := s.readAll(ctx, suspects)
	if err != nil {
		return nil, fmt.Errorf("read members: %w", err)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.crashed, w.unanswered = nil, nil
	for _, unit := range suspects {
		member, _ := lists.Find(members, func(member string) bool { return member == unit || slices.Contains(subunits[member], unit) })
		st, found := states[unit], w.all[unit]
		i := slices.IndexFunc(ended, func(m levels.Member) bool { return m.Unit == member })
		switch end := found.End(st.activeEnter.since(0), st.changedAt.since(0)); {
		case i >= 0 && member == unit && found.HasServed(st.activeEnter.since(0)):
			ended[i].ScriptTime = 0
		case i >= 0, st.activeState != "active", st.job != 0:
		case end == listening.Crashed:
			reason := fmt.Sprintf("the process that listened on port %d has ended, but %s stays active", found.addresses[0].Port(), unit)
			ended = append(ended, levels.Member{Unit: member, Outcome: levels.OutcomeFailed, Reason: reason})
			w.crashed = append(w.crashed, member)
		case end == listening.Unsure:
			w.unanswered = append(w.unanswered, serviceunit.Unanswered{Unit: member, Port: found.addresses[0].Port(), IsClosed: true})
		case found.stalled != 0:
			w.unanswered = append(w.unanswered, serviceunit.Unanswered{Unit: member, Port: found.stalled})
		}
	}

	return ended, nil
}

// Unanswered returns the units of the last call of Ended that leave their clients without an answer, although they may not have failed.
func (d *Driver) Unanswered() []serviceunit.Unanswered {
	d.servers.mu.Lock()
	defer d.servers.mu.Unlock()

	return d.servers.unanswered
}

// deadServers returns the members that need a restart, because systemd would ignore a start.
func (d *Driver) deadServers() []string {
	d.servers.mu.Lock()
	defer d.servers.mu.Unlock()

	return d.servers.crashed
}
