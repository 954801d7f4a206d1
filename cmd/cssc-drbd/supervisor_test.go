package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc-drbd/mirror"
	"github.com/cssc-ha/cssc/levels"
)

func TestTheWholeTextOfEachReport(t *testing.T) {
	const half = "this copy is incomplete, and needs that of n2; if that is gone for good, restore a backup, or see: cssc-drbd salvage data"
	type (
		facts  = mirror.Facts
		kernel = mirror.Kernel
	)
	n := newNode(t)
	member := mirror.View{Term: testTerm, IsMasterReady: true, Set: mirror.Set{HasSelf: true}}
	stale := mirror.View{Term: testTerm, IsMasterReady: true, Set: mirror.Set{HasPeer: true}}
	failed := "the disk vdb has failed; see: cssc-drbd(8), journalctl -u cssc-drbd@data.service"
	for _, c := range []struct {
		facts               facts
		logged              mirror.Action
		failure, busy, want string
	}{
		{busy: "it is busy", want: "it is busy"},
		{logged: mirror.Attach, failure: "no device", want: failed},
		{logged: mirror.Attach},
		{logged: mirror.Connect, failure: "no route"},
		{facts: facts{View: mirror.View{Term: testTerm}}},
		{facts: facts{Kernel: kernel{Disk: mirror.UpToDate}}, logged: mirror.Attach, failure: "no device"},
		{facts: facts{Kernel: kernel{Disk: mirror.Consistent, IsPeerPrimary: true}, IsUnflushed: true}},
		{facts: facts{Kernel: kernel{Disk: mirror.Inconsistent}}},
		{
			facts: facts{Kernel: kernel{Disk: mirror.UpToDate}, IsMarked: true},
			want:  "the disk vdb has failed, and is not yet in sync with n2; see: cssc-drbd(8)",
		},
		{facts: facts{View: stale}, want: "this node is not in the in-sync set drbd-data; see: cssc insync list"},
		{
			facts: facts{Kernel: kernel{Disk: mirror.Consistent}, View: member, IsUnflushed: true},
			want:  "this copy may lack the last writes, and waits for n2; to accept their loss: rm /var/lib/cssc-drbd/data.unflushed",
		},
		{facts: facts{Kernel: kernel{Disk: mirror.Inconsistent}, View: member, IsUnflushed: true}, want: half},
		{facts: facts{Kernel: kernel{IsPeerPrimary: true}, View: member}, want: "n2 has not released the disk; end what uses it there"},
		{facts: facts{Kernel: kernel{Disk: mirror.Outdated}, View: member}, want: "the copy on vdb is incomplete, and needs that of n2"},
		{facts: facts{Kernel: kernel{Disk: mirror.UpToDate}, View: member}, failure: "refused", want: "DRBD is not promoted: refused"},
	} {
		s := reporter(&c.facts, findings{})
		s.logged = c.logged
		s.failure = c.failure
		s.busy = c.busy
		n.wantLines(s.problem(&c.facts), c.want)
	}
	status := statusOf("", "")
	s := reporter(&facts{Set: mirror.Set{HasPeer: true}, IsUnshared: true}, findings{})
	n.wantLines(s.obstacle(&status, state{}), "its disk is kept, because it may have writes that n2 lacks; save it as cssc-drbd(8) says; "+
		"to let the master overwrite it, run on n1: rm /var/lib/cssc-drbd/data.unshared")
	s = reporter(&facts{}, findings{})
	n.wantLines(s.stalled(), "the disk vdb does not answer; see: cssc-drbd(8)")
	n.wantLines(s.obstacle(&levels.Status{}, state{}))
	status.Nodes = status.Nodes[:1]
	n.wantLines(s.obstacle(&status, state{}), "n2 is not an eligible node; add it, or name another: cssc-drbd relink data --peer NODE")
	for range 4 {
		s.machine.Done(0, mirror.Connect, mirror.Result{})
	}
	n.wantLines(s.obstacle(&levels.Status{}, state{}), "DRBD keeps refusing the connection; for the reason, see: journalctl -k -g drbd")
	s.publish(t.Context(), &status, state{IsPrimary: true, Disk: mirror.UpToDate}, false, "a problem")
	report := s.report.Load()
	n.wantLines(fmt.Sprintln(report.Problem, len(report.Replicas)), "a problem 1")
	n.wantText(report.Replicas[0].Obstacle, "not an eligible node")
	for lag, want := range map[int64]int64{0: 0, 1 << 20: 1 << 20, 1<<20 + 1: 2 << 20} {
		s.publish(t.Context(), new(statusOf("n1", "")), state{IsPrimary: true, Disk: mirror.UpToDate, outOfSync: lag}, false, "")
		n.wantLines(fmt.Sprint(s.report.Load().Replicas[1].LagBytes), fmt.Sprint(want))
	}
	n.wantLines(state{Link: mirror.LinkUp, Disk: mirror.Inconsistent, isTarget: true}.describe(), "resyncing, 0 %")
}

