package machine

import (
	"slices"

	"github.com/cssc-ha/cssc/internal/decide/clientnet"
	"github.com/cssc-ha/cssc/levels"
)

// The kinds of checks that tell whether clients reach a node.
const (
	checkOfLink   = "link"
	checkOfPort   = "port"
	checkByPing   = "ping"
	checkAsClient = "client"
)

// isWeak reports whether a failure says nothing about the service that clients get.
func isWeak(c *levels.CheckView) bool { return c.NeverPassed || c.Weight == levels.CheckMinor }

// isCheckAtWork reports whether the check fails although its process may be serving other clients.
func isCheckAtWork(c *levels.CheckView) bool { return c.Failure != "" }

func sensor(c *levels.CheckView) clientnet.Sensor { return c.Reading().Sensor }

func isOfReach(c *levels.CheckView) bool { return sensor(c) != clientnet.None }

// isPing reports whether the check of a node may fail only because its target is silent. Any other impairment says more.
func isPing(c *levels.CheckView) bool { return sensor(c).NeedsReplies() }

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
func (m *Machine) IsPortAnswered(check string, on levels.Standing) bool {
	return on.Answered&m.portBit(check) != 0
}

// answeredPorts returns Standing.Answered.
func (m *Machine) answeredPorts() (bits uint8) {
	for i := range m.state.Checks {
		if check := &m.state.Checks[i]; check.Kind == checkOfPort && check.Reading().Answer == clientnet.Yes {
			bits |= m.portBit(check.Name)
		}
	}

	return bits
}

// mayBeEmptyNetwork reports whether a network check may fail only because the other machines on that network are off: no node gets an
// answer there, while another interface of this node does. A failover would interrupt the clients of that interface in vain.
func (m *Machine) mayBeEmptyNetwork(check *levels.CheckView) bool {
	isAnswered := func(peer PeerState) bool {
		return peer.CanTakeOver && m.IsPortAnswered(check.Name, peer.Standing)
	}

	return sensor(check) == clientnet.Neighbors && m.answeredPorts() != 0 && !slices.ContainsFunc(m.peers(), isAnswered)
}

// judgesPort reports whether the check is the best evidence of a dead switch port. A ping also fails when only its target is down, so it
// counts only if no network check has a machine to ask.
func (m *Machine) judgesPort(check *levels.CheckView) bool {
	asksNeighbors := func(c levels.CheckView) bool { return sensor(&c) == clientnet.Neighbors && !c.Reading().HasNobodyToAsk }

	return sensor(check) == clientnet.Neighbors || sensor(check) == clientnet.Ping && !slices.ContainsFunc(m.state.Checks, asksNeighbors)
}

// mayShareSilence reports whether a network check fails here, and the peer reports no answers on that network either. The peer may look
// healthy only because it has nobody to ask, or runs a release that does not ask. An unreachable peer is exempt, because its last report is
// outdated.
func (m *Machine) mayShareSilence(peer *PeerState, fault *localFault) bool {
	return !peer.MayClaim && m.portBit(fault.check.Name)&^peer.Standing.Answered != 0
}
