package units

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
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
	// known has each service without a main process that has been a server on any node.
	known serviceunit.Servers
	// createdAt is when the agent began.
	createdAt monotonic
	slices    sliceWatch
}

type server struct {
	listening.Server

	group process.Group
	// hasMain means that systemd watches a main process, which answers for the others.
	hasMain   bool
	processes listening.Processes
	// parents has that of each process, so that a look reads only the new ones.
	parents map[int]int
	// commands is the digest of what a unit without a main process has run for its start at startedAt.
	commands  string
	startedAt monotonic
	// isStarting means that a known server has not listened for long since its start, so that each look may change the result of Ended.
	isStarting bool
	// addresses and user are those of the last look at which it had a socket.
	addresses []netip.AddrPort
	user      uint32
	queues    map[uint16]listening.Queue
	// stalled is a port at which it accepts nobody, or 0.
	stalled uint16
}

// watchServers runs until ctx ends.
func (d *Driver) watchServers(ctx context.Context) {
	for async.Sleep(ctx, listening.Interval) {
		if hasStarted := d.findGroups(ctx); d.servers.look(monotonicNow().since(0)) || hasStarted || d.servers.slices.look() {
			d.notifyChanged()
		}
	}
}

// findGroups reports whether it has found a new start of a unit without a main process.
func (d *Driver) findGroups(ctx context.Context) (hasStarted bool) {
	w := &d.servers
	w.mu.Lock()
	units := w.outdated
	w.outdated = nil
	w.mu.Unlock()
	for _, unit := range units {
		s, err := d.link.session(ctx)
		if err != nil {
			break
		}
		group, hasMain, err := s.controlGroup(ctx, unit)
		if err != nil {
			continue // the next call of Ended tries again
		}
		w.mu.Lock()
		w.server(unit).group = group
		w.server(unit).hasMain = hasMain
		w.mu.Unlock()
		hasStarted = !hasMain && w.readCommands(ctx, s, unit) || hasStarted
	}

	return hasStarted
}

// readCommands reads them once for each start, because a later edit says nothing about the daemon that still runs.
func (w *serverWatch) readCommands(ctx context.Context, s *session, unit string) (hasStarted bool) {
	found, err := s.unitProperties(ctx, unit, "Unit.ActiveEnterTimestampMonotonic", "Service.ExecStart")
	startedAt := stamp(found, "ActiveEnterTimestampMonotonic")
	w.mu.Lock()
	hasStarted = err == nil && startedAt != w.server(unit).startedAt
	w.mu.Unlock()
	if hasStarted {
		commands := commandDigest(value[[][]any](found, "ExecStart")) // a file may be slow, so without the lock
		w.mu.Lock()
		w.server(unit).commands = commands
		w.server(unit).startedAt = startedAt
		w.mu.Unlock()
	}

	return hasStarted
}

// commandDigest covers the words of the commands, and the scripts that they name. Other programs differ between the releases of the nodes.
func commandDigest(commands [][]any) string {
	digest := sha256.New()
	for _, command := range commands {
		words, _ := command[1].([]string)
		scripts := lists.Map(anyPath.FindAllString(strings.Join(words, " "), -1), (&tree{}).scriptLines)
		digest.Write(fmt.Appendf(nil, "%q%q", words, scripts))
	}

	return hex.EncodeToString(digest.Sum(nil)[:8])
}

func (s *session) controlGroup(ctx context.Context, unit string) (group process.Group, hasMain bool, _ error) {
	found, err := s.unitProperties(ctx, unit, "Service.ControlGroup", "Service.MainPID")
	if name := value[string](found, "ControlGroup"); name != "" {
		group = process.FindGroup("/sys/fs/cgroup" + name)
	}

	return group, value[uint32](found, "MainPID") != 0, err
}

// server needs the lock.
func (w *serverWatch) server(unit string) *server {
	if w.all[unit] == nil {
		w.all[unit] = &server{}
	}

	return w.all[unit]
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
		hasChanged = known[i].look(now, all) || hasChanged
	}

	return hasChanged
}

// hasServed reports whether it has been a server since startedAt.
func (s *server) hasServed() bool { return s.HasServed(s.startedAt.since(0)) }

func (s *server) readProcesses() (isKnown bool) {
	pids, err := s.group.Processes()
	if err != nil || slices.Equal(pids, s.processes.All) {
		return err == nil
	}
	parents := make(map[int]int, len(pids))
	for _, pid := range pids {
		parent, isKnown := s.parents[pid]
		if _, hasParent := slices.BinarySearch(pids, parent); !isKnown || !hasParent && parent != 1 { // only an orphan gets another one
			parent = process.Parent(pid)
		}
		parents[pid] = parent
	}
	s.parents = parents
	s.processes = listening.Processes{All: pids, Daemons: lists.Filter(pids, func(pid int) bool { return parents[pid] == 1 })}

	return true
}

