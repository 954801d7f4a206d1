// Package services starts and restarts a unit of a level for an operator on any node. A stop is a change of the configuration.
package services

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/configchange"
	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/resync"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// Feature is safe for concurrent use.
type Feature struct {
	*host.Host

	method peer.Method[startRequest, struct{}]
	// readers wait for a resync that begins after their request.
	readers []chan<- struct{}
}

type startRequest struct {
	Unit    string `json:"unit"`
	Restart bool   `json:"restart,omitempty"`
	Reason  string `json:"reason,omitempty"`
}

// New adds the feature.
func New(h *host.Host) *Feature {
	f := &Feature{Host: h}
	f.method = peer.Register(h.Peers, peer.Spec{
		Name: "start-service", Access: peer.Needs(config.RemoteApply), IsJob: true, SkipsAbsent: true, // an apply can do the same
	}, f.handle)
	h.Add(host.Hooks{Resync: f.joinResync})

	return f
}

// Start is agent.Agent.StartService.
func (f *Feature) Start(ctx context.Context, request levels.ServiceRequest) error {
	isLocal, err := f.IsLocal(request.Node)
	if err != nil {
		return err
	}
	if isLocal {
		request.Node = f.Self()
	}
	ctx = peer.WithRequester(ctx, request.By, "")
	start := startRequest{request.Unit, request.Restart, request.Reason}
	entry := f.logEntry(ctx, request.Node, start)
	if _, err = f.method.Call(ctx, request.Node, start); err == nil && !isLocal {
		f.Journal.Note(entry)
	}

	return err
}

// logEntry is the same on the requesting node and on the one that has the unit, so that "cssc log" shows it once.
func (f *Feature) logEntry(requester context.Context, node levels.NodeID, request startRequest) levels.LogEntry {
	text := fmt.Sprintf("start of %s on %s", request.Unit, node)
	if request.Restart {
		text = "re" + text
	}
	if request.Reason != "" {
		text += ": " + peer.Clean(request.Reason)
	}

	return levels.LogEntry{Time: time.Now(), Kind: levels.LogCommand, By: peer.Requester(requester, f.Self()), Text: text}
}

func (f *Feature) handle(ctx context.Context, _ levels.NodeID, request startRequest) (none struct{}, _ error) {
	if err := f.ReadUnits(ctx); err != nil {
		return none, err
	}
	result, err := tasks.Query(ctx, f.Tasks, func(reply chan<- error) { f.begin(ctx, request, reply) })
	_ = f.Tasks.Do(ctx, func() {}) // returns after the batch of the last change
	f.WaitPublished(ctx)

	return none, cmp.Or(err, result)
}

// begin answers a request, or starts a task that does. The task outlasts a requester that has gone.
func (f *Feature) begin(requester context.Context, request startRequest, reply chan<- error) {
	services := f.Levels.Services()
	user := ""
	at := slices.IndexFunc(services, func(s levels.ServiceView) bool { return s.Unit == request.Unit && s.Wanted })
	isWanted := at >= 0
	if isWanted {
		user = f.Config().StorageUser(request.Unit, services[at].Target)
	}
	_, isRunning := f.Levels.Expects(request.Unit)
	what := "start"
	do := f.start
	switch {
	case f.View.Run != nil && (isRunning || !isWanted), f.View.Syncing, f.Facts.Restarting != "", f.Facts.IsReloading.Load():
		reply <- f.busyError()

		return
	case !isWanted:
		reply <- fmt.Errorf(advice.UnitNotInRole, levels.ErrRefused, f.Self(), request.Unit)

		return
	case isRunning && !request.Restart:
		reply <- nil

		return
	case isRunning && user != "":
		reply <- fmt.Errorf("%w: it cannot be restarted while %s runs, which could then write below the mount point; "+
			"stop that first, and start it afterwards: %s", levels.ErrRefused, user, serviceunit.StopCommand(user))

		return
	case isRunning:
		what = "restart"
		view := f.Levels.View()
		do = func(ctx context.Context, unit string) error { return f.restart(ctx, view, unit) }
		f.Facts.Restarting = request.Unit
		f.Push(machine.InterruptionObserved{Active: true, Units: []string{request.Unit}})
	}
	f.LogRun(requester, what+" of a unit", "unit", request.Unit)
	f.Journal.Note(f.logEntry(requester, f.Self(), request))
	f.Tasks.Go(func(ctx context.Context) { reply <- do(ctx, request.Unit) })
}

// restart leaves the order to systemd. To the levels it is a restart by systemctl: no fault, unless the unit fails. The checks of the
// unit rest meanwhile, so that their next verdict is on the new process.
func (f *Feature) restart(ctx context.Context, view *levels.View, unit string) error {
	err := configchange.EndDemoted(ctx, f.Host, view, configchange.Ending{Units: []string{unit}, IsRestart: true}, func() error {
		ctx, cancel := context.WithTimeout(ctx, f.Units.TaskTimeout())
		defer cancel()
		if err := f.Tasks.Try(ctx, f.requireNoRun); err != nil { // the restart would cut the demote of that run short
			return err
		}
		err := f.Units.Port.Restart(ctx, unit)
		_ = f.ReadUnits(ctx) // else the next resync shows the result

		return err
	})

	return cmp.Or(f.Tasks.Do(context.WithoutCancel(ctx), func() {
		f.Facts.Restarting = ""
		f.Push(machine.InterruptionObserved{})
	}), err)
}

func (f *Feature) requireNoRun() error {
	if f.View.Run != nil {
		return f.busyError()
	}

	return nil
}

func (f *Feature) busyError() error {
	return fmt.Errorf("%w: %s is starting or stopping units; repeat the command when that has ended", levels.ErrBusy, f.Self())
}

// start returns when the levels have tried to start the unit. The status has the result.
func (f *Feature) start(ctx context.Context, unit string) error {
	ctx, cancel := context.WithTimeout(ctx, f.Units.TaskTimeout())
	defer cancel()
	if _, err := f.Ask(ctx, core.Request{Event: machine.SyncRequested{Unit: unit, EvenIfSkipped: true}}); err != nil {
		return err
	}
	for {
		isSyncing, err := tasks.Get(ctx, f.Tasks, func() bool { return f.View.Syncing })
		if err != nil {
			return err
		}
		if !isSyncing {
			return f.ReadUnits(ctx)
		}
		async.Sleep(ctx, pollInterval)
	}
}

const pollInterval = 50 * time.Millisecond

// ReadUnits returns when the levels know the present state of their units.
func (f *Feature) ReadUnits(ctx context.Context) error {
	_, err := tasks.Query(ctx, f.Tasks, func(reply chan<- struct{}) {
		f.readers = append(f.readers, reply)
		f.Resync.Request()
	})

	return err
}

func (f *Feature) joinResync(query *resync.Query) host.Resync {
	readers := f.readers
	f.readers = nil

	return host.Resync{Apply: func() {
		if observed := f.Levels.ObservedUnits(); len(readers) > 0 && len(query.Observed) == 0 && len(observed) > 0 { // a run has ended since
			f.readers = append(f.readers, readers...)
			f.Resync.Request()

			return
		}
		for _, reader := range readers {
			close(reader)
		}
	}}
}