func TestTheLogHasEachEventOnce(t *testing.T) {
	n := newNode(t)
	n.setUp(primaryInSync)
	var log strings.Builder
	s := n.supervisor()
	s.log = journal(&log)
	for _, text := range []string{"a", "a", "", "a", "b"} {
		s.fail(t.Context(), map[bool]error{true: errors.New(text)}[text != ""])
		s.setReport(t.Context(), text, levels.ReplicaReport{})
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	s.fail(ended, errors.New("canceled"))
	const failed, unhealthy = `level=WARN msg="an action has failed" error=`, `level=ERROR msg="this node is unhealthy" reason=`
	n.wantLines(log.String(), failed+"a", unhealthy+"a", failed+"a", unhealthy+"a", failed+"b", unhealthy+"b")

	log.Reset()
	swap(t, &protect, func(path string, _ bool) error { return errors.New(path) })
	n.must(s.prepare(t.Context())) // it repeats a failed attempt
	s.failure = ""
	makeUnsafe(n)
	n.must(s.prepare(t.Context()))
	_, err := s.audit(t.Context())
	n.must(err)
	n.define()
	_, err = s.audit(t.Context())
	n.must(err)
	s.release = make(chan error, 1)
	s.release <- errors.New("busy")
	s.followRelease(t.Context())
	n.wantLines(log.String(), `level=WARN msg="programs can write to the mount point while the disk is not mounted" error=/srv`,
		`level=ERROR msg="a setting is unsafe, so this node keeps no standby in sync" `+
			`reason="DRBD needs net { protocol C; } in /etc/drbd.d/data.res"`,
		`level=ERROR msg="cannot demote" error=busy`)
}

func TestAStepTellsItsDecisionAndItsPause(t *testing.T) {
	n := newCluster(t, "n2", "n2")
	n.setUp(secondaryAlone)
	var log strings.Builder
	s := n.supervisor()
	s.log = journal(&log)
	step := func(want time.Duration, changes ...string) {
		t.Helper()
		s.start = time.Now().Add(-time.Minute)
		if got := n.step(s); got != want {
			t.Errorf("got a pause of %v, want %v", got, want)
		}
		n.wantChanges(changes...)
	}
	step(0)
	step(0, "drbdadm connect --discard-my-data data")
	s.machine.Done(time.Hour, mirror.Connect, mirror.Result{})
	step(waitInterval)
	n.setKernel(standbyInSync)
	step(idleInterval)
	for range 2 {
		n.mark("unflushed")
		step(0)
	}
	n.wantLines(log.String(), `level=INFO msg=decided action="connect as the side that is overwritten"`,
		`level=INFO msg=decided action="clear the mark of the lost cache"`)
	n.mark("failed")
	n.setKernel(secondaryAlone)
	n.step(s)
	n.wantLines(s.report.Load().Replicas[0].State, "secondary, disconnected, incomplete")
	n.wantText(s.report.Load().Problem, "has failed")

	n.must(s.name.removeMarks())
	n.changes()
	n.setKernel(primaryInSync)
	n.setRole()
	call := callOf(levels.Demote)
	s.call.Store(call)
	s.releasedFor = call
	s.releaseFailure = "it is busy"
	step(0, "agent Failed") // no new release follows the answer
	n.agent.change(func() { n.wantLines(n.agent.answer, "it is busy") })
	s.status.Store(nil)
	s.call.Store(call)
	step(idleInterval)
}

func TestAnAnswerHasItsReason(t *testing.T) {
	n := newCluster(t, "n1", "n1 n2")
	s := n.supervisor()
	s.resource = &resource{device: "vdb"}
	wantAnswer := func(want string) { n.agent.change(func() { n.wantLines(n.agent.answer, want) }) }
	primary := mirror.Facts{IsPrimary: true, MustRelease: true}
	s.releasedFor = callOf(levels.Demote)
	if s.answer(t.Context(), s.releasedFor, &primary, "") {
		t.Error("a release at work is answered")
	}
	s.machine.Next(mirror.StallLimit, mirror.Facts{IsDiskBusy: true})
	s.answer(t.Context(), callOf(levels.Demote), &primary, "other")
	wantAnswer("the disk vdb does not answer; see: cssc-drbd(8)")
	s.failure = "no module"
	s.standAside(t.Context(), callOf(levels.Promote), s.status.Load())
	wantAnswer("no module")
	if got := s.report.Load().Replicas[0]; got != (levels.ReplicaReport{Node: "n1", LagBytes: levels.LagUnknown, Obstacle: "no module"}) {
		t.Errorf("got %+v", got)
	}
}

func TestAMountAfterAPromotionContinuesAHeldRun(t *testing.T) {
	n := newCluster(t, "n1", "n1 n2")
	n.agent.change(func() { n.agent.status.Run = &levels.RunView{Sequence: levels.Promote, Phase: levels.PhaseHeld} })
	s := n.supervisor()
	s.resource = n.setUp(bothSecondary)
	for action, want := range map[mirror.Action]string{
		mirror.Promote: "drbdsetup primary N", mirror.PromoteAlone: "drbdsetup primary N (permitted)", mirror.PromoteOutdated: forcing,
	} {
		_, err := s.perform(t.Context(), action, nil, &mirror.View{})
		n.must(err)
		n.wantChanges(want, mounting, "agent Retry promote")
	}
}

func TestEachMarkIsOneFact(t *testing.T) {
	for mark, want := range map[string]mirror.Facts{
		"": {}, "failed": {IsMarked: true}, "unflushed": {IsUnflushed: true}, "unshared": {IsUnshared: true}, "keep-peer": {IsPeerKept: true},
	} {
		n := newNode(t)
		n.mark(mark)
		s := n.supervisor()
		s.resource = &resource{minor: testMinor}
		s.isHandover = true
		s.calledTerm = testTerm - 1
		s.release = make(chan error)
		status := statusOf("n1", "")
		want.View = viewOf(&status, &s.config)
		want.CalledTerm = testTerm - 1
		want.IsReleasing = true
		if got, _, err := s.observe(t.Context(), nil, &status); got != want || err != nil {
			t.Errorf("%s: got %+v, %v", mark, got, err)
		}
	}
}

func TestAnActionFailsWithItsFile(t *testing.T) {
	for action, path := range map[mirror.Action]func(diskName) string{
		mirror.Add: diskName.permitPath, mirror.PromoteAlone: diskName.permitPath, mirror.Unmark: diskName.oldMarkPath,
		mirror.Mark: diskName.markPath, mirror.MarkUnshared: diskName.unsharedPath, mirror.MarkShared: diskName.keepPeerPath,
	} {
		n := newNode(t)
		s := n.supervisor()
		s.resource = &resource{name: "data", minor: testMinor}
		n.mark("failed")
		n.obstruct(path("data"))
		_, err := s.perform(t.Context(), action, nil, &mirror.View{})
		n.wantError(err, n.plain(path("data")))
		n.wantChanges()
	}
	n := newNode(t)
	n.wantLines(textOf(new(resource).perform(t.Context(), mirror.Idle)), "idle is no action of the kernel")
	n.obstruct(n.config.Name.voterPath())
	n.wantError(serve(t.Context(), "data"), "is a directory")
	_, err := n.run(serveCommand(), "all")
	n.wantError(err, `"all" is not a name`)
	o := origin{path: n.config.Name.voterPath(), saved: "old", present: "new"}
	if err = o.save(); err == nil || o.saved != "old" || o.isRestored(nil) {
		t.Errorf("got %+v, %v", o, err)
	}
	if o, err = loadOrigin(rootDir + "/voter"); err != nil || o.boot == "" {
		t.Errorf("got %+v, %v", o, err)
	}
	n.obstruct(rootDir + statePath)
	n.wantError(loadModule(t.Context()), "is a directory")
	_, err = readState(testMinor)
	n.wantError(err, "is a directory")
}

func TestAFailedPreparationIsRepeatedAfterAPause(t *testing.T) {
	n := newNode(t)
	n.setUp(primaryInSync)
	n.must(os.Remove(stateDir()))
	n.obstruct(n.config.Name.permitPath())
	s := n.supervisor()
	synctest.Test(t, func(t *testing.T) {
		wantAfter := func(pause time.Duration, want bool, failure string) {
			<-time.After(pause)
			if got := s.isPrepared(t.Context()); got != want {
				t.Errorf("prepared: %t", got)
			}
			n.wantText(s.failure, failure)
		}
		wantAfter(0, false, "data.alone")
		n.must(os.RemoveAll(s.name.permitPath()))
		wantAfter(repairInterval-1, false, "data.alone")
		wantAfter(2, true, "")
		n.fail("drbdadm dump")
		wantAfter(time.Hour, true, "")
	})
	n.must(os.Remove(stateDir()))
}

func TestAnAuditFindsALostAddressAndThenRests(t *testing.T) {
	n := newNode(t)
	n.setUp(primaryInSync)
	s := n.supervisor()
	n.write(rootDir+"/calls", "")
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 2*auditInterval-time.Second)
		defer cancel()
		s.keepAuditing(ctx)
	})
	n.wantLines(n.read(rootDir+"/calls"), "drbdadm dump data", "drbdadm --dry-run up data", "drbdsetup show data")
	n.wantLines(s.found.Load().stale)
	n.edit(rootDir+"/rules", "127.0.0.1", "192.0.2.1")
	_, err := s.audit(t.Context())
	n.wantLines(s.found.Load().stale+textOf(err),
		"this node lacks its address for replication, 192.0.2.1; if that has changed, run on both nodes: cssc-drbd relink data")
}

