package serfcmm

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/serfcmm/wire"
)

// Goal: running machines with one name and one address do not alternate, and are reported.
// Method: three of them send in random bursts, so that each is often silent for more than successorTimeout.
func TestRunningMachinesDoNotAlternate(t *testing.T) {
	t.Parallel()
	machines := []wire.Origin{OriginOf("one"), OriginOf("two"), OriginOf("three")}
	for seed := range uint64(200) {
		random, now := rand.New(rand.NewPCG(seed, 0)), time.Unix(0, 0)
		var owners nameOwners
		var last wire.Origin
		changes, rejections := 0, 0
		for range 100 {
			for _, i := range random.Perm(len(machines)) {
				for range 1 + random.IntN(12) {
					now = now.Add(250 * time.Millisecond)
					owners.locate("n2", machines[i])
					switch result := owners.claim("n2", machines[i], now); {
					case result == claimRejected:
						rejections++
					case result == claimGranted && machines[i] != last:
						changes, last = changes+1, machines[i]
					}
				}
			}
		}
		if changes > len(machines) || rejections == 0 {
			t.Fatalf("seed %d: %d owners in turn and %d rejections, want each machine at most once", seed, changes, rejections)
		}
	}
}

// Goal: only a machine at the node's address gets a name early, and only from a silent owner. Method: a sequence of claims.
func TestSuccessorNeedsTheAddressAndSilence(t *testing.T) {
	t.Parallel()
	var owners nameOwners
	now := time.Unix(0, 0)
	for i, row := range []struct {
		after       time.Duration
		machine     string
		isAtAddress bool
		want        claimResult
	}{
		{0, "elsewhere", false, claimGranted},
		{0, "first", true, claimGranted},
		{ownerTimeout / 2, "elsewhere", false, claimRejected},
		{0, "first", true, claimGranted},
		{successorTimeout / 2, "second", true, claimDeferred},
		{0, "first", true, claimGranted},
		{successorTimeout / 2, "second", true, claimRejected},
		{successorTimeout / 2, "second", false, claimGranted},
		{ownerTimeout / 2, "first", true, claimRejected},
		{ownerTimeout / 2, "first", true, claimGranted},
	} {
		if now = now.Add(row.after); row.isAtAddress {
			owners.locate("n2", OriginOf(row.machine))
		}
		if got := owners.claim("n2", OriginOf(row.machine), now); got != row.want {
			t.Errorf("claim %d, by %s: got %d, want %d", i, row.machine, got, row.want)
		}
	}
}

// Goal: two agents that keep sending under one name are reported, and no restart is.
// Method: each letter is a message of an agent, each dot half a second. The agents have started in the order of their letters.
func TestCloneIsToldFromARestart(t *testing.T) {
	t.Parallel()
	for messages, want := range map[string]bool{
		"a.ba.ba.ba":       true,
		"b.ab.ab.ab":       true,
		"a.a.b.b.b":        false,
		"a.baba.b...cbc.c": false, // late messages after two restarts
		"c.c.b.b.b.a.a.a":  false, // the clock is set back twice
	} {
		var owners nameOwners
		now, got := time.Now(), false
		for i, agent := range messages {
			if agent == '.' {
				now = now.Add(time.Second / 2)
			} else if owners.isCloned("n1", uint64(agent)*uint64(time.Minute)+uint64(i), now) {
				got = true
			}
		}
		if got != want {
			t.Errorf("%s: reported is %t, want %t", messages, got, want)
		}
	}
}
