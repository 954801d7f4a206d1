package main

import (
	"context"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/cmd/cssc-drbd/mirror"
	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/levels"
)

// mayServe reports whether the units of the group's master may run.
func (s *supervisor) mayServe() bool {
	return mayExist(rootDir + names.DirOf(string(s.group), names.RunDir) + "/role/master")
}

// openCall returns the invocation that waits for an answer, or nil, and a status that is at least as new.
func (s *supervisor) openCall() (*dbusapi.Invocation, *levels.Status) {
	call := s.call.Load()
	status := s.status.Load()
	switch {
	case call == nil || status == nil:
	case call.Sequence == levels.Demote:
		s.calledTerm = 0
	case call.Info.Term != status.Term: // the agent has closed it
		s.call.CompareAndSwap(call, nil)
		call = nil
	default:
		s.calledTerm = uint64(call.Info.Term)
		s.isHandover = call.Sequence == levels.Promote && !call.Failover
	}

	return call, status
}

// isLeading is false from the beginning of a demote, although the node keeps its term until the end, or longer.
func isLeading(status *levels.Status) bool {
	return status.Role == levels.RoleMaster && (status.Run == nil || status.Run.Sequence != levels.Demote)
}

// mustRelease reports whether the master's services have ended. A status without a master does not say so: the agent may have restarted.
//
// In a shutdown the agent may leave the services to systemd, which stops them after the answer. The end of this program then releases.
func (s *supervisor) mustRelease(call *dbusapi.Invocation, status *levels.Status) bool {
	if s.mayServe() {
		return call != nil && call.Sequence == levels.Demote
	}

	return status.Master != status.Node && status.State != levels.StateShuttingDown && !status.State.HasLeft()
}

// answer ends a call whose work is done, or has failed. Until then the agent keeps the role, and no other node is promoted.
func (s *supervisor) answer(ctx context.Context, call *dbusapi.Invocation, f *mirror.Facts, problem string) (isDone bool) {
	switch {
	case call == nil:
	case call.Sequence != levels.Demote:
		isServing := f.IsPrimary && f.Disk == mirror.UpToDate && !f.IsFrozen && !f.IsReleasing
		isDone = isServing || s.machine.CannotPromote()
	case !f.IsPrimary || !f.MustRelease:
		isDone = true
		problem = ""
	case s.machine.IsStalled():
		isDone = true
		problem = s.stalled()
	default:
		isDone = s.releaseFailure != "" && s.releasedFor == call
		problem = s.releaseFailure
	}
	if isDone {
		s.call.CompareAndSwap(call, nil)
		s.agent.Done(ctx, *call, problem)
	}

	return isDone
}

// beginRelease works in the background, because a write-back needs the loop if the link is lost meanwhile.
func (s *supervisor) beginRelease(ctx context.Context, call *dbusapi.Invocation) {
	if s.release != nil {
		return
	}
	var stops [][]string
	if call != nil && call.Sequence == levels.Demote && s.mayServe() {
		stops = remainingStops(s.status.Load())
	}
	result := make(chan error, 1)
	minor := s.resource.minor
	mountPoint := s.config.Mount
	s.release = result
	s.releasedFor = call
	s.releaseFailure = ""
	go func() {
		defer async.Wake(s.wake)
		_ = execute(ctx, stops...) // the agent tries again, and reports a failure
		result <- releaseDevice(ctx, s.log, minor, mountPoint)
	}()
}

// followRelease takes the result of a release that has ended, and reports whether one is still at work.
func (s *supervisor) followRelease(ctx context.Context) bool {
	select {
	case err := <-s.release:
		s.release = nil
		if err != nil {
			s.releaseFailure = err.Error()
			s.busy = err.Error()
			s.log.ErrorContext(ctx, "cannot demote", "error", err)
		}
	default:
	}

	return s.release != nil
}

// remainingStops returns the commands that stop what the agent would stop only after the call, and what could use the file system:
// the units of level 0, and more if demote has fewer levels than promote.
func remainingStops(status *levels.Status) (commands [][]string) {
	master := levels.RoleMaster.String()
	var last levels.Target
	for _, service := range slices.Backward(status.Services) {
		isShared := slices.ContainsFunc(status.Members, func(m levels.MemberView) bool {
			return m.Unit == service.Unit && m.Target.Group != master
		})
		isUnit := service.Kind == levels.ServiceUnit && !strings.HasSuffix(service.Unit, ".mount") || service.Kind == levels.ServiceResource
		if !service.Wanted || service.Target.Group != master || !isUnit || isShared {
			continue
		}
		if service.Target != last {
			last = service.Target
			commands = append(commands, systemctl("stop", "--"))
		}
		commands[len(commands)-1] = append(commands[len(commands)-1], service.Unit)
	}

	return commands
}
