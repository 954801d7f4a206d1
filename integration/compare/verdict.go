package compare

import (
	"fmt"
	"strconv"
	"strings"
)

// The values of [Result.Status]. Several disagreements are written as "wrong*2".
const (
	noStatus     = "-"
	statusAgreed = "agreed"
	statusWrong  = "wrong"
)

// Result is what the clients of one system have seen.
type Result struct {
	System string
	// Outage is the seconds without service, added up over the clients. TwoHolders is in seconds, too.
	Outage, TwoHolders  float64
	Broken, Lost, Moves int
	// Unserved counts the clients that had no service at the end. Their outage is only as long as the scenario.
	Unserved int
	Status   string
}

func statusOf(disagreements int) string {
	switch disagreements {
	case 0:
		return statusAgreed
	case 1:
		return statusWrong
	}

	return fmt.Sprint(statusWrong, "*", disagreements)
}

func (r Result) disagreements() int {
	if r.Status == statusWrong {
		return 1
	}
	count, _ := strconv.Atoi(strings.TrimPrefix(r.Status, statusWrong+"*")) // the other values have none

	return count
}

// Outcome has the results of one row.
type Outcome []Result

// Loss is a measure in which cssc has lost a row. That of a wrong status is "status", with the number of disagreements.
type Loss struct {
	Measure string
	Value   float64
	Text    string
}

// measure is a figure of a result.
type measure struct {
	name  string
	value func(Result) float64
	// slack is by how much cssc may exceed another system, besides a quarter of that figure. Timers have random phases, so that two
	// runs of one system differ as much. Without it, only a limit applies.
	slack float64
}

func (r Row) clients() (clients float64) {
	for _, v := range r.services {
		for _, n := range r.clientNetworks() {
			if v.hasClient && v.isBehind(n.home) {
				clients++
			}
		}
	}

	return clients
}

// margin returns the seconds within which two outages count as equal: one for each client, because the timers have random phases.
func (r Row) margin() float64 { return r.clients() }

// exceeds compares two figures without their rounding errors.
func exceeds(value, limit float64) bool { return value > limit+interval.Seconds()/2 }

func (r Row) measures() []measure {
	clients := r.clients()

	return []measure{
		{"outage", func(r Result) float64 { return r.Outage }, 2 + clients},
		{"broken", func(r Result) float64 { return float64(r.Broken) }, 1 + clients},
		{"moves", func(r Result) float64 { return float64(r.Moves) }, 0},
		{"unserved", func(r Result) float64 { return float64(r.Unserved) }, 0},
		{"lost", func(r Result) float64 { return float64(r.Lost) }, 0},
		{"two", func(r Result) float64 { return r.TwoHolders }, 3},
	}
}

func (m measure) isWorse(one, other Result) bool {
	return m.slack > 0 && m.value(one) > m.value(other)*1.25+m.slack
}

// limit returns what a right result stays within.
func (r Row) limit(name string) (limit float64, exists bool) {
	if limit, exists = r.limits[name]; exists {
		return limit, true
	}

	return 0, name == "lost" || name == "two" && r.Cluster != available
}

// isFairReference reports whether another system has kept the promises of the row. It is easy to serve more with two holders or lost
// data, and to break no connection without serving.
func (r Row) isFairReference(m measure, own, other Result) bool {
	lost, _ := r.limit("lost")
	if m.name == "broken" && other.Outage > own.Outage+sessionPatience.Seconds() {
		return false
	}

	return float64(other.Lost) <= lost && (r.Cluster == available || other.TwoHolders <= 1)
}

// Losses returns the ways in which the work tree is beyond the scenario's limits, or clearly worse than another system.
func Losses(row Row, outcome Outcome) (losses []Loss) {
	own, exists := outcome.of(Current)
	if !exists {
		return nil
	}
	for _, m := range row.measures() {
		value := m.value(own)
		if limit, exists := row.limit(m.name); exists && exceeds(value, limit) {
			losses = append(losses, Loss{m.name, value, fmt.Sprintf("%s %.4g, limit %g", m.name, value, limit)})
		}
		for _, other := range outcome {
			if row.isFairReference(m, own, other) && m.isWorse(own, other) {
				losses = append(losses, Loss{m.name, value, fmt.Sprintf("%s %.4g, %s %.4g", m.name, value, other.System, m.value(other))})
			}
		}
	}
	if count := own.disagreements(); count > 0 {
		losses = append(losses, Loss{"status", float64(count), fmt.Sprint("status ", count)})
	}

	return losses
}
