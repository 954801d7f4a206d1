package main

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc-drbd/mirror"
	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/internal/names"
	"github.com/cssc-ha/cssc/internal/replicated"
	"github.com/cssc-ha/cssc/internal/shell"
	"github.com/cssc-ha/cssc/levels"
)

const (
	waitInterval  = 100 * time.Millisecond
	idleInterval  = time.Second
	auditInterval = 30 * time.Second
	quitTimeout   = 10 * time.Second

	// masterPath exists while the units of the master may run.
	masterPath = names.RunDir + "/role/master"

	// lagStep rounds the lag up, because each change of a report is sent to all nodes.
	lagStep = 1 << 20

	// The peer relies on these parts of a report's state.
	primaryState, damagedSuffix = "primary", ", incomplete"
)

func serveCommand() *cobra.Command {
	return &cobra.Command{
		Use: "serve NAME", Short: "Manage the resource; only the package's unit calls this", Args: cobra.ExactArgs(1),
		RunE: func(command *cobra.Command, args []string) error { return serve(command.Context(), args[0]) },
	}
}

// supervisor connects the machine with the kernel and the agent.
type supervisor struct {
	config   config
	resource *resource
	agent    *replicated.Agent
	log      *slog.Logger
	machine  mirror.Machine
	start    time.Time
	// failure is the error of the last action, or "". logged is the last action in the log, which does not repeat it.
	failure    string
	logged     mirror.Action
	calledTerm uint64

	status atomic.Pointer[levels.Status]
	// call is the open invocation of promote, or nil.
	call   atomic.Pointer[dbusapi.Invocation]
	unsafe atomic.Pointer[string]
	report atomic.Pointer[replicated.Report]
	// isUnreadable means that drbdadm rejects its files, as after a change of the host name. The kernel's handlers then fail.
	isUnreadable atomic.Bool
	// wake and reported have room for one signal.
	wake, reported chan struct{}
}

func notify(channel chan<- struct{}) {
	select {
	case channel <- struct{}{}:
	default:
	}
}

func serve(ctx context.Context, name string) (err error) {
	s := &supervisor{log: replicated.NewLogger(), start: time.Now(), wake: make(chan struct{}, 1), reported: make(chan struct{}, 1)}
	if s.config, err = loadConfig(name); err != nil {
		return err
	}
	if err = errors.Join(removeFile(s.config.Name.permitPath()), os.MkdirAll(names.DRBDStateDir, directoryMode), loadModule(ctx)); err != nil {
		return err
	}
	if s.resource, err = loadResource(ctx, s.config.Name); err != nil {
		return err
	}
	if err = protect(s.config.Mount, true); err != nil {
		s.log.WarnContext(ctx, "programs can write to the mount point while the disk is not mounted", "error", err)
	}
	s.unsafe.Store(new(string))
	s.audit(ctx, s.resource)
	s.report.Store(&replicated.Report{})
	s.agent, err = replicated.Connect(ctx, s.log, replicated.Service{
		Component: s.config.Name.component(), Units: []string{s.config.Name.unit(), s.config.mountUnit()},
		OnStatus: func(status *levels.Status) { s.status.Store(status); notify(s.wake) },
		OnCall:   func(_ replicated.Call, invocation dbusapi.Invocation) { s.call.Store(&invocation); notify(s.wake) },
	})
	if err != nil {
		return err
	}
	defer s.agent.Close()
	if err = s.agent.RegisterPromote(ctx, 0); err != nil {
		return err
	}
	var workers sync.WaitGroup
	workers.Go(func() { s.agent.Watch(ctx) })
	workers.Go(func() { s.agent.Publish(ctx, func() replicated.Report { return *s.report.Load() }, s.reported) })
	workers.Go(func() { watchKernel(ctx, func() { notify(s.wake) }) })
	workers.Go(func() { s.keepAuditing(ctx) })
	_, _ = daemon.SdNotify(false, daemon.SdNotifyReady)
	s.loop(ctx)
	workers.Wait()
	s.agent.WithdrawReport(ctx, quitTimeout)

	return s.quit(context.WithoutCancel(ctx))
}

func (s *supervisor) loop(ctx context.Context) {
	for ctx.Err() == nil {
		_, _ = daemon.SdNotify(false, daemon.SdNotifyWatchdog)
		if pause := s.step(ctx); pause > 0 {
			select {
			case <-ctx.Done():
			case <-s.wake:
			case <-time.After(pause):
			}
		}
	}
}

