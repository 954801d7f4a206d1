package election

import (
	"fmt"
	"slices"
	"strings"
)

// Describe returns the state as text for logs and golden files. Times are relative to the last step.
func (m *Machine) Describe() string {
	var text strings.Builder
	line := func(format string, args ...any) { fmt.Fprintf(&text, format+"\n", args...) }
	line("%s %v term=%d vote=%s master=%s@%d",
		m.config.Self, m.phase(), m.state.Term, orNone(m.state.Vote.Node), orNone(m.state.Master.Node), m.state.Record.Term)
	line("  voters %v: %v", m.state.Record.RecordNumber, m.state.Record)
	if m.state.Value.Serial != 0 {
		line("  value %v committed=%t", m.state.Value.Stamp, m.isCommitted())
	}
	if m.IsPaused() {
		line("  paused until %s", m.relative(m.state.Pause.End))
	}
	if m.promise.to.Node != "" {
		line("  promise to %s@%d until %s", m.promise.to.Node, m.promise.term, m.relative(m.promise.until))
	}
	if m.isMaster() {
		line("  lease from %s until %s", m.relative(m.lease.From), m.relative(m.lease.Until))
	}
	if m.knowsMaster() {
		line("  knows %s, vice %s", m.masterID, orNone(m.vice))
	}
	if b := m.ballot; b != nil {
		line("  ballot pre=%t term=%d answers=%s", b.isPreVote, b.term, b.describe())
	}
	flags := m.flags()
	if len(flags) > 0 {
		line("  %s", strings.Join(flags, " "))
	}

	return text.String()
}

func (m *Machine) flags() []string {
	var flags []string
	flag := func(name string, set bool) {
		if set {
			flags = append(flags, name)
		}
	}
	flag("caretaker", m.isCaretaker)
	flag("leaving", m.leaving)
	flag("serving", m.serving)
	flag("acted", m.demoteStarted)
	flag("killed", m.killIssued)
	flag("handed", m.wasHandedTerm)
	flag("successor", m.hasRight())
	flag("fencing", m.isAttempting())
	flag("replaced", m.state.ReplacedBy != "")
	flag("rejected", m.rejecter() != "")
	flag("unsaved", m.dirty)
	flag("unqualified", !m.readiness.Qualified)

	return flags
}

func (b *ballot) describe() string {
	var words []string
	for id, answer := range b.answers {
		words = append(words, string(id)+":"+answer.refusal.String())
	}
	slices.Sort(words)

	return "[" + strings.Join(words, " ") + "]"
}

func (m *Machine) relative(at Instant) string {
	if at == Forever {
		return "forever"
	}

	return fmt.Sprintf("%+v", at.Sub(m.now))
}

func orNone(id NodeID) string {
	if id == "" {
		return "-"
	}

	return string(id)
}
