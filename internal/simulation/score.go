package simulation

import (
	"context"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

// scoreInterval is the resolution of the score.
const scoreInterval = 200 * time.Millisecond

// Counts are the measures of one history, or the sum of several. They decide no verdict.
type Counts struct {
	// Down is the time without service, summed over the services. Avoidable is the part of it in which a node could have served, whatever
	// the exceptions say.
	Down, Avoidable time.Duration
	MasterChanges   int
	// Predictions counts the power cuts whose outcome was compared with the status.
	Predictions int
	// Exceptions has the uses of each exception, Situations the occurrences of each situation.
	Exceptions, Situations map[string]int
	// Rules has how often each rule of the recovery has begun to decide. RulesOfOneFault omits the times when faults had met.
	Rules, RulesOfOneFault map[string]int
}

func (w *world) countRule(rule levels.Rule) {
	w.counts.Rules[string(rule)]++
	if !w.judge.isBeyond && !w.operator.hasLied {
		w.counts.RulesOfOneFault[string(rule)]++
	}
}

// keepScore adds up the outages and notes the lasting situations, from the first step on, until a false statement.
func (w *world) keepScore(ctx context.Context) {
	j := &w.judge
	for w.sleep(ctx, scoreInterval+time.Nanosecond) && !w.operator.hasLied {
		for _, m := range w.machines {
			if w.now()%time.Second < scoreInterval {
				w.noteSituations("", m)
			}
		}
		for _, c := range j.clients {
			if j.isServed(c.service) {
				continue
			}
			w.counts.Down += scoreInterval
			if w.find(func(m *machine) bool { return j.couldServe(m, c.service) }) != nil {
				w.counts.Avoidable += scoreInterval
			}
		}
	}
}
