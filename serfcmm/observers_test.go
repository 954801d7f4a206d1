//go:build !race

package serfcmm_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm"
)

// crowdSize is the number of observers.
const crowdSize = 60

// addObservers adds the observers to the node table and returns their names.
func (e *electionCluster) addObservers() []string {
	var crowd []string
	for i := range crowdSize {
		name := fmt.Sprintf("m%d", i+1)
		e.peers = append(e.peers, serfcmm.Peer{Name: levels.NodeID(name), Address: fmt.Sprintf("192.0.3.%d", i+1)})
		crowd = append(crowd, name)
	}

	return crowd
}

func (e *electionCluster) bootAll(names []string) {
	e.t.Helper()
	for _, name := range names {
		e.boot(name)
	}
}

func (e *electionCluster) crashAll(names []string) {
	e.t.Helper()
	var ends sync.WaitGroup
	for _, name := range names {
		ends.Go(func() { e.crash(name) })
	}
	ends.Wait()
}

// waitAgreement waits until all running nodes know the same master.
func (e *electionCluster) waitAgreement(within time.Duration, what string) {
	e.t.Helper()
	begin := time.Now()
	for disagreeing := e.disagreeing(); disagreeing != ""; disagreeing = e.disagreeing() {
		if time.Since(begin) > within {
			e.t.Fatalf("after %v: %s: %s", within, what, disagreeing)
		}
		time.Sleep(10 * time.Millisecond)
	}
}

// disagreeing returns the nodes that know another master.
func (e *electionCluster) disagreeing() string {
	e.mutex.Lock()
	defer e.mutex.Unlock()
	masters := e.masters()
	if len(masters) != 1 {
		return fmt.Sprintf("masters: %v", masters)
	}
	var names []string
	for name, v := range e.voters {
		if v.machine != nil && string(v.machine.View().Master) != masters[0] {
			names = append(names, name)
		}
	}
	slices.Sort(names)

	return strings.Join(names, " ")
}

// Goal: many observers that start, fail or restart at the same time cost no lease. Each of them knows the
// master within two leases of its start, and a new one within three leases of a crash.
// Method: 5 voters and 60 observers on a network with 2 % loss and delays of up to 20 ms.
func TestObserversDoNotDisturbElections(t *testing.T) {
	t.Parallel()
	bubble(t, 5, func(t *testing.T, c *cluster) {
		t.Helper()
		e := newElectionCluster(c)
		voters := e.names()
		crowd := e.addObservers()
		e.network.SetConditions(0.02, 20*time.Millisecond)
		e.bootAll(slices.Concat(voters, crowd)) // a new cluster needs all nodes of its table
		e.eventually(time.Minute, "no first master", e.settled)
		e.crashAll(crowd)
		time.Sleep(20 * time.Second)
		e.waitAgreement(testLease, "not all voters know the master")
		lone := e.elections
		for range 2 {
			began := time.Now()
			e.bootAll(crowd)
			e.waitAgreement(2*testLease, "not all know the master")
			t.Logf("all know the master after %v", time.Since(began))
			e.formed(time.Minute, append(slices.Clone(voters), crowd...)...)
			t.Logf("all see all after %v", time.Since(began))
			e.crashAll(crowd)
			time.Sleep(20 * time.Second)
		}
		e.bootAll(crowd)
		time.Sleep(time.Second)
		if e.elections != lone {
			t.Errorf("%d elections, want the %d from before the crowd came\n%s", e.elections, lone, e.show())
		}
		e.crashAll(crowd[:crowdSize/2])
		for _, name := range voters {
			if e.masterIs(name) {
				e.crash(name)

				break
			}
		}
		e.bootAll(crowd[:crowdSize/2])
		began := time.Now()
		e.waitAgreement(3*testLease, "not all know the next master")
		t.Logf("all know the next master after %v", time.Since(began))
		if e.elections != lone+1 {
			t.Errorf("%d elections, want %d", e.elections, lone+1)
		}
		for name, m := range e.members {
			if got := m.Stats(); got.Dropped+got.GossipLost+got.Malformed+got.Impostor > 0 {
				t.Errorf("%s: %+v, want nothing dropped", name, got)
			}
		}
		for _, v := range e.voters {
			v.stop()
		}
	})
}
