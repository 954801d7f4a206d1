package lifecycle

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/resync"
	"github.com/cssc-ha/cssc/agent/internal/roster"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

const (
	// defaultWindow is the default of logind's InhibitDelayMaxSec, for when logind does not answer.
	defaultWindow = 5 * time.Second
	// leaveTimeout bounds leaving the gossip. The other nodes notice anyway.
	leaveTimeout = 5 * time.Second
	// endTimeout bounds all steps to end the node.
	endTimeout = 5 * time.Minute
)

// shutdownPart follows the shutdown of the operating system.
type shutdownPart struct {
	*Feature

	// announced reports that logind or systemd ends the node; the agent only has to finish before inhibitorDeadline.
	announced         bool
	mode              levels.Mode
	inhibitorDeadline levels.Instant
	// window is the time for which logind waits.
	window time.Duration
	// released reports that logind need not wait any longer.
	released bool
	// accepted reports that a shutdown operation runs or is done, waiting that its request is in the queue.
	accepted, waiting bool
	hasEndedWait      bool
}

func (s *shutdownPart) handleAnnounced(mode levels.Mode) {
	if s.announced {
		return
	}
	window := cmp.Or(max(s.window, 0), defaultWindow)
	margin := min(s.Config().Shutdown.Margin, window/2)
	s.announced = true
	s.mode = mode
	s.hasEndedWait = false
	s.inhibitorDeadline = s.Clock().Add(window - margin)
	s.Resync.Within(resync.BusyInterval) // it finds the other inhibitors
	s.Journal.Log(journal.ShutdownAnnounced, "mode", mode, "window", window)
}

// reasonShutdownCanceled is the reason of the operation that keeps a node running after all.
const reasonShutdownCanceled = "the operating system has canceled its shutdown"

// cancelShutdown keeps the node running if the operating system has canceled its shutdown, as "shutdown -c" and
// "systemctl cancel" do. logind sends no signal for that. The services are stopped gracefully, and the node is then down.
func (f *Feature) cancelShutdown(found systemState) {
	if !f.shutdown.detectCancel(found) {
		return
	}
	f.Units.Manage()
	f.leave.stayUp()
	f.Role.ResumeUnmount()
	if f.View.State == levels.StateShuttingDown || f.View.State == levels.StateLeaving {
		f.Push(machine.OperationRequested{
			Kind: levels.OperationShutdown, Mode: levels.ModeNoboot, By: "logind", Reason: reasonShutdownCanceled,
		})
	}
}

// detectCancel reports whether a resync shows that a shutdown was canceled, and then forgets that shutdown.
func (s *shutdownPart) detectCancel(found systemState) bool {
	isGoingDown := found.preparing || found.stopping || found.logindErr != nil || found.stoppingErr != nil
	hadBegun := found.announced || found.first && s.Startup.IsRestored && s.hasShutdownBySystem()
	if isGoingDown || !hadBegun {
		return false
	}
	s.Journal.Log(journal.ShutdownCanceled, "state", s.View.State)
	s.announced = false
	s.released = false
	s.accepted = false
	s.waiting = false
	s.Units.IsSystemEnding = false

	return true
}

// rearm lets follow request another shutdown, because the node has started again.
func (s *shutdownPart) rearm() { s.accepted = false }

// hasShutdownBySystem reports whether the saved state is that of a shutdown that the operating system had begun.
func (s *shutdownPart) hasShutdownBySystem() bool {
	saved := s.Levels.Save()

	return saved.Operation != nil && saved.Operation.BySystem || saved.Leave != nil && saved.Leave.BySystem
}

// isDownAfterCanceledShutdown reports whether the node keeps running without its services.
func isDownAfterCanceledShutdown(view *levels.View) bool {
	last := len(view.Operations) - 1

	return view.State == levels.StateDown && last >= 0 && view.Operations[last].Reason == reasonShutdownCanceled
}

// follow requests the announced shutdown, and repeats that after another operation has ended.
func (s *shutdownPart) follow(now levels.Instant) {
	if now >= s.deadline() {
		s.releaseInhibitorInTime()
	}
	s.endVainWait()
	if !s.announced || !s.Startup.AcceptsRequests || s.accepted || s.waiting || s.released {
		return
	}
	isOther := func(o levels.OperationView) bool { return core.IsRunning(o) && o.Kind != levels.OperationShutdown }
	mayBeAborted, _ := s.Levels.StandbyWait()
	switch state := s.View.State; {
	case slices.ContainsFunc(s.View.Operations, isOther), mayBeAborted: // requested when that has ended
	case state == levels.StateShuttingDown || state == levels.StateLeaving:
		s.accepted = true
	case state == levels.StateDown: // all is stopped already
		s.releaseInhibitor()
	default:
		s.waiting = true
		s.PushThen(machine.OperationRequested{
			Kind: levels.OperationShutdown, Mode: s.mode, By: "logind", Reason: "the operating system announced its shutdown",
		}, s.handleReply)
	}
}

// endVainWait repeats the request if all other nodes are going down too. The levels then learn that no successor will come.
func (s *shutdownPart) endVainWait() {
	if !s.announced || s.hasEndedWait || !slices.ContainsFunc(s.View.Operations, func(o levels.OperationView) bool { return o.Waiting }) {
		return
	}
	if s.View.State == levels.StateShuttingDown && !slices.ContainsFunc(s.Roster.Cluster().Nodes, func(node roster.Node) bool {
		return !node.Self && node.Eligible && node.Alive && node.State == levels.StateUp
	}) {
		s.hasEndedWait = true
		s.Push(machine.OperationRequested{Kind: levels.OperationShutdown, Mode: s.mode, By: "logind"})
	}
}

