//go:build integration && trials

package postgresql_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/database"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/internal/base/async"
)

// databaseSequence is one random sequence of faults and operations.
type databaseSequence struct {
	t      *testing.T
	d      *database.Database
	random *rand.Rand
	// repairs end the faults that last, other than a loss of power.
	repairs []func()
	// lateRepairs follow the operations, whose effect they end.
	lateRepairs []func()
	// operations run in the background, so that faults hit them.
	operations sync.WaitGroup
	// hasLostLog is set if the primary's files were deleted before they were archived. That needs a new backup.
	hasLostLog bool
	// hasStalledStop is set if the master's disk has stalled while its server stopped, and for so long that a standby gives up.
	hasStalledStop atomic.Bool
}

// TestTrialPostgreSQLRandomFaults
//
// Goal: no sequence of faults loses an acknowledged row. Writes return without an operator as soon as a member of the set and a
// quorum run, and all servers get in sync when all faults have ended. No reader gets old data, and a restore from a slow archive has
// every row. Planned work also keeps the rows of a client that commits asynchronously.
// Method: a third of the sequences are planned work. The others have four steps, up to 3 s apart, and most faults last until the end.
// A quarter of the steps on a server are an administrator's mistakes with PostgreSQL's own tools. Before a quarter of the sequences,
// a restored backup writes to the archive, which the servers also read. In either kind, the disk may stall while a server stops or starts.
// CSSC_TRIALS is the number of sequences, at least five. CSSC_SEED fixes the choices,
// among them PostgreSQL 15 or 17, and a witness or a third server.
func TestTrialPostgreSQLRandomFaults(t *testing.T) {
	t.Parallel()
	seed, count := harness.Seed(t), max(5, harness.Trials())
	d := database.New(t, database.Config{Suite: lab.Suites()[seed%2], HasThreeServers: seed/2%2 == 1, HasVolumes: true, Extra: lab.WithBackups})
	// The default would keep the role on a broken master after three handovers in ten minutes.
	for _, node := range d.Nodes() {
		node.WriteFile(t, "/etc/cssc/conf.d/trial.toml", "[mastership]\nflap_limit = 0\n")
		node.Run(t, "cssc", "reload")
	}
	master, _ := d.Settle("at the beginning")
	d.Query(master, "create table side (); alter table side owner to shop")
	reader := serveReaders(t, d, master)
	master = setUpArchive(t, d)
	d.Writers.StartPreparing(t)
	for number := range count {
		s := &databaseSequence{t: t, d: d, random: rand.New(rand.NewPCG(seed, uint64(number)))}
		begin := time.Now()
		if s.random.IntN(4) == 0 {
			tryBackup(t, d, master)
		}
		endDelays := s.drawDelays(master)
		isPlanned := s.random.IntN(3) == 0
		d.RetriesFailedStarts = !isPlanned // a kill beside a stalled disk can make a start fail
		if isPlanned {
			s.playPlanned(master)
		} else {
			s.play(master)
		}
		d.Settle("after the last step") // servers may still start
		endDelays()
		master, _ = d.Settle(fmt.Sprintf("after sequence %d", number+1))
		d.MayKeep = nil
		t.Logf("sequence %d took %v", number+1, time.Since(begin).Round(time.Second))
		if s.hasLostLog {
			master.Run(t, "su", "-", "postgres", "-c", backupCommand)
		}
	}
	reads, _ := reader.Answers()
	for _, node := range d.Servers { // a rolling reboot may still watch its last node
		harness.AwaitSuccess(t, node, "! cssc operations | grep 'rolling-reboot.*running'")
	}
	restoreAll(t, d, master, fmt.Sprint("--target-timeline=", timelineOf(t, d, master))) // the latest may be that of a mistake
	t.Logf("%d sequences passed, with %d acknowledged rows and %d reads from a standby", count, d.Writers.Count(), reads)
}

// receiverTimeout is the wal_receiver_timeout that cssc-postgresql sets.
const receiverTimeout = 5 * time.Second

const backupCommand = "pgbackrest --stanza=main --start-fast --compress-type=lz4 backup"

// setUpArchive returns the master.
func setUpArchive(t *testing.T, d *database.Database) *lab.Node {
	t.Helper()
	d.Servers[0].Run(t, "install", "-d", "-o", "postgres", "/lab/backup")
	for _, node := range d.Nodes() { // the witness's machine tests backups
		node.WriteFile(t, "/etc/pgbackrest.conf", "[global]\nrepo1-path=/lab/backup\n[main]\npg1-path="+d.Data+"\n")
	}
	for _, node := range d.Servers {
		node.Run(t, "sh", "-ec", `set="pg_conftool $0 main set"; $set archive_mode on; $set max_prepared_transactions 100
			$set archive_command '`+archiveGate+`sleep 1; pgbackrest --stanza=main --compress-type=lz4 archive-push %p'
			$set restore_command '`+archiveGate+`pgbackrest --stanza=main archive-get %f %p'`, d.Version)
	}
	master, _ := d.Settle("before the archive")
	master.Run(t, "su", "-", "postgres", "-c", "pgbackrest --stanza=main stanza-create")
	for _, node := range d.Servers {
		node.Run(t, "systemctl", "try-restart", database.Unit, database.SpareUnit)
		master, _ = d.Settle("after the restart of " + node.Name)
	}
	master.Run(t, "su", "-", "postgres", "-c", backupCommand)

	return master
}

