package timeline

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// Chart is the layout of a transition.
type Chart struct {
	title string
	// about are the lines below the title.
	about []string
	total time.Duration
	lanes []nodeLane
	// failures has a line for each failed participant and each run that did not complete.
	failures []string
	// notes say what the chart does not show.
	notes []string
}

// nodeLane contains the runs of one node.
type nodeLane struct {
	node string
	// path lists the roles of the node, such as "master → spare".
	path string
	runs []runBlock
}

// runBlock is one run with its levels and participants.
type runBlock struct {
	head    row
	columns []column
	rows    []row
}

// allRows returns the rows of all runs, each head first.
func (c Chart) allRows() (rows []row) {
	for _, b := range c.lanes {
		for _, s := range b.runs {
			rows = append(append(rows, s.head), s.rows...)
		}
	}

	return rows
}

// column is the time span of one level.
type column struct {
	level      string
	begin, end time.Duration
	title      string
}

// row is one bar with its label. Times count from the start of the transition.
type row struct {
	style      BarStyle
	gutter     string // the sequence of a run, or the level on the first row of a level
	begin, end time.Duration
	label      string
	title      string // the tooltip, one fact on each line
}

// BarStyle selects the color and pattern of a bar.
type BarStyle uint8

// Styles of bars.
const (
	BarRun       BarStyle = iota // a run that completed
	BarFailedRun                 // a run that failed
	BarCanceled                  // a canceled run or participant
	BarCallback                  // a callback that succeeded
	BarStart                     // a member that was started
	BarStop                      // a member that was stopped
	BarNoop                      // a member that was already up or down, or was skipped
	BarFailed                    // a participant that failed
	BarWaiting                   // a wait for the gate or a component
	BarHeld                      // a wait for an operator
	barStyles    = int(BarHeld) + 1
)

// NewChart creates the layout of a transition. The notes are printed below it, such as nodes without a reply.
func NewChart(t Transition, notes []string) Chart {
	first, last := t.Terms()
	term := fmt.Sprintf("term %d", first)
	if first != last {
		term = fmt.Sprintf("term %d → %d", first, last)
	}
	chart := Chart{
		title: t.Title(),
		total: t.Duration(),
		about: []string{
			fmt.Sprintf("%s · %s · %s", spanText(t.Duration()), term, t.Begin().Format("2006-01-02 15:04:05.000 MST")),
			"cause: " + t.Cause(),
		},
		notes: notes,
	}
	for _, node := range t.Nodes() {
		chart.lanes = append(chart.lanes, newLane(t, node, &chart.failures))
	}
	if t.Loss != nil {
		addLoss(&chart, t)
	}

	return sanitizeChart(chart)
}

// sanitizeChart removes control characters and line ends from texts that other nodes and services wrote.
func sanitizeChart(c Chart) Chart {
	c.title = oneLine(c.title)
	c.about = lists.Map(c.about, oneLine)
	c.failures = lists.Map(c.failures, oneLine)
	c.notes = lists.Map(c.notes, oneLine)
	sanitize := func(r *row) {
		r.label = oneLine(r.label)
		r.title = clean(r.title)
	}
	for i := range c.lanes {
		c.lanes[i].node = oneLine(c.lanes[i].node)
		for j := range c.lanes[i].runs {
			s := &c.lanes[i].runs[j]
			sanitize(&s.head)
			for k := range s.rows {
				sanitize(&s.rows[k])
			}
			for k := range s.columns {
				s.columns[k].title = clean(s.columns[k].title)
			}
		}
	}

	return c
}

func newLane(t Transition, node levels.NodeID, failures *[]string) nodeLane {
	b := nodeLane{node: string(node)}
	var roles []levels.Role
	for _, run := range t.Runs {
		if run.Node != node {
			continue
		}
		roles = append(roles, run.From, run.Role)
		if run.Outcome == "completed" {
			roles = append(roles, run.target())
		}
		b.runs = append(b.runs, newRunBlock(t, run, failures))
	}
	known := lists.Filter(roles, func(role levels.Role) bool { return role != levels.RoleUnknown })
	b.path = strings.Join(slices.Compact(lists.Map(known, levels.Role.String)), " → ")

	return b
}

