package compare

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/lists"
)

// match has the rows that cssc and another system have both played.
type match struct {
	name       string
	rows       []Row
	own, other []Result
}

func (t Table) match(name, system string, rows []Row) match {
	m := match{name: name}
	for _, row := range rows {
		own, hasOwn := t[row.String()].of(Current)
		if other, hasOther := t[row.String()].of(system); hasOwn && hasOther {
			m.rows, m.own, m.other = append(m.rows, row), append(m.own, own), append(m.other, other)
		}
	}

	return m
}

// matches begins with the two rivals. The rows of a move have other configurations on both sides, so they count apart.
func (t Table) matches(rows []Row) []match {
	plain := slices.DeleteFunc(slices.Clone(rows), Row.isMove)

	return []match{
		t.match("keepalived", Keepalived, plain), t.match("Pacemaker", Pacemaker, plain),
		t.match("keepalived before a migration", Keepalived, lists.Filter(rows, Row.isMove)),
	}
}

// count compares the outages row by row. One that has not ended is longer than any that has.
func (m match) count() (better, level, worse int) {
	for i, row := range m.rows {
		isWorse := func(a, b Result) bool {
			return a.Unserved > b.Unserved || a.Unserved == b.Unserved && exceeds(a.Outage, b.Outage+row.margin())
		}
		switch {
		case isWorse(m.other[i], m.own[i]):
			better++
		case isWorse(m.own[i], m.other[i]):
			worse++
		default:
			level++
		}
	}

	return better, level, worse
}

// summed returns the figures of the table of sums, under their headings.
func summed() []measure {
	return []measure{
		{name: "seconds without service", value: func(r Result) float64 { return r.Outage }},
		{name: "broken connections", value: func(r Result) float64 { return float64(r.Broken) }},
		{name: "lost writes", value: func(r Result) float64 { return float64(r.Lost) }},
		{name: "seconds with two holders", value: func(r Result) float64 { return r.TwoHolders }},
	}
}

func (m measure) sum(results []Result) (sum float64) {
	for _, r := range results {
		sum += m.value(r)
	}

	return sum
}

// Summary returns the tables of docs/performance.md, with the counts of rows and the sums, and then the scenarios that make a sum.
func (t Table) Summary(rows []Row) string {
	counts := []string{
		"| compared with | rows | cssc is better | level | cssc is worse | end without service | cssc shows a wrong status |",
		"|---|---|---|---|---|---|---|",
	}
	headings := lists.Map(summed(), func(figure measure) string { return figure.name })
	sums := []string{"| compared with | " + strings.Join(headings, " | ") + " |", "|---|---|---|---|---|"}
	var notes []string
	for _, m := range t.matches(rows) {
		if len(m.rows) == 0 {
			continue
		}
		cells := lists.Map(summed(), func(figure measure) string { return fmt.Sprintf("%.0f : %.0f", figure.sum(m.own), figure.sum(m.other)) })
		counts, sums = append(counts, m.countLine()), append(sums, "| "+m.name+" | "+strings.Join(cells, " | ")+" |")
		for _, figure := range summed() {
			notes = append(notes, m.notes(figure)...)
		}
	}

	return strings.Join(slices.Concat(counts, []string{""}, sums, []string{""}, notes), "\n") + "\n"
}

func (m match) countLine() string {
	better, level, worse := m.count()
	unserved := func(all []Result) int { return len(lists.Filter(all, func(r Result) bool { return r.Unserved > 0 })) }
	wrong := lists.Filter(m.own, func(r Result) bool { return r.disagreements() > 0 })

	return fmt.Sprintf("| %s | %d | %d | %d | %d | %d : %d | %d |",
		m.name, len(m.rows), better, level, worse, unserved(m.own), unserved(m.other), len(wrong))
}

// notes names a scenario that makes more than half of the larger sum, or without which the other sum would be the larger one.
func (m match) notes(figure measure) []string {
	own, other := map[string]float64{}, map[string]float64{}
	for i, row := range m.rows {
		own[row.Name] += figure.value(m.own[i])
		other[row.Name] += figure.value(m.other[i])
	}
	larger, smaller, lead := own, other, figure.sum(m.own)-figure.sum(m.other)
	if lead < 0 {
		larger, smaller, lead = other, own, -lead
	}
	top := m.rows[0].Name
	for _, name := range slices.Sorted(maps.Keys(own)) {
		if larger[name]-smaller[name] > larger[top]-smaller[top] {
			top = name
		}
	}
	if lead < 1 || larger[top]-smaller[top] < lead && 2*larger[top] <= max(figure.sum(m.own), figure.sum(m.other)) {
		return nil
	}

	return []string{fmt.Sprintf("- Against %s, `%s` alone has %.0f : %.0f %s.", m.name, top, own[top], other[top], figure.name)}
}

// Headline returns the verdict of the README. cssc is ahead or behind only if it is so in most rows, because one row can make a sum.
func (t Table) Headline(rows []Row) string {
	return strings.Join(lists.Map(t.matches(rows)[:2], func(m match) string {
		better, level, worse := m.count()
		word := "level with"
		if better > level+worse {
			word = "ahead of"
		} else if worse > level+better {
			word = "behind"
		}

		return fmt.Sprintf("**cssc is %s %s:** its outage is shorter in %d cases, about as long in %d, and longer in %d.",
			word, m.name, better, level, worse)
	}), " ")
}