// step performs at most one action, and returns the time until the next step.
func (s *supervisor) step(ctx context.Context) time.Duration {
	call := s.call.Load() // before the status, which is then at least as new
	if call != nil {
		s.calledTerm = uint64(call.Info.Term)
	}
	status := s.status.Load()
	if status == nil {
		return idleInterval // a primary must not take an unknown role for a lost one
	}
	if call != nil && call.Info.Term != status.Term { // the agent has closed it
		s.call.CompareAndSwap(call, nil)
		call = nil
	}
	facts, kernel, err := s.observe(status)
	if err != nil {
		s.fail(ctx, err)

		return idleInterval
	}
	action := s.machine.Next(time.Since(s.start), facts)
	problem := s.problem(&facts)
	s.publish(ctx, status, kernel, facts.IsDamaged(), problem)
	if isDone := facts.IsPrimary && facts.Disk == mirror.UpToDate && !facts.IsFrozen; call != nil && (isDone || s.machine.CannotPromote()) {
		s.call.CompareAndSwap(call, nil)
		s.agent.Done(ctx, *call, problem)
	}
	switch action { //nolint:exhaustive // all others are performed
	case mirror.Idle:
		return idleInterval
	case mirror.Wait:
		return waitInterval
	}
	if action != s.logged && action != mirror.Read {
		s.logged = action
		s.log.InfoContext(ctx, "decided", "action", action.String())
	}
	set, err := s.perform(ctx, action, levels.Term(facts.Term))
	s.fail(ctx, err)
	s.machine.Done(time.Since(s.start), action, mirror.Result{HasFailed: err != nil, Set: set})

	return 0
}

func (s *supervisor) fail(ctx context.Context, err error) {
	if err == nil {
		s.failure = ""
	} else if err.Error() != s.failure && ctx.Err() == nil {
		s.failure = err.Error()
		s.log.WarnContext(ctx, "an action has failed", "error", s.failure)
	}
}

func (s *supervisor) observe(status *levels.Status) (mirror.Facts, state, error) {
	facts := mirror.Facts{
		View: viewOf(status, &s.config), CalledTerm: s.calledTerm, IsMarked: s.config.Name.isMarked(), IsUnsafe: *s.unsafe.Load() != "",
		IsUnflushed: mayExist(s.config.Name.unflushedPath()),
	}
	kernel, err := readState(s.resource.minor)
	facts.Kernel, facts.IsDiskBusy, facts.DiskProgress = kernel.Kernel, kernel.isBusy, kernel.counters
	if err == nil && facts.IsPrimary && facts.Term == 0 {
		facts.IsMounted, err = hasMount(ownProcess, s.resource.minor)
	}

	return facts, kernel, err
}

func viewOf(status *levels.Status, c *config) mirror.View {
	view := mirror.View{
		HasMaster: status.Master != "", IsMasterReady: status.MasterReady || status.Outage != "",
		IsPeerAlive: slices.ContainsFunc(status.Nodes, func(n levels.NodeView) bool { return n.Node == c.Peer && n.Alive }),
	}
	if status.Master == status.Node {
		view.Term = uint64(status.Term)
	}
	if replication := status.ReplicationOf(c.Name.component()); replication != nil {
		view.Set = setOf(replication.Members(), status.Node, c.Peer)
		for _, replica := range replication.Replicas {
			if replica.Node == c.Peer {
				view.IsPeerSetUp, view.IsPeerDamaged = replica.State != "", strings.HasSuffix(replica.State, damagedSuffix)
				view.IsPeerServing = strings.HasPrefix(replica.State, primaryState)
			}
		}
	}

	return view
}

func setOf(members []levels.NodeID, self, peer levels.NodeID) mirror.Set {
	return mirror.Set{HasSelf: slices.Contains(members, self), HasPeer: slices.Contains(members, peer)}
}

func (s *supervisor) perform(ctx context.Context, action mirror.Action, term levels.Term) (set mirror.Set, err error) {
	switch action { //nolint:exhaustive // all others concern the kernel
	case mirror.Read:
		members, err := s.agent.InSync(ctx)

		return setOf(members, s.status.Load().Node, s.config.Peer), err
	case mirror.Add:
		if err = removeFile(s.config.Name.permitPath()); err != nil {
			return set, err
		}

		return set, s.agent.AddInSync(ctx, term, s.config.Peer)
	case mirror.Remove:
		return set, s.agent.RemoveInSync(ctx, term, s.config.Peer)
	case mirror.Attach, mirror.Connect, mirror.ConnectAndYield:
		// The file may have changed. A later Disconnect needs the addresses that the kernel has.
		r, err := loadResource(ctx, s.config.Name)
		if err != nil {
			return set, err
		}
		s.resource = r
		s.audit(ctx, r)
	case mirror.Promote, mirror.PromoteAlone, mirror.PromoteOutdated:
		return set, s.promote(ctx, action)
	}

	return set, s.resource.perform(ctx, action, s.config.Mount)
}

// promote also mounts if the agent is past that step: the mount has failed, or this master has abandoned it. The agent takes the latter
// for an operator's stop.
func (s *supervisor) promote(ctx context.Context, action mirror.Action) error {
	if err := s.resource.perform(ctx, action, s.config.Mount); err != nil || s.call.Load() != nil {
		return err
	}
	defer s.agent.Continue(ctx)

	return execute(ctx, systemctl("start", "--no-block", s.config.mountUnit()))
}

