package election

import (
	"slices"
	"time"
)

// A restored state file has forgotten promises and values, and the data beside it are as old. A lost one is safe, because its node is then
// a new voter. So a node turns each restore that it notices into a loss. docs/internals/voters.md has the rules.

// Mark counts the saves of a voter.
type Mark struct {
	Voter VoterID `json:"voter"`
	Saves uint64  `json:"saves"`
}

// IsAfter reports whether the mark is of a later save of the same voter. A voter that is told of such a save was restored.
func (m Mark) IsAfter(other Mark) bool { return m.Voter == other.Voter && m.Saves > other.Saves }

// SeenMark is the newest mark that another node has announced.
type SeenMark struct {
	Mark

	Node NodeID `json:"node"`
}

// Marks is the part of a message by which a restore is noticed. It is zero if the sender does not count its saves.
type Marks struct {
	// Saves is the count on the sender's disk. Seen is what it remembers of the receiver.
	Saves uint64
	Seen  Mark
	// IsCopy reports that the sender's process has started with a copy of its state file.
	IsCopy bool
}

// Restore is the finding that this node has started with an outdated state.
type Restore struct {
	// By is the node that has shown it. It is empty without a finding.
	By NodeID
	// HasLed reports that this node had become master before that, so that the cluster continues with its state.
	HasLed bool
	// HasYielded reports that it had become master too, but that the cluster continues without what it has acknowledged.
	HasYielded bool
	// WasLastInSync reports that it has started from a copy in which no other node was in sync, and that By knows of nothing later. A move
	// to a new disk looks like that, but so does a backup of a node that has gone on alone.
	WasLastInSync bool
}

// marking is what this process knows about the age of its state.
type marking struct {
	// firstCount begins the count of a state that has none. It is 0 without Options.CountsSaves.
	firstCount uint64
	// isVouched reports that this node's master, or a follower, knows of no later save. Until then the count stands still, or a restored node
	// would catch up with it alone.
	isVouched bool
	// startCount is the count with which this process has started. It stays the count towards each node until that has been compared.
	// Otherwise a voter with an old mark could vouch, and the count would overtake the mark of a node that returns later.
	startCount uint64
	compared   []Identity
	wasCopy    bool
	// hadLease reports that this process has been master.
	hadLease bool
	finding  Restore
}

// Restore returns the newest finding of this process.
func (m *Machine) Restore() Restore { return m.marking.finding }

// startMarks takes the first count from the time of day, so that it is above a count that the file has lost.
func (m *Machine) startMarks(options Options) {
	if options.CountsSaves {
		m.marking = marking{firstCount: 1 + options.FirstSerial/uint64(time.Millisecond), startCount: m.state.Saves, wasCopy: m.state.IsCopy}
		m.dirty = m.dirty || m.state.Saves == 0
	}
}

func (m *Machine) rememberLease() { m.marking.hadLease = m.marking.hadLease || m.Lease().Term != 0 }

// countSave precedes each save.
func (m *Machine) countSave() {
	if m.state.Saves == 0 {
		m.state.Saves = m.marking.firstCount
	} else if m.marking.isVouched {
		m.state.Saves++
	}
	m.state.IsCopy = m.state.IsCopy && !m.knowsMaster()
}

// marksFor announces only a count that is on the disk, so that neither a power cut nor a failed save looks like a restore.
func (m *Machine) marksFor(to NodeID) Marks {
	if m.saved.Saves == 0 || m.saved.Voter != m.state.Voter {
		return Marks{}
	}

	return Marks{Saves: min(m.saved.Saves, m.countTowards(Identity{Node: to})), Seen: m.seenOf(to), IsCopy: m.marking.wasCopy}
}

// countTowards knows a node by its name or its voter, because it keeps its marks when the other one changes.
func (m *Machine) countTowards(node Identity) uint64 {
	isSame := func(other Identity) bool { return other.Node == node.Node || other.Voter == node.Voter }
	if m.marking.startCount == 0 || slices.ContainsFunc(m.marking.compared, isSame) {
		return m.state.Saves
	}

	return min(m.marking.startCount, m.state.Saves)
}

func (m *Machine) seenOf(id NodeID) Mark {
	if at := slices.IndexFunc(m.state.Seen, func(seen SeenMark) bool { return seen.Node == id }); at >= 0 {
		return m.state.Seen[at].Mark
	}

	return Mark{}
}

// checkMarks applies the marks of a message before anything else of it, and reports whether the rest counts. A restored sender is as good
// as silent until a probe or a renewal has told it.
func (m *Machine) checkMarks(message *Message, sender *peer) (counts bool) {
	if m.marking.firstCount == 0 || message.Marks.Saves == 0 || message.Cluster != m.state.Cluster {
		return true
	}
	if m.isShownRestored(message.sender(), message.Marks) {
		m.admitRestore(message)
	}
	if !slices.Contains(m.marking.compared, message.sender()) {
		m.marking.compared = append(slices.Clip(m.marking.compared), message.sender())
	}
	mark := Mark{message.Voter, message.Marks.Saves}
	if m.seenOf(message.From).IsAfter(mark) {
		return !m.isNewestOf(sender, message) // a message that was overtaken has a lower count, too
	}
	m.rememberMark(SeenMark{mark, message.From})
	if message.Kind == KindRenew || message.Kind == KindPromise {
		if !m.marking.isVouched && message.Marks.Seen.Voter == m.state.Voter {
			m.marking.isVouched = true
			m.dirty = m.dirty || m.writingSince != 0 // that counts the saves since the start
		}
		m.dirty = m.dirty || m.isMarkDue(message.sender())
	}

	return true
}

