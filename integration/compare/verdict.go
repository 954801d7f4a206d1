package compare

import (
	"fmt"
	"slices"
)

// The values of [Result.Status].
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
	// IsUnread is set if a database did not answer at the end, so that it may have lost more.
	IsUnread bool
	Status   string
}

// Outcome has the results of one row.
type Outcome []Result

// The kinds of losses. A known failure of one kind excuses no other.
const (
	lossOfService = "service"
	lossOfStatus  = "status"
	lossOfData    = "data"
	lossOfHolders = "holders"
)

// Loss is a way in which cssc has lost a row.
type Loss struct{ Kind, Text string }

// measure is a figure of a result.
type measure struct {
	name, kind string
	value      func(Result) float64
	// slack is by how much cssc may exceed another system, besides a quarter of that figure. Timers have random phases, so that two
	// runs of one system differ as much. A negative slack stands for no comparison.
	slack float64
}

func measures() []measure {
	return []measure{
		{"outage", lossOfService, func(r Result) float64 { return r.Outage }, 3},
		{"broken", lossOfService, func(r Result) float64 { return float64(r.Broken) }, 2},
		{"moves", lossOfService, func(r Result) float64 { return float64(r.Moves) }, -1},
		{"lost", lossOfData, func(r Result) float64 { return float64(r.Lost) }, -1},
		{"two", lossOfHolders, func(r Result) float64 { return r.TwoHolders }, 3},
	}
}

// limit returns what a right result stays within.
func (r Row) limit(name string) (limit float64, exists bool) {
	if limit, exists = r.limits[name]; exists {
		return limit, true
	}

	return 0, name == "lost" || name == "two" && r.Cluster != available
}

// isFairReference reports whether another system's result is within the promises of the row. Whoever gives up data or allows two
// holders can easily serve more.
func (r Row) isFairReference(other Result) bool {
	lost, _ := r.limit("lost")

	return float64(other.Lost) <= lost && (r.Cluster == available || other.TwoHolders <= 1)
}

// Losses returns the ways in which the work tree is beyond the scenario's limits, or clearly worse than another system.
func Losses(row Row, outcome Outcome) (losses []Loss) {
	index := slices.IndexFunc(outcome, func(r Result) bool { return r.System == Current })
	if index < 0 {
		return nil
	}
	own := outcome[index]
	for _, m := range measures() {
		value := m.value(own)
		if limit, exists := row.limit(m.name); exists && value > limit+interval.Seconds()/2 {
			losses = append(losses, Loss{m.kind, fmt.Sprintf("%s %.4g, limit %g", m.name, value, limit)})
		}
		for _, other := range outcome {
			if m.slack >= 0 && row.isFairReference(other) && value > m.value(other)*1.25+m.slack {
				losses = append(losses, Loss{m.kind, fmt.Sprintf("%s %.4g, %s %.4g", m.name, value, other.System, m.value(other))})
			}
		}
	}
	if own.IsUnread {
		losses = append(losses, Loss{lossOfService, "the data cannot be read at the end"})
	}
	if own.Status == statusWrong {
		losses = append(losses, Loss{lossOfStatus, "status --check disagrees"})
	}

	return losses
}
