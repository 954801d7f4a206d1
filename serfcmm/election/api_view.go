package election

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/internal/base/advice"
)

// Phase is the state of this node in the election. The zero value is unknown.
type Phase uint8

// Phases of the election.
const (
	PhaseUnknown     Phase = iota
	PhaseAway              // the node has left the cluster or not joined yet
	PhaseForming           // the node has no record
	PhaseFollowing         // the node is neither master nor candidate
	PhasePreVoting         // the node asks whether it would win an election
	PhaseCampaigning       // the node asks for votes
	PhaseLeading           // the node is master
	PhaseCeasing           // the node is master, but no quorum answers or its agent has returned too late
	PhaseRestoring         // the node was master, and its services have not stopped yet
)

func phaseNames() []string {
	return []string{"unknown", "away", "forming", "following", "pre-voting", "campaigning", "leading", "ceasing", "restoring"}
}

// String returns the name.
func (p Phase) String() string { return enumText(p, phaseNames()) }

// phase returns the phase of this node.
func (m *Machine) phase() Phase {
	switch {
	case m.away:
		return PhaseAway
	case m.ceasing:
		return PhaseCeasing
	case m.isCaretaker:
		return PhaseFollowing
	case m.isMaster():
		return PhaseLeading
	case m.restoring:
		return PhaseRestoring
	case !m.hasRecord():
		return PhaseForming
	case m.ballot == nil:
		return PhaseFollowing
	case m.ballot.isPreVote:
		return PhasePreVoting
	default:
		return PhaseCampaigning
	}
}

// Cause says why there is no master or why this node is not a candidate.
type Cause uint8

// The causes.
const (
	CauseNone        Cause = iota
	CauseAway              // this node has left the cluster
	CauseNoVote            // this node has no vote
	CauseNoQuorum          // no majority of voters answers
	CauseRestoring         // services of a lost mastership still run
	CauseFlapping          // no longer reported
	CauseUnqualified       // there is no master, and this node is not qualified
	CauseNoMaster          // there is no master for another reason
)

// View is a copy of the machine's state for status reports.
type View struct {
	Phase Phase
	Role  Role
	// Term is the term of the record.
	Term         Term
	Master, Vice NodeID
	Progress     Progress
	// Quorate reports that a master with a quorum is known, or that messages of a quorum have recently arrived.
	Quorate bool
	// CanElect reports that no master is known, and that the voters which answer could elect one.
	CanElect bool
	// Lease is set while this node is master.
	Lease Lease
	// MayVote reports that this node has a vote.
	MayVote bool
	// Record lists the voters. Voter and Cluster identify this node.
	Record  Record
	Voter   VoterID
	Cluster ClusterID
	// MayLeave reports that the cluster can do without this node, which is about to leave.
	MayLeave bool
	// Stamp is that of this node's value. Until the first write, NotUpgraded are the nodes that may not be able to store one.
	Stamp       Stamp
	NotUpgraded []NodeID
	// Why explains why there is no master or why this node is not a candidate. It is empty without a problem.
	Why string
	// Cause classifies Why.
	Cause Cause
	// Peers are the other nodes in the order of the table.
	Peers []PeerView
	// Dropped counts invalid messages, Stale late and repeated ones.
	Dropped, Stale uint64
}

// PeerView is what this node knows about another one.
type PeerView struct {
	Node NodeID
	// LastMessageAt is the time of its last message, or 0.
	LastMessageAt Instant
	Readiness     Readiness
	Hash          string
	// Alive reports that a message has arrived within three leases.
	Alive bool
	// IsVoter reports that it has a vote, OtherCluster that it belongs to another cluster and is not answered.
	IsVoter, OtherCluster bool
	// Stamp is that of its value, and Committed reports that it knows the value to be committed.
	Stamp     Stamp
	Committed bool
	// Outdated reports that the cluster has a value and the node's release cannot store it. It cannot be elected.
	Outdated bool
	// IsReplaced reports that a former voter of that name still counts.
	IsReplaced bool
}

// Master returns View.Master, without the cost of the texts.
func (m *Machine) Master() NodeID { return m.masterID }

// View returns a copy of the state.
func (m *Machine) View() View {
	v := m.Summary()
	v.Cause, v.Why = m.why()

	return v
}