// isShownRestored applies both rules. A copy with the newest count can lack only the last writes of a replicated service. If the sender
// has a copy too, the cluster was moved as a whole.
func (m *Machine) isShownRestored(by Identity, marks Marks) bool {
	if m.state.Saves != 0 && marks.Seen.IsAfter(Mark{m.state.Voter, m.countTowards(by)}) {
		return true
	}

	return m.state.IsCopy && !marks.IsCopy && !m.knowsMaster() && m.hasReplica(m.me())
}

// isUnconfirmedCopy reports whether this node has started from a copy, and no other replica answers that could show whether it is outdated.
// A witness cannot show that, but would elect it.
func (m *Machine) isUnconfirmedCopy() bool {
	if !m.state.IsCopy || m.knowsMaster() {
		return false
	}
	members := m.clauses().InSync.Members
	answers := func(id Identity) bool { return id.Node != m.config.Self && m.isPresent(id.Node) }

	return len(members) > 1 && !slices.ContainsFunc(members, answers)
}

func (m *Machine) hasReplica(id Identity) bool {
	return slices.Contains(m.clauses().InSync.Members, id)
}

// isMarkDue lets a node with replicated data save about once a lease, because those change without a save of the state. A voter
// that follows such a node saves too, or it would forget the mark of that node in a blackout.
func (m *Machine) isMarkDue(sender Identity) bool {
	isOld := m.now >= m.writingSince.Add(m.saveTime+max(m.config.Lease, time.Second))

	return isOld && m.writing == nil && (m.hasReplica(m.me()) || m.isVoter() && m.hasReplica(sender))
}

// rememberMark keeps one mark for each node, which goes to the disk with the next save. That of a former voter stays while it has a vote or
// is in sync, because the next restore may bring it back.
func (m *Machine) rememberMark(next SeenMark) {
	matters := func(voter VoterID) bool {
		id := Identity{next.Node, voter}

		return voter != 0 && (m.state.Record.find(id) >= 0 || m.hasReplica(id))
	}
	if last := m.seenOf(next.Node); next.IsAfter(last) || matters(next.Voter) && !matters(last.Voter) {
		kept := slices.DeleteFunc(slices.Clone(m.state.Seen), func(seen SeenMark) bool { return seen.Node == next.Node })
		m.state.Seen = append(kept[max(0, len(kept)-2*MaxVoters):], next)
	}
}

// admitRestore makes this node a new voter. The master of a later term than the sender's has acknowledged writes of its own, so either
// choice would lose some. It continues as after an accepted loss, which makes the other nodes keep their data.
func (m *Machine) admitRestore(proof *Message) {
	const why = "this node was restored from a backup or a snapshot"
	m.marking.finding = Restore{By: proof.From, HasLed: m.Lease().Term > proof.Record.Term}
	if m.marking.finding.HasLed {
		m.note(TopicVoters, "%s, and has become master without the later changes that %s has", why, proof.From)
		m.state.Saves = max(m.state.Saves, proof.Marks.Seen.Saves+1)
		m.marking.startCount = 0
		m.dirty = true
		if m.clauses().InSync.IsSet {
			m.loss = dataLoss{usedIn: m.lease.Term}
		}

		return
	}
	m.marking.finding.HasYielded = m.marking.hadLease
	isNewest := !proof.Marks.Seen.IsAfter(Mark{m.state.Voter, m.state.Saves}) && proof.Record.Term <= m.state.Record.Term
	m.marking.finding.WasLastInSync = isNewest && slices.Equal(m.clauses().InSync.Members, []Identity{m.me()})
	m.note(TopicVoters, "%s, as a message of %s shows; it discards its vote, and waits for a master to add it", why, proof.From)
	if m.isMaster() {
		m.loseMastership(why)
	}
	m.endRight(why)
	m.endFallback()
	term := m.state.Term
	m.becomeNewVoter(VoterID((uint64(m.state.Voter)+m.serial)*0x9e3779b97f4a7c15|1), m.newCluster, why)
	m.state.Term = term
	m.loss = dataLoss{}
	m.viceLease = viceLease{} // with a term, it founds no second cluster
}

// leaveSharedTerm ends a mastership whose term a restored voter has granted twice. The nodes that know its first master would never follow
// this one, and their values may have the same stamps. The next election settles both.
func (m *Machine) leaveSharedTerm(probe Message) {
	isShared := m.isMaster() && probe.MasterTerm == m.lease.Term && probe.Master != "" && probe.Master != m.config.Self
	if node, _ := m.config.node(probe.From); isShared && node.Eligible && m.state.Record.find(probe.sender()) >= 0 {
		m.loseMastership(string(probe.Master) + " was master of the same term")
	}
}
