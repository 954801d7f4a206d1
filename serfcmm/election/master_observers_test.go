package election

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// masterWithObservers returns a master of 3 voters, which follow the observers in the table, and its time.
func masterWithObservers(observers int) (FastMachine, Instant) {
	var nodes []Node
	for i := range observers {
		nodes = append(nodes, Node{NodeID(fmt.Sprintf("m%d", i+1)), false, false})
	}
	nodes = append(nodes, Node{"n1", true, true}, Node{"n2", true, true}, Node{"n3", true, true})
	config := Config{Self: "n1", Nodes: nodes, Hash: "h", Lease: 2 * time.Second, DriftPermille: 10}.DefaultTimes()
	now := Instant(time.Second)

	return NewFast(Options{
		Config: config, State: Formed{config, 5, "n1"}.State(),
		Lease: Lease{Term: 5, From: now, Until: now.Add(config.masterLease(config.Lease))}, Now: now,
	}), now
}

// Goal: many observers do not delay the voters. They learn of an election at once and then receive renewals
// in groups. Observers that fit one group do not make the master send more renewals to the voters.
// Method: a master with 3 voters and 1 to 1000 observers over 20 leases. The receivers of each renewal are
// recorded.
func TestObserversReceiveRenewalsInGroups(t *testing.T) {
	t.Parallel()
	for _, observers := range []int{1, 32, 33, 295, 1000} {
		m, now := masterWithObservers(observers)
		config, cluster := m.config, Formed{m.config, 5, "n1"}
		heard, most, first, renewals := map[NodeID]Instant{}, 0, true, 0
		end := now.Add(20 * config.Lease)
		for now < end {
			asked := 0
			result := m.Step(now, Ticked{})
			for _, action := range result.Actions {
				send, is := action.(Send)
				switch {
				case !is || send.Message.Kind != KindRenew:
				case send.Message.To == "n2" || send.Message.To == "n3":
					renewals++
					if asked > 0 {
						t.Fatalf("%d observers: %s is asked after %d of them, want voters first", observers, send.Message.To, asked)
					}
					m.Step(now, Received{Message: cluster.Message(Message{
						Kind: KindPromise, From: send.Message.To, To: "n1", Term: 5, Round: send.Message.Round, Hash: "h",
					})})
				default:
					asked++
					if silent := now.Sub(heard[send.Message.To]); !first && silent > config.Lease*2/3 {
						t.Errorf("%d observers: %s hears nothing for %v", observers, send.Message.To, silent)
					}
					heard[send.Message.To] = now
				}
			}
			if first && asked != observers {
				t.Errorf("%d of %d observers hear of the mastership at once", asked, observers)
			}
			if !first {
				most = max(most, asked)
			}
			first, now = false, result.Wake
		}
		if want := 2 * int(20*config.Lease/config.AnsweredEvery); renewals > want+4 {
			t.Errorf("%d observers: %d renewals for two voters, want %d", observers, renewals, want)
		}
		if !m.MayAct(now) || len(heard) != observers {
			t.Fatalf("%d observers: %d have received a renewal, %+v", observers, len(heard), m.View().Phase)
		}
		for id, at := range heard {
			if now.Sub(at) > config.Lease*2/3 {
				t.Errorf("%d observers: %s was left out for %v", observers, id, now.Sub(at))
			}
		}
		if limit := max(maxObserversPerRenewal, observers*3/5); most > limit {
			t.Errorf("%d observers: %d at once, want at most %d", observers, most, limit)
		}
	}
}

// observerSet answers renewals for all nodes except the deaf ones, and records what each node was sent.
type observerSet struct {
	m    FastMachine
	deaf map[NodeID]bool
	// told is what each node was sent last. asked counts the observers of the last step.
	told  map[NodeID]Progress
	asked int
}

