package election

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/cssc-ha/cssc/internal/base/advice"
)

// Succession says whether a cluster of two voters can fail over by itself. It is zero on a node that is not one of two such voters.
type Succession struct {
	// Master is the known master, or else the other voter. Successor is the node that would take over from it.
	Master, Successor NodeID
	// IsReady reports that the successor has the right and a device. Otherwise Why says what is missing.
	IsReady bool
	Why     string
	// IsFencing reports that this node is trying to power off Master.
	IsFencing bool
	// ByProbe reports that the takeover rests on a probe for the master's addresses, and not on a power-off.
	ByProbe bool
}

// obstacle is what forbids the right of a successor.
type obstacle uint8

const (
	obstacleNone obstacle = iota
	obstacleOff
	obstacleNoDevice
	obstacleOldRelease
	obstaclePause
	obstacleNotEligible
	obstacleLeaving
	obstacleUnqualified
	obstacleNotUp
	obstacleNotInSync
)

// successionObstacle returns what forbids the right, as far as this node knows. It is one of the two.
func (m *Machine) successionObstacle(master, successor NodeID) obstacle {
	node, _ := m.config.node(successor)
	readiness := m.readiness
	isLeaving := m.leaving
	p := m.peers[successor]
	if p != nil {
		readiness = p.readiness
		isLeaving = p.leaving
	}
	switch {
	case m.config.FenceWindow == 0:
		return obstacleOff
	case !node.Eligible:
		return obstacleNotEligible
	case !m.config.isFenceable(master):
		return obstacleNoDevice
	case m.IsPaused():
		return obstaclePause
	case p != nil && p.lastMessageAt == 0:
		return obstacleNone
	case p != nil && p.features == 0:
		return obstacleOldRelease
	case isLeaving:
		return obstacleLeaving
	case !readiness.Qualified && !readiness.InBackoff:
		return obstacleUnqualified
	case !readiness.Up:
		return obstacleNotUp
	case p == nil && !m.IsInSync(), p != nil && !m.mayPromote(successor):
		return obstacleNotInSync
	}

	return obstacleNone
}

// flapLimitEnd returns the time until which FlapLimit delays a power-off. A link that keeps failing would otherwise make the
// nodes power each other off in turn.
func (m *Machine) flapLimitEnd() Instant {
	if limit := m.config.FlapLimit; limit > 0 && len(m.masterChanges) >= limit {
		return m.masterChanges[limit-1].Add(m.config.FlapWindow)
	}

	return 0
}

func (m *Machine) obstacleText(o obstacle, master, successor NodeID) string {
	switch o {
	case obstacleNone, obstacleOff:
	case obstacleNoDevice:
		return string(master) + " has no fence device"
	case obstacleOldRelease:
		return string(successor) + " runs an earlier release; upgrade it"
	case obstaclePause:
		return "the cluster is paused"
	case obstacleNotEligible:
		return string(successor) + " is not eligible"
	case obstacleLeaving:
		return string(successor) + " leaves the cluster"
	case obstacleUnqualified:
		return string(successor) + " may take no role"
	case obstacleNotUp:
		return string(successor) + " is not up"
	case obstacleNotInSync:
		return string(successor) + " is not in sync"
	}

	return ""
}

// Partner returns the other one of two voters with a Config.FenceWindow, even if one of them has no vote at the moment, or "".
func (m *Machine) Partner() NodeID {
	if m.config.FenceWindow == 0 {
		return ""
	}
	if other := m.otherVoter().Node; other != "" || !m.self().Vote || len(m.state.Record.Voters) > 2 {
		return other
	}
	var others []NodeID
	m.eachNode(func(node Node) bool { return node.Vote }, func(id NodeID) { others = append(others, id) })
	if len(others) != 1 {
		return ""
	}

	return others[0]
}

// Succession returns whether the cluster can fail over by itself, as of the last step.
func (m *Machine) Succession() Succession {
	other := cmp.Or(m.Twin(), m.Partner())
	if m.away || other == "" {
		return Succession{}
	}
	s := Succession{Master: other, Successor: m.config.Self, IsFencing: m.isFencing() && !m.isMaster(), ByProbe: m.Twin() != ""}
	if m.masterID == m.config.Self {
		s.Master, s.Successor = s.Successor, s.Master
	}
	s.Why = m.successionText(s.Master, s.Successor)
	s.IsReady = s.Why == ""

	return s
}