func (s *shutdownPart) handleReply(err error) {
	s.waiting = false
	switch {
	case err == nil:
		s.accepted = true
	case errors.Is(err, levels.ErrOperationInProgress):
	default:
		s.Journal.Log(journal.ShutdownTruncated, "reason", err.Error())
		s.releaseInhibitor()
	}
}

// leaveUnitsToSystemd leaves all units to systemd from now on. Tasks on units end, and later ones count as done;
// callbacks are still sent.
func (s *shutdownPart) leaveUnitsToSystemd() {
	s.announced = true
	s.released = true
	s.accepted = true
	s.Units.LeaveToSystemd()
}

func (s *shutdownPart) deadline() levels.Instant {
	return timers.If(s.announced && !s.released, s.inhibitorDeadline)
}

// releaseInhibitorInTime releases the inhibitor before logind's time limit: an orderly stop by systemd is better
// than one that is cut off.
func (s *shutdownPart) releaseInhibitorInTime() {
	where := s.View.State.String()
	if run := s.View.Run; run != nil {
		where = fmt.Sprintf("%s level %s (%s)", run.Sequence, run.Level, run.Phase)
	}
	s.Journal.Log(journal.ShutdownTruncated, "at", where, "window", s.window,
		"reason", "the time that logind waits is over, systemd stops the rest in reverse order")
	s.releaseInhibitor()
}

// releaseInhibitor lets logind continue.
func (s *shutdownPart) releaseInhibitor() {
	if !s.released {
		s.released = true
		s.callRelease()
	}
}

func (s *shutdownPart) callRelease() {
	s.Tasks.Call(tasks.Call{Name: callRelease, Timeout: resync.Timeout}, func(context.Context) error {
		return problems.Wrap(s.ports.System.Release(), "give the inhibitor back to logind")
	})
}

// leaveAndEnd leaves the cluster and then ends the node, unless logind or systemd does that. After noboot the agent keeps
// running and waits for a start.
func (s *shutdownPart) leaveAndEnd(action machine.LeaveCluster, then func()) {
	s.mode = action.Mode
	s.Facts.HasLeft = true
	s.Facts.IsLeaving = true
	end := s.prepareEnding(action)
	call := tasks.Call{Name: callLeave, Timeout: endTimeout, Then: func(err error) {
		if err != nil {
			s.Journal.Log(journal.EndingFailed, "mode", s.mode, "error", err.Error())
		}
		s.accepted = s.accepted && s.mode != levels.ModeNoboot
		s.Facts.IsLeaving = false
		then()
	}}
	s.Tasks.Call(call, func(ctx context.Context) error {
		leaving, cancel := context.WithTimeout(ctx, leaveTimeout)
		defer cancel()
		if network := s.Network(); network != nil {
			s.logFailedStep("leave the cluster", network.Leave(leaving))
		}
		if end == nil {
			return nil
		}

		return end(ctx)
	})
}

// callEnd ends a node that has not left the cluster.
const callEnd = "ending"

// endWithoutLeaving ends a node whose units do not stop. The node keeps its lease while the operating system shuts down.
func (s *shutdownPart) endWithoutLeaving(action machine.LeaveCluster) {
	if end := s.prepareEnding(action); end != nil {
		s.Units.IsSystemEnding = true
		s.Tasks.Call(tasks.Call{Name: callEnd, Timeout: endTimeout}, end)
	}
}

// prepareEnding returns the task that ends the node, or nil if the node stays up or is already ending.
func (s *shutdownPart) prepareEnding(action machine.LeaveCluster) func(context.Context) error {
	if action.Mode == levels.ModeNoboot || s.Units.IsSystemEnding {
		return nil
	}
	s.released = true
	announced := s.announced

	return func(ctx context.Context) error {
		mode := action.Mode
		if mode == levels.ModeStandalone {
			mode = levels.ModeReboot
			s.logFailedStep("mark the next boot as standalone", s.ports.Store.SetStandalone())
		}
		s.Journal.Log(journal.Ending, "mode", action.Mode, "reason", action.Reason, "announced", announced)
		end := s.ports.System.End
		release := func() { s.logFailedStep("give the inhibitor back", s.ports.System.Release()) }
		if action.IsUrgent && (announced || s.isDelayed(ctx)) {
			end = s.ports.System.EndAtOnce
			defer release() // not before, or logind would end the system in its own way
		} else {
			release()
			if announced {
				return nil
			}
		}
		err := end(ctx, mode, func(step string, err error) {
			if err != nil {
				s.Journal.Log(journal.EndingFailed, "mode", action.Mode, "step", step, "error", err.Error())
			}
		})
		if err != nil {
			return fmt.Errorf("end the node (%s): %w; nothing is left running, type \"systemctl reboot --force\"", action.Mode, err)
		}

		return nil
	}
}

// isDelayed reports whether logind might wait for another program. Without one, logind is the better way, because it tells the users.
func (s *shutdownPart) isDelayed(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, core.QueryTimeout)
	defer cancel()
	delayers, err := s.ports.System.Delayers(ctx)

	return err != nil || len(delayers) > 0
}

func (s *shutdownPart) logFailedStep(step string, err error) {
	if err != nil {
		s.Journal.Log(journal.EndingFailed, "step", step, "error", err.Error())
	}
}
