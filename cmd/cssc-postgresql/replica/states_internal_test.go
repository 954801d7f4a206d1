package replica

import (
	"reflect"
	"testing"
	"time"
)

// The tests in this package set the state of a machine directly, so that each case differs from a sound node in one condition.

const (
	now       = time.Hour
	hangLimit = 15 * time.Second
)

type (
	edit  func(*Machine)
	edits []edit
)

// outcome is what a machine must give after some edits.
type outcome[T any] struct {
	edits edits
	want  T
}

// check applies each case to the primary of term 2 on n1. n2 is a current member, and n3 is absent.
func check[T any](t *testing.T, base edits, result func(*Machine) T, cases map[string]outcome[T]) {
	t.Helper()
	for name, c := range cases {
		m := New(Config{Mode: Synchronous, MaxLag: 50, StandbyTimeout: 2 * time.Second, HangTimeout: hangLimit, MaxReadLag: 10 * time.Second})
		m.now = now
		m.view = View{Self: "n1", Master: "n1", Term: 2, IsMaster: true, Peers: []string{"n2", "n3"}, Members: []string{"n1", "n2"}}
		m.permit = 2
		m.data = &Data{State: DataPrimary}
		current := Standby{100, 100}
		m.server = &server{
			mayBePrimary: true, sample: &Sample{IsPrimary: true, Position: 100, Standbys: map[string]Standby{"n2": current}},
			upSince: Never, failingSince: Never, refusedSince: Never,
		}
		joined := link{Standby: current, isConnected: true, wasConnected: true, isJoining: true, confirmed: 100}
		m.leader = leader{term: 2, position: 100, committedAt: now}
		m.leader.peers = []*peer{{name: "n2", mayBeMember: true, isMember: true, link: joined}, {name: "n3"}}
		all(base...)(m)
		all(c.edits...)(m)
		if got := result(m); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

func all(list ...edit) edit {
	return func(m *Machine) {
		for _, e := range list {
			e(m)
		}
	}
}

// actionsOf returns a result for check.
func actionsOf(decide func(*Machine)) func(*Machine) []Action {
	return func(m *Machine) []Action {
		decide(m)

		return m.out
	}
}

func (m *Machine) n2() *peer { return m.leader.peers[0] }

// asStandby makes n1 a member that streams from n2.
func asStandby(m *Machine) {
	m.view.Master = "n2"
	m.view.IsMaster = false
	m.data.State = DataStandby
	m.server.mayBePrimary = false
	m.server.wasStandby = true
	m.server.term = 2
	m.server.sample = &Sample{IsStreaming: true}
	m.follower.plan = Action{Kind: StartStandby, Node: "n2", Term: 2}
}

func stopped(m *Machine)     { m.server = nil }
func stopping(m *Machine)    { m.server.isStopping = true }
func unsampled(m *Machine)   { m.server.sample = nil }
func uninspected(m *Machine) { m.data = nil }
func locked(m *Machine)      { m.server.isLocked = true }
func faulty(m *Machine)      { m.server.fault = "fault" }
func demoted(m *Machine)     { m.resigned = 2 }
func unpromoted(m *Machine)  { m.server.mayBePrimary = false }
func ofOldTerm(m *Machine)   { m.leader.term = 1 }
func noStream(m *Machine)    { m.server.sample.IsStreaming = false }
func noMaster(m *Machine)    { m.view.Master = "" }
func blocked(m *Machine)     { m.server.sample.IsBlocked = true }
func excluded(m *Machine)    { m.config.IsExcluded = true }
func shutDown(m *Machine)    { m.view.IsShutdown = true }
func unprotected(m *Machine) { m.data.Origin.IsAsynchronous = true }
func lost(m *Machine)        { m.n2().isLost = true }
func absent(m *Machine)      { m.n2().isConnected = false }
func unjoined(m *Machine)    { m.n2().isJoining = false }
func inOutage(m *Machine)    { m.leader.committedAt = now - heartbeatInterval - hangLimit }

func removed(m *Machine) {
	m.n2().mayBeMember = false
	m.n2().isMember = false
}

func inMode(mode Mode) edit { return func(m *Machine) { m.config.Mode = mode } }
func inTask(kind Kind) edit {
	return func(m *Machine) { m.task = Action{Kind: kind, Node: "n2", Term: 2} }
}
func inCall(call Call) edit            { return func(m *Machine) { m.call = call } }
func withData(state DataState) edit    { return func(m *Machine) { m.data.State = state } }
func withMembers(nodes ...string) edit { return func(m *Machine) { m.view.Members = nodes } }
func later(delay time.Duration) edit   { return func(m *Machine) { m.now += delay } }
func unread(delay time.Duration) edit  { return func(m *Machine) { m.server.sample.UnreadFor = delay } }