// restoreAll replaces the data by the last backup and the whole archive. The options are those of pgBackRest.
func restoreAll(t *testing.T, d *database.Database, master *lab.Node, options string) {
	t.Helper()
	lockClientsOut(d, master)
	last := d.Query(master, "select pg_create_restore_point('end'); select pg_walfile_name(pg_switch_wal())")
	d.AwaitQuery(master, "select last_archived_wal >= '"+last[len(last)-24:]+"' from pg_stat_archiver", "t")
	harness.AwaitSuccess(t, master, "cssc insync list >/run/list && ! grep archive /run/list")
	t.Log("the archive has", strings.Fields(master.Run(t, "sh", "-c", "find /lab/backup/archive -name '0*' -type f -printf '%f\\n' | cut -d- -f1 | sort")))
	master.Run(t, "sh", "-ec", "cssc pause; systemctl stop cssc-postgresql; rm -r "+d.Data+"/*; "+
		"su - postgres -c 'pgbackrest --stanza=main --type=name --target=end "+options+" restore'; cssc-postgresql adopt; cssc resume --yes")
	d.Query(master, "alter role shop login")
	d.RemoveKept(slices.DeleteFunc(slices.Clone(d.Servers), func(node *lab.Node) bool { return node == master })...)
	d.Settle("after the restore")
}

// drawDelays may let the disk stall for up to twice hang_timeout in the next stop of one server, and in the next start of one.
func (s *databaseSequence) drawDelays(master *lab.Node) (end func()) {
	ctx, cancel := context.WithCancel(s.t.Context())
	var delays sync.WaitGroup
	for _, phase := range []string{"stopping", "starting"} {
		node := []*lab.Node{master, s.d.Servers[s.random.IntN(len(s.d.Servers))]}[s.random.IntN(2)]
		length := time.Duration(s.random.Int64N(int64(2 * hangTimeout))).Round(time.Second)
		if s.random.IntN(3) == 0 {
			continue
		}
		delays.Go(func() {
			for async.Sleep(ctx, 5*time.Millisecond) {
				if text, _ := os.ReadFile(node.Root() + s.d.Data + "/postmaster.pid"); strings.Contains(string(text), phase) {
					s.t.Logf("%s %s: the server is %s, and its disk stalls for %v", time.Now().Format("15:04:05.000"), node.Name, phase, length)
					s.hasStalledStop.CompareAndSwap(false, node == master && phase == "stopping" && length >= receiverTimeout-time.Second)
					node.StallVolume()
					async.Sleep(s.t.Context(), length)
					node.HealVolume()

					return
				}
			}
		})
	}
	s.t.Cleanup(delays.Wait)

	return func() { cancel(); delays.Wait() }
}

