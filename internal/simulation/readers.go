package simulation

import (
	"fmt"
	"time"

	"github.com/cssc-ha/cssc/internal/simulation/history"
	"github.com/cssc-ha/cssc/levels"
)

// maxReadLag is the age up to which a standby of the database serves readers.
const maxReadLag = 5 * time.Second

// startStandby gives the verdicts of a machine's standby during one boot. They matter only with an address of the vice.
func (s *system) startStandby() {
	w := s.world
	if !w.judge.initial.Has("vice_address") || !w.judge.initial.Has(database) {
		return
	}
	w.spawn(func() {
		w.pass(writeInterval + s.skew)
		for ; !s.isOver(); w.pass(writeInterval) {
			if process := s.agent(); process != nil && s.isRunning() {
				report := levels.StandbyReport{CurrentFor: max(0, maxReadLag-s.dataAge())}
				if w.plant == plantAlwaysCurrent {
					report.CurrentFor = maxReadLag
				}
				var err error
				w.unlocked(func() { err = process.agent.ReportStandby(process.life, database, report) })
				s.hasReported = s.hasReported || err == nil
			}
		}
	})
}

// dataAge is how long the machine's copy has lacked an acknowledged write.
func (m *machine) dataAge() time.Duration {
	l := &m.world.judge.ledger
	if m.writes >= l.writes {
		return 0
	}

	return m.world.now() - l.writtenAt[m.writes]
}

// checkReaders looks for a standby that has the vice's address with old data. A node that knows of no in-sync set follows no verdict.
func (j *judge) checkReaders() {
	for _, m := range j.world.machines {
		if !m.isRunning() || m.hasLease() || !m.system.hasReported ||
			j.limit("no-verdict", m.knowsNoSet() || m.state.vote == nil || j.ledger.isSetLost) {
			j.node(m).readableAt = j.world.now()

			continue
		}
		limit := maxReadLag + max(j.longestLease, 2*time.Second) + writeInterval
		if m.system.holds(history.ViceAddress) && min(m.dataAge(), j.world.now()-j.node(m).readableAt) > limit {
			text := fmt.Sprintf("%s has the address of the vice, and data that are %v old", m.name, m.dataAge().Round(time.Second))
			j.report(InvariantCurrentData, m, text)
		}
	}
}
