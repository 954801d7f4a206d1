package agent

import "github.com/cssc-ha/cssc/levels"

// systemdNotifier sends the state of the agent to systemd. The status line is what "systemctl status" shows.
type systemdNotifier struct {
	notifier Notifier
	problems problems

	sent, wanted string
	sentAt       levels.Instant
}

// notify sends a state to systemd.
func (n *systemdNotifier) notify(state string) {
	if n.notifier == nil {
		return
	}
	if err := n.notifier.Notify(state); err != nil {
		n.problems.set("notify", levels.ProblemSystemdFailed, "systemd does not hear the agent: "+err.Error())

		return
	}
	n.problems.clear("notify")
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
