package election

import (
	"fmt"
	"time"

	"github.com/cssc-ha/cssc/internal/base/advice"
)

// Behind a cut link a node knows no master, although a voter that it reaches still follows one. No statement can elect this node then. So
// each report says whether its sender hears a master. Earlier releases neither say nor read that, and safety does not depend on it.

// masterHeardFor returns how much longer the master of this follower counts as present, or 0.
func (m *Machine) masterHeardFor() time.Duration {
	p := m.peers[m.masterID]
	if p == nil {
		return 0
	}

	return max(0, min(m.knownUntil, p.lastMessageAt.Add(2*m.probeEvery())).Sub(m.now))
}

// hearsayText names a master that only another node hears, or is empty.
func (m *Machine) hearsayText() string {
	for _, node := range m.config.Nodes {
		p := m.peers[node.ID]
		hearsMaster := p != nil && m.now < p.hearsMasterUntil && m.isPresent(node.ID)
		if hearsMaster && !m.knowsMaster() && m.peers[p.master] != nil && !m.isPresent(p.master) {
			return fmt.Sprintf(advice.MasterBehindCut, p.master, node.ID)
		}
	}

	return ""
}
