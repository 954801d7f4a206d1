package main

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc-drbd/mirror"
	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/atomicfile"
	"github.com/cssc-ha/cssc/internal/replicated"
	"github.com/cssc-ha/cssc/levels"
)

const (
	waitInterval = 100 * time.Millisecond
	idleInterval = time.Second
	quitTimeout  = 10 * time.Second
)

func serveCommand() *cobra.Command {
	return &cobra.Command{
		Use: "serve NAME", Short: "Manage the resource; only the package's unit calls this", Args: cobra.ExactArgs(1),
		RunE: func(command *cobra.Command, args []string) error { return serve(command.Context(), args[0]) },
	}
}

// supervisor connects the machine with the kernel and the agent.
type supervisor struct {
	name   diskName
	group  replicated.Group
	config config
	// resource is nil until prepare has succeeded, which is not tried again before prepareAt.
	resource  *resource
	prepareAt time.Time
	agent     *replicated.Agent
	log       *slog.Logger
	machine   mirror.Machine
	origin    origin
	start     time.Time
	// failure is the error of the last action, or "". logged is the last action in the log, which does not repeat it.
	failure    string
	logged     mirror.Action
	calledTerm uint64
	isHandover bool
	// hasFailedCall means that standAside may have held a run.
	hasFailedCall bool

	// release has the result of the release in progress, or is nil. releasedFor is the call that was open when the last one began.
	release     chan error
	releasedFor *dbusapi.Invocation
	// releaseFailure is the error of the last release, and busy that of any since the device should have become secondary.
	releaseFailure, busy string

	status atomic.Pointer[levels.Status]
	// call is the open invocation, or nil.
	call   atomic.Pointer[dbusapi.Invocation]
	found  atomic.Pointer[findings]
	report atomic.Pointer[replicated.Report]
	// wake and reported have room for one signal.
	wake, reported chan struct{}
}

