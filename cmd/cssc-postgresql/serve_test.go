package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/cssc-ha/cssc/cmd/cssc-postgresql/replica"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/replicated"
	"github.com/cssc-ha/cssc/levels"
)

// listenAsSystemd returns a function that waits for the next notification other than one for the watchdog.
func (n *testNode) listenAsSystemd() func() string {
	socket, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: n.root + "/notify"})
	n.must(err)
	n.t.Setenv("NOTIFY_SOCKET", n.root+"/notify")
	n.t.Cleanup(func() { _ = socket.Close() })
	received := make(chan string, 100)
	go func() {
		buffer := make([]byte, 1024)
		for count, err := socket.Read(buffer); err == nil; count, err = socket.Read(buffer) {
			if text := string(buffer[:count]); text != "WATCHDOG=1" {
				received <- text
			}
		}
	}()

	return func() string {
		select {
		case text := <-received:
			return text
		case <-time.After(patience):
			return ""
		}
	}
}

// serve runs the command of a unit until the result is called.
func (c *clusterNode) serve(unit string, args ...string) (stop func()) {
	notified := c.listenAsSystemd()
	replace(c.t, &findCgroup, func(asked string) (string, error) {
		c.expect("the unit", asked, unit)

		return c.cgroup, nil
	})
	ctx, cancel := context.WithCancel(c.t.Context())
	command := serveCommand()
	command.SetArgs(append([]string{}, args...))
	result := make(chan error, 1)
	go func() { result <- command.ExecuteContext(ctx) }()
	c.expect("the first notification", notified(), "READY=1")

	return func() {
		cancel()
		c.must(<-result)
		c.expect("the last notification", notified(), "STOPPING=1")
	}
}

func (c *clusterNode) awaitReport(kind, part string) {
	c.t.Helper()
	c.await(kind+" with "+part, func() bool { return strings.Contains(c.reported(kind), part) })
}

func TestUnitReportsWhatItLacksAndContinuesAfterTheRepair(t *testing.T) {
	const unconfigured, foreign = "run cssc-postgresql init", "holds another database"
	n := newNode(t).inCluster("", "n1", "n1")
	asOtherDatabase(n.testNode)
	stop := n.serve(mainUnit)
	n.awaitReport("health", unconfigured)
	n.expect("holds the lock", isNodeLocked(), true)
	n.expectLines("the registrations", n.steps()[1:],
		"Register postgresql demote 2", "Register postgresql demote 0", "Register postgresql promote 2", "Register postgresql init 2")
	n.must(n.invoke(1, "promote", 2))
	n.awaitReport("answer 1", unconfigured)
	n.must(n.invoke(2, "demote", 0))
	n.awaitReport("answer 2", ".")
	n.expect("the answer to a demote", n.reported("answer 2"), ".")
	n.password = `a:b\c`
	withConfig(n.testNode)
	n.awaitReport("health", foreign)
	n.awaitReport("replicas", "[{n1 -1 the data directory "+foreign)
	n.expect("the password file", n.read(passfilePath), `*:*:*:cssc:a\:b\\c`+"\n")
	n.must(n.invoke(3, "promote", 2))
	n.awaitReport("answer 3", foreign)
	stop()
	n.expect("the report and the lock", []any{n.reported("replicas"), isNodeLocked()}, []any{"[]", false})
}

func TestSpareTakesPartInNoSequence(t *testing.T) {
	n := newNode(t).inCluster("db", "n2", "n2")
	t.Setenv(names.GroupVariable, "db")
	asOtherDatabase(n.testNode)
	n.IsExcluded = true
	withConfig(n.testNode)
	n.must(noteKept(n.root, "a reason"))
	stop := n.serve(spareUnit, "--spare")
	n.awaitReport("aside", n.root+" a reason")
	n.awaitReport("standby", "1")
	stop()
	n.expect("the number of registrations", len(n.steps()), 1)
}

