package units

import (
	"context"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/cssc-ha/cssc/internal/async"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// killTime is how long a process may take to exit after SIGKILL. A large one needs seconds to free its memory.
	killTime = 10 * time.Second
	// orphanTime is how long a start waits for the end of orphans. Slower ones are gone at a later start.
	orphanTime = time.Second

	reasonSurvives = "it survives SIGKILL"
)

// survivesKill reports whether systemd waits for a process that hangs in the kernel. It would do so for three more TimeoutStopSec=.
func (s *session) survivesKill(ctx context.Context, summary *state) bool {
	if !strings.HasSuffix(summary.subState, "-sigkill") {
		return false
	}
	st, err := s.read(ctx, summary.id)

	return err == nil && st.subState == summary.subState && monotonicNow().since(st.changedAt) >= killTime
}

// failSurvivors spares clients a second wait for such units. Their stop jobs stay, and have replaced any restart.
func (w *stopping) failSurvivors(ctx context.Context, s *session, states map[string]*state) {
	for _, p := range w.parts {
		if !p.finished && !w.kill && s.survivesKill(ctx, states[p.unit]) {
			w.finishPart(p, levels.OutcomeFailed, reasonSurvives)
			p.member.IsStuck = true
		}
	}
}

// retryWithoutOrphans repeats a failed start once if the last run of a master's service has left processes, and reports whether it did.
// With KillMode=process they may hold its port or its lock. They get SIGTERM, as they would in a move.
func (w *starting) retryWithoutOrphans(ctx context.Context, s *session, p *part) bool {
	isOwn := isMasterTarget(w.target) && isKilledIfOverdue(p.unit) && !w.driver.keeps(levels.CompatLeaveProcesses)
	if !isOwn || p.isTerminated || !slices.Contains(w.only, p.unit) {
		return false
	}
	if count, _ := s.countProcesses(ctx, p.unit); count == 0 || !s.hasRunMainCommand(ctx, p.unit) {
		return false
	}
	p.isTerminated = true
	s.call(ctx, managerObject(), systemdManager+".KillUnit", p.unit, "all", int32(syscall.SIGTERM))
	for end := time.Now().Add(orphanTime); s.mayHaveProcesses(ctx, p.unit); {
		if time.Now().After(end) || !async.Sleep(ctx, killInterval) {
			return false
		}
	}
	jobs, err := s.enqueued(ctx, p.unit, s.callAll(ctx, []request{enqueueRequest(p.unit, "start", "fail")})[0])
	if err == nil {
		p.job = jobs[0].id
	}

	return err == nil
}

// hasRunMainCommand reports whether the last start has come as far as ExecStart=. One that fails sooner, as in a test of its files, would
// also fail without the orphans, which may still serve.
func (s *session) hasRunMainCommand(ctx context.Context, unit string) bool {
	const startedAt = 4 // in (sasbttttuii); systemd clears it at each start
	commands := value[[][]any](s.typeProperties(ctx, unit, "ExecStart"), "ExecStart")

	return slices.ContainsFunc(commands, func(command []any) bool { return len(command) > startedAt && command[startedAt] != uint64(0) })
}