func TestTheEventsOfTheKernelAreReadAgainAfterTheirEnd(t *testing.T) {
	n := newNode(t)
	n.print("drbdsetup events2 all", "one\ntwo\n")
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 1500*time.Millisecond)
		defer cancel()
		var times []time.Duration
		start := time.Now()
		watchKernel(ctx, func() { times = append(times, time.Since(start)) })
		n.wantLines(fmt.Sprint(times), "[0s 0s 1s 1s]")
	})
}

// listenAsSystemd returns a function that waits for the next notification.
func (n *node) listenAsSystemd() func() string {
	conn, err := net.ListenPacket("unixgram", rootDir+"/notify")
	n.must(err)
	n.t.Cleanup(func() { n.must(conn.Close()) })
	n.t.Setenv("NOTIFY_SOCKET", rootDir+"/notify")
	messages := make(chan string, 1000)
	go func() {
		buffer := make([]byte, 100)
		for size, _, err := conn.ReadFrom(buffer); err == nil; size, _, err = conn.ReadFrom(buffer) {
			messages <- string(buffer[:size])
		}
	}()

	return func() string { return n.receive(messages) }
}

func (n *node) receive(messages <-chan string) string {
	n.t.Helper()
	select {
	case message := <-messages:
		return message
	case <-time.After(30 * time.Second):
		n.t.Fatal("waited in vain for a message")

		return ""
	}
}