// isFencing reports whether a power-off runs, or the next one follows a failed one.
func (m *Machine) isFencing() bool {
	if m.isAttempting() {
		return !m.powerOff.attempt.OnlyIfOff
	}
	t := m.target()

	return m.powerOff.failedAttempts > 0 && t.at <= m.now && !t.onlyIfOff
}

// successionText says why the successor could not take over now, or is empty.
func (m *Machine) successionText(master, successor NodeID) string {
	if m.Twin() != "" {
		return m.vacancyObstacle(successor)
	}
	isMaster := master == m.config.Self
	state := m.rightState()
	if isMaster {
		state = m.reportedRight()
	}
	o := m.successionObstacle(master, successor)
	isObstacleCurrent := m.knowsMaster() || state != RightNone || o == obstaclePause
	switch {
	case isMaster && !m.alive(successor, m.config.Lease):
		return string(successor) + " does not answer"
	case !isMaster && m.peers[master].lastMessageAt != 0 && m.peers[master].features == 0:
		return string(master) + " runs an earlier release; upgrade it"
	case o != obstacleNone && isObstacleCurrent:
		return m.obstacleText(o, master, successor)
	case state == RightNoDevice:
		return fmt.Sprintf(advice.FenceDevicesUnchecked, master, successor)
	case state == RightUnfit:
		return fmt.Sprintf("%s would serve worse, so it does not power %s off; it takes over only if that is off already", successor, master)
	case state == RightHeld && (!m.knowsMaster() || isMaster && m.isOwnQuorum() || !isMaster && m.isOtherQuorum()):
		return ""
	}

	return m.missingRightText(master, successor)
}

func (m *Machine) reportedRight() RightState {
	if !m.rightGrant.isKept || !m.mayHaveRight() {
		return RightNone
	}

	return m.rightGrant.reported
}

// missingRightText says why a successor that nothing forbids has no right.
func (m *Machine) missingRightText(master, successor NodeID) string {
	isVoter := slices.ContainsFunc(m.state.Record.Voters, func(v Voter) bool { return v.Node == successor })
	switch {
	case !m.knowsMaster():
		return fmt.Sprintf("%s has no permission to fence %s: the master has withdrawn it or not extended it for %v, "+
			"or %[1]s has booted or voted since", successor, master, m.config.FenceWindow)
	case m.state.Value.Serial == 0 && m.isMaster() && len(m.nodesWithoutRegister(true)) > 0:
		return "upgrade and start " + joinNodes(m.nodesWithoutRegister(true), ", ") + " first"
	case !isVoter:
		return string(successor) + " has no vote yet"
	}

	return fmt.Sprintf("%s has not received the permission to fence %s yet", successor, master)
}

// takeoverText explains what this node does about a master that is silent or stuck, or is empty.
func (m *Machine) takeoverText() string {
	s := m.Succession()
	t := m.target()
	switch isFencing := m.isFencing(); {
	case isFencing && m.powerOff.failedAttempts > 0:
		return fmt.Sprintf(advice.PowerOffUnconfirmed, t.voter.Node)
	case isFencing:
		return fmt.Sprintf("this node powers %s off, and then takes over: %s", t.voter.Node, t.cause)
	case m.otherVoter().Node == "" || m.isPresent(s.Master):
	case s.ByProbe:
		return m.vacancyText()
	case t.at != Forever && m.now < m.cutTime():
		return m.fallbackText(s.Master)
	case s.Why != "":
		return "no automatic takeover: " + s.Why
	case t.onlyIfOff && m.powerOff.listeningEnd > max(m.now, m.dampingEnd()):
		return fmt.Sprintf("the network of this node may not work yet, so it waits up to %v before it powers %s off", DoubtDelay, s.Master)
	case t.onlyIfOff:
		return fmt.Sprintf("the master was lost %d times within %v (flap_limit), so this node waits up to %v before it powers %s off",
			m.config.FlapLimit, m.config.FlapWindow, min(m.config.FenceWindow/2, longestDamping), s.Master)
	}

	return ""
}
