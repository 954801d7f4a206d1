//go:build integration && trials

package postgresql_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/integration/database"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// playPlanned does one piece of planned work on a healthy cluster. A further client commits without waiting for any disk.
func (s *databaseSequence) playPlanned(master *lab.Node) {
	works := []struct {
		name string
		do   func(master *lab.Node)
	}{
		{"switchover", s.switchOver},
		{"shutdown of all nodes", s.shutDownAll},
		{"shutdown of all nodes", s.shutDownAll},
		{"rolling reboot", s.rebootAll},
		{"package upgrade", s.upgradeAll},
	}
	chosen := works[s.random.IntN(len(works))]
	s.t.Logf("%s planned: %s", time.Now().Format("15:04:05.000"), chosen.name)
	stop := s.d.Writers.StartAsynchronous()
	defer stop()
	s.d.Writers.Await(s.t, "before the "+chosen.name)
	chosen.do(master)
	s.operations.Wait()
}

// insist repeats a command that the cluster may refuse for the moment, as while a reader holds up the replay.
func (s *databaseSequence) insist(node *lab.Node, command string) {
	harness.AwaitSuccess(s.t, node, command)
}

func (s *databaseSequence) switchOver(master *lab.Node) {
	s.load(master)
	s.insist(master, "cssc switchover --yes")
}

// shutDownAll requires all rows and new writes while any one server stays off.
func (s *databaseSequence) shutDownAll(master *lab.Node) {
	s.restartWithout(master, s.d.Servers[s.random.IntN(len(s.d.Servers))])
}

func (s *databaseSequence) restartWithout(master, late *lab.Node) {
	s.insist(master, "cssc shutdown --all --poweroff --yes --no-wait")
	for _, node := range s.d.Nodes() {
		if exit := node.WaitExitWithin(s.t, harness.SettleLimit); exit != lab.PoweredOff {
			s.t.Fatalf("%s: it %v, want it powered off", node.Name, exit)
		}
	}
	for _, node := range s.d.Nodes() {
		if node != late {
			node.PowerOn(s.t)
		}
	}
	s.d.AwaitWrites(fmt.Sprintf("without %s, which was the master: %t", late.Name, late == master))
	late.Boot(s.t)
}

func (s *databaseSequence) rebootAll(master *lab.Node) { s.rebootEach(master, func(*lab.Node) {}) }

func (s *databaseSequence) rebootEach(master *lab.Node, whileOff func(*lab.Node)) {
	const command = "cssc reboot --rolling --yes --no-wait"
	s.insist(master, command)
	waiting := slices.Clone(s.d.Nodes())
	lab.Eventually(s.t, 3*harness.SettleLimit, "the reboot of each node", func() error {
		waiting = slices.DeleteFunc(waiting, func(node *lab.Node) bool {
			if node.Running() {
				return false
			}
			if exit := node.WaitExit(s.t); exit != lab.Rebooted {
				s.t.Fatalf("%s: it %v, want it rebooted", node.Name, exit)
			}
			whileOff(node)
			node.Boot(s.t)

			return true
		})
		if len(waiting) == 1 && s.hasStalledStop.Load() && hasUndoneHandover(master) {
			s.hasStalledStop.Store(false)
			s.d.Settle("after the handover that was undone")
			s.insist(master, command)
			waiting = slices.Clone(s.d.Nodes())
		}
		if len(waiting) > 0 {
			return errors.New(waiting[0].Name + " has not rebooted")
		}

		return nil
	})
}

// upgradeAll does on each node what dpkg and the packages' scripts do, which must not stop the primary. Then it restarts the adapters
// as the manual says.
func (s *databaseSequence) upgradeAll(master *lab.Node) {
	const startTime = "select pg_postmaster_start_time()"
	started := s.d.Query(master, startTime)
	for _, index := range s.random.Perm(len(s.d.Nodes())) {
		s.d.Nodes()[index].Run(s.t, "sh", "-ec", strings.Join([]string{
			"for file in /usr/sbin/cssc-agent /usr/sbin/cssc-postgresql; do cp -p $file $file.new; mv $file.new $file; done",
			"systemctl daemon-reload", "for name in address guard agent; do systemctl try-restart cssc-$name.service; done",
		}, "; "))
		s.d.AwaitWrites("after the upgrade of " + s.d.Nodes()[index].Name)
	}
	if now := s.d.Query(master, startTime); now != started {
		s.t.Fatalf("the primary has restarted at %s", now)
	}
	for _, node := range s.d.Servers {
		if node != master {
			node.Run(s.t, "systemctl", "try-restart", database.Unit, database.SpareUnit)
		}
	}
	s.insist(master, "cssc switchover --yes")
}

// hasUndoneHandover reports a rolling reboot that has ended to keep the last rows. A stall can break the replication, and a primary that
// shuts down accepts no new connection.
func hasUndoneHandover(master *lab.Node) bool {
	_, code, err := master.Exec("sh", "-c", "journalctl -b -u cssc-agent | grep 'kind=rolling-reboot.*may lack the last transactions'")

	return err == nil && code == 0
}