func TestServerRunsOnlyInItsUnitAndItsGroup(t *testing.T) {
	n := newNode(t)
	_, err := n.runCommand(serveCommand())
	n.expectError(err, "runs only as "+mainUnit)
	n.Group = "db"
	withConfig(n)
	s := &supervisor{cgroup: n.cgroup, environment: []string{"A=1"}}
	defer func() { _ = s.lock.Close() }()
	_, err = s.prepare(t.Context())
	n.expectError(err, "names the group db, but the unit runs in the group default")
	t.Setenv(names.GroupVariable, "db")
	i, err := s.prepare(t.Context())
	n.must(err)
	n.expect("the installation", []any{i.config, i.cgroup, i.environment, i.lockedLogins != nil},
		[]any{n.config, n.cgroup, s.environment, true})
}

func (n *testNode) newSupervisor() *supervisor {
	s := &supervisor{
		server: n.server, machine: replica.New(n.machineConfig()), log: n.log, start: time.Now(), cgroup: n.cgroup,
		spooler: &spooler{}, keeper: &keeper{}, events: make(chan replica.Event, 2), changed: make(chan struct{}, 1),
	}
	s.send = func(event replica.Event) { s.events <- event }
	s.report.Store(&report{})

	return s
}

func TestReportJoinsAllFindingsInTheOwnRow(t *testing.T) {
	n := newNode(t)
	s := n.newSupervisor()
	n.IsExcluded = true
	n.auditor.result.Store(&audit{obstacle: "audit"})
	n.comparer.result.Store(&comparison{obstacle: "severe", note: "note", isArchiveDown: true})
	n.progress.text.Store(new("half"))
	s.spooler.failure.Store(new("spool"))
	aside := []levels.SetAside{{Path: "/kept"}}
	s.keeper.found.Store(&aside)
	for obstacle, want := range map[string]string{"": "audit; severe", "own": "own; severe"} {
		rows := []replica.Row{{Node: "n1", State: "up", Obstacle: obstacle}, {Node: "n2", State: "streaming", Lag: 5}, {}}
		s.report.Store(&report{problem: "problem", rows: rows, currentUntil: time.Now().Add(time.Hour), isOfMachine: true})
		s.newestReport() // it must leave the rows as they are
		n.expect("the report", s.newestReport(), replicated.Report{
			Problem: "problem", Standby: levels.StandbyReport{CurrentFor: defaultMaxReadLag, IsExcluded: true}, SetAside: aside,
			Replicas: []levels.ReplicaReport{
				{Node: "n1", State: "up" + n.progress.suffix() + "; spool; note", Obstacle: want}, {Node: "n2", State: "streaming", LagBytes: 5},
			},
		})
	}
	s.report.Store(newFailureReport("n1", errors.New("two\n lines")))
	n.expect("the report of a failure", s.newestReport(),
		replicated.Report{Problem: "two lines", Replicas: []levels.ReplicaReport{{Node: "n1", State: "two lines", LagBytes: -1}}})
}

func TestOnlyANewProblemOrVerdictIsPublishedAtOnce(t *testing.T) {
	n := newNode(t)
	logged := n.keepLog()
	s := n.newSupervisor()
	now := time.Now()
	for _, step := range []struct {
		next report
		want int
	}{{report{}, 0}, {report{problem: "a"}, 1}, {report{problem: "a"}, 0}, {report{problem: "a", currentUntil: now}, 1}, {report{}, 1}} {
		s.changed = make(chan struct{}, 1)
		s.publish(t.Context(), &step.next)
		n.expect(fmt.Sprint("the signals for ", step.next), len(s.changed), step.want)
	}
	n.expectLines("the log", logged(), `"this node is unhealthy" reason=a`)
}

func TestLogRepeatsNeitherAFailureNorARemoval(t *testing.T) {
	n := newNode(t)
	logged := n.keepLog()
	s := n.newSupervisor()
	for _, result := range []replica.Finished{
		{Kind: replica.Copy, Failure: "a"},
		{Kind: replica.Copy},
		{Kind: replica.Copy, Failure: "a"},
		{Kind: replica.Observe, Failure: "b"},
		{Kind: replica.Heartbeat, Failure: "c"},
	} {
		s.step(t.Context(), result)
	}
	for _, kind := range []replica.Kind{replica.Remove, replica.Observe, replica.Remove, replica.Promote, replica.Promote} {
		s.logAction(t.Context(), &replica.Action{Kind: kind, Nodes: []string{"n2"}, Reason: "lost"})
	}
	const promote = `decided action="promote the standby"`
	n.expectLines("the log", logged(),
		`"a task has failed" error=a`, `decided action="remove n2 from the in-sync set: lost"`, promote, promote)
}