func (o *observerSet) step(now Instant, event Event) (wake Instant) {
	o.asked = 0
	result := o.m.Step(now, event)
	for _, action := range result.Actions {
		send, is := action.(Send)
		if !is || send.Message.Kind != KindRenew {
			continue
		}
		to := send.Message.To
		if node, _ := o.m.config.node(to); !o.m.votesOrEligible(node) {
			o.asked++
		}
		if o.deaf[to] {
			continue
		}
		o.told[to] = send.Message.Progress
		o.m.Step(now, Received{Message: Formed{o.m.config, 5, "n1"}.Message(Message{
			Kind: KindPromise, From: to, To: "n1", Term: 5, Round: send.Message.Round, Hash: "h",
		})})
	}

	return o.m.wake()
}

// countUninformed counts the nodes that were not sent this progress.
func (o *observerSet) countUninformed(news Progress) (count int) {
	for _, node := range o.m.config.Nodes {
		if node.ID != "n1" && o.told[node.ID] != news {
			count++
		}
	}

	return count
}

// Goal: a new level is sent to all nodes at once, and many levels in quick succession are combined. Nodes
// that have not answered get it again with the next renewal.
// Method: 300 observers; single levels at different times, ten levels within a millisecond, and two
// observers that do not answer for a while, except for a late answer to an earlier renewal.
func TestProgressIsSentToAllObserversAtOnce(t *testing.T) {
	t.Parallel()
	const observers = 300
	m, now := masterWithObservers(observers)
	a := &observerSet{m: m, deaf: map[NodeID]bool{}, told: map[NodeID]Progress{}}
	news := Progress{Started: true}
	rest := func(until Instant) {
		for wake := a.step(now, Ticked{}); wake < until; wake = a.step(now, Ticked{}) {
			now = wake
		}
		now = until
	}
	for _, pause := range []time.Duration{0, 100 * time.Millisecond, 300 * time.Millisecond, 700 * time.Millisecond, 1234 * time.Millisecond, 5 * time.Second} {
		rest(now.Add(pause))
		news.Reached++
		a.step(now, ProgressChanged{Progress: news})
		if left := a.countUninformed(news); left > 0 && pause > 0 {
			t.Errorf("after a pause of %v: %d nodes did not receive it at once", pause, left)
		}
	}
	rest(now.Add(3 * time.Second))
	sent := 0
	for range 10 {
		news.Reached++
		a.step(now, ProgressChanged{Progress: news})
		sent += a.asked
		if a.told["n2"] != news || a.told["n3"] != news {
			t.Errorf("the voters did not receive level %d at once", news.Reached)
		}
		now = now.Add(100 * time.Microsecond)
	}
	rest(now.Add(m.config.RenewEvery))
	if left := a.countUninformed(news); sent != observers || left > 0 {
		t.Errorf("ten levels at a time: %d messages, want %d; then %d nodes do not know the last one", sent, observers, left)
	}
	rest(now.Add(3 * time.Second))
	a.deaf["m7"], a.deaf["m300"] = true, true
	news.Reached++
	earlier := m.rounds[len(m.rounds)-1].round
	now = now.Add(time.Millisecond)
	a.step(now, ProgressChanged{Progress: news})
	m.Step(now, Received{Message: Formed{m.config, 5, "n1"}.Message(Message{
		Kind: KindPromise, From: "m7", To: "n1", Term: 5, Round: earlier, Hash: "h",
	})})
	delete(a.deaf, "m7")
	now = now.Add(m.config.RenewEvery)
	a.step(now, Ticked{})
	if left := a.countUninformed(news); a.asked != 2 || left != 1 {
		t.Errorf("the next renewal: %d observers, want the 2 that have not answered; then %d nodes do not know, want m300", a.asked, left)
	}
	now = now.Add(m.config.RenewEvery)
	delete(a.deaf, "m300")
	a.step(now, Ticked{})
	if left := a.countUninformed(news); a.asked != 1 || left > 0 {
		t.Errorf("the one after: %d observers, want m300; then %d nodes do not know", a.asked, left)
	}
}

