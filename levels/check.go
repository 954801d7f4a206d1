package levels

import (
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/decide/clientnet"
)

// CheckState is the verdict on a check.
type CheckState string

// The states of a check.
const (
	CheckIdle    CheckState = "idle"    // its unit is not meant to run on this node
	CheckUnknown CheckState = "unknown" // there is no verdict yet, or the checker is silent
	CheckPassing CheckState = "passing"
	CheckFailing CheckState = "failing"
)

// CheckFailure tells the operator how a check has failed. It is empty if the unit is silent.
type CheckFailure string

// The ways in which a check fails although the process may work.
const (
	CheckBusy          CheckFailure = "busy"    // nothing has answered, but the unit uses CPU time or waits for a disk
	CheckCommandFailed CheckFailure = "command" // the command has failed, which says nothing about the process
	CheckWrongAnswer   CheckFailure = "answer"  // the process has answered with an error
	CheckBackendFailed CheckFailure = "backend" // a proxy has answered that the server behind it has failed
)

// The kinds of checks that tell whether clients reach a node.
const (
	checkOfLink   = "link"
	checkOfPort   = "port"
	checkByPing   = "ping"
	checkAsClient = "client"
)

// CheckView describes a check and its state.
type CheckView struct {
	Name string `json:"name"`
	// Kind is http, tcp, ping, link, port, command or space. Target is what the check examines, such as a URL or an interface.
	Kind   string `json:"kind"`
	Target string `json:"target"`
	// Unit is empty for a check of the node.
	Unit  string     `json:"unit,omitempty"`
	State CheckState `json:"state"`
	// Failures is the number of the last attempts that have failed in a row.
	Failures int `json:"failures,omitempty"`
	// Output is the text of the attempt that decided the state.
	Output string `json:"output,omitempty"`
	// The following describe a failing check. SinceStart means that it has not passed since its unit started, NeverPassed that it has
	// not passed on any node.
	Failure     CheckFailure `json:"failure,omitempty"`
	SinceStart  bool         `json:"since_start,omitempty"`
	NeverPassed bool         `json:"never_passed,omitempty"`
	// IsOccupied means that its unit was running or waiting for a disk at the last attempts. StopTime is the TimeoutStopSec= that the unit
	// sets itself, or 0. The longest duration stands for infinity.
	IsOccupied bool          `json:"occupied,omitempty"`
	StopTime   time.Duration `json:"stop_time,omitempty"`
	// HasBacklog means that a busy unit has left connections to the checked port unaccepted.
	HasBacklog bool `json:"backlog,omitempty"`
	// Untested means that a check of a port passes without an answer from a machine outside the cluster.
	Untested bool `json:"untested,omitempty"`
	// PeerLost means that such a machine answers, but the only other node on that network has stopped doing so.
	PeerLost bool `json:"peer_lost,omitempty"`
	// Weight is empty if the kind and the unit decide how much a failure counts.
	Weight CheckWeight `json:"weight,omitempty"`
	// IsOfNode means that the default group runs the check, and that its result counts for this group too.
	IsOfNode bool `json:"of_node,omitempty"`
}

// CheckWeight says how much a failing check counts against its node.
type CheckWeight string

// The weights.
const (
	// CheckMinor counts less than any service. It restarts nothing, and its unit still counts as working.
	CheckMinor CheckWeight = "minor"
	// CheckMajor makes a check of the node count as a service.
	CheckMajor CheckWeight = "major"
)

// judges reports whether the check tells if the unit works.
func (c *CheckView) judges(unit string) bool { return c.Unit == unit && c.Weight != CheckMinor }

// isWeak reports whether a failure says nothing about the service that clients get.
func (c *CheckView) isWeak() bool { return c.NeverPassed || c.Weight == CheckMinor }

// isAtWork reports whether the check fails although its process may be serving other clients.
func (c *CheckView) isAtWork() bool { return c.Failure != "" }

// reading returns what the check says about whether clients reach this node.
func (c *CheckView) reading() clientnet.Reading {
	return clientnet.Read(clientnet.Check{
		Kind: c.Kind, Unit: c.Unit, Weight: string(c.Weight), State: string(c.State),
		Failures: c.Failures, Untested: c.Untested, NeverPassed: c.NeverPassed,
	})
}

func (c *CheckView) sensor() clientnet.Sensor { return c.reading().Sensor }

func (c *CheckView) isOfReach() bool { return c.sensor() != clientnet.None }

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
		return peer.CanTakeOver && peer.Standing.Answered&m.portBit(check.Name) != 0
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
