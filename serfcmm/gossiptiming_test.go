package serfcmm

import (
	"math"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// Goal: gossip gets slower with the size of the node table, but a new state takes at most two seconds. Each
// message is forwarded often enough, and a lost one is repaired within 45 s.
// Method: all sizes of the table, with memberlist's formulas.
func TestGossipIntervalGrowsWithNodeTable(t *testing.T) {
	t.Parallel()
	before := timingFor(1)
	for nodes := 2; nodes <= 1024; nodes++ {
		p := timingFor(nodes)
		if p.push == before.push && p.gossip < before.gossip || p.probe < before.probe || p.stateInterval < before.stateInterval {
			t.Errorf("%d nodes: %+v is faster than %+v", nodes, p, before)
		}
		digits, least, most := len(strconv.Itoa(nodes)), 8, 12
		if p.push { // two for each other node
			least, most = 2*nodes-2, max(8, 2*nodes)
		}
		if sent := p.retransmitMult(nodes) * digits; sent < least || sent > most || 2*p.probeTimeout > p.probe {
			t.Errorf("%d nodes: news is sent %d times, want %d to %d; %+v", nodes, sent, least, most, p)
		}
		const unscaled = 32 // nodes up to which memberlist does not multiply the interval
		every := p.exchange
		if nodes > unscaled {
			every *= time.Duration(math.Ceil(math.Log2(float64(nodes)/unscaled)) + 1)
		}
		if every < 10*time.Second || every > 45*time.Second || p.stateDelay > p.stateInterval/4 {
			t.Errorf("%d nodes: everything is exchanged every %v; %+v", nodes, every, p)
		}
		before = p
	}
	if p := timingFor(300); p.stateInterval > 2*time.Second || p.probe > 2*time.Second {
		t.Errorf("300 nodes: %+v, want two seconds at most", p)
	}
}

// Goal: the start and the end of a short operation are published at once, and the average rate stays limited.
// Method: a hundred states without a pause, then two after a long pause.
func TestPublishPacer(t *testing.T) {
	t.Parallel()
	const each = time.Second
	var next publishPacer
	begin := time.Now()
	now := begin
	for i := range 100 {
		if told := now.Sub(begin); i > 0 && told != time.Duration(i-1)*each {
			t.Fatalf("state %d is published after %v, want the second at once and then one in each %v", i+1, told, each)
		}
		now = now.Add(next.delayAfter(now, each))
	}
	now = now.Add(time.Hour)
	if first, second := next.delayAfter(now, each), next.delayAfter(now, each); first != 0 || second != each {
		t.Errorf("after a silence the waits are %v and %v, want 0 and %v", first, second, each)
	}
}

// Goal: pings pause for long only while renewals or promises of all other nodes arrive, and follow each other once one is missing.
// Method: the messages of n2 and n3 with the default lease, until n3 only asks for votes.
func TestPauseBetweenPings(t *testing.T) {
	t.Parallel()
	synctest.Test(t, testPauseBetweenPings) // in virtual time, the timer for a silence never expires
}

func testPauseBetweenPings(t *testing.T) {
	t.Helper()
	const interval = 400 * time.Millisecond
	h, now := newHeardNodes(), time.Now()
	<-h.silent // the initial timer expires at once
	want := func(what string, want time.Duration) {
		t.Helper()
		if got := h.pause(2, now); got != want {
			t.Errorf("%s: the pause is %v, want %v", what, got, want)
		}
	}
	from := func(name election.NodeID, kind election.Kind) {
		h.received(&election.Message{From: name, Kind: kind}, now)
	}
	want("no message", pingPause)
	from("n2", election.KindPromise)
	want("only n2", heardPause)
	for range 3 {
		now = now.Add(interval)
		from("n2", election.KindPromise)
		from("n3", election.KindPromise)
		want("both", heardPause)
	}
	now = now.Add(interval)
	h.sent("n3", now)
	if len(h.silent) > 0 {
		t.Error("n3 is silent before it could answer")
	}
	now = now.Add(interval / 3)
	from("n2", election.KindPromise)
	from("n3", election.KindPreVote)
	want("n3 does not answer", 0)
	if h.sent("n3", now); len(h.silent) == 0 {
		t.Error("a pause goes on although n3 is silent")
	}
	now = now.Add(expectedFor)
	from("n2", election.KindPromise)
	want("n3 is lost", heardPause)
	if got := h.pause(4, now); got != pingPause {
		t.Errorf("the pause with five nodes is %v, want %v", got, pingPause)
	}
}
