//go:build !race

package serfcmm_test

import (
	"slices"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// newsLimit is the time within which every node must know a new level at 20 % packet loss.
const newsLimit = 3 * testLease

// Goal: a level that the master has reached soon opens the gate on all nodes, also at 20 % packet loss.
// Method: 3 voters and 60 observers. The master reports ten levels one by one, then three at once.
func TestProgressReachesAllObservers(t *testing.T) {
	t.Parallel()
	bubble(t, 3, func(t *testing.T, c *cluster) {
		t.Helper()
		e := newElectionCluster(c)
		voters := e.names()
		e.bootAll(slices.Concat(voters, e.addObservers()))
		e.eventually(time.Minute, "no first master", e.settled)
		e.waitAgreement(2*testLease, "not all know the master")
		for _, loss := range []float64{0, 0.2} {
			e.network.SetConditions(loss, 20*time.Millisecond)
			var taken []time.Duration
			for level := range int16(10) {
				taken = append(taken, e.spread(election.Progress{Started: true, Reached: level})...)
			}
			for level := range int16(3) {
				e.say(election.Progress{Started: true, Reached: 10 + level})
			}
			taken = append(taken, e.spread(election.Progress{Started: true, Reached: 13, Complete: true})...)
			slices.Sort(taken)
			soon := taken[len(taken)*9/10]
			t.Logf("loss of %.0f %%: median %v, nine of ten within %v, all within %v", 100*loss, taken[len(taken)/2], soon, taken[len(taken)-1])
			if soon > testLease/4 || loss == 0 && taken[len(taken)-1] > testLease/8 {
				t.Errorf("loss of %.0f %%: nine of ten know a level within %v, all within %v", 100*loss, soon, taken[len(taken)-1])
			}
		}
		for _, v := range e.voters {
			v.stop()
		}
	})
}

// say reports progress to the master's machine.
func (e *electionCluster) say(progress election.Progress) {
	e.t.Helper()
	e.mutex.Lock()
	masters := e.masters()
	e.mutex.Unlock()
	if len(masters) != 1 {
		e.t.Fatalf("masters: %v, want one", masters)
	}
	e.voters[masters[0]].news <- election.ProgressChanged{Progress: progress}
}

// spread reports progress and returns when each node knew it.
func (e *electionCluster) spread(progress election.Progress) (taken []time.Duration) {
	e.t.Helper()
	begin := time.Now()
	e.say(progress)
	known := map[election.NodeID]bool{}
	for len(known) < len(e.voters) {
		if time.Since(begin) > newsLimit {
			e.t.Fatalf("%+v: after %v %d of %d nodes know", progress, newsLimit, len(known), len(e.voters))
		}
		e.mutex.Lock()
		for _, v := range e.voters {
			if !known[v.name] && v.machine.View().Progress == progress {
				known[v.name] = true
				taken = append(taken, time.Since(begin))
			}
		}
		e.mutex.Unlock()
		time.Sleep(5 * time.Millisecond)
	}

	return taken
}
