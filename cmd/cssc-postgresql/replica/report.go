package replica

import (
	"cmp"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/internal/base/advice"
)

// Recovering is part of a Problem that may end by itself, however long it has lasted.
const Recovering = "restarts or recovers"

// Row describes the data of one node for operators.
type Row struct {
	Node  string
	State string
	// Lag is in bytes, or negative if it is unknown.
	Lag int64
	// Obstacle says why a switchover to a standby would be refused, or what is wrong on the primary.
	Obstacle string
}

// Problem says why this node cannot do its work, or is empty. A master with a problem hands over to a member.
func (m *Machine) Problem() string { return cmp.Or(m.defect(), m.outage()) }

// outageAt returns when the next heartbeat is overdue by HangTimeout. A change of the set keeps the machine from asking for it.
func (m *Machine) outageAt() time.Duration {
	if !m.leads() || m.leader.term != m.view.Term || m.task.Kind == Add || m.task.Kind == Remove {
		return Never
	}

	return m.leader.committedAt + heartbeatInterval + m.config.HangTimeout
}

// outage describes a primary that confirms no commits or cannot read its tables, or is empty. It outlasts restarts of the server.
func (m *Machine) outage() string {
	if m.now < m.outageAt() {
		return ""
	}
	if s := m.server; s != nil && s.sample != nil && s.sample.UnreadFor >= m.config.HangTimeout {
		return "the primary has not been able to read its tables for " + m.config.HangTimeout.String() + "; see: journalctl -k"
	}
	cause := "hangs or waits for its disk"
	switch s := m.server; {
	case s != nil && s.failingSince != Never:
		cause = "cannot be configured: " + m.lastFailure
	case s != nil && s.isLocked:
		cause = "waits for its disk, or for a standby that cannot be removed during a lock on a system catalog"
	case s == nil || s.isStopping || m.leader.position == 0:
		cause = Recovering
	}

	return "the primary has confirmed no commit for " + m.config.HangTimeout.String() + ": it " + cause +
		"; see: journalctl -u cssc-postgresql"
}

// defect is a Problem for which a promote need not wait.
func (m *Machine) defect() string {
	isStopped := m.server == nil && m.data != nil
	switch {
	case isStopped && m.data.State == DataForeign:
		return "the data directory holds another database; after an upgrade, run: cssc-postgresql join; otherwise move it away"
	case isStopped && m.data.State == DataMissing && m.leads():
		return advice.DataIncomplete
	case m.failures >= maxFailures && m.fault != "":
		return m.fault
	case m.server != nil && m.server.fault != "":
		return m.server.fault
	case m.server != nil && m.server.delay != "" && !m.leads():
		return m.server.delay
	case m.server != nil && m.server.sample != nil && m.server.sample.UnreadFor >= m.config.HangTimeout && !m.leads():
		return "the standby has not been able to read its tables for " + m.config.HangTimeout.String() + "; see: journalctl -k"
	case m.leads() && m.leader.term == m.view.Term && !m.isMember(m.view.Self) && m.now >= m.leader.since+viewDelay:
		if len(m.view.Members) == 0 {
			return advice.NoSetForPrimary
		}

		return advice.PrimaryOutOfSync
	default:
		return ""
	}
}

// Rows describes this node, and on the primary also the standbys.
func (m *Machine) Rows() []Row {
	s := m.server
	if s == nil || s.sample == nil || s.isStopping || m.outage() != "" {
		return []Row{{Node: m.view.Self, State: m.state(), Lag: -1}}
	}
	if !s.sample.IsPrimary {
		row := Row{Node: m.view.Self, State: withNote(m.state(), s.sample.Note), Lag: -1, Obstacle: s.sample.Obstacle}
		if m.config.IsExcluded && s.sample.IsStreaming { // the primary does not count it
			row.Lag = int64(s.lag)
		}

		return []Row{row}
	}
	rows := []Row{{
		Node: m.view.Self, State: withNote("primary, "+string(m.config.Mode), s.sample.Note),
		Obstacle: cmp.Or(m.waitingCommits(), s.sample.Obstacle),
	}}
	for _, name := range m.view.Peers {
		row := Row{Node: name, State: "not connected", Lag: -1}
		if standby, ok := s.sample.Standbys[name]; ok {
			row.State = "streaming"
			row.Lag = int64(s.sample.Position - min(standby.Flushed, s.sample.Position))
		}
		if p := m.leader.peer(name); p != nil && p.isConnected && m.now-p.unreplayedAt > handoverTimeout && p.Replayed < p.unreplayed {
			row.Obstacle = "its replay is more than " + handoverTimeout.String() + " behind: it is paused, delayed or slow"
		}
		rows = append(rows, row)
	}

	return rows
}

