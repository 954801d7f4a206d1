package compare

import "fmt"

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
	// runs of one system differ as much. Without it, only a limit applies.
	slack float64
}

// measures begins with the outage.
func (r Row) measures() []measure {
	clients := 0.0
	for _, v := range r.services {
		if v.hasClient {
			clients += float64(len(r.clientNetworks()))
		}
	}

	return []measure{
		{"outage", lossOfService, func(r Result) float64 { return r.Outage }, 2 + clients},
		{"broken", lossOfService, func(r Result) float64 { return float64(r.Broken) }, 1 + clients},
		{"moves", lossOfService, func(r Result) float64 { return float64(r.Moves) }, 0},
		{"lost", lossOfData, func(r Result) float64 { return float64(r.Lost) }, 0},
		{"two", lossOfHolders, func(r Result) float64 { return r.TwoHolders }, 3},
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

// isFairReference reports whether another system has kept the promises of the row, and has served about as much. It is easy to serve
// more with two holders or lost data, and to break no connection without serving.
func (r Row) isFairReference(own, other Result) bool {
	lost, _ := r.limit("lost")

	return float64(other.Lost) <= lost && (r.Cluster == available || other.TwoHolders <= 1) && !r.measures()[0].isWorse(other, own)
}

// Losses returns the ways in which the work tree is beyond the scenario's limits, or clearly worse than another system.
func Losses(row Row, outcome Outcome) (losses []Loss) {
	own, exists := outcome.of(Current)
	if !exists {
		return nil
	}
	for _, m := range row.measures() {
		value := m.value(own)
		if limit, exists := row.limit(m.name); exists && value > limit+interval.Seconds()/2 {
			losses = append(losses, Loss{m.kind, fmt.Sprintf("%s %.4g, limit %g", m.name, value, limit)})
		}
		for _, other := range outcome {
			if row.isFairReference(own, other) && m.isWorse(own, other) {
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