func (s *databaseSequence) play(master *lab.Node) {
	for step := range 4 {
		node := s.d.Nodes()[s.random.IntN(len(s.d.Nodes()))]
		if s.random.IntN(3) == 0 {
			node = master
		}
		s.load(master)
		s.step(node, step == 0, node == master)
		s.d.Hold(time.Duration(s.random.Int64N(int64(3*time.Second))>>s.random.IntN(4)), "nothing", func() bool { return true })
	}
	for _, repair := range s.repairs {
		repair()
	}
	s.d.Heal(s.t)
	s.operations.Wait()
	for _, repair := range s.lateRepairs {
		repair()
	}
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

// runSQL runs statements in the background.
func (s *databaseSequence) runSQL(node *lab.Node, statements ...string) {
	args := []string{"-Xq"}
	for _, statement := range statements {
		args = append(args, "-c", statement)
	}
	s.operations.Go(func() {
		ctx, cancel := context.WithTimeout(s.t.Context(), 10*time.Second)
		defer cancel()
		_, _, _ = node.ExecContext(ctx, s.d.Client("psql", args...)...) // a fault may make it fail
	})
}

// load starts work that a fault may then interrupt.
func (s *databaseSequence) load(master *lab.Node) {
	const (
		switchLog       = "select pg_logical_emit_message(true, 'test', ''), pg_switch_wal()"
		subtransactions = "do $$ begin for i in 1..100 loop begin insert into side default values; exception when others then end; end loop; " +
			"perform pg_sleep(6); end $$"
	)
	run := s.runSQL
	switch s.random.IntN(6) {
	case 0:
		run(master, switchLog, switchLog, switchLog)
	case 1:
		run(master, subtransactions)
		run(master, "select pg_sleep(0.2)", "checkpoint")
	case 2: // the replay waits for the readers
		for _, node := range s.d.Servers {
			if node != master {
				run(node, "select pg_sleep(4), count(*) from side")
			}
		}
		run(master, "select pg_sleep(0.2)", "truncate side")
	}
}

type fault struct {
	name string
	do   func()
}

// mistakes are those that fit the role which the node had at the beginning of the sequence. None empties synchronous_standby_names:
// until that is undone, PostgreSQL acknowledges rows that no standby has.
func (s *databaseSequence) mistakes(node *lab.Node, isMaster bool) []fault {
	sql := func(statements ...string) func() { return func() { s.runSQL(node, statements...) } }
	control := func(arguments string) func() { return func() { s.operate(node, controlCommand(s.d, arguments)) } }
	promote := func(do func()) func() { return func() { s.d.MayKeep = append(s.d.MayKeep, node); do() } }
	settings := []string{
		"recovery_target_timeline = 'latest'", "primary_conninfo = ''", "primary_slot_name = 'other'", "hot_standby = off",
		"wal_log_hints = off", "recovery_target = 'immediate'", "port = 5433",
	}
	alter := "alter system set " + settings[s.random.IntN(len(settings))]
	all := []fault{{alter, sql(alter, "select pg_reload_conf()")}}
	if isMaster {
		return append(all,
			fault{"slots dropped", sql("select pg_terminate_backend(active_pid, 1000), pg_drop_replication_slot(slot_name) from pg_replication_slots")},
			fault{"senders ended", sql("select pg_terminate_backend(pid) from pg_stat_replication")},
			fault{"backup abandoned", sql("select pg_backup_start('abandoned', true)")})
	}

	return append(all,
		fault{"pg_ctl promote", promote(control("-W promote"))},
		fault{"pg_promote()", promote(sql("select pg_promote(false)"))},
		fault{"replay paused", func() {
			s.runSQL(node, "select pg_wal_replay_pause()")
			s.lateRepairs = append(s.lateRepairs, func() { _, _ = s.d.TryQuery(node, "select pg_wal_replay_resume()") }) // it may have restarted
		}})
}

func (s *databaseSequence) step(node *lab.Node, isFirst, isMaster bool) {
	t, d := s.t, s.d
	kill := func(processes string) func() { return func() { database.Signal(node, processes, syscall.SIGKILL) } }
	hang := func(processes string) func() {
		return func() {
			database.Signal(node, processes, syscall.SIGSTOP)
			s.repairs = append(s.repairs, func() { database.Signal(node, processes, syscall.SIGCONT) })
		}
	}
	faults := []fault{
		{"power cut", func() { node.PowerCut(t) }},
		{"power cut and boot", func() { node.PowerCut(t); node.PowerOn(t) }},
		{"isolation", func() { d.Isolate(t, node) }},
		{"packet loss", func() { d.DropPackets(t, 15) }},
		{"network healed", func() { d.Heal(t) }},
		{"agent killed", func() { s.operate(node, "systemctl kill -s KILL cssc-agent.service") }},
		{"switchover", func() { s.operate(node, "cssc switchover --yes") }},
		{"archive fails", func() { s.repairs = append(s.repairs, breakArchive(t, d, archiveFails)) }},
		{"archive hangs", func() { s.repairs = append(s.repairs, breakArchive(t, d, archiveHangs)) }},
	}
	if slices.Contains(d.Servers, node) {
		faults = append(faults, []fault{
			{"switchover", func() { s.operate(node, "cssc switchover --yes") }},
			{"replication cut", func() { s.repairs = append(s.repairs, d.CutReplication(node)) }},
			{"disk fails writes", func() { s.repairs = append(s.repairs, database.FailWrites(node)) }},
			{"disk is slow", func() { node.SlowVolume(200 * time.Millisecond); s.repairs = append(s.repairs, node.HealVolume) }},
			{"disk stalls", func() { node.StallVolume(); s.repairs = append(s.repairs, node.HealVolume) }},
			{"disk stops", func() { node.StopVolume(); s.repairs = append(s.repairs, node.HealVolume) }},
			{"postmaster killed", kill(database.Postmaster)},
			{"checkpointer killed", kill("checkpointer")},
			{"cssc-postgresql killed", kill(database.Supervisor)},
			{"server hangs", hang(database.AllOfServer)},
			{"replication hangs", hang("walsender|walreceiver")},
			{"cssc-postgresql hangs", hang(database.Supervisor)},
			{"unit restarted", func() { s.operate(node, "systemctl try-restart "+database.Unit) }},
		}...)
		if isFirst { // later, the node may be the only member
			emptied := fault{"data directory emptied", func() { d.EmptyData(node); s.hasLostLog = isMaster }}
			faults = append(faults, emptied, emptied, emptied)
		}
		if s.random.IntN(4) == 0 {
			faults = s.mistakes(node, isMaster)
		}
	}
	chosen := faults[s.random.IntN(len(faults))]
	if !node.Running() {
		chosen = fault{"boot", func() { node.PowerOn(t) }}
	}
	t.Logf("%s %s: %s", time.Now().Format("15:04:05.000"), node.Name, chosen.name)
	chosen.do()
}
