package units

import (
	"context"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

const (
	// killTime is how long a process may take to exit after SIGKILL. A large one needs seconds to free its memory.
	killTime = 10 * time.Second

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