func (s *server) look(now time.Duration, all []sockets.Socket) (hasChanged bool) {
	end := s.End(0, 0)
	stalled := s.stalled
	hasServed := s.hasServed()
	own := lists.Filter(all, func(socket sockets.Socket) bool { return s.group[socket.Group] != "" })
	s.lookAtQueues(own)
	switch {
	case len(own) > 0:
		if s.hasMain {
			s.processes = listening.Processes{}
		}
		s.addresses = lists.Map(own, func(socket sockets.Socket) netip.AddrPort { return socket.Address })
		s.user = own[0].User
		s.Listens(now, s.processes)
	case slices.ContainsFunc(all, func(socket sockets.Socket) bool {
		return s.mayOwn(socket) && slices.Contains(s.addresses, socket.Address)
	}):
		s.Server = listening.Server{}
		s.addresses = nil // somebody has started the daemon outside its unit
	case len(s.addresses) > 0 && s.readProcesses():
		s.Closed(s.processes)
	}

	return end != s.End(0, 0) || stalled != s.stalled || !s.hasMain && (s.isStarting || hasServed != s.hasServed())
}

// mayOwn reports whether a socket outside the unit may be its daemon's. Any user can take a free port.
func (s *server) mayOwn(socket sockets.Socket) bool { return socket.User == s.user || socket.User == 0 }

func (s *server) lookAtQueues(own []sockets.Socket) {
	backlogs := map[uint16]listening.Backlog{}
	before := s.queues
	for _, socket := range own {
		if socket.Queued > 0 {
			backlog := backlogs[socket.Address.Port()]
			backlog.Length += int(socket.Queued)
			backlog.IsFull = backlog.IsFull || socket.Queued > socket.MaxQueued
			backlogs[socket.Address.Port()] = backlog
		}
	}
	s.queues = map[uint16]listening.Queue{}
	s.stalled = 0
	for port, backlog := range backlogs {
		queue, hasWaited := before[port]
		if hasWaited { // a busy server often has a queue for a moment, and many connections to go through
			backlog.Waiting, backlog.HasClient, _ = sockets.Waiting(port)
			backlog.CPUTime = s.group.CPUTime()
		}
		queue.Observe(backlog)
		s.queues[port] = queue
		if queue.IsStalled() {
			s.stalled = max(s.stalled, port)
		}
	}
}

