package publish

import (
	"fmt"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/levels"
)

// statusLineInterval is the minimum time between two status lines, since systemd reports each one to the whole bus.
const statusLineInterval = 200 * time.Millisecond

// Notifier is agent.Notifier.
type Notifier interface {
	Notify(state string) error
}

// Systemd sends systemd the state of the agent, the pings for its watchdog, and the line that "systemctl status" shows. The
// loop owns it.
type Systemd struct {
	// notifier can be nil.
	notifier Notifier
	problems *problems.Registry
	// watchdog is WatchdogSec= of the unit, or 0 without a watchdog.
	watchdog time.Duration
	pingAt   levels.Instant

	sent, wanted string
	// lineAt is the earliest time for the next status line.
	lineAt levels.Instant
}

// NewSystemd returns a Systemd that has sent nothing yet.
func NewSystemd(notifier Notifier, registry *problems.Registry, watchdog time.Duration) *Systemd {
	return &Systemd{notifier: notifier, problems: registry, watchdog: watchdog}
}

// Notify sends a state, such as "READY=1".
func (s *Systemd) Notify(state string) {
	if s.notifier != nil {
		s.problems.Check("notify", levels.ProblemSystemdFailed, problems.Wrap(s.notifier.Notify(state), "the agent cannot notify systemd"))
	}
}

// PingDeadline is the time of the next Ping.
func (s *Systemd) PingDeadline() levels.Instant { return timers.If(s.watchdog > 0, s.pingAt) }

// PingWake is later than PingDeadline, because a pass for a renewal usually comes in between.
func (s *Systemd) PingWake() levels.Instant {
	return timers.If(s.watchdog > 0, s.pingAt.Add(s.watchdog/6))
}

// Ping resets the watchdog.
func (s *Systemd) Ping(now levels.Instant) {
	s.Notify("WATCHDOG=1")
	s.pingAt = now.Add(s.watchdog / 3)
}

// show changes the status line, at once or at LineDeadline.
func (s *Systemd) show(now levels.Instant, status *levels.Status) {
	s.wanted = statusText(status)
	if now >= s.LineDeadline() {
		s.SendLine(now)
	}
}

// LineDeadline is the time of the next SendLine.
func (s *Systemd) LineDeadline() levels.Instant { return timers.If(s.wanted != s.sent, s.lineAt) }

// SendLine sends the status line.
func (s *Systemd) SendLine(now levels.Instant) {
	s.sent = s.wanted
	s.lineAt = now.Add(statusLineInterval)
	s.Notify("STATUS=" + s.sent)
}

// statusText is the text of the status line.
func statusText(status *levels.Status) string {
	text := fmt.Sprintf("%s, %s", status.State, status.Role)
	if status.Term > 0 {
		text += fmt.Sprintf(" of term %d", status.Term)
	}
	switch run := status.Run; {
	case run != nil && run.Reason != "":
		text += fmt.Sprintf(", %s level %s %s: %s", run.Sequence, run.Level, run.Phase, run.Reason)
	case run != nil:
		text += fmt.Sprintf(", %s level %s %s", run.Sequence, run.Level, run.Phase)
	case status.Ready:
		text += ", init complete"
	}

	return text
}
