package levels

import (
	"slices"

	"github.com/cssc-ha/cssc/internal/decide/clientnet"
)

// A network check may fail because of this node, or because nobody is there to answer. The answers that the other nodes get tell which.

// portBit returns the bit of a check in Standing.Answered, or 0 if it is none of a port. Nodes with one configuration agree on it.
func (m *Machine) portBit(name string) uint8 {
	ports := 0
	for i := range m.state.Checks {
		if check := &m.state.Checks[i]; check.Kind == checkOfPort && check.Name == name {
			return 1 << (ports % 8)
		} else if check.Kind == checkOfPort {
			ports++
		}
	}

	return 0
}

// IsPortAnswered reports whether a machine outside the cluster answers the check of a port on the node with that standing.
func (m *Machine) IsPortAnswered(check string, on Standing) bool {
	return on.Answered&m.portBit(check) != 0
}

// answeredPorts returns Standing.Answered.
func (m *Machine) answeredPorts() (bits uint8) {
	for i := range m.state.Checks {
		if check := &m.state.Checks[i]; check.Kind == checkOfPort && check.reading().Answer == clientnet.Yes {
			bits |= m.portBit(check.Name)
		}
	}

	return bits
}

// mayBeEmptyNetwork reports whether a network check may fail only because the other machines on that network are off: no node gets an
// answer there, while another interface of this node does. A failover would interrupt the clients of that interface in vain.
func (m *Machine) mayBeEmptyNetwork(check *CheckView) bool {
	isAnswered := func(peer PeerState) bool {
		return peer.CanTakeOver && m.IsPortAnswered(check.Name, peer.Standing)
	}

	return check.sensor() == clientnet.Neighbors && m.answeredPorts() != 0 && !slices.ContainsFunc(m.peers(), isAnswered)
}

// judgesPort reports whether the check is the best evidence of a dead switch port. A ping also fails when only its target is down, so it
// counts only if no network check has a machine to ask.
func (m *Machine) judgesPort(check *CheckView) bool {
	asksNeighbors := func(c CheckView) bool { return c.sensor() == clientnet.Neighbors && !c.reading().HasNobodyToAsk }

	return check.sensor() == clientnet.Neighbors || check.sensor() == clientnet.Ping && !slices.ContainsFunc(m.state.Checks, asksNeighbors)
}

// mayShareSilence reports whether a network check fails here, and the peer reports no answers on that network either. The peer may look
// healthy only because it has nobody to ask, or runs a release that does not ask. An unreachable peer is exempt, because its last report is
// outdated.
func (m *Machine) mayShareSilence(peer *PeerState, fault *localFault) bool {
	return !peer.MayClaim && m.portBit(fault.check.Name)&^peer.Standing.Answered != 0
}
