// Package portwatch decides whom the check of a port asks, and what the answers mean. It is a pure machine.
//
// A port that has a carrier may pass nothing. The machine watches two others on that network: one outside the cluster, if possible the
// gateway, and a second one, if possible another node. Their answers show that the port works. Silence counts against the port only if
// the loss of one ordinary machine does not explain it. It keeps a third machine in reserve, because those two may fail together.
//
// The machine counts questions instead of time, so a checker that is starved or throttled only judges later.
package portwatch

import (
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/wire/checkwire"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// stepsPerInterval says how much faster questions follow each other while nobody answers. Some switches block a host that sends
	// more than 30 ARP packets in 5 s.
	stepsPerInterval = 3
	// These count the unanswered questions to watched machines: until an attempt has failed, and until the port has.
	doubtAfter = 2
	failAfter  = 9
	// answerWeight is how many of them one answer makes up for. A port that loses most packets still passes some.
	answerWeight = 3
	// failedSilence is the count of a port that has failed, which four answers in a row make up for.
	failedSilence = 4 * answerWeight
	// lossyFor is the number of questions after a failed attempt in which the port fails only after twice as many. If a fifth of the packets
	// is lost in each direction, failAfter would be reached several times a day.
	lossyFor = 100
	// An answer after a lost question adds gapWeight to a count of at most maxGaps, and any other one subtracts 1. So the count rises
	// if more than a third is lost, and hardly for one outage. From doubtfulGaps on, no attempt passes: this node would miss a master.
	gapWeight    = 2
	doubtfulGaps = 8
	maxGaps      = 30
	// startAfter ends the wait for a single machine after a new carrier. It outlasts the 30 s of a spanning tree.
	startAfter = 60
	// otherEvery is the share of the questions that may go to machines that are not watched.
	otherEvery = 4
	// tellEvery is how often the other nodes hear whom this one asks, in questions or idle intervals.
	tellEvery = 50
)

// Question is a request for the hardware address of a machine.
type Question struct {
	// Target is not valid in a greeting, which asks the other nodes whom they know.
	Target netip.Addr
	// To is the hardware address of the target, or "" to search for it.
	To string
	// IsForAll means that the other nodes must hear it too.
	IsForAll bool
}

// Machine judges one port. Call Next, send its question, call Asked, pass on what is heard within AnswerTime, and call Settle.
type Machine struct {
	interval time.Duration
	table

	hasCarrier bool
	// hasAnswer reports an answer since the start or the new carrier.
	hasAnswer, isFailing bool
	// silence counts the unanswered questions to watched machines that no answer has made up for.
	silence int
	// isOpen means that the last question has no answer yet, wasToWatched that one is expected.
	isOpen, wasToWatched bool
	// questions counts all of them, and sinceTold the steps since the last one for all nodes.
	questions, sinceTold int
	// lossyUntil is the number of the question up to which the port is known to lose packets.
	lossyUntil int
	// gaps is the count for doubtfulGaps. isInGap means that a question was lost since the last answer.
	gaps    int
	isInGap bool
	// retested has answered the last question without ending the silence, and gets the next one. It is nil otherwise.
	retested *neighbor
}

// New returns a machine without a carrier, which asks once per interval while all is well. One that was failing needs answers to pass.
func New(interval time.Duration, wasFailing bool) *Machine {
	return &Machine{interval: interval, isFailing: wasFailing, nodes: map[string]bool{}}
}

// AnswerTime is how long to wait after a question.
func (m *Machine) AnswerTime() time.Duration { return m.pace() / stepsPerInterval }

// pace returns the present interval. A gateway that gets all questions gets them no faster than one of two machines.
func (m *Machine) pace() time.Duration {
	if m.isIsolated() {
		return 2 * m.interval
	}

	return m.interval
}

// SetCarrier notes the state of the link. After a new carrier, the machines that answered before must do so again.
func (m *Machine) SetCarrier(has bool) {
	if has == m.hasCarrier {
		return
	}
	m.hasCarrier = has
	m.hasAnswer = false
	m.isOpen = false
	m.silence = 0
	m.sinceTold = tellEvery
	m.isFailing = m.isFailing && has
	m.retested = nil
	m.gaps = 0
	for _, n := range m.known {
		n.isHeard = false
		n.misses = 0
		n.askedAt = 0
	}
	m.SetGateway(m.gateway)
}

