//go:build integration && trials

package postgresql_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/database"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// databaseSequence is one random sequence of faults and operations.
type databaseSequence struct {
	t      *testing.T
	d      *database.Database
	random *rand.Rand
	// repairs end the faults that last, other than a loss of power.
	repairs []func()
	// operations run in the background, so that faults hit them.
	operations sync.WaitGroup
}

// TestTrialPostgreSQLRandomFaults
//
// Goal: no sequence of faults loses an acknowledged row. Writes return without an operator as soon as a member of the set and a
// quorum run, and all servers get in sync when all faults have ended.
// Method: each sequence has four steps, up to 3 s apart, and most faults last until its end. CSSC_TRIALS is the number of
// sequences, at least five. CSSC_SEED fixes the choices, among them PostgreSQL 15 or 17, and a witness or a third server.
func TestTrialPostgreSQLRandomFaults(t *testing.T) {
	t.Parallel()
	seed, count := harness.Seed(t), max(5, harness.Trials())
	d := database.New(t, database.Config{Suite: lab.Suites()[seed%2], HasThreeServers: seed/2%2 == 1})
	// The default would keep the role on a broken master after three handovers in ten minutes.
	for _, node := range d.Nodes() {
		node.WriteFile(t, "/etc/cssc/conf.d/trial.toml", "[mastership]\nflap_limit = 0\n")
		node.Run(t, "cssc", "reload")
	}
	master, _ := d.Settle("at the beginning")
	for number := range count {
		s := &databaseSequence{t: t, d: d, random: rand.New(rand.NewPCG(seed, uint64(number)))}
		s.play(master)
		master, _ = d.Settle(fmt.Sprintf("after sequence %d", number+1))
	}
	t.Logf("%d sequences passed, with %d acknowledged rows", count, d.Writers.Count())
}

func (s *databaseSequence) play(master *lab.Node) {
	for step := range 4 {
		node := s.d.Nodes()[s.random.IntN(len(s.d.Nodes()))]
		if s.random.IntN(3) == 0 {
			node = master
		}
		s.step(node, step == 0)
		s.d.Hold(time.Duration(s.random.Int64N(int64(3*time.Second))>>s.random.IntN(4)), "nothing", func() bool { return true })
	}
	for _, repair := range s.repairs {
		repair()
	}
	s.d.Heal(s.t)
	s.operations.Wait()
	off := slices.DeleteFunc(slices.Clone(s.d.Nodes()), (*lab.Node).Running)
	if len(off) == 0 {
		return
	}
	s.random.Shuffle(len(off), func(i, j int) { off[i], off[j] = off[j], off[i] })
	for _, node := range off[1:] {
		node.PowerOn(s.t)
	}
	s.awaitWritesWithout(off[0])
	off[0].PowerOn(s.t)
	for _, node := range off {
		node.WaitBoot(s.t)
	}
}

// awaitWritesWithout requires writes, unless no running member has data.
func (s *databaseSequence) awaitWritesWithout(off *lab.Node) {
	before, isServed := s.d.Writers.Count(), false
	lab.Eventually(s.t, harness.SettleLimit, "writes without "+off.Name, func() error {
		if isServed = s.d.Writers.Count() > before+10; isServed {
			return nil
		}
		for _, node := range s.d.Servers {
			if node == off {
				continue
			}
			replica, err := s.d.Replica(node, node)
			if _, missing := os.Stat(node.Root() + s.d.Data + "/global/pg_control"); err != nil || replica.InSync && missing == nil {
				return errors.Join(fmt.Errorf("%s is %+v", node.Name, replica), err)
			}
		}

		return nil
	})
	s.t.Logf("writes without %s: %t", off.Name, isServed)
	if isServed {
		s.d.AwaitWrites("without " + off.Name)
	}
}

func (s *databaseSequence) operate(node *lab.Node, script string) {
	s.operations.Go(func() {
		ctx, cancel := context.WithTimeout(s.t.Context(), harness.SettleLimit)
		defer cancel()
		_, _, _ = node.ExecContext(ctx, "sh", "-c", script) // a fault may make it fail
	})
}

func (s *databaseSequence) step(node *lab.Node, isFirst bool) {
	t, d := s.t, s.d
	kill := func(processes string) func() { return func() { database.Signal(node, processes, syscall.SIGKILL) } }
	hang := func(processes string) func() {
		return func() {
			database.Signal(node, processes, syscall.SIGSTOP)
			s.repairs = append(s.repairs, func() { database.Signal(node, processes, syscall.SIGCONT) })
		}
	}
	type fault struct {
		name string
		do   func()
	}
	faults := []fault{
		{"power cut", func() { node.PowerCut(t) }},
		{"power cut and boot", func() { node.PowerCut(t); node.PowerOn(t) }},
		{"isolation", func() { d.Isolate(t, node) }},
		{"packet loss", func() { d.DropPackets(t, 15) }},
		{"network healed", func() { d.Heal(t) }},
		{"agent killed", func() { s.operate(node, "systemctl kill -s KILL cssc-agent.service") }},
		{"switchover", func() { s.operate(node, "cssc switchover --yes") }},
	}
	if slices.Contains(d.Servers, node) {
		faults = append(faults, []fault{
			{"switchover", func() { s.operate(node, "cssc switchover --yes") }},
			{"replication cut", func() { s.repairs = append(s.repairs, d.CutReplication(node)) }},
			{"disk fails writes", func() { s.repairs = append(s.repairs, database.FailWrites(node)) }},
			{"postmaster killed", kill(database.Postmaster)},
			{"checkpointer killed", kill("checkpointer")},
			{"cssc-postgresql killed", kill(database.Supervisor)},
			{"server hangs", hang(database.AllOfServer)},
			{"replication hangs", hang("walsender|walreceiver")},
			{"cssc-postgresql hangs", hang(database.Supervisor)},
			{"unit restarted", func() { s.operate(node, "systemctl try-restart "+database.Unit) }},
		}...)
		if isFirst { // later, the node may be the only member
			emptied := fault{"data directory emptied", func() { d.EmptyData(node) }}
			faults = append(faults, emptied, emptied, emptied)
		}
	}
	chosen := faults[s.random.IntN(len(faults))]
	if !node.Running() {
		chosen = fault{"boot", func() { node.PowerOn(t) }}
	}
	t.Logf("%s %s: %s", time.Now().Format("15:04:05.000"), node.Name, chosen.name)
	chosen.do()
}
