package absence

import (
	"cmp"
	"hash/fnv"
	"slices"

	"github.com/cssc-ha/cssc/internal/base/lists"
)

// A listed node that runs and does not admit this one may belong to a cluster that has continued without it. So a node that has known no
// master since its boot neither votes nor is a candidate while such a node may have a newer record, however many votes it could get.
//
// A node with other keys states only the number of its record, and nothing authenticates that. It can keep this node waiting, and changes
// no record. It ends a mastership only if this process has never heard that node, so that the election has merely come before the answer.

// Answer is what a node has told outside the election. Record is zero if it has told nothing.
type Answer struct {
	By     string
	Record Record
	// HasNoRecord reports that it has said that it has none. IsVoter reports that it is in its record, and knows of no removal.
	HasNoRecord, IsVoter bool
	// IsUnlisted reports that its table lacks this node, IsUnknown that it has not removed this node either.
	IsUnlisted, IsUnknown bool
	// HasOtherKeys reports that nothing authenticates the answer, WasHeard that this process has had a message of that node.
	HasOtherKeys, WasHeard bool
}

type rejection struct {
	by    string
	until Instant
}

// MeetCluster applies an authentic record of another cluster, and reports whether that has now replaced this one.
func (m *Machine) MeetCluster(self Self, by string, record Record) bool {
	mayHaveBeenOff := !m.isInformed && !self.IsMaster && self.HasRecord // else a stray cluster could retire a sound node
	if !mayHaveBeenOff || m.marks.ReplacedBy != "" || !record.continues(self.Record) {
		return false
	}
	m.marks.ReplacedBy = by

	return true
}

// MeetTwin reports whether an authentic answer has now shown that the twin has removed this node, which a probe would let take over.
func (m *Machine) MeetTwin(self Self, a Answer) bool {
	isRemoval := a.IsUnlisted && a.By == self.Twin && a.Record.Cluster == self.Record.Cluster
	if !isRemoval || m.marks.ReplacedBy != "" {
		return false
	}
	m.marks.ReplacedBy = a.By

	return true
}

// Reject applies the answer of a listed node that does not admit this one, and reports whether this node must end its ballot and its
// mastership. The owner has first taken a newer record from an authentic answer.
func (m *Machine) Reject(self Self, a Answer) (mustYield bool) {
	m.dropRejection(a.By)
	knowsBetter := self.IsMaster || m.isInformed && self.HasOtherVoters // else one node with wrong keys could stop a sound cluster
	if a.isSilence(self) || knowsBetter && !a.isLateNotice(self) {
		return false
	}
	m.rejections = append(m.rejections, rejection{a.By, self.after(BootTimeout)})
	if a.HasOtherKeys && a.Record.continues(self.Record) {
		m.marks.OutdatedBy = cmp.Or(m.marks.OutdatedBy, a.By)
	}

	return true
}

func (m *Machine) dropRejection(by string) {
	m.rejections = lists.Without(m.rejections, func(r rejection) bool { return r.by == by })
}

// continues reports whether the record is a newer one of the same cluster, or of one that an operator may have founded in its place.
// Such a cluster has a term from the wall clock.
func (r Record) continues(own Record) bool {
	if r.Cluster != own.Cluster {
		return r.Term >= max(ClockEra, own.Term+1)
	}

	return r.Term > own.Term || r.Term == own.Term && r.Version > own.Version
}

// isSilence reports whether the node has nothing to do with this one, or knows no more. Another cluster that knows this node or its key
// may have been set up in place of this one. It takes a second voter to outweigh that.
func (a Answer) isSilence(self Self) bool {
	isOfOtherCluster := a.Record.Cluster != self.Record.Cluster
	isStranger := isOfOtherCluster && a.HasOtherKeys && a.IsUnknown
	knowsNoMore := a.Record.Version > 0 && !a.Record.continues(self.Record)
	isOutweighed := knowsNoMore && (!isOfOtherCluster || self.HasOtherVoters)

	return a.HasNoRecord || isStranger || isOutweighed
}

// isLateNotice reports whether a node that has been silent since the start of this process states a later term of this cluster.
func (a Answer) isLateNotice(self Self) bool {
	couldNotTell := a.HasOtherKeys && !a.WasHeard
	hasLaterTerm := a.Record.Cluster == self.Record.Cluster && a.Record.Term > self.Record.Term

	return couldNotTell && hasLaterTerm && !self.HasOtherMaster
}

// Rejecter returns a node for whose rejection this one waits, and until when. Otherwise it returns zero values.
func (m *Machine) Rejecter(now Instant, knowsMaster bool) (by string, until Instant) {
	if by := m.marks.OutdatedBy; by != "" && slices.Contains(m.listed, by) {
		return by, Forever
	}
	for _, r := range m.rejections {
		isFirst := by == "" || r.by < by // the status must not alternate between them
		if isFirst && now < r.until && !knowsMaster {
			by = r.by
			until = r.until
		}
	}

	return by, until
}

// IsRejectedBy reports whether a node has rejected this one so recently that it probably still runs.
func (m *Machine) IsRejectedBy(now Instant, node string) bool {
	return slices.ContainsFunc(m.rejections, func(r rejection) bool { return r.by == node && now < r.until })
}

// SetUnlisted says whether a node has answered that it does not list this one. That holds until no node is left to ask.
func (m *Machine) SetUnlisted(isUnlisted bool) { m.isUnlisted = isUnlisted }

// Addresses is a Bloom filter, so that a notice has a fixed size. A false match only makes a node wait. It is part of the wire format.
type Addresses [4]uint64

// With adds addresses.
func (a Addresses) With(addresses ...string) Addresses {
	for _, address := range addresses {
		hash := fnv.New64a()
		_, _ = hash.Write([]byte(address))
		for i := range a {
			a[i] |= 1 << (hash.Sum64() >> (16 * i) % 64)
		}
	}

	return a
}

// Lacks reports whether the address is certainly missing. The zero value says nothing, so it may have any.
func (a Addresses) Lacks(address string) bool { return a != Addresses{} && a.With(address) != a }