// SetGateway notes the gateway on the interface, which is not valid if there is none. It is expected to answer until anybody has.
func (m *Machine) SetGateway(ip netip.Addr) {
	if old := m.find(m.gateway); old != nil && ip != m.gateway && !old.isHeard {
		old.isWatched = false
	}
	m.gateway = ip
	if ip.IsValid() {
		gateway := m.learn(ip, "")
		gateway.isWatched = gateway.isWatched || !m.hasAnswer
	}
}

// Learn notes a machine that may answer. Its hardware address may be "".
func (m *Machine) Learn(ip netip.Addr, hardware string) { m.learn(ip, hardware) }

// Recall notes the machines that were watched before the start. If the loss of one would not explain their silence, there is no verdict
// until anybody answers, or a spanning tree has had its time.
func (m *Machine) Recall(machines []netip.Addr) {
	for _, ip := range machines {
		m.learn(ip, "").isWatched = len(machines) > 1
	}
}

// HearNode notes a question of another node's check. A node that is new or greets is told of a machine outside the cluster.
func (m *Machine) HearNode(hardware string, isGreeting bool) {
	isNew := m.addNode(hardware)
	m.hasLostNode = false
	if (isNew || isGreeting) && m.outsider() != nil {
		m.sinceTold = tellEvery
	}
}

// Answer notes the answer of a machine. That of an unknown one counts for nothing.
func (m *Machine) Answer(ip netip.Addr, hardware string) {
	n := m.find(ip)
	if n == nil || !m.hasCarrier {
		return
	}
	m.countGap()
	if m.isFailing || !m.hasAnswer {
		m.silence = min(m.silence, failedSilence)
	}
	if n.isAskedAgain { // it was silent itself, so the port may have lost the answers of the others too
		for _, other := range lists.Filter(m.known, isWatched) {
			other.isAsked = false
			other.misses = 0
		}
	}
	if m.isIsolated() { // nothing tells a port that loses packets from a gateway that limits its answers
		m.gaps = 0
	} else if m.silence > answerWeight {
		n.hardware = hardware
		n.isAsked = false
		n.misses = 0
		m.silence -= answerWeight
		m.retested = n
		m.isOpen = false

		return
	}
	if m.Result().Failures > 0 {
		m.lossyUntil = m.questions + lossyFor
	}
	n.hardware = hardware
	n.isWatched = true
	n.isHeard = true
	n.isAsked = false
	n.misses = 0
	m.hasAnswer = true
	m.isFailing = false
	m.isOpen = false
	m.silence = 0
	m.hasLostNode = m.hasLostNode && !m.isNode(n)
	m.countMisses()
	m.chooseWatched()
}

func (m *Machine) countGap() {
	if m.isInGap {
		m.gaps = min(m.gaps+gapWeight, maxGaps)
	} else {
		m.gaps = max(m.gaps-1, 0)
	}
	m.isInGap = false
}

// Next returns the question to ask now, if there is one.
func (m *Machine) Next() (Question, bool) {
	watched := m.leastAsked(isWatched)
	outsider := m.outsider()
	mustTell := m.sinceTold >= tellEvery
	reserve := m.reserve()
	switch other := m.nextOther(); {
	case !m.hasCarrier:
		return Question{}, false
	case m.retested != nil:
		return m.questionTo(m.retested), true
	case outsider != nil && (mustTell || !outsider.isTold) && m.silence == 0:
		return Question{Target: outsider.ip, IsForAll: true}, true
	case reserve != nil && !reserve.isTold && m.silence == 0:
		return Question{Target: reserve.ip, IsForAll: true}, true
	case mustTell && outsider == nil && (watched == nil || m.isTurnOfOthers()):
		return Question{IsForAll: true}, true
	case other != nil && (watched == nil || m.isTurnOfOthers() || m.wasToWatched && m.silence == 0 && other.askedAt == 0):
		return m.questionTo(other), true
	case watched != nil:
		return m.questionTo(watched), true
	default:
		return Question{}, false
	}
}

