package replica

import "fmt"

// A timeline's number does not identify a history: anybody can begin one, and two nodes that know nothing of each other choose the same.

const misledReason = "it has found a timeline that is not the cluster's"

// ownOrigin returns the origin of the data that this node writes as primary. The first one after an accepted loss gives them a new
// identity, because two nodes can count the same number of losses without knowing of each other.
func (m *Machine) ownOrigin() Origin {
	origin := Origin{Overrides: m.view.Overrides, IsAsynchronous: m.config.Mode == Asynchronous, Adoption: m.data.Origin.Adoption}
	if origin.Overrides != m.data.Origin.Overrides {
		origin.Adoption = shortHash(fmt.Sprint(m.view.Self, " ", m.view.Term, origin))
	}

	return origin
}

// shortHash has five digits, which keep the name of a standby within the server's limit.
func shortHash(text string) string {
	const base, prime = 257, 0xffffd
	sum := 0
	for _, b := range []byte(text) {
		sum = (sum*base + int(b)) % prime
	}

	return fmt.Sprintf("%05x", sum)
}

// position returns how far the data have come, and the ends of their earlier timelines.
func (m *Machine) position(source *Source) (Position, map[uint32]LSN) {
	if source.Local.Timeline != 0 {
		return source.Local, source.LocalEnds
	}

	return m.data.Position, m.data.Ends
}

// otherHistory says why the data do not belong to the history of the source, or is empty. They may then have the only copy of
// acknowledged commits.
func (m *Machine) otherHistory(source *Source) string {
	data := m.data
	switch {
	case data.Origin.Overrides != source.Origin.Overrides:
		return "the primary was promoted with --accept-data-loss"
	case data.Origin.Adoption != source.Origin.Adoption && source.Origin.Overrides != 0:
		return "the primary has adopted other data, or was promoted with --accept-data-loss"
	case data.Origin.Adoption != source.Origin.Adoption:
		return "the primary has adopted other data"
	case data.KeepReason != "":
		return data.KeepReason
	case m.isOfFormerVoter():
		return "this node was restored or has lost its state since it ran the primary"
	case m.isOnOtherTimeline(source):
		return "this node has transactions that are unknown to the primary"
	default:
		return ""
	}
}

// isOfFormerVoter reports whether a primary may have acknowledged commits of which the cluster knows nothing. Positions cannot show that:
// a restored primary writes other records at the same places of the same timeline.
func (m *Machine) isOfFormerVoter() bool {
	return m.server == nil && m.data.State != DataStandby && m.data.Voter != "" && m.view.Voter != "" && m.data.Voter != m.view.Voter
}

// isOnOtherTimeline reports whether the timeline of the data is none of the source's, whatever its number.
func (m *Machine) isOnOtherTimeline(source *Source) bool {
	at, ends := m.position(source)
	for timeline, end := range ends {
		if source.Ends[timeline] != end {
			return true
		}
	}
	if at.Timeline != source.Position.Timeline {
		_, isAncestor := source.Ends[at.Timeline]

		return !isAncestor && at.Timeline != 0
	}
	hasOwnWriter := m.server == nil && m.data.State == DataPrimary // each primary that succeeds another begins a timeline

	return hasOwnWriter || source.Local.LSN > source.Position.LSN
}

// replace returns the copy for data whose end is unknown. They are kept if an earlier, asynchronous primary may have written to them.
func (m *Machine) replace(source *Source, reason string) Action {
	if at := m.data.Position; m.data.Origin.IsAsynchronous && (at.Timeline == 0 || at.Timeline != source.Position.Timeline) {
		return Action{Kind: Copy, Keep: true, Reason: reason + ", and may have transactions that the primary lacks"}
	}

	return Action{Kind: Copy, Reason: reason}
}

// historyToTake returns the history that a standby needs to follow the source, once it has no log beyond the fork. With that history, it
// would discard such a log at its next start, before anybody has compared it.
func historyToTake(source *Source) History {
	end, isAncestor := source.Ends[source.Local.Timeline]
	if source.Local.Timeline == 0 || isAncestor && source.Received > end {
		return History{}
	}

	return History{Timeline: source.Position.Timeline, Text: source.History}
}

// tookHistory does not repeat a task that has failed, because the stream brings most histories too.
func (m *Machine) tookHistory(task Action, result Finished) {
	if m.server != nil {
		m.server.history = task.History
		m.server.wasMisled = result.WasMisled
	}
}