func (s *supervisor) keepAuditing(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(auditInterval):
		}
		r, err := loadResource(ctx, s.config.Name)
		if s.isUnreadable.Store(err != nil); err == nil { // a handler that fails is safe
			s.audit(ctx, r)
		}
	}
}

func (s *supervisor) audit(ctx context.Context, r *resource) {
	found := r.findUnsafe(ctx)
	if last := s.unsafe.Swap(&found); found != "" && found != *last {
		s.log.ErrorContext(ctx, "a setting is unsafe, so this node keeps no standby in sync", "reason", found)
	}
}

// quit takes a secondary down, so that the primary need not wait for a timeout. A primary stays, and freezes if it loses the link.
func (s *supervisor) quit(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, quitTimeout)
	defer cancel()
	if !mayExist(masterPath) { // a shutdown can stop this unit before the status shows the end of the role
		_ = s.resource.perform(ctx, mirror.Demote, "") // the kernel refuses while the device is in use
	}
	kernel, err := readState(s.resource.minor)
	if err != nil || kernel.IsPrimary || kernel.Disk == mirror.Diskless {
		return err
	}
	if kernel.Link != mirror.LinkOff {
		if err = s.resource.perform(ctx, mirror.Disconnect, ""); err != nil {
			return err
		}
	}

	return execute(ctx, drbdsetup("down", s.config.Name.String()))
}

// problem says why this node cannot serve the file system, or returns "".
func (s *supervisor) problem(f *mirror.Facts) string {
	isStuck := s.machine.CannotPromote()
	switch {
	case f.Disk == mirror.Diskless && (f.IsMarked || f.IsPrimary && f.Term != 0 || s.failure != "" && s.logged == mirror.Attach):
		return "the disk " + s.resource.device + " has failed; see: cssc-drbd(8), journalctl -u " + s.config.Name.unit()
	case f.Disk == mirror.Diskless && f.IsPrimary && s.failure != "":
		return devicePath(s.resource.minor) + " is still in use, so this node cannot be a standby; end what holds it, or reboot"
	case f.IsMarked:
		return "the disk " + s.resource.device + " has failed, and is not yet in sync with " + string(s.config.Peer) + "; see: cssc-drbd(8)"
	case isStuck && !f.Set.HasSelf:
		return "this node is not in the in-sync set " + s.config.Name.component() + "; see: cssc insync list"
	case isStuck && f.IsUnflushed && f.Disk == mirror.Consistent:
		return "this copy may lack the last writes, and waits for " + string(s.config.Peer) + "; to accept their loss: rm " +
			shell.Quote(s.config.Name.unflushedPath())
	case isStuck && f.Disk < mirror.Consistent:
		return "the copy on " + s.resource.device + " is incomplete, and needs that of " + string(s.config.Peer)
	case isStuck:
		return "DRBD is not promoted: " + cmp.Or(s.failure, "it takes too long")
	default:
		return ""
	}
}

func (s *supervisor) publish(ctx context.Context, status *levels.Status, kernel state, isDamaged bool, problem string) {
	row := levels.ReplicaReport{Node: status.Node, LagBytes: levels.LagUnknown, State: kernel.describe(), Obstacle: *s.unsafe.Load()}
	if isDamaged {
		row.State += damagedSuffix
	}
	if s.machine.IsRefused() {
		row.Obstacle = "DRBD keeps refusing the connection; for the reason, see: journalctl -k -g drbd"
	}
	if s.isUnreadable.Load() {
		row.Obstacle = "drbdadm rejects its files, so this node cannot take over or reconnect; see: drbdadm -d up " + s.config.Name.String()
	}
	if s.machine.IsStalled() {
		row.Obstacle = "the disk " + s.resource.device + " does not answer; see: cssc-drbd(8)"
	}
	rows := []levels.ReplicaReport{row}
	if _, hasPeer := replicated.HostsOf(status)[string(s.config.Peer)]; hasPeer && kernel.IsPrimary && kernel.Disk == mirror.UpToDate {
		rows = append(rows, levels.ReplicaReport{Node: s.config.Peer, LagBytes: (kernel.outOfSync + lagStep - 1) / lagStep * lagStep})
	}
	last := s.report.Swap(&replicated.Report{Problem: problem, Replicas: rows})
	if problem != last.Problem || len(last.Replicas) == 0 || row.State != last.Replicas[0].State {
		notify(s.reported)
	}
	if problem != last.Problem && problem != "" {
		s.log.ErrorContext(ctx, "this node is unhealthy", "reason", problem)
	}
}

func (s state) describe() string {
	text := map[bool]string{true: primaryState, false: "secondary"}[s.IsPrimary]
	switch {
	case s.Disk == mirror.Diskless:
		return text + ", no disk"
	case s.IsFrozen:
		return text + ", writes wait"
	case s.Link != mirror.LinkUp:
		return text + ", disconnected"
	case s.isTarget:
		return "resyncing, " + cmp.Or(s.percent, "0") + " %"
	default:
		return text
	}
}