func serve(ctx context.Context, name string) (err error) {
	s := &supervisor{log: replicated.NewLogger(), start: time.Now(), wake: make(chan struct{}, 1), reported: make(chan struct{}, 1)}
	if s.name, err = parseName(name); err != nil {
		return err
	}
	s.group = s.name.group()
	if s.origin, err = loadOrigin(s.name.voterPath()); err != nil {
		return err
	}
	s.found.Store(&findings{})
	s.report.Store(&replicated.Report{})
	s.isPrepared(ctx)
	s.agent, err = replicated.Connect(ctx, s.log, replicated.Service{
		Component: s.name.component(), Units: []string{s.name.unit(), s.config.mountUnit()}, Group: s.group,
		OnStatus: func(status *levels.Status) { s.status.Store(status); async.Wake(s.wake) },
		OnCall:   func(_ replicated.Call, invocation dbusapi.Invocation) { s.call.Store(&invocation); async.Wake(s.wake) },
	})
	if err != nil {
		return err
	}
	defer s.agent.Close()
	if err = s.agent.RegisterStorage(ctx); err != nil {
		return err
	}
	var workers sync.WaitGroup
	workers.Go(func() { s.agent.Watch(ctx) })
	workers.Go(func() { s.agent.Publish(ctx, func() replicated.Report { return *s.report.Load() }, s.reported) })
	workers.Go(func() { watchKernel(ctx, func() { async.Wake(s.wake) }) })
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
	call, status := s.openCall()
	if status == nil {
		return idleInterval // a primary must not take an unknown role for a lost one
	}
	if !s.isPrepared(ctx) {
		s.standAside(ctx, call, status)

		return idleInterval
	}
	facts, kernel, err := s.observe(ctx, call, status)
	if err != nil {
		s.fail(ctx, err)
		s.standAside(ctx, call, status)

		return idleInterval
	}
	if s.hasFailedCall {
		s.hasFailedCall = false
		s.agent.Continue(ctx)
	}
	action := s.machine.Next(time.Since(s.start), facts)
	problem := s.problem(&facts)
	s.publish(ctx, status, kernel, facts.IsDamaged(), problem)
	if s.answer(ctx, call, &facts, problem) && action == mirror.Release {
		return 0 // the call was its reason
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
	set, err := s.perform(ctx, action, call, &facts.View)
	s.fail(ctx, err)
	s.machine.Done(time.Since(s.start), action, mirror.Result{HasFailed: err != nil, Set: set})

	return 0
}

func (s *supervisor) isPrepared(ctx context.Context) bool {
	if s.resource == nil && time.Now().After(s.prepareAt) {
		s.fail(ctx, s.prepare(ctx))
		s.prepareAt = time.Now().Add(repairInterval)
	}

	return s.resource != nil
}

// standAside reports the failure that keeps this node from doing its part. The report has no state, so the peer does not count on it.
func (s *supervisor) standAside(ctx context.Context, call *dbusapi.Invocation, status *levels.Status) {
	s.setReport(ctx, s.failure, levels.ReplicaReport{Node: status.Node, LagBytes: levels.LagUnknown, Obstacle: s.failure})
	if call == nil {
		return
	}
	s.call.CompareAndSwap(call, nil)
	if call.Sequence == levels.Demote {
		s.agent.Done(ctx, *call, "") // a successor waits for a device that is primary after all
	} else {
		s.agent.Fail(ctx, *call, s.failure) // the mount would wait 90 s for its device
		s.hasFailedCall = true
	}
}

func (s *supervisor) fail(ctx context.Context, err error) {
	if err == nil {
		s.failure = ""
	} else if err.Error() != s.failure && ctx.Err() == nil {
		s.failure = err.Error()
		s.log.WarnContext(ctx, "an action has failed", "error", s.failure)
	}
}

func (s *supervisor) observe(ctx context.Context, call *dbusapi.Invocation, status *levels.Status) (mirror.Facts, state, error) {
	facts := mirror.Facts{
		View: viewOf(status, &s.config), CalledTerm: s.calledTerm, IsMarked: s.name.isMarked(), IsUnsafe: s.found.Load().unsafe != "",
		IsUnflushed: mayExist(s.name.unflushedPath()), IsReleasing: s.followRelease(ctx),
		IsRestored: s.origin.isRestored(status.ReplicationOf(s.name.component())), IsPeerKept: mayExist(s.name.keepPeerPath()),
		IsUnshared: mayExist(s.name.unsharedPath()),
	}
	facts.IsHandover = s.isHandover && s.calledTerm == facts.Term
	facts.MustRelease = s.mustRelease(call, status)
	kernel, err := readState(s.resource.minor)
	facts.Kernel = kernel.Kernel
	facts.IsDiskBusy = kernel.isBusy
	facts.DiskProgress = kernel.counters
	if !facts.IsPrimary || facts.Term != 0 && facts.Disk == mirror.UpToDate {
		s.busy = "" // a master that keeps its role has reported it in its answer
	}

	return facts, kernel, err
}

func viewOf(status *levels.Status, c *config) mirror.View {
	view := mirror.View{
		HasMaster: status.Master != "", IsMasterReady: (status.MasterReady || status.Outage != "") && isLeading(status),
		IsPeerAlive: slices.ContainsFunc(status.Nodes, func(n levels.NodeView) bool { return n.Node == c.Peer && n.Alive }),
	}
	if status.Master == status.Node {
		view.Term = uint64(status.Term)
		view.IsDataChosen = status.DataChosen
	}
	if replication := status.ReplicationOf(c.Name.component()); replication != nil {
		view.Set = setOf(replication.Members(), status.Node, c.Peer)
		view.IsRestoredMaster = replication.RestoredMaster
		for _, replica := range replication.Replicas {
			if replica.Node == c.Peer {
				view.IsPeerSetUp = replica.State != ""
				view.IsPeerDamaged = strings.HasSuffix(replica.State, damagedSuffix)
				view.IsPeerServing = strings.HasPrefix(replica.State, primaryState)
			}
		}
	}

	return view
}

func setOf(members []levels.NodeID, self, peer levels.NodeID) mirror.Set {
	return mirror.Set{HasSelf: slices.Contains(members, self), HasPeer: slices.Contains(members, peer)}
}

func (s *supervisor) perform(
	ctx context.Context, action mirror.Action, call *dbusapi.Invocation, view *mirror.View,
) (set mirror.Set, err error) {
	switch term := levels.Term(view.Term); action { //nolint:exhaustive // all others concern the kernel
	case mirror.Read:
		members, err := s.agent.InSync(ctx)

		return setOf(members, s.status.Load().Node, s.config.Peer), err
	case mirror.Add:
		if err = atomicfile.Remove(s.name.permitPath()); err != nil {
			return set, err
		}

		return set, s.agent.AddInSync(ctx, term, s.config.Peer)
	case mirror.Remove:
		return set, s.agent.RemoveInSync(ctx, term, s.config.Peer)
	case mirror.MarkUnshared:
		return set, writeFile(s.name.unsharedPath(), "", publicMode)
	case mirror.Attach, mirror.Connect, mirror.ConnectAndYield:
		// The file may have changed. A later Disconnect needs the addresses that the kernel has.
		r, err := s.audit(ctx)
		if err != nil {
			return set, err
		}
		s.resource = r
	case mirror.Invalidate, mirror.InvalidatePeer:
		if err = s.resource.perform(ctx, action); err != nil {
			return set, err
		}

		return set, s.origin.save()
	case mirror.Release, mirror.Abandon:
		if action == mirror.Abandon {
			err = s.resource.abandon(ctx, s.config.Mount)
		}
		if err == nil {
			s.beginRelease(ctx, call)
		}

		return set, err
	case mirror.Promote, mirror.PromoteAlone, mirror.PromoteOutdated:
		return set, s.promote(ctx, action)
	}

	return set, s.resource.perform(ctx, action)
}

// promote also mounts if the agent is past that step: the mount has failed, or this master has abandoned it. The agent takes the latter
// for an operator's stop.
func (s *supervisor) promote(ctx context.Context, action mirror.Action) error {
	if err := s.resource.perform(ctx, action); err != nil || s.call.Load() != nil {
		return err
	}
	defer s.agent.Continue(ctx)

	return execute(ctx, systemctl("start", "--no-block", s.config.mountUnit()))
}

// quit takes a secondary down, so that the primary need not wait for a timeout. A master's primary stays, and freezes without the link.
func (s *supervisor) quit(ctx context.Context) error {
	if s.resource == nil {
		return nil
	}
	if s.release != nil {
		<-s.release //nolint:errcheck // it was canceled
	}
	if !s.mayServe() { // a shutdown stops this unit before the status shows the end of the role
		if err := releaseDevice(ctx, s.log, s.resource.minor, s.config.Mount); err != nil {
			return err
		}
	}
	kernel, err := readState(s.resource.minor)
	if err != nil || kernel.IsPrimary || kernel.Disk == mirror.Diskless {
		return err
	}
	if kernel.Link != mirror.LinkOff {
		if err = s.resource.perform(ctx, mirror.Disconnect); err != nil {
			return err
		}
	}

	return execute(ctx, drbdsetup("down", s.name.String()))
}