// isTurnOfOthers reports whether a question may go to a machine that is not watched. During a search that is twice.
func (m *Machine) isTurnOfOthers() bool {
	if m.silence > 0 {
		return m.wasToWatched && m.silence%otherEvery == doubtAfter
	}

	return m.wasToWatched && m.questions%otherEvery == 0
}

// nextOther returns a machine that would be better to watch. While nobody answers, any may show that the port works.
func (m *Machine) nextOther() *neighbor {
	if reserve := m.reserve(); reserve != nil && !reserve.isAsked && m.silence > 0 {
		return reserve
	}

	return m.leastAsked(func(n *neighbor) bool { return !n.isWatched && (m.silence > 0 || m.isWanted(n)) })
}

// questionTo searches for a machine that has been silent, since its hardware address may have changed.
func (m *Machine) questionTo(n *neighbor) Question {
	if n.misses > 0 || n.isAsked {
		return Question{Target: n.ip}
	}

	return Question{Target: n.ip, To: n.hardware}
}

// Asked notes that the question of Next has been sent.
func (m *Machine) Asked(q Question) {
	n := m.find(q.Target)
	m.questions++
	m.retested = nil
	if q.IsForAll && m.sinceTold >= tellEvery {
		m.sinceTold = 0
		for _, other := range m.known {
			other.isTold = false
		}
	}
	m.isOpen = true
	m.wasToWatched = n != nil && (n.isWatched || q.IsForAll)
	if n != nil {
		n.isAskedAgain = n.isAsked
		n.isAsked = true
		n.askedAt = m.questions
		n.isTold = n.isTold || q.IsForAll
	}
}

// Settle ends the time for an answer, and returns how long to pause before the next question.
func (m *Machine) Settle() time.Duration {
	isUnanswered := m.isOpen
	m.isOpen = false
	m.sinceTold++
	if isUnanswered && m.wasToWatched {
		m.silence++
	}
	hasWatched := slices.ContainsFunc(m.known, isWatched)
	m.isInGap = m.isInGap || isUnanswered && (m.wasToWatched || !hasWatched)
	if !hasWatched && m.sinceTold%stepsPerInterval == 0 { // no answer may ever come
		m.gaps = max(m.gaps-1, 0)
	}
	switch {
	case m.retested != nil:
		return 0
	case !isUnanswered:
	case m.isFailing: // only answers in a row end that
		m.silence = max(m.silence, failedSilence)
	case !hasWatched:
		m.countMisses()
	case m.isSilenceTelling():
		m.isFailing = m.silence >= 2*failAfter || m.silence >= failAfter && m.questions > m.lossyUntil

		return 0
	case m.silence >= startAfter, m.silence >= failAfter && m.hasAnswer:
		m.unwatchAll()
		m.silence = 0
	case m.silence < doubtAfter, !m.wasToWatched:
		return 0
	}

	return m.pace() - m.AnswerTime()
}

// Result returns the verdict.
func (m *Machine) Result() checkwire.Result {
	isSilent := m.silence >= doubtAfter
	switch {
	case !m.hasCarrier: // the check of the link reports that
		return checkwire.Result{State: levels.CheckIdle}
	case m.isFailing:
		return checkwire.Result{State: levels.CheckFailing, Output: m.failureText()}
	case !m.hasAnswer && slices.ContainsFunc(m.known, isWatched):
		return checkwire.Result{State: levels.CheckUnknown}
	case isSilent && m.isSilenceTelling(), m.gaps >= doubtfulGaps:
		return checkwire.Result{State: levels.CheckPassing, Failures: 1}
	default:
		isUntested := isSilent || m.outsider() == nil

		return checkwire.Result{
			State: levels.CheckPassing, Untested: isUntested, PeerLost: !isUntested && m.hasLostNode && len(m.nodes) == 1,
			HasLostAnswers: m.hasAnswer && !slices.ContainsFunc(m.known, isWatched),
		}
	}
}

func (m *Machine) failureText() string {
	names := lists.Map(m.Watched(), netip.Addr.String)
	text := "there is a carrier, but no machine answers"
	if len(names) > 0 {
		text += ", such as " + strings.Join(names, " or ")
	}

	return text + "; check the switch port and its VLAN"
}