func TestTheLoopStepsAfterEachPauseAndSignal(t *testing.T) {
	n := newNode(t)
	next := n.listenAsSystemd()
	s := n.supervisor()
	synctest.Test(t, func(t *testing.T) {
		const limit = 2*idleInterval + idleInterval/2
		ctx, cancel := context.WithTimeout(t.Context(), limit)
		defer cancel()
		s.wake = make(chan struct{}, 1)
		s.wake <- struct{}{}
		start := time.Now()
		s.loop(ctx)
		n.wantLines(time.Since(start).String(), limit.String())
	})
	conn, err := net.Dial("unixgram", rootDir+"/notify")
	n.must(err)
	_, err = conn.Write([]byte("end"))
	n.must(errors.Join(err, conn.Close()))
	n.wantLines(strings.Join([]string{next(), next(), next(), next(), next()}, " "), strings.Repeat("WATCHDOG=1 ", 4)+"end")
}

func TestTheProgramReportsUntilItsEnd(t *testing.T) {
	n := newCluster(t, "n2", "n1 n2")
	n.setUp(standbyInSync)
	next := n.listenAsSystemd()
	n.after("drbdsetup events2", "Connected Secondary/Primary Inconsistent/UpToDate r")
	n.edit(rootDir+"/rules", ">'"+rootDir+statePath+"'", ">'"+rootDir+"/state'; /bin/mv '"+rootDir+"/state' '"+rootDir+statePath+"'; echo")
	ctx, cancel := context.WithCancel(t.Context())
	var program sync.WaitGroup
	program.Go(func() { n.wantError(serve(ctx, "data"), "") })
	t.Cleanup(program.Wait)
	n.wantLines(next(), "READY=1")
	await := func(want string) {
		for limit := time.Now().Add(30 * time.Second); n.receive(n.agent.reports) != want; {
			if time.Now().After(limit) {
				t.Fatalf("waited in vain for %q", want)
			}
		}
	}
	await("drbd-data n1:resyncing, 0 %")
	cancel()
	program.Wait()
	await("drbd-data")
}

