package witness

import (
	"slices"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// maxSessions limits the connections of one voter.
const maxSessions = 128

// Session identifies a connection. The owner never uses a number twice.
type Session uint64

type session struct {
	id    Session
	hello Hello
	// isRoute reports that the messages for its node go here. isMember reports that it has spoken for the voter's cluster.
	isRoute, isMember bool
}

func (v *Voter) session(id Session) *session {
	found, _ := lists.Find(v.sessions, func(s *session) bool { return s.id == id })
	return found
}

// hearsSeveral reports whether more than one node is connected. The owner closes a silent connection.
func (v *Voter) hearsSeveral() bool {
	return slices.ContainsFunc(v.sessions, func(s *session) bool { return s.hello.Node != v.sessions[0].hello.Node })
}

// Close records the end of a connection.
func (v *Voter) Close(id Session) {
	v.sessions = slices.DeleteFunc(v.sessions, func(s *session) bool { return s.id == id })
}

// greet opens a session, or applies its new settings.
func (v *Voter) greet(id Session, hello *Hello) (isAccepted bool) {
	s := v.session(id)
	if s == nil && len(v.sessions) == maxSessions || hello.Node == hello.Witness || v.machine != nil && hello.Witness != v.config.Self {
		return false
	}
	config := v.configFor(hello)
	if config.Validate() != nil {
		return false
	}
	if s == nil {
		s = &session{id: id}
		v.sessions = append(v.sessions, s)
	}
	s.hello = *hello
	v.config = config
	if hello.Seen.IsAfter(Mark{Voter: v.savedVoter, Saves: v.saves}) {
		v.forget(hello.Node)
	}
	if v.machine == nil {
		v.start()
	}
	v.perform(v.machine.Step(v.now, election.Configured{Config: config}))
	v.deliver(s, Frame{Kind: KindStatus, Status: new(v.Status())})

	return true
}

// configFor returns the configuration after a hello. Its table has the voters of the record and the connected nodes, so that the witness
// needs no copy of the cluster's.
func (v *Voter) configFor(hello *Hello) election.Config {
	config := election.Config{Self: hello.Witness, Lease: hello.Lease, DriftPermille: hello.DriftPermille}
	names := []election.NodeID{hello.Witness, hello.Node}
	for _, s := range v.sessions {
		names = append(names, s.hello.Node)
		config.DriftPermille = max(config.DriftPermille, s.hello.DriftPermille)
	}
	for _, voter := range v.newest.Record.Voters {
		if voter.Node != "" {
			names = append(names, voter.Node)
		}
	}
	for _, name := range lists.Union(names) {
		config.Nodes = append(config.Nodes, election.Node{ID: name, Vote: true, Eligible: name != config.Self})
	}

	return config.DefaultTimes()
}

// route makes the session the one that speaks for its node, and reports whether it may. A copy of the cluster has the same names and
// the same key, and must not displace a member.
func (v *Voter) route(s *session, cluster election.ClusterID) bool {
	isMember := cluster != 0 && cluster == v.machine.State().Cluster
	isTwin := func(other *session) bool { return other != s && other.hello.Node == s.hello.Node }
	if !isMember && slices.ContainsFunc(v.sessions, func(other *session) bool { return isTwin(other) && other.isMember }) {
		return false
	}
	for _, other := range v.sessions {
		other.isRoute = other.isRoute && !isTwin(other)
	}
	s.isRoute = true
	s.isMember = isMember

	return true
}