// Summary returns the View without Cause and Why. Those are costly while there is no master, because the advice in them is tried first.
func (m *Machine) Summary() View {
	v := View{
		Phase: m.phase(), Role: m.lastRole.Role, Term: m.state.Record.Term, Master: m.masterID, Vice: m.vice,
		Progress: m.masterProgress, Quorate: m.quorate(), Lease: m.Lease(), MayVote: m.isVoter(),
		Dropped: m.dropped, Stale: m.stale, Record: m.state.Record.clone(), Voter: m.state.Voter, Cluster: m.state.Cluster,
		MayLeave: m.isDispensable(), CanElect: !m.knowsMaster() && m.hasVotes() && m.deafVoters() == nil,
	}
	if v.Stamp = m.state.Value.Stamp; v.Stamp.Serial == 0 && v.Phase == PhaseLeading {
		v.NotUpgraded = m.nodesWithoutRegister(true)
	}
	if v.Phase == PhaseLeading || v.Phase == PhaseCeasing {
		v.Progress = m.progress
	}
	m.eachNode(anyNode, func(id NodeID) {
		p := m.peers[id]
		v.Peers = append(v.Peers, PeerView{
			Node: id, LastMessageAt: p.lastMessageAt, Readiness: p.readiness, Hash: p.hash, Alive: m.alive(id, 3*m.config.Lease),
			IsVoter: m.state.Record.find(Identity{id, p.voter}) >= 0, OtherCluster: p.cluster != 0,
			Stamp: p.stamp, Committed: p.isCommitted, Outdated: m.isOutdated(p), IsReplaced: m.IsReplaced(id),
		})
	})

	return v
}

// isDispensable reports whether the others can elect a master without this node. If no master is known, its
// vote may be needed unless no other voter is alive.
func (m *Machine) isDispensable() bool {
	switch {
	case m.isMaster():
		return false
	case !m.isVoter():
		return true
	case m.knowsMaster():
		return m.mayLeaveNow
	case m.IsPaused(): // no other node is elected, so waiting would not help
		return true
	}

	return !slices.ContainsFunc(m.state.Record.Voters, func(v Voter) bool {
		return v.Node != m.config.Self && v.Node != "" && m.isPresent(v.Node)
	})
}

// lacksAnswers reports whether the master ceases for want of a majority. One with an endless lease does so because its agent was late.
func (m *Machine) lacksAnswers() bool { return m.ceasing && m.lease.Until != Forever }

// quorate reports whether a quorum of voters is known to be reachable.
func (m *Machine) quorate() bool {
	switch {
	case m.away, m.lacksAnswers():
		return false
	case m.knowsMaster() && !m.ceasing:
		return true
	default:
		return m.isQuorum(m.sumVotes(m.isPresent))
	}
}

// why classifies and explains the current problem. The text is empty without one.
func (m *Machine) why() (Cause, string) {
	switch phase := m.phase(); {
	case phase == PhaseAway:
		return CauseAway, "this node has left the cluster"
	case phase == PhaseForming && m.knowsMaster():
		return CauseNoVote, "this node waits for a vote from " + string(m.masterID)
	case phase == PhaseForming:
		return CauseNoVote, m.formingText()
	case m.lacksAnswers():
		return CauseNoQuorum, "no majority of voters answers"
	case phase == PhaseRestoring, phase == PhaseCeasing:
		return CauseRestoring, "the mastership was lost, and its services have not stopped yet"
	case m.knowsMaster():
		return CauseNone, ""
	case m.hasTableMaster():
		return CauseNoMaster, m.tableMasterText()
	case m.rejecter() != "" && m.state.ReplacedBy == "":
		return CauseNoMaster, m.rejectionText()
	case m.hearsayText() != "" && m.quorate():
		return CauseNoMaster, m.hearsayText()
	case m.isPausedAgainst(m.me()):
		return CauseNoMaster, m.pauseText()
	case m.state.ReplacedBy != "" && m.presentReplacer() != "": // a statement here would make a second master
		return CauseNoMaster, m.replacedText()
	case m.state.ReplacedBy != "":
		return CauseNoMaster, m.replacedText() + m.wayOutText()
	case m.isAttempting() && !m.powerOff.attempt.OnlyIfOff:
		return CauseNoMaster, m.takeoverText() + m.wayOutText()
	case m.isLastMasterStopping():
		return CauseNoMaster, m.stoppingText() + advice.StatusThere
	case !m.quorate():
		return CauseNoQuorum, "no majority of voters can be reached: " + m.missingVotesText() + m.wayOutText()
	case !m.isElectorate(m.canVote) && m.hasOtherVoters() && m.self().Eligible:
		return CauseNoMaster, m.missingVotesText() + m.wayOutText()
	case m.inquiryEnd() != 0 && m.hasOtherVoters():
		return CauseNoMaster, m.inquiryText()
	default:
		return m.whyNotElected()
	}
}