func TestTheEndOfTheProgramWaitsForARelease(t *testing.T) {
	n := newNode(t)
	s := n.supervisor()
	s.resource = n.setUp(unreadable)
	n.setRole()
	s.release = make(chan error, 1)
	s.release <- context.Canceled
	n.wantError(s.quit(t.Context()), "unknown format")
	if len(s.release) > 0 {
		t.Error("the release may still run")
	}
	n = newNode(t)
	s = n.supervisor()
	s.resource = n.setUp(primaryInSync)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	n.wantError(s.quit(ctx), "canceled")
}

func TestOnlyADemotionOfAServingMasterStopsUnits(t *testing.T) {
	status := statusOf("n1", "")
	addService(&status)
	status.Services = append(status.Services, status.Services[0], status.Services[0])
	status.Services[1].Kind = levels.ServiceResource
	status.Services[1].Unit = "agent.service"
	status.Services[2].Kind = "other"
	status.Members = []levels.MemberView{
		{Unit: "db.service", Target: status.Services[0].Target}, {Unit: "other.service", Target: levels.RoleTarget(levels.RoleVice, 0)},
	}
	for _, c := range []struct {
		sequence levels.Sequence
		change   func(*node)
		want     string
	}{
		{levels.Demote, (*node).setRole, "systemctl stop -- agent.service db.service"},
		{levels.Promote, (*node).setRole, ""},
		{levels.Demote, nil, ""},
	} {
		n := newNode(t)
		n.prepare(c.change)
		s := n.supervisor()
		s.resource = &resource{minor: testMinor}
		s.status.Store(&status)
		s.wake = make(chan struct{}, 1)
		s.beginRelease(t.Context(), callOf(c.sequence))
		n.must(<-s.release)
		select {
		case <-s.wake:
		case <-time.After(30 * time.Second):
			t.Fatal("the loop does not hear of the end")
		}
		n.wantChanges(c.want)
	}
}
