package election

import (
	"testing"
	"time"
)

// Goal: only a newer renewal can shorten the promise for a planned restart, also after a restart of the voter.
// Method: rounds 10 and 13 (the long promise) arrive, 11 and 12 arrive late, and 14 shortens the promise.
func TestLateRenewalsKeepALongPromise(t *testing.T) {
	nodes := []Node{{"n1", true, true}, {"n2", true, true}, {"n3", true, true}}
	config := Config{
		Self: "n2", Nodes: nodes, Hash: "h", Lease: 2 * time.Second, DriftPermille: 10,
		RestartGrace: 10 * time.Second,
	}.DefaultTimes()
	cluster := Formed{config, 5, "n1"}
	renewal := func(round Round, lease time.Duration) Received {
		message := Message{Kind: KindRenew, From: "n1", To: "n2", Term: 5, Round: round, Serial: uint64(round), Hash: "h", Lease: lease}
		if lease == config.Lease {
			message.Released = 5
		}

		return Received{Message: cluster.Message(message)}
	}
	for _, restarted := range []bool{false, true} {
		options := Options{Config: config, State: cluster.State(), Readiness: Readiness{Qualified: true, Up: true}, Now: 1, FirstRound: 1}
		m := NewFast(options)
		m.Step(10, renewal(10, config.Lease))
		result := m.Step(20, renewal(13, config.RestartGrace))
		if result.Persist == nil || result.Persist.PromiseLength < config.RestartGrace {
			t.Fatalf("on disk %+v, want the long promise before its answer", result.Persist)
		}
		if restarted {
			options.State, options.Now = result.Persist, 30
			m = NewFast(options)
		}
		m.Step(40, renewal(11, config.Lease))
		m.Step(50, renewal(12, config.Lease))
		if left := m.promise.until.Sub(m.now); left < config.RestartGrace-time.Second {
			t.Errorf("restarted %v: late renewals have cut the promise to %v, want it whole", restarted, left)
		}
		m.Step(60, renewal(14, config.Lease))
		left := m.promise.until.Sub(m.now)
		if cut := left <= config.promiseLength(config.Lease); cut == restarted {
			t.Errorf("restarted %v: after the rest was given back %v are left", restarted, left)
		}
	}
}

// Goal: a saved promise without an end gets one. Method: a renewal of its master.
func TestEndlessPromiseEndsWithARenewal(t *testing.T) {
	config := Config{Self: "n2", Nodes: []Node{{"n1", true, true}, {"n2", true, true}}, Hash: "h", Lease: 2 * time.Second, DriftPermille: 10}.DefaultTimes()
	cluster := Formed{config, 5, "n1"}
	state := cluster.State()
	state.Promised, state.PromisedTerm, state.PromiseLength = Identity{Node: "n1"}, 5, Endless
	m := NewFast(Options{Config: config, State: state, Readiness: Readiness{Qualified: true, Up: true}, Now: 1, FirstRound: 1})
	m.Step(10, Received{Message: cluster.Message(Message{
		Kind: KindRenew, From: "n1", To: "n2", Term: 5, Round: 10, Serial: 10, Hash: "h", Lease: config.Lease,
	})})
	if want := config.promiseLength(config.Lease); m.promise.until != Instant(10).Add(want) || m.state.PromiseLength != want {
		t.Errorf("the promise ends at %v, saved for %v, want %v", m.promise.until, m.state.PromiseLength, want)
	}
}

// Goal: a node does not resume a lease that is older than its record. Method: a start with both.
func TestOlderLeaseIsNotResumed(t *testing.T) {
	nodes := []Node{{"n1", true, true}, {"n2", true, true}, {"n3", true, true}}
	config := Config{Self: "n1", Nodes: nodes, Hash: "h", Lease: 2 * time.Second, DriftPermille: 10}.DefaultTimes()
	m := NewFast(Options{
		Config: config, State: Formed{config, 6, "n2"}.State(),
		Lease: Lease{Term: 5, From: 10, Until: Instant(time.Second)}, Readiness: Readiness{Qualified: true, Up: true}, Now: 20,
	})
	result := m.Step(30, Ticked{})
	if m.MayAct(30) || m.View().Phase != PhaseRestoring {
		t.Errorf("it is %v with the lease of term 5, and knows of term 6", m.View().Phase)
	}
	if err := m.Check(); err != nil {
		t.Error(err)
	}
	for _, action := range result.Actions {
		if decided, ok := action.(RoleDecided); ok && !decided.Lost {
			t.Errorf("decided %+v, want the role lost", decided)
		}
	}
}