// whyNotElected continues why for a node that reaches enough voters.
func (m *Machine) whyNotElected() (Cause, string) {
	// A node that has lost only its state file may have newer data than the set on the other node says.
	mayHaveBestData := !m.isVoter() && m.marking.finding.By == "" && m.ownObstacle() == ""
	switch {
	case m.ownObstacle() == "" && m.deafVoters() != nil:
		return CauseNoMaster, "no majority: this node gets no answer from " + joinNodes(m.deafVoters(), ", ") + m.wayOutText()
	case m.longPromiseText() != "":
		return CauseNoMaster, m.longPromiseText()
	case mayHaveBestData && !m.isPromotable() && m.presentMember() != "":
		return CauseNoMaster, "this node is no candidate: " + m.outOfSyncText(nil) + asClause(m.lastResortText())
	case m.candidacyObstacle() != "":
		cause := CauseNoMaster
		if m.self().Eligible && !m.readiness.Qualified {
			cause = CauseUnqualified
		}

		return cause, "this node is no candidate: " + m.candidacyObstacle()
	case m.inquiryEnd() != 0:
		return CauseNoMaster, m.inquiryText()
	case m.noMasterReason != "":
		return CauseNoMaster, m.noMasterReason
	default:
		return CauseNoMaster, "no node has been elected yet"
	}
}

// noteLongPromise records for longPromiseText whether a reply to a ballot reports a promise that outlasts a lease.
func (m *Machine) noteLongPromise(reply Message, until Instant) {
	p := m.peers[reply.From]
	p.promisedUntil = 0
	if reply.Refusal == RefusalPromised && m.outlastsLease(until) {
		p.promisedUntil = until
	}
}

func (m *Machine) outlastsLease(until Instant) bool {
	return until != Forever && until > m.now.Add(m.config.promiseLength(m.config.Lease))
}

// longPromiseText names a voter that delays the election by a promise that outlasts a lease, or is empty.
func (m *Machine) longPromiseText() string {
	if !m.isUnpromised() && m.outlastsLease(m.promise.until) {
		return fmt.Sprintf(advice.LongPromise, m.config.Self, m.timeLeft(m.promise.until), m.promise.to.Node)
	}
	master := m.state.Master.Node
	if master == "" || m.isPresent(master) {
		return ""
	}
	for _, node := range m.config.Nodes {
		if p := m.peers[node.ID]; p != nil && m.now < p.promisedUntil && m.isPresent(node.ID) {
			return fmt.Sprintf(advice.LongPromise, node.ID, m.timeLeft(p.promisedUntil), master)
		}
	}

	return ""
}

// timeLeft returns the time until the instant, rounded up to seconds.
func (m *Machine) timeLeft(until Instant) time.Duration {
	return (until.Sub(m.now) + time.Second - 1).Truncate(time.Second)
}

// formingText explains what a node without a record waits for.
func (m *Machine) formingText() string {
	const named = 10
	names := m.missingFounders()
	missing := strings.Join(names[:min(len(names), named)], ", ")
	if more := len(names) - named; more > 0 {
		missing += " and " + strconv.Itoa(more) + " more"
	}
	switch founder := m.config.founder(); {
	case m.absence.AwaitsRemoved():
		return "no cluster is founded while a removed node may have continued the former one"
	case slices.ContainsFunc(m.config.Nodes, func(node Node) bool { return node.ID != m.config.Self && m.peers[node.ID].hasRecord }):
		return "this node has no vote; the next master gives it one" + m.wayOutText()
	case missing == "" && founder != m.config.Self:
		return "this node waits for " + string(founder) + " to found the cluster"
	case missing == "":
		return "this node has lost its vote state and waits for a master to add it" + m.resetText(advice.ResetIfLast)
	default:
		return "a new cluster is founded when all nodes have answered with the same node table; missing: " + missing +
			m.resetText(advice.ResetIfOff)
	}
}