func TestFailureOfATaskIsClassified(t *testing.T) {
	n := newNode(t)
	s := n.newSupervisor()
	for err, want := range map[error]replica.Finished{
		errors.New("two\n lines"): {}, context.DeadlineExceeded: {IsTimeout: true}, errNoData: {IsBroken: true},
		&pgconn.PgError{Code: "57P03"}: {IsBusy: true}, &pgconn.PgError{Code: "28000"}: {IsRefused: true},
	} {
		n.cluster.failure = err
		want.Kind = replica.Add
		want.Failure = strings.Join(strings.Fields(err.Error()), " ")
		n.expect("the result", s.run(t.Context(), &replica.Action{Kind: replica.Add}), want)
	}
}

func TestCancelEndsTheTaskAndNotTheBarrier(t *testing.T) {
	n := newNode(t)
	logged := n.keepLog()
	synctest.Test(t, func(t *testing.T) {
		s := n.newSupervisor()
		s.perform(t.Context(), replica.Action{Kind: replica.StopUnit})
		s.perform(t.Context(), replica.Action{Kind: replica.Barrier})
		synctest.Wait()
		n.expect("the ended tasks", len(s.events), 1)
		s.perform(t.Context(), replica.Action{Kind: replica.Cancel})
		synctest.Wait()
		n.expect("the ended tasks after the cancel", len(s.events), 2)
	})
	n.expect("the lines of the log", len(logged()), 1)
}

func TestWorkersAreGivenUpOnlyIfAllProcessesWaitForTheirDisk(t *testing.T) {
	type testCase struct {
		killed, running string
		want            bool
	}
	forEach(t, map[string]testCase{"none": {"", "", true}, "all": {"7", "", false}, "some": {"7", "8", true}}, func(n *testNode, c testCase) {
		n.write(killedGroup+"/cgroup.procs", c.killed)
		n.write(n.cgroup+"/cgroup.procs", c.running)
		synctest.Test(n.t, func(*testing.T) {
			s := n.newSupervisor()
			s.workers.Go(func() { <-time.After(3 * quitTimeout) })
			n.expect("have ended", s.awaitWorkers(), c.want)
			s.workers.Wait()
		})
	})
}

func TestLoopWakesTheMachineForItsRetries(t *testing.T) {
	n := newNode(t)
	n.program("pg_controldata", "echo broken >&2; exit 1")
	synctest.Test(t, func(t *testing.T) {
		s := n.newSupervisor()
		pass(time.Minute)
		go s.loop(t.Context())
		s.send(replica.View{Self: "n1", Master: "n2"})
		pass(time.Second)
		n.expect("the inspections", len(lines(n.calls("pg_controldata"))), 2)
		n.expectText(s.newestReport().Problem, "broken")
	})
}

func TestEndOfTheUnitStopsThePrimaryAndRemovesASilentStandby(t *testing.T) {
	n := newNode(t)
	synctest.Test(t, func(t *testing.T) {
		s := n.newSupervisor()
		sample := replica.Sample{IsPrimary: true, Position: 1}
		for _, event := range []replica.Event{
			replica.View{Self: "n1", Master: "n1", Term: 2, IsMaster: true, IsReady: true, Members: []string{"n1", "n2"}},
			replica.Finished{Data: replica.Data{State: replica.DataPrimary}},
			replica.Finished{},
			replica.Finished{Sample: sample},
		} {
			pass(time.Second)
			s.machine.Step(s.now(), event)
		}
		logged := n.keepLog()
		s.log = n.log
		s.handOver(t.Context())
		n.expectLines("the changes", n.cluster.changes, "remove [n2] in 2")
		n.expectText(logged()[0], "stop the server")
	})
}
