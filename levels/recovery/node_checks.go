package recovery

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

// check is a check with its verdict.
type check struct{ levels.CheckView }

// isWeak reports whether a failure says nothing about the service that clients get.
func (c *check) isWeak() bool { return c.NeverPassed || c.Weight == levels.CheckMinor }

func (c *check) sensor() clientnet.Sensor { return c.Reading().Sensor }

func (c *check) isOfReach() bool { return c.sensor() != clientnet.None }

// Checks indexes the verdicts of all checks of a node.
type Checks struct {
	// all are in the order of the configuration.
	all []*check
	// byUnit has those of the node under "".
	byUnit map[string][]*check
	// portBits has the bit of each check of a port in Standing.Answered. Nodes with one configuration agree on it.
	portBits map[string]uint8
	// answeredPorts is Standing.Answered.
	answeredPorts uint8
	// asksNeighbors means that a network check has a machine to ask.
	asksNeighbors bool
	// isPeerLost is Facts.isPeerLost.
	isPeerLost bool
	// hasOfReach means that a check of whether clients reach the node does not pass.
	hasOfReach bool
	// hasNotServing means that a unit of all nodes does not serve, and has no verdict yet.
	hasNotServing bool
}

// NewChecks copies the verdicts.
func NewChecks(views []levels.CheckView) Checks {
	checks := Checks{byUnit: map[string][]*check{}, portBits: map[string]uint8{}}
	for _, view := range views {
		c := &check{view}
		checks.all = append(checks.all, c)
		checks.byUnit[c.Unit] = append(checks.byUnit[c.Unit], c)
		reading := c.Reading()
		if c.Kind == checkOfPort {
			checks.portBits[c.Name] = 1 << (len(checks.portBits) % 8)
		}
		if reading.Answer == clientnet.Yes {
			checks.answeredPorts |= checks.portBits[c.Name]
		}
		checks.asksNeighbors = checks.asksNeighbors || reading.Sensor == clientnet.Neighbors && !reading.HasNobodyToAsk
		checks.isPeerLost = checks.isPeerLost || c.PeerLost
		checks.hasOfReach = checks.hasOfReach || c.isOfReach() && (c.State == levels.CheckFailing || c.IsNotServing)
		checks.hasNotServing = checks.hasNotServing || c.IsNotServing
	}

	return checks
}

// MayBeUnreachable reports whether a check of whether clients reach the node does not pass.
func (c *Checks) MayBeUnreachable() bool { return c.hasOfReach }

// IsPortAnswered reports whether a machine outside the cluster answers the check of a port on the node with that standing.
func (c *Checks) IsPortAnswered(name string, on levels.Standing) bool {
	return on.Answered&c.portBits[name] != 0
}

// Judging returns the name of the first check that tells whether the unit works and that satisfies the condition, if there is one.
func (c *Checks) Judging(unit string, is func(*levels.CheckView) bool) (name string, isFound bool) {
	for _, one := range c.byUnit[unit] {
		if one.Weight != levels.CheckMinor && is(&one.CheckView) {
			return one.Name, true
		}
	}

	return "", false
}

// awaitsVerdict reports whether any check of the unit has no verdict.
func (c *Checks) awaitsVerdict(unit string) bool {
	return slices.ContainsFunc(c.byUnit[unit], func(one *check) bool { return one.State == levels.CheckUnknown })
}

// checkHandicap returns the handicap of a check that fails. target is that of its unit, if that has one.
func (n *Node) checkHandicap(c *check, target levels.Target) levels.Handicap {
	isOfMachine := c.Unit == "" && c.Kind != checkAsClient && !c.isOfReach()
	switch {
	case c.isWeak(), isOfMachine && c.Weight != levels.CheckMajor: // nothing shows that clients notice it
		return levels.HandicapMinor
	case c.sensor() == clientnet.Carrier:
		return levels.HandicapCarrier
	case c.isOfReach():
		return levels.HandicapReach
	case c.Weight == levels.CheckMajor, target == levels.Target{}: // no level says what depends on it
		return levels.HandicapService
	default:
		return n.memberHandicap(target, c.Unit)
	}
}