// Goal: a few lost packets do not leave an observer behind for seconds. Deaf observers do not raise the traffic for good, and many of
// them not beyond one cycle.
// Method: all of 1 or 300 observers stop answering before a new level. Their renewals are counted in the next two leases.
func TestChangeIsRepeatedToFewObserversForALease(t *testing.T) {
	t.Parallel()
	for _, observers := range []int{1, 300} {
		m, now := masterWithObservers(observers)
		a := &observerSet{m: m, deaf: map[NodeID]bool{}, told: map[NodeID]Progress{}}
		countInLease := func() int {
			count := 0
			for end := now.Add(m.config.Lease); now < end; count += a.asked {
				now = a.step(now, Ticked{})
			}

			return count / observers
		}
		countInLease()
		for _, node := range m.config.Nodes {
			a.deaf[node.ID] = m.isObserver(node)
		}
		now = a.step(now, ProgressChanged{Progress: Progress{Started: true}})
		if got, all := countInLease(), int(m.config.Lease/m.config.RenewEvery)-1; (got >= all) != (observers == 1) {
			t.Errorf("%d observers, first lease: %d renewals for each, want %d only for a single one", observers, got, all)
		}
		if got := countInLease(); got > observerRounds {
			t.Errorf("%d observers, second lease: %d renewals for each, want at most %d", observers, got, observerRounds)
		}
	}
}

// Goal: an observer that does not know the name of a voter asks the nodes that may vote, and not hundreds of other
// observers every second for as long as that voter is off.
// Method: a new observer receives renewals for a minute. n2 answers it, and n3 is off.
func TestObserverAsksOnlyPossibleVotersForNames(t *testing.T) {
	t.Parallel()
	master, now := masterWithObservers(300)
	config := master.config
	config.Self = "m1"
	cluster := Formed{config, 5, "n1"}
	m := NewFast(Options{Config: config, State: &State{}, Now: now})
	asked := map[NodeID]int{}
	for round := range Round(time.Minute / config.RenewEvery) {
		now = now.Add(config.RenewEvery)
		result := m.Step(now, Received{Message: cluster.Message(Message{Kind: KindRenew, From: "n1", To: "m1", Term: 5, Round: round + 1, Lease: config.Lease, Hash: "h"})})
		result.Actions = append(result.Actions, m.Step(now, Ticked{}).Actions...)
		for _, action := range result.Actions {
			send, is := action.(Send)
			if !is || send.Message.Kind != KindProbe {
				continue
			}
			asked[send.Message.To]++
			if send.Message.To == "n2" {
				m.Step(now, Received{Message: cluster.Message(Message{Kind: KindReport, From: "n2", To: "m1", Term: 5, Round: send.Message.Round, Hash: "h"})})
			}
		}
	}
	if asked["n2"] == 0 || asked["n3"] < 30 || len(asked) > 3 {
		t.Errorf("asked n2 %d times, n3 %d times, and %d nodes in all; want n2, n3 until it answers, and no observer", asked["n2"], asked["n3"], len(asked))
	}
	if voters := m.View().Record.Voters; len(voters) != 3 || voters[1].Node != "n2" || voters[2].Node != "" {
		t.Errorf("the record has the voters %+v, want the name of n2 and none for n3", voters)
	}
}

// Goal: the reason for a missing master fits a line, although hundreds of nodes are not installed yet.
// Method: the founder of 303 nodes, alone.
func TestReasonNamesSomeMissingNodes(t *testing.T) {
	t.Parallel()
	master, now := masterWithObservers(300)
	why := NewFast(Options{Config: master.config, State: &State{}, Now: now, Readiness: Readiness{Qualified: true}}).View().Why
	if !strings.Contains(why, "missing: m1, m2, m3, m4, m5, m6, m7, m8, m9, m10 and 292 more; if") {
		t.Errorf("the reason is %q, want ten names and the number of the others", why)
	}
}
