package agent

import (
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/levels"
)

// systemdNotifier sends the state of the agent to systemd. The status line is what "systemctl status" shows.
type systemdNotifier struct {
	notifier Notifier
	problems *problems.Registry

	sent, wanted string
	sentAt       levels.Instant
}

// notify sends a state to systemd.
func (n *systemdNotifier) notify(state string) {
	if n.notifier != nil {
		n.problems.Check("notify", levels.ProblemSystemdFailed, problems.Wrap(n.notifier.Notify(state), "systemd does not hear the agent"))
	}
}

// sendStatusLine sends the status line if it has changed, at most once in statusLineInterval, since systemd reports
// each one to the whole bus.
func (n *systemdNotifier) sendStatusLine(now levels.Instant) {
	if n.wanted == n.sent || n.sent != "" && now < n.sentAt.Add(statusLineInterval) {
		return
	}
	n.sent, n.sentAt = n.wanted, now
	n.notify("STATUS=" + n.sent)
}