func withNote(state, note string) string { return strings.TrimSuffix(state+"; "+note, "; ") }

// waitingCommits says why the primary acknowledges nothing, or is empty.
func (m *Machine) waitingCommits() string {
	lost := m.leader.names(func(p *peer) bool { return p.mayBeMember && p.isLost })
	switch {
	case m.config.Mode == Strict && len(m.server.sample.Standbys) == 0:
		return "commits wait for a standby"
	case m.config.Mode != Asynchronous && len(lost) > 0:
		return "commits wait for the removal of " + strings.Join(lost, ", ") + " from the in-sync set"
	default:
		return ""
	}
}

func (m *Machine) state() string {
	switch s := m.server; {
	case m.task.Kind == Stop || m.task.Kind == StopUnit:
		return "shutting down"
	case m.task.Kind == Copy:
		return "copying"
	case m.task.Kind == Rewind:
		return "rewinding"
	case m.follower.obstacle != "":
		return m.follower.obstacle
	case s == nil && m.follower.repairFailure != "" && m.lastFailure == "":
		return m.follower.repairFailure
	case m.Problem() != "":
		return m.Problem()
	case s != nil && s.isLocked:
		return "running; a lock on a system catalog hides the details"
	case s != nil && s.sample == nil:
		return "starting"
	case s != nil && s.mayBePrimary:
		return "replaying the log before the promotion"
	case s != nil && s.sample.IsStreaming && s.sample.IsBlocked:
		return "streaming; the replay waits for a reader"
	case s != nil && s.sample.IsStreaming && m.hasAskedPrimary && m.lastFailure != "" && m.now >= s.until:
		return "streaming; it cannot connect again: " + m.lastFailure
	case s != nil && s.sample.IsStreaming:
		return "streaming"
	case m.lastFailure == "", m.hasAskedPrimary && m.view.Master == "":
		return "waiting for a primary"
	case m.hasAskedPrimary:
		return "waiting for the primary on " + m.view.Master + ": " + m.lastFailure
	default:
		return m.lastFailure
	}
}

// Describe returns a line for the log, or "" for routine work.
func (a *Action) Describe() string {
	nodes := strings.Join(a.Nodes, ", ")
	switch a.Kind { //nolint:exhaustive // the others are routine
	case StartPrimary:
		return "start the primary"
	case StartStandby:
		return "start the standby"
	case Stop:
		return "stop the server: " + a.Reason
	case StopUnit:
		return "stop this unit: somebody has shut the server down"
	case Kill:
		return "kill the server: " + a.Reason
	case Configure:
		return a.Settings.describe()
	case Promote:
		return "promote the standby"
	case EndReaders:
		return "end the transactions that hold up the promotion"
	case FreeLog:
		return "drop the slots that would fill the disk"
	case Add:
		return "add " + nodes + " to the in-sync set: " + a.Reason
	case Remove:
		return "remove " + nodes + " from the in-sync set: " + a.Reason
	case Adopt:
		return "create the in-sync set: an operator has chosen the data of this node"
	case Rewind:
		return "rewind to the history of " + a.Node + ": " + a.Reason
	case Copy:
		return "copy all data from " + a.Node + ": " + a.Reason
	case Accept:
		return "follow " + a.Node + " with the restored backup"
	case Answer:
		return a.Failure
	default:
		return ""
	}
}

func (s *Settings) describe() string {
	switch {
	case s.Term == 0:
		return "follow " + cmp.Or(s.Upstream, "no primary")
	case s.HoldsArchive:
		return "hold the archive for the handover"
	case len(s.WaitFor) > 0:
		return "commits wait for " + strings.Join(s.WaitFor, ", ")
	case s.MayCommitAlone:
		return "commits wait for no standby"
	default:
		return "commits wait until a standby has caught up"
	}
}
