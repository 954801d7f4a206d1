package election

//sumtype:decl

// Action is what the owner must do, in the order of the list.
type Action interface{ action() }

// Role is the role of this node in the cluster. The zero value means that no master is known.
type Role uint8

// Roles of a node.
const (
	RoleUnknown  Role = iota
	RoleMaster        //
	RoleVice          //
	RoleFollower      // a master is known, and this node has no role
)

func roleNames() []string { return []string{"unknown", "master", "vice", "follower"} }

// String returns the name.
func (r Role) String() string { return enumText(r, roleNames()) }

// Topic is the subject of a Log. The zero value is unknown.
type Topic uint8

// Topics of a Log.
const (
	TopicUnknown  Topic = iota
	TopicCampaign       // this node is a candidate
	TopicElected        // this node has won or lost an election
	TopicCeasing        // the lease is about to end
	TopicLost           // the lease has ended
	TopicReleased       // this node has released its mastership
	TopicHeld           // no longer logged
	TopicDrift          // this node's configuration differs from the master's
	TopicDropped        // an invalid message was dropped
	TopicVoters         // the voters have changed
	TopicFencing        // the right of a successor or its takeover has changed
	TopicPause          // a pause has begun or ended
)

func topicNames() []string {
	return []string{"unknown", "campaign", "elected", "ceasing", "lost", "released", "held", "drift", "dropped", "voters", "fencing", "pause"}
}

// String returns the name.
func (t Topic) String() string { return enumText(t, topicNames()) }

type (
	// Send sends a message, which may be lost.
	Send struct{ Message Message }
	// RoleDecided reports the role of this node whenever one of its fields has changed.
	RoleDecided struct {
		Role Role
		Term Term
		// Master and Vice are empty if unknown.
		Master, Vice NodeID
		// Lost reports that this node was master and its lease is about to end or has ended. Its services
		// must stop before the end.
		Lost bool
		// Provisional reports that no vice is named yet and this node may become it. An init that begins as
		// a follower would then have to begin again. Another decision follows within three renewals.
		Provisional bool
		// Unplanned reports that the master was elected because the former one was lost.
		Unplanned bool
		Reason    string
	}
	// MasterProgressed reports a change in the master's progress.
	MasterProgressed struct {
		Master   NodeID
		Term     Term
		Progress Progress
	}
	// KillMembers requires that all members of the master's targets are killed at once, because the lease
	// has ended or ends within the kill margin.
	KillMembers struct {
		Term   Term
		Reason string
	}
	// RestartGranted answers RestartRequested. The agent may restart until the given time. Until is 0 if no
	// quorum has promised in time, so that a restart could cost the mastership.
	RestartGranted struct{ Until Instant }
	// FetchValue asks the owner to get the value of another node, which is too large for a message. The result is
	// ValueFetched; a failure needs no event.
	FetchValue struct{ From NodeID }

	// ValueCommitted reports that a quorum has saved the value. A node may skip values, and reports its
	// newest one again after a restart.
	ValueCommitted struct{ Value Value }

	// Log writes a line to the journal.
	Log struct {
		Topic Topic
		Text  string
	}
)

func (Send) action()             {}
func (RoleDecided) action()      {}
func (MasterProgressed) action() {}
func (KillMembers) action()      {}
func (RestartGranted) action()   {}
func (Log) action()              {}
func (FetchValue) action()       {}
func (ValueCommitted) action()   {}

// Result is the result of one step.
type Result struct {
	// Persist is the state to save, or nil. The owner performs the actions at once, and answers later with Persisted or PersistFailed.
	Persist *State
	Actions []Action
	// Wake is the time of the next Ticked, or 0 if none is needed.
	Wake Instant
	// Err rejects a request, such as ReleaseRequested or FencingConfirmed. Then nothing has changed.
	Err error
}
