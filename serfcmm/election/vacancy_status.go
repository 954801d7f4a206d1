package election

import (
	"fmt"

	"github.com/cssc-ha/cssc/internal/base/advice"
)

// vacancyObstacle says why one of two nodes would not take over by a probe, or is empty.
func (m *Machine) vacancyObstacle(successor NodeID) string {
	p := m.peers[successor]
	switch {
	case m.clauses().InSync.IsSet:
		return "the cluster has an in-sync set"
	case m.clauses().Probe == ProbeUntested:
		return fmt.Sprintf(advice.ProbeUntested, successor)
	case m.clauses().Probe == ProbeBlind:
		return "the probe for the master's address has failed its test"
	case m.IsPaused():
		return "the cluster is paused"
	case p == nil && m.claimObstacle() != "":
		return string(successor) + " cannot be master: " + m.claimObstacle()
	case p == nil:
	case !m.alive(successor, m.config.Lease), m.IsUnheardBy(successor):
		return string(successor) + " does not answer"
	case !p.readiness.Qualified:
		return string(successor) + " cannot be master"
	}

	return ""
}

// vacancyText explains why this node has not taken over from the other one, which is silent.
func (m *Machine) vacancyText() string {
	if why := m.vacancyObstacle(m.config.Self); why != "" {
		return "no automatic takeover: " + why
	}
	switch m.vacancy.finding {
	case FoundOccupied:
		return fmt.Sprintf(advice.AddressOccupied, m.Twin())
	case FoundDoubtful:
		if m.now >= m.doubtEnd() {
			return fmt.Sprintf("%s is unreachable, but the interface of the master's address receives nothing; check its switch port; "+
				"this node takes over when packets arrive", m.Twin())
		}

		return fmt.Sprintf("%s is unreachable, but this node's own network may be losing packets; "+
			"this node takes over in %v, or when its network is reliable again", m.Twin(), m.timeLeft(m.doubtEnd()))
	case FoundNoLink:
		return "no automatic takeover: the interface of the master's address has no link"
	case FoundNothingSure, FoundVacant:
	}

	return fmt.Sprintf("this node takes over when probes have shown for %v that nobody has the master's address", m.config.Lease)
}
