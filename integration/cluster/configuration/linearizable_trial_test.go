//go:build integration && trials

package configuration_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/serfcmm/keyring"
)

// TestTrialClusterStateIsLinearizable
//
// Goal: concurrent applies, locks and rotations take effect in one order, and as their commands have reported.
// Method: two clients on each of three nodes, during killed agents, isolations and power cuts, one of them of all nodes. Porcupine
// checks the history. CSSC_TRIALS multiplies the faults.
func TestTrialClusterStateIsLinearizable(t *testing.T) {
	t.Parallel()
	s := &stateClients{Cluster: harness.NewCluster(t, 3, 2*time.Second), begin: time.Now(), refusals: map[string]int{}}
	s.readAll()
	ctx, stop := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	defer clients.Wait()
	defer stop()
	for _, node := range slices.Repeat(s.Members(), 2) {
		random := rand.New(rand.NewPCG(s.Random.Uint64(), 0))
		clients.Go(func() { s.runClient(ctx, node, random) })
	}
	for i := range 18 * harness.Trials() {
		s.SleepLeases(1)
		s.disturb(i)
	}
	stop()
	clients.Wait()

	// The last writes prove that no fault has left anything blocked.
	first := s.Members()[0]
	s.repeat("an apply", func() bool { return s.showConfig(first) && s.applyWithBase(first) })
	s.repeat("a rotation", func() bool { return s.useKeys(first, "rotate") })
	s.repeat("an unlock", func() bool { return s.changeLock(first, s.Members()[1], "unlock") })
	s.repeat("a lock", func() bool { return s.changeLock(first, s.Members()[2], "lock") })
	s.readAll()
	s.commands = append(s.commands, stateCommand{object: objectConfig, verb: verbEnd, began: time.Since(s.begin), ended: time.Since(s.begin)})
	s.printCounts()
	if err := checkLinearizable(s.commands); err != nil {
		t.Error(err)
	}
	for _, node := range s.Members() {
		lab.Eventually(t, harness.SettleLimit, "the last state on "+node.Name, func() error { return s.checkNode(node) })
	}
}

// disturb causes the fault with this number, and ends it. It prefers the master, which coordinates the writes.
func (s *stateClients) disturb(number int) {
	victim := s.Members()[s.Random.IntN(3)]
	if view, err := victim.View(s.T.Context()); err == nil && view.Master != "" && s.Random.IntN(3) > 0 {
		victim = s.Member(s.T, view.Master)
	}
	switch {
	case number%3 == 0:
		s.Fault("the agent of %s is killed", victim.Name)
		harness.AwaitSuccess(s.T, victim, "systemctl kill --kill-whom=main --signal=KILL cssc-agent")
	case number%3 == 1:
		s.Fault("%s is isolated", victim.Name)
		s.Isolate(s.T, victim)
		s.SleepLeases(0.5 + 2*s.Random.Float64())
		s.HealNetwork()
	case number%12 == 11:
		s.Fault("power cut of all nodes")
		s.CutPower(s.T, s.Members()...)
		s.Boot(s.T)
	default:
		s.Fault("power cut of %s", victim.Name)
		victim.PowerCut(s.T)
		s.SleepLeases(2 * s.Random.Float64())
		s.Boot(s.T, victim)
	}
}

// repeat runs a command until it succeeds.
func (s *stateClients) repeat(what string, command func() bool) {
	s.T.Helper()
	err := lab.Await(s.T.Context(), harness.SettleLimit, func() error {
		if !command() {
			return errors.New("it has failed")
		}

		return nil
	})
	if err != nil {
		s.printCounts()
		s.T.Fatalf("%s: %v", what, err)
	}
}

// readAll reads every object on every node.
func (s *stateClients) readAll() {
	for _, node := range s.Members() {
		s.repeat("the reads on "+node.Name, func() bool { return s.showConfig(node) && s.useKeys(node, "list") && s.readLock(node) })
	}
}

// lastRead returns the value of an object that a client has read last.
func (s *stateClients) lastRead(object string) string {
	for _, c := range slices.Backward(s.commands) {
		if c.object == object && c.verb == verbRead {
			return c.value
		}
	}

	return ""
}

// checkNode compares the files of a node, and the locks that it shows, with the last reads.
func (s *stateClients) checkNode(node *lab.Node) error {
	if got, want := markerOf(node.ReadFile(s.T, "/etc/cssc/cssc.toml")), s.lastRead(objectConfig); got != want {
		return fmt.Errorf("cssc.toml has the text %s, want %s", got, want)
	}
	ring, err := keyring.Parse(node.ReadFile(s.T, "/etc/cssc/keyring"))
	if want := s.lastRead(objectKey); err != nil || len(ring) != 1 || ring[0].String() != want {
		return errors.Join(err, fmt.Errorf("the keyring has %v, want only %s", ring, want))
	}
	infos, err := node.NodeInfos(s.T.Context())
	for _, info := range infos {
		if want := s.lastRead(lockOf(s.Member(s.T, info.Name))); info.Qualified != (want == "unlocked") {
			return fmt.Errorf("it shows %+v, want it %s", info, want)
		}
	}

	return err
}

func (s *stateClients) printCounts() {
	counts := maps.Clone(s.refusals)
	for _, c := range s.commands {
		counts[fmt.Sprintf("%s: %s", c.object, c.verb)]++
	}
	for _, what := range slices.Sorted(maps.Keys(counts)) {
		s.Printf("%5d %s", counts[what], what)
	}
}
