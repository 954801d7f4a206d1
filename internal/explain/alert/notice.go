package alert

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/plaintext"
	"github.com/cssc-ha/cssc/levels"
)

// Event is the value of CSSC_EVENT.
type Event string

// The events. Summary and Test pass every filter.
const (
	MasterChanged Event = "master-changed"
	MasterLost    Event = "master-lost"
	NodeLost      Event = "node-lost"
	NodeLeft      Event = "node-left"
	NodeReturned  Event = "node-returned"
	ProblemBegan  Event = "problem-began"
	ProblemEnded  Event = "problem-ended"
	Summary       Event = "summary"
	Test          Event = "test"
)

// Selectable returns the events that the key "events" can name.
func Selectable() []string {
	return []string{
		string(MasterChanged), string(MasterLost), string(NodeLost), string(NodeLeft), string(NodeReturned),
		string(ProblemBegan), string(ProblemEnded),
	}
}

const (
	// maxText bounds one line of text in bytes, and maxLines the lines of a list.
	maxText  = 1000
	maxLines = 20
)

// Notice holds the facts of one event.
type Notice struct {
	Event Event     `json:"event"`
	Time  time.Time `json:"time"`
	Text  string    `json:"text"`
	// Node is the node that the event concerns, if there is one.
	Node           levels.NodeID      `json:"node,omitempty"`
	Master         levels.NodeID      `json:"master,omitempty"`
	PreviousMaster levels.NodeID      `json:"previous_master,omitempty"`
	Term           levels.Term        `json:"term,omitempty"`
	IsPlanned      bool               `json:"planned,omitempty"`
	Kind           levels.ProblemKind `json:"kind,omitempty"`
	Severity       levels.Severity    `json:"severity,omitempty"`
	Unit           string             `json:"unit,omitempty"`
	// Group is set if the event concerns another group than the one that reports it.
	Group string `json:"group,omitempty"`
	// Missed are the events that a summary replaces.
	Missed Missed `json:"missed,omitzero"`
}

// Missed counts the events that were not delivered, and describes the newest of them.
type Missed struct {
	Count int      `json:"count"`
	Lines []string `json:"lines"`
}

// Action is what an alert runs: a command or a unit.
type Action struct {
	Name    string
	Command []string `json:",omitempty"`
	User    string   `json:",omitempty"`
	Unit    string   `json:",omitempty"`
	Timeout time.Duration
}

// Service returns the unit that runs the action.
func (a Action) Service() string { return cmp.Or(a.Unit, names.AlertPrefix+a.Name+".service") }

// Environment returns the variables for an alert as NAME=VALUE. The status is the one at the start of the alert.
func (n Notice) Environment(alert string, status *levels.Status) []string {
	planned := "no"
	if n.IsPlanned {
		planned = "yes"
	}
	variables := []string{
		"CSSC_ALERT=" + alert,
		"CSSC_EVENT=" + string(n.Event),
		"CSSC_TIME=" + timeText(n.Time),
		"CSSC_TEXT=" + inGroup(status.Group, n.Text),
		"CSSC_CLUSTER=" + status.Cluster,
		"CSSC_REPORTER=" + string(status.Node),
		"CSSC_NODE=" + plainLine(string(n.Node)),
		"CSSC_MASTER=" + plainLine(string(n.Master)),
		"CSSC_PREVIOUS_MASTER=" + plainLine(string(n.PreviousMaster)),
		"CSSC_TERM=" + strconv.FormatUint(uint64(n.Term), 10),
		"CSSC_PLANNED=" + planned,
		"CSSC_PROBLEM=" + plainLine(string(n.Kind)),
		"CSSC_SEVERITY=" + plainLine(string(n.Severity)),
		"CSSC_UNIT=" + plainLine(n.Unit),
		"CSSC_MISSED=" + strconv.Itoa(n.Missed.Count),
		"CSSC_MISSED_EVENTS=" + strings.Join(n.Missed.Lines, "\n"),
		"CSSC_STATUS=" + strings.Join(statusLines(status), "\n"),
	}
	if group := cmp.Or(n.Group, status.Group); group != "" || len(status.Groups) > 0 {
		variables = append(variables, names.GroupVariable+"="+cmp.Or(group, names.DefaultGroup))
	}

	return variables
}

// TestNotice returns the notice of "cssc alert test".
func TestNotice(at time.Time, status *levels.Status) Notice {
	return Notice{
		Event: Test, Time: at, Text: "test of the alert on " + string(status.Node), Node: status.Node, Master: status.Master, Term: status.Term,
	}
}

func timeText(at time.Time) string { return at.UTC().Format(time.RFC3339) }

// statusLines describes the master, the absent nodes and the problems.
func statusLines(status *levels.Status) []string {
	lines := []string{masterText(status)}
	for i := range status.Nodes {
		if node := &status.Nodes[i]; !node.Alive {
			lines = append(lines, absence(node).Text)
		}
	}
	for _, problem := range status.Diagnosis {
		if !hasOwnEvent(problem.Kind) {
			lines = append(lines, string(problem.Severity)+": "+problem.Text)
		}
	}
	if more := len(lines) - maxLines; more > 0 {
		lines = append(lines[:maxLines], fmt.Sprintf(advice.MoreInStatus, more))
	}
	for i, line := range lines {
		lines[i] = plainLine(line)
	}

	return lines
}

func masterText(status *levels.Status) string {
	switch {
	case status.Master == "":
		return string(status.Node) + " knows no master"
	case status.IsServing():
		return string(status.Master) + " is master"
	default:
		return string(status.Master) + " is master, but not ready"
	}
}

// plainLine returns a bounded line of printable UTF-8. systemd refuses other values, and a line break could add a mail header.
func plainLine(text string) string {
	text = plaintext.Replace(text, func(r rune) bool { return !unicode.IsPrint(r) }, ' ')

	return plaintext.Shorten(text, maxText, plaintext.Ellipsis)
}