func newRunBlock(t Transition, run Run, failures *[]string) runBlock {
	since := func(at time.Time) time.Duration { return at.Sub(t.Begin()) }
	s := runBlock{head: row{
		style: BarRun, gutter: run.Sequence.String(), begin: since(run.Begin), end: since(run.end()),
	}}
	parts := []string{spanText(run.Duration())}
	if run.Outcome != "completed" {
		parts[0] = run.Outcome + " after " + parts[0]
		s.head.style = BarFailedRun
		if run.Outcome == "canceled" {
			s.head.style = BarCanceled
		} else {
			*failures = append(*failures, fmt.Sprintf("%s, %v: %s", run.Node, run.Sequence, cmp.Or(run.Reason, run.Outcome)))
		}
		parts = append(parts, run.Reason)
	} else if run.cause() != t.Cause() {
		parts = append(parts, run.cause())
	}
	s.head.label = strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), " · ")
	s.head.title = facts(
		fmt.Sprintf("%v run %d on %s: %s", run.Sequence, run.Run, run.Node, run.Outcome),
		when(s.head.begin, run.Duration()),
		fmt.Sprintf("term %d, role %v", run.Term, run.Role),
		fact("cause", run.cause()), fact("reason", run.Reason),
	)
	for i, level := range run.Levels {
		end := run.end()
		if level.Reached != 0 {
			end = run.At(level.Reached)
		} else if i+1 < len(run.Levels) {
			end = run.At(run.Levels[i+1].Entered)
		}
		col := column{level: level.Level.String(), begin: since(run.At(level.Entered)), end: since(end)}
		state := "not reached"
		if level.Reached != 0 {
			state = "reached after " + spanText(level.Reached.Sub(level.Entered))
		}
		col.title = facts(fmt.Sprintf("%v level %v on %s: %s", run.Sequence, level.Level, run.Node, state))
		s.columns = append(s.columns, col)
		s.rows = append(s.rows, levelRows(since, run, level, failures)...)
	}

	return s
}

func levelRows(since func(time.Time) time.Duration, run Run, level levels.LevelRecord, failures *[]string) []row {
	rows := lists.Map(level.Waits, func(wait levels.Wait) row { return waitRow(since, run, level, wait) })
	for _, participant := range level.Participants {
		r := participantRow(since, run, participant)
		if participant.Broke() {
			*failures = append(*failures, fmt.Sprintf("%s, %v level %v, %v %s: %s", run.Node, run.Sequence, level.Level,
				participant.Kind, participant.Name, cmp.Or(participant.Reason, "failed")))
		}
		rows = append(rows, r)
	}
	slices.SortStableFunc(rows, func(a, b row) int { return cmp.Or(cmp.Compare(a.begin, b.begin), cmp.Compare(a.end, b.end)) })
	if len(rows) > 0 {
		rows[0].gutter = "level " + level.Level.String()
	}

	return rows
}

func waitRow(since func(time.Time) time.Duration, run Run, level levels.LevelRecord, wait levels.Wait) row {
	until := cmp.Or(wait.Until, run.Ended)
	took := max(0, until.Sub(wait.Since))
	r := row{begin: since(run.At(wait.Since)), end: since(run.At(until)), style: BarWaiting}
	r.label = fmt.Sprintf("%v %s", wait.Phase, spanText(took))
	if wait.Phase == levels.PhaseHeld {
		r.style = BarHeld
	}
	if wait.Phase == levels.PhaseCancelling {
		r.style = BarCanceled
	}
	if wait.Reason != "" {
		r.label += " · " + wait.Reason
	}
	r.title = facts(fmt.Sprintf("%v at %v level %v on %s", wait.Phase, run.Sequence, level.Level, run.Node),
		when(r.begin, took), fact("reason", wait.Reason))

	return r
}

func participantRow(since func(time.Time) time.Duration, run Run, p levels.Participant) row {
	ended := cmp.Or(p.Ended, run.Ended)
	took := max(0, ended.Sub(p.Started))
	r := row{begin: since(run.At(p.Started)), end: since(run.At(ended)), style: barStyle(p), label: p.Name}
	if p.Started == 0 {
		r.begin = since(run.end())
		r.end = r.begin
		took = 0
	}
	if p.Stop {
		r.label += " stop"
	}
	r.label += " " + spanText(took)
	switch {
	case p.Broke():
		r.label += " failed: " + cmp.Or(p.Reason, "no reason given")
	case p.Outcome == levels.OutcomePassed:
		r.label += " " + p.Reason
	case p.Outcome != levels.OutcomeDone:
		r.label += " " + p.Outcome.String()
	}
	kind := p.Kind.String()
	if p.Stop {
		kind += " to be stopped"
	}
	target := ""
	if p.Target != (levels.Target{}) {
		target = p.Target.String()
	}
	limit := ""
	if p.Deadline > p.Started && p.Started != 0 {
		limit = spanText(p.Deadline.Sub(p.Started))
	}
	r.title = facts(fmt.Sprintf("%s, %s of %v on %s: %v", p.Name, kind, p.Position, run.Node, p.Outcome),
		when(r.begin, took), fact("reason", p.Reason), fact("target", target), fact("limit", limit))

	return r
}

// barStyle returns the style of a participant's bar.
func barStyle(p levels.Participant) BarStyle {
	switch {
	case p.Broke():
		return BarFailed
	case p.Outcome == levels.OutcomePassed:
		return BarCanceled
	case p.Outcome != levels.OutcomeDone:
		return BarNoop
	case p.Kind == levels.KindCallback:
		return BarCallback
	case p.Stop:
		return BarStop
	default:
		return BarStart
	}
}

func facts(lines ...string) string {
	return strings.Join(slices.DeleteFunc(lines, func(line string) bool { return line == "" }), "\n")
}

func fact(name, value string) string {
	if value == "" {
		return ""
	}

	return name + ": " + value
}

func when(begin, took time.Duration) string {
	return fmt.Sprintf("at +%s, for %s", spanText(begin), spanText(took))
}
