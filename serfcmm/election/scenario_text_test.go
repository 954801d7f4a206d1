package election_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// worthTelling omits renewals, promises and probes from the output. A repeated rejection is printed once.
func worthTelling(m election.Message) bool {
	switch m.Kind {
	case election.KindRenew, election.KindProbe, election.KindReport:
		return false
	case election.KindPromise:
		return m.Refusal != election.RefusalNone
	default:
		return true
	}
}

// messageText returns one line for a message.
func messageText(m election.Message) string {
	text := fmt.Sprintf("%v %d", m.Kind, m.Term)
	add := func(holds bool, format string, args ...any) {
		if holds {
			text += fmt.Sprintf(" "+format, args...)
		}
	}
	switch m.Kind {
	case election.KindPreVoteReply, election.KindVoteReply, election.KindPromise:
		add(m.Refusal == election.RefusalNone, "yes")
		add(m.Refusal != election.RefusalNone, "no, %v", m.Refusal)
		add(m.Remaining == election.Endless, "for ever")
		add(m.Remaining != election.Endless && m.Remaining > 0, "for %v", m.Remaining)
	default:
	}
	add(m.Released != 0, "released=%d", m.Released)
	add(m.Target != "", "target=%s", m.Target)
	add(m.Vice != "", "vice=%s", m.Vice)
	add(m.Caretaker, "as caretaker")

	return text
}

// stateText returns one line for a state. It contains the voters if they have changed.
func stateText(s, before *election.State) string {
	if s == nil {
		return "nothing"
	}
	text := fmt.Sprintf("term %d", s.Term)
	if s.Vote.Node != "" {
		text += " vote " + string(s.Vote.Node)
	}
	if s.Record.Term != 0 {
		text += fmt.Sprintf(", master %s@%d", s.Master.Node, s.Record.Term)
	}
	if s.Promised.Node != "" {
		hold := s.PromiseLength.String()
		if s.PromiseLength == election.Endless {
			hold = "ever"
		}
		text += fmt.Sprintf(", promised %s@%d for %s", s.Promised.Node, s.PromisedTerm, hold)
	}
	if before == nil || s.Record.String() != before.Record.String() {
		text += fmt.Sprintf(", voters %v: %v", s.Record.RecordNumber, s.Record)
	}
	if s.Value.Serial != 0 && (before == nil || s.Value != before.Value) {
		text += fmt.Sprintf(", value %v %q", s.Value.Stamp, s.Value.Data)
	}

	return text
}

func roleText(r election.RoleDecided) string {
	text := r.Role.String()
	if r.Lost {
		text = "lost"
	}
	text = fmt.Sprintf("role %s, term %d", text, r.Term)
	if r.Master != "" {
		text += ", master " + string(r.Master)
	}
	if r.Vice != "" {
		text += ", vice " + string(r.Vice)
	}

	if r.Provisional {
		text += ", who is vice comes next"
	}
	if r.Unplanned {
		text += ", after a loss"
	}

	return text + " (" + r.Reason + ")"
}

func untilText(until, now election.Instant) string {
	if until == election.Forever {
		return "ever"
	}

	return until.Sub(now).String()
}

// arguments separates plain arguments from key=value ones.
func arguments(line string) (plain []string, named map[string]string) {
	named = map[string]string{}
	for word := range strings.FieldsSeq(line) {
		if key, value, found := strings.Cut(word, "="); found {
			named[key] = value
		} else {
			plain = append(plain, word)
		}
	}

	return plain, named
}

func parseTime(t *testing.T, text string) time.Duration {
	t.Helper()
	duration, err := time.ParseDuration(text)
	if err != nil {
		t.Fatal(err)
	}

	return duration
}

func parseNumber(t *testing.T, text string) int {
	t.Helper()
	number, err := strconv.Atoi(text)
	if err != nil {
		t.Fatal(err)
	}

	return number
}

// parseNode parses an entry of the node table: n1 votes and is eligible, n1:witness only votes, n1:spare is
// only eligible, n1:guest is neither.
func parseNode(text string) election.Node {
	id, kind, _ := strings.Cut(text, ":")

	return election.Node{ID: election.NodeID(id), Vote: kind == "" || kind == "witness", Eligible: kind == "" || kind == "spare"}
}

// parseKind parses the kind of a message.
func parseKind(t *testing.T, text string) election.Kind {
	t.Helper()
	for kind := election.KindUnknown; kind <= election.KindReport; kind++ {
		if kind.String() == text {
			return kind
		}
	}

	return election.Kind(parseNumber(t, text))
}