// withDeadServers adds the members whose unit is active although its daemon has died. It also knows that a server is no finished script.
func (d *Driver) withDeadServers(ctx context.Context, s *session, ended []levels.Member, members []string, subunits subunitMap,
) ([]levels.Member, error) {
	w := &d.servers
	units := slices.Concat(members, allUnits(subunits))
	units = lists.Filter(units, func(unit string) bool {
		return isService(unit) && mayHaveSubunits(unit)
	})
	isScript := func(unit string) bool {
		return slices.ContainsFunc(ended, func(m levels.Member) bool { return m.Unit == unit && m.ScriptTime > 0 })
	}
	w.mu.Lock()
	w.outdated = units
	if len(w.all) > len(units)+foreignRecords { // each instance of a template has a new name
		maps.DeleteFunc(w.all, func(unit string, _ *server) bool { return !slices.Contains(units, unit) })
	}
	suspects := lists.Filter(units, func(unit string) bool {
		found := w.all[unit]

		return len(w.known[unit]) > 0 ||
			found != nil && (found.End(0, 0) != listening.None || found.stalled != 0 || found.HasServed(0) && isScript(unit))
	})
	known := w.known
	w.mu.Unlock()
	suspects = slices.DeleteFunc(suspects, func(unit string) bool { return s.hasFinished(ctx, unit) })
	// The states come second, so that they show a start or a stop that has come in between.
	empty := s.withoutProcesses(ctx, lists.Filter(suspects, func(unit string) bool { return len(known[unit]) > 0 }))
	states, err := s.readAll(ctx, suspects)
	if err != nil {
		return nil, fmt.Errorf("read members: %w", err)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.crashed = nil
	w.unanswered = nil
	for _, found := range w.all {
		found.isStarting = false
	}
	for _, unit := range suspects {
		member, _ := lists.Find(members, func(member string) bool { return member == unit || slices.Contains(subunits[member], unit) })
		ended = w.judge(ended, member, unit, states[unit], empty[unit] > states[unit].changedAt)
	}

	return ended, nil
}

// judge needs the lock. The unit is the member or one of its subunits.
func (w *serverWatch) judge(ended []levels.Member, member, unit string, st *state, isEmpty bool) []levels.Member {
	found := w.server(unit)
	age := monotonicNow().since(st.activeEnter)
	port := w.known.Port(unit, found.commands)
	isUnproven := port != 0 && found.startedAt == st.activeEnter && !found.hasServed()
	found.isStarting = isUnproven && age < maxScriptTime // later, it has probably been set up to need no port
	i := slices.IndexFunc(ended, isMemberNamed(member))
	switch end := found.End(st.activeEnter.since(0), st.changedAt.since(0)); {
	case i >= 0 && member == unit && found.HasServed(st.activeEnter.since(0)):
		ended[i].ScriptTime = 0
	case i >= 0, st.activeState != "active", st.job != 0:
	case end == listening.Crashed:
		reason := fmt.Sprintf("the process that listened on port %d has ended, but %s stays active", found.addresses[0].Port(), unit)
		ended = append(ended, levels.Member{Unit: member, Outcome: levels.OutcomeFailed, Reason: reason})
		w.crashed = append(w.crashed, member)
	case isUnproven && isEmpty && found.isClosed(port):
		reason := fmt.Sprintf("it has no process, and nothing listens on its port %d; if it needs none now, remove and add the service", port)
		ended = append(ended, levels.Member{Unit: member, Outcome: levels.OutcomeFailed, Reason: reason})
		w.crashed = append(w.crashed, member)
	case found.isStarting && found.IsLate(st.activeEnter.since(0), age) && found.isClosed(port):
		w.unanswered = append(w.unanswered, serviceunit.Unanswered{Unit: member, Port: port, IsStarting: true})
	case end == listening.Unsure:
		w.unanswered = append(w.unanswered, serviceunit.Unanswered{Unit: member, Port: found.addresses[0].Port(), IsClosed: true})
	case found.stalled != 0:
		w.unanswered = append(w.unanswered, serviceunit.Unanswered{Unit: member, Port: found.stalled})
	}

	return ended
}

// hasFinished reports whether the main process of a server has exited with status 0, and RemainAfterExit= keeps the unit active.
// Nothing tells the status of any other process. A main process that has ended before the unit could become a server was only a starter.
func (s *session) hasFinished(ctx context.Context, unit string) bool {
	found, _ := s.unitProperties(ctx, unit, "Unit.SubState", "Unit.ActiveEnterTimestampMonotonic", // without them, it has not
		"Service.ExecMainCode", "Service.ExecMainStatus", "Service.ExecMainExitTimestampMonotonic")
	runTime := stamp(found, "ExecMainExitTimestampMonotonic").since(stamp(found, "ActiveEnterTimestampMonotonic"))

	return value[string](found, "SubState") == "exited" && runTime >= listening.SteadyTime && hasExitedCleanly(found)
}

// withoutProcesses returns those of the units that have none, each with a time before that look.
func (s *session) withoutProcesses(ctx context.Context, units []string) map[string]monotonic {
	empty := map[string]monotonic{}
	for _, unit := range units {
		at := monotonicNow()
		group, hasMain, err := s.controlGroup(ctx, unit)
		if pids, readErr := group.Processes(); err == nil && readErr == nil && !hasMain && len(pids) == 0 {
			empty[unit] = at
		}
	}

	return empty
}

// isClosed is false if a daemon listens outside its unit, as in a container.
func (s *server) isClosed(port uint16) bool {
	all, err := sockets.Listening()

	return err == nil && !slices.ContainsFunc(all, func(one sockets.Socket) bool { return s.mayOwn(one) && one.Address.Port() == port })
}

// ShareServers takes the services that have been servers on any node, for Ended, and returns those of this node. It covers
// only services without a main process, because systemd cannot tell their failed start from a script that has done its work.
func (d *Driver) ShareServers(known serviceunit.Servers) map[string]serviceunit.Server {
	d.servers.mu.Lock()
	defer d.servers.mu.Unlock()
	d.servers.known = known
	own := map[string]serviceunit.Server{}
	for unit, s := range d.servers.all {
		mayBeEdited := s.startedAt < d.servers.createdAt && len(known[unit]) > 0 // since its start, before this agent could read it
		if !s.hasMain && !mayBeEdited && len(s.processes.All) > 0 && s.hasServed() {
			own[unit] = serviceunit.Server{Port: slices.Min(lists.Map(s.addresses, netip.AddrPort.Port)), Commands: s.commands}
		}
	}

	return own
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
