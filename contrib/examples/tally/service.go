package main

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"github.com/cssc-ha/cssc/contrib/examples/tally/pair"
	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/levels"
)

const doneLimit = time.Minute

// service connects a copy with the levels of its node. The agent decides when and in which role, the copy
// does the work, and the service reports the end.
type service struct {
	client  *dbusapi.Client
	cluster *cluster
	copy    *pair.Copy
	log     *slog.Logger
	// mu is held by the active task, so that a canceled one ends before the next starts.
	mu sync.Mutex
}

// levelTask is the work of one level. It must be idempotent within a term, because it is repeated after a
// crash of the agent or the bus.
type levelTask struct {
	sequence levels.Sequence
	level    levels.Level
	do       func(ctx context.Context, info levels.Info) error
}

// levelTasks returns the work at each level. The last level follows all others of all services. A new primary
// is complete after level 0, and accepts clients when everything else on the node is ready. An old one
// rejects clients from level 0 on. Demote is registered first, so that the agent can demote every primary.
func (s *service) levelTasks() []levelTask {
	return []levelTask{
		{levels.Demote, 0, s.handOver},
		{levels.Demote, levels.Last, s.stopServing},
		{levels.Init, 0, s.takeRole},
		{levels.Init, levels.Last, s.admit},
		{levels.Promote, 0, s.takeRole},
		{levels.Promote, levels.Last, s.admit},
	}
}

// takeRole makes the copy primary on the master, secondary on the vice, and idle elsewhere. It returns when
// the copy is in sync.
func (s *service) takeRole(ctx context.Context, info levels.Info) error {
	if info.Role == levels.RoleMaster {
		return s.copy.TakeOver(ctx, uint64(info.Term))
	}
	if info.Role != levels.RoleVice {
		return nil
	}
	if err := s.copy.Follow(ctx); err != nil {
		return err
	}

	return s.cluster.awaitMembership(ctx, info.Node)
}

func (s *service) admit(_ context.Context, info levels.Info) error {
	if info.Role != levels.RoleMaster {
		return nil
	}

	return s.copy.AcceptClients(uint64(info.Term))
}

// handOver gets the role that the node is about to lose.
func (s *service) handOver(_ context.Context, info levels.Info) error {
	if info.Role == levels.RoleMaster {
		s.copy.RejectClients()
	} else {
		s.copy.Retire()
	}

	return nil
}

func (s *service) stopServing(context.Context, levels.Info) error {
	s.copy.Retire()

	return nil
}

// handler runs a task when its level is invoked, and answers. A handler must return soon, so the task runs in
// a goroutine. ctx ends when the invocation is canceled; then it needs no answer.
func (s *service) handler(d levelTask) dbusapi.Handler {
	return func(ctx context.Context, call dbusapi.Invocation) {
		go func() {
			s.mu.Lock()
			defer s.mu.Unlock()
			if ctx.Err() != nil {
				return
			}
			failure := d.do(ctx, call.Info)
			s.log.InfoContext(ctx, "level done", "sequence", call.Sequence, "level", call.Level,
				"role", call.Info.Role, "term", call.Info.Term, "failure", failure)
			answer, cancel := context.WithTimeout(context.WithoutCancel(ctx), doneLimit)
			defer cancel()
			err := s.client.Done(answer, call.Tag, failure)
			if err != nil && !errors.Is(err, levels.ErrNoSuchInvocation) {
				s.log.WarnContext(ctx, "not answered", "error", err)
			}
		}()
	}
}

// serve runs this node's copy until ctx ends.
func serve(ctx context.Context, folder string) error {
	client, err := dbusapi.Connect(ctx, dbusapi.ClientOptions{})
	if err != nil {
		return err
	}
	defer func() { _ = client.Close() }()
	second, err := dbusapi.Connect(ctx, dbusapi.ClientOptions{})
	if err != nil {
		return err
	}
	defer func() { _ = second.Close() }()
	log := slog.New(slog.NewTextHandler(os.Stderr, nil))
	s := &service{client: client, cluster: &cluster{client: second, log: log}, log: log}
	status, err := s.cluster.status(ctx)
	if err != nil {
		return err
	}
	if s.copy, err = pair.Open(filepath.Join(folder, "numbers"), string(status.Node), s.cluster); err != nil {
		return err
	}
	var config net.ListenConfig
	listener, err := config.Listen(ctx, "tcp", ":"+port)
	if err != nil {
		return err
	}
	running := make(chan error, 1)
	go func() { running <- s.copy.Run(ctx, listener) }()
	for _, d := range s.levelTasks() {
		registration := dbusapi.Registration{Component: component, Sequence: d.sequence, Level: d.level, CatchUp: true}
		if err = client.Register(ctx, registration, s.handler(d)); err != nil {
			return err
		}
	}
	// The level that started this unit waits for this, and then invokes the registered callbacks.
	if _, err = daemon.SdNotify(false, daemon.SdNotifyReady); err != nil {
		return err
	}

	return <-running
}
