package main

import (
	"context"
	"log/slog"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc-drbd/mirror"
	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/internal/replicated"
	"github.com/cssc-ha/cssc/levels"
)

const (
	removing = "agent RemoveInSync drbd-data 7 [n2]"
	adding   = "agent AddInSync drbd-data 7 [n2]"
	mounting = "systemctl start --no-block srv.mount"
)

// supervisor returns one that has run for a minute. If the node has an agent, it knows its status.
func (n *node) supervisor() *supervisor {
	s := &supervisor{name: "data", config: n.config, log: slog.New(slog.DiscardHandler), start: time.Now().Add(-time.Minute)}
	s.reported = make(chan struct{}, 1)
	s.found.Store(&findings{})
	s.report.Store(&replicated.Report{})
	var err error
	s.origin, err = loadOrigin(s.name.voterPath())
	n.must(err)
	if n.agent != nil {
		s.agent, err = replicated.Connect(n.t.Context(), s.log, replicated.Service{Component: "drbd-data", OnStatus: s.status.Store})
		n.must(err)
		n.t.Cleanup(s.agent.Close)
		s.status.Store(new(n.agent.status))
	}

	return s
}

func callOf(sequence levels.Sequence) *dbusapi.Invocation {
	return &dbusapi.Invocation{Sequence: sequence, Info: levels.Info{Term: testTerm}}
}

// step also waits for a release, whose result it leaves for the next step.
func (n *node) step(s *supervisor) time.Duration {
	pause := s.step(n.t.Context())
	if s.release != nil {
		s.release <- <-s.release
	}

	return pause
}

func restored(isMaster bool) func(*node) {
	return func(n *node) {
		n.write(n.config.Name.voterPath(), "old\n")
		n.agent.status.Replication[0].Voter = "new"
		n.agent.status.Replication[0].RestoredMaster = isMaster
	}
}

type story struct {
	members, kernel string
	change          func(*node)
	call            *dbusapi.Invocation
	// steps has the changes of each step, and marks are those at the end.
	steps []string
	marks string
}

func play(t *testing.T, master levels.NodeID, stories map[string]story) {
	t.Helper()
	for name, c := range stories {
		t.Run(name, func(t *testing.T) {
			n := newCluster(t, master, c.members)
			n.setUp(c.kernel)
			if master == "n1" {
				n.setRole()
			}
			n.after("drbdsetup primary", primaryInSync)
			n.after("drbdsetup secondary", bothSecondary)
			n.prepare(c.change)
			s := n.supervisor()
			s.call.Store(c.call)
			for _, want := range c.steps {
				n.step(s)
				n.wantChanges(want)
			}
			n.wantMarks(c.marks)
		})
	}
}

func TestAMasterKeepsTheSetTrue(t *testing.T) {
	play(t, "n1", map[string]story{
		"all is well":         {members: "n1 n2", kernel: primaryInSync, steps: []string{"", ""}},
		"the peer catches up": {members: "n1", kernel: primaryInSync, change: marked("unshared keep-peer"), steps: []string{"", adding}},
		"the peer is removed before a write passes": {
			members: "n1 n2", kernel: primaryFrozen, steps: []string{removing, "", "drbdsetup resume-io N"}, marks: "unshared",
		},
		"the link is cut before the removal": {
			members: "n1 n2", kernel: "WFConnection Primary/Unknown UpToDate/DUnknown s", steps: []string{cutting},
		},
		"an unsafe setting": {members: "n1 n2", kernel: primaryInSync, change: makeUnsafe, steps: []string{removing}},
		"it connects":       {members: "n1", kernel: primaryAlone, steps: []string{removing, "", "drbdadm connect data"}, marks: "unshared"},
		"it keeps the peer's copy": {
			members: "n1", kernel: primaryAlone, change: marked("keep-peer"), steps: []string{removing, "", ""}, marks: "keep-peer unshared",
		},
		"it learns of its restore": {
			members: "n1", kernel: primaryAlone, change: restored(true), marks: "keep-peer unshared voter",
			steps: []string{removing, "", "", "drbdsetup invalidate-remote N", ""},
		},
	})
}

func TestNoWritePassesAfterAFailedRemoval(t *testing.T) {
	n := newCluster(t, "n1", "n1 n2")
	n.setUp(primaryFrozen)
	n.setRole()
	n.fail("agent RemoveInSync")
	s := n.supervisor()
	for range 4 {
		n.step(s)
	}
	if got := n.changes(); !strings.HasPrefix(got, removing) || strings.Contains(got, "resume-io") {
		t.Errorf("got %q", got)
	}
	n.wantText(s.failure, "it is broken")
}

func TestACallIsAnsweredAfterItsWork(t *testing.T) {
	promote := callOf(levels.Promote)
	failover := callOf(levels.Promote)
	failover.Failover = true
	demoting := changed(func(s *levels.Status) { s.Run = &levels.RunView{Sequence: levels.Demote} })
	play(t, "n1", map[string]story{
		"a promotion": {members: "n1 n2", kernel: bothSecondary, call: promote, steps: []string{"drbdsetup primary N", "agent Done", ""}},
		"a promotion before the master is ready": {
			members: "n1 n2", kernel: bothSecondary, call: promote, steps: []string{"drbdsetup primary N"},
			change: changed(func(s *levels.Status) { s.MasterReady = false }),
		},
		"a promotion without a call": {members: "n1 n2", kernel: bothSecondary, steps: []string{"drbdsetup primary N; " + mounting}},
		"a failed promotion": {
			members: "n1 n2", kernel: bothSecondary, change: failing("drbdsetup primary"), steps: []string{"drbdsetup primary N"},
		},
		"a promotion without the peer": {
			members: "n1 n2", kernel: secondaryAlone, call: failover, steps: []string{removing, "", "drbdsetup primary N (permitted)"},
			marks: "unshared",
		},
		"a stale copy":     {members: "n2", kernel: secondaryAlone, call: promote, steps: []string{"", "agent Failed", ""}},
		"a handover waits": {members: "n1 n2", kernel: standbyInSync, call: promote, steps: []string{"", ""}},
		"a failover cuts":  {members: "n1 n2", kernel: standbyInSync, call: failover, steps: []string{cutting}},
		"a frozen primary": {members: "n1 n2", kernel: primaryFrozen, call: promote, steps: []string{removing}},
		"a demotion": {
			members: "n1 n2", kernel: primaryInSync, call: callOf(levels.Demote), change: demoting,
			steps: []string{"drbdsetup secondary N", "agent Done", ""},
		},
		"a demotion of no primary": {
			members: "n1 n2", kernel: bothSecondary, call: callOf(levels.Demote), change: demoting, steps: []string{"agent Done", ""},
		},
		"a demotion stops the remaining units": {
			members: "n1 n2", kernel: primaryInSync, call: callOf(levels.Demote), change: changed(addService),
			steps: []string{"systemctl stop -- db.service; drbdsetup secondary N"},
		},
	})
}

func addService(s *levels.Status) {
	s.Services = []levels.ServiceView{
		{Kind: levels.ServiceUnit, Unit: "db.service", Target: levels.RoleTarget(levels.RoleMaster, 0), Wanted: true},
	}
}

func TestAStandbyYieldsOnlyIfItsCopyIsDispensable(t *testing.T) {
	const failed = "Connected Secondary/Primary Diskless/UpToDate r"
	idle := []string{"", ""}
	play(t, "n2", map[string]story{
		"it attaches":  {members: "n2", kernel: down, steps: []string{attaching}},
		"a stale copy": {members: "n2", kernel: secondaryAlone, steps: []string{"", "drbdadm connect --discard-my-data data"}},
		"a member":     {members: "n1 n2", kernel: secondaryAlone, steps: idle},
		"a stale view": {members: "n2", kernel: secondaryAlone, steps: idle, change: func(n *node) {
			n.agent.change(func() { n.agent.sets = []string{"n1 n2"} })
		}},
		"no answer": {members: "n2", kernel: secondaryAlone, change: failing("agent GetInSync"), steps: idle},
		"a copy with writes of its own": {
			members: "n2", kernel: secondaryAlone, change: marked("unshared"), steps: idle, marks: "unshared",
		},
		"a restored copy": {
			members: "n2", kernel: secondaryAlone, change: restored(false), marks: "voter",
			steps: []string{"", "drbdsetup invalidate N"},
		},
		"its disk fails":      {members: "n1 n2", kernel: failed, steps: []string{"", cutting}, marks: "failed"},
		"its marks are ended": {members: "n1 n2", kernel: standbyInSync, change: marked("failed.old unflushed"), steps: idle},
		"a former master": {
			members: "n1 n2", kernel: primaryInSync, change: changed(addService), steps: []string{"drbdsetup secondary N", ""},
		},
		"a former master whose services run": {members: "n1 n2", kernel: primaryInSync, change: (*node).setRole, steps: idle},
		"a frozen former master": {
			members: "n2", kernel: primaryFrozen, steps: []string{"drbdsetup detach N --force; drbdsetup resume-io N; drbdsetup secondary N"},
		},
		"its disk cannot be detached": {
			members: "n2", kernel: primaryFrozen, change: failing("drbdsetup detach"), steps: []string{"drbdsetup detach N --force"},
		},
	})
}

func TestANodeThatCannotDoItsPartStandsAside(t *testing.T) {
	for name, c := range map[string]struct {
		change        func(*node)
		call          *dbusapi.Invocation
		problem, want string
	}{
		"an unknown state":       {inState(unreadable), nil, "unknown format", ""},
		"the same in an init":    {inState(unreadable), callOf(levels.Init), "unknown format", "agent Failed"},
		"the same in a demotion": {inState(unreadable), callOf(levels.Demote), "unknown format", "agent Done"},
		"rejected files":         {failing("drbdadm dump"), callOf(levels.Promote), "drbdadm rejects its files", "agent Failed"},
		"another version":        {func(n *node) { n.write(rootDir+statePath, "version: 9.2.0\n") }, nil, "want the DRBD 8.4", ""},
		"no configuration":       {func(n *node) { n.must(os.Remove(n.config.Name.configPath())) }, nil, "is not set up", ""},
	} {
		t.Run(name, func(t *testing.T) {
			n := newCluster(t, "n1", "n1 n2")
			n.setUp(bothSecondary)
			c.change(n)
			s := n.supervisor()
			s.call.Store(c.call)
			pause := n.step(s)
			n.step(s)
			n.wantChanges(c.want)
			report := s.report.Load()
			n.wantText(report.Problem, c.problem)
			if rows := report.Replicas; len(rows) != 1 || rows[0].State != "" || rows[0].Obstacle != report.Problem || pause != idleInterval {
				t.Errorf("got %+v and a pause of %v", rows, pause)
			}
		})
	}
}

func TestAHeldRunContinuesAfterTheRepair(t *testing.T) {
	n := newCluster(t, "n1", "n1 n2")
	n.setUp(unreadable)
	n.setRole()
	n.agent.change(func() { n.agent.status.Run = &levels.RunView{Sequence: levels.Init, Phase: levels.PhaseHeld} })
	s := n.supervisor()
	s.call.Store(callOf(levels.Init))
	n.step(s)
	n.setKernel(primaryInSync)
	n.step(s)
	n.step(s)
	n.wantChanges("agent Failed", "agent Retry init")
	n.wantText(s.report.Load().Problem, "")
}

func TestAPrimaryWithoutAStatusIsLeftAlone(t *testing.T) {
	n := newNode(t)
	n.setUp(primaryFrozen)
	n.step(n.supervisor())
	n.wantChanges()
}

func TestTheVoterIsSavedOnlyAfterTheInvalidation(t *testing.T) {
	for _, action := range []mirror.Action{mirror.Invalidate, mirror.InvalidatePeer} {
		for failure, want := range map[string]string{"": "new\n", "drbdsetup invalidate": ""} {
			n := newNode(t)
			s := n.supervisor()
			s.resource = n.setUp(secondaryAlone)
			s.origin.present = "new\n"
			n.fail(failure)
			if _, err := s.perform(t.Context(), action, nil, &mirror.View{}); (err == nil) != (failure == "") {
				t.Errorf("%v: got %v", action, err)
			}
			n.wantText(n.read(s.name.voterPath()), want)
		}
	}
}

func TestTheFilesAreReadBeforeTheyAreApplied(t *testing.T) {
	for _, action := range []mirror.Action{mirror.Attach, mirror.Connect, mirror.ConnectAndYield} {
		n := newNode(t)
		s := n.supervisor()
		s.resource = n.setUp(secondaryAlone)
		s.resource.device = "old"
		_, err := s.perform(t.Context(), action, nil, &mirror.View{})
		n.must(err)
		n.wantText(s.resource.device, "/dev/disk")
		n.changes()
		n.fail("drbdadm dump")
		_, err = s.perform(t.Context(), action, nil, &mirror.View{})
		n.wantError(err, "rejects its files")
		n.wantChanges()
	}
}

func TestNoPermitOutlastsAnAddition(t *testing.T) {
	n := newCluster(t, "n1", "n1")
	s := n.supervisor()
	n.write(s.name.permitPath(), "")
	_, err := s.perform(t.Context(), mirror.Add, nil, &mirror.View{Term: testTerm})
	if err != nil || mayExist(s.name.permitPath()) {
		t.Errorf("the kernel can still fence the peer (error: %v)", err)
	}
}

func TestTheViewFollowsTheStatus(t *testing.T) {
	t.Parallel()
	peer := func(s *levels.Status) *levels.ReplicaView { return &s.Replication[0].Replicas[1] }
	type (
		status = *levels.Status
		view   = *mirror.View
	)
	for name, c := range map[string]struct {
		change func(status)
		want   func(view)
	}{
		"not ready":   {func(s status) { s.MasterReady = false }, func(v view) { v.IsMasterReady = false }},
		"no role":     {func(s status) { s.Role = levels.RoleVice }, func(v view) { v.IsMasterReady = false }},
		"a demotion":  {func(s status) { s.Run = &levels.RunView{Sequence: levels.Demote} }, func(v view) { v.IsMasterReady = false }},
		"another run": {func(s status) { s.Run = &levels.RunView{Sequence: levels.Promote} }, func(view) {}},
		"an outage": {func(s status) {
			s.MasterReady = false
			s.Outage = "the mount has failed"
		}, func(view) {}},
		"no master": {func(s status) { s.Master = "" }, func(v view) {
			v.Term = 0
			v.HasMaster = false
		}},
		"another master with chosen data": {func(s status) {
			s.Master = "n2"
			s.DataChosen = true
		}, func(v view) { v.Term = 0 }},
		"chosen data":      {func(s status) { s.DataChosen = true }, func(v view) { v.IsDataChosen = true }},
		"a restore":        {func(s status) { s.Replication[0].RestoredMaster = true }, func(v view) { v.IsRestoredMaster = true }},
		"a dead peer":      {func(s status) { s.Nodes[1].Alive = false }, func(v view) { v.IsPeerAlive = false }},
		"a stale peer":     {func(s status) { peer(s).InSync = false }, func(v view) { v.Set.HasPeer = false }},
		"a silent peer":    {func(s status) { peer(s).State = "" }, func(v view) { v.IsPeerSetUp = false }},
		"a damaged peer":   {func(s status) { peer(s).State += damagedSuffix }, func(v view) { v.IsPeerDamaged = true }},
		"a frozen primary": {func(s status) { peer(s).State = "primary, writes wait" }, func(v view) { v.IsPeerServing = true }},
	} {
		s := statusOf("n1", "n1 n2")
		want := mirror.View{Term: testTerm, HasMaster: true, IsMasterReady: true, IsPeerAlive: true, IsPeerSetUp: true}
		want.Set = mirror.Set{HasSelf: true, HasPeer: true}
		c.change(&s)
		c.want(&want)
		if got := viewOf(&s, &config{Name: "data", Peer: "n2"}); got != want {
			t.Errorf("%s: got %+v, want %+v", name, got, want)
		}
	}
}

func TestTheFactsHaveTheWorkOfTheDisk(t *testing.T) {
	n := newNode(t)
	s := n.supervisor()
	s.resource = n.setUp(primaryInSync)
	n.edit(rootDir+statePath, "dw:0 dr:0 al:0 bm:0 lo:0", "dw:5 dr:0 al:0 bm:0 lo:2")
	facts, _, err := s.observe(t.Context(), nil, new(statusOf("n1", "")))
	if err != nil || !facts.IsDiskBusy || !strings.HasPrefix(facts.DiskProgress, "dw:5") {
		t.Errorf("got %+v, %v", facts, err)
	}
}

func TestAFailedReleaseIsReportedWhileItMatters(t *testing.T) {
	for _, c := range []struct {
		master       levels.NodeID
		kernel, want string
	}{
		{"n2", primaryInSync, "busy"},
		{"n1", "Connected Primary/Secondary Diskless/UpToDate r", "busy"},
		{"n1", primaryInSync, ""},
		{"n2", standbyInSync, ""},
	} {
		n := newNode(t)
		s := n.supervisor()
		s.resource = n.setUp(c.kernel)
		s.release = make(chan error, 1)
		s.release <- busyError(testMinor, []int{1}, nil)
		facts, _, err := s.observe(t.Context(), nil, new(statusOf(c.master, "")))
		n.wantText(s.busy, c.want)
		if err != nil || facts.IsReleasing || s.releaseFailure == "" {
			t.Errorf("%+v: got %+v, %v", c, facts, err)
		}
	}
}

func TestOnlyAMastersPrimaryOutlastsTheProgram(t *testing.T) {
	const goingDown = "drbdsetup down data"
	for name, c := range map[string]struct {
		kernel    string
		change    func(*node)
		want, err string
	}{
		"a master":          {kernel: primaryInSync, change: (*node).setRole},
		"a former master":   {kernel: primaryInSync, want: "drbdsetup secondary N; " + cutting + "; " + goingDown},
		"a standby":         {kernel: standbyInSync, want: cutting + "; " + goingDown},
		"no link":           {kernel: secondaryAlone, want: goingDown},
		"no disk":           {kernel: withoutDisk},
		"a link that stays": {standbyInSync, failing("drbdsetup disconnect"), cutting, "it is broken"},
	} {
		t.Run(name, func(t *testing.T) {
			n := newNode(t)
			s := n.supervisor()
			n.must(s.quit(t.Context())) // it has no resource yet
			s.resource = n.setUp(c.kernel)
			n.after("drbdsetup secondary", bothSecondary)
			n.prepare(c.change)
			n.wantError(s.quit(t.Context()), c.err)
			n.wantChanges(c.want)
		})
	}
}

// awaitRequest waits until the agent has recorded a text.
func (n *node) awaitRequest(text string) {
	n.t.Helper()
	for limit := time.After(30 * time.Second); !strings.Contains(n.read(rootDir+"/calls"), text); {
		select {
		case <-n.agent.recorded:
		case <-limit:
			n.t.Fatalf("waited in vain for %q after %q", text, n.changes())
		}
	}
}

func TestTheProgramPromotesOnACallAndReleasesAtItsEnd(t *testing.T) {
	n := newCluster(t, "n1", "n1 n2")
	n.setUp(bothSecondary)
	n.after("drbdsetup primary", primaryInSync)
	n.after("drbdsetup secondary", bothSecondary)
	changed(func(s *levels.Status) {
		s.MasterReady = false
		s.Run = &levels.RunView{Sequence: levels.Promote}
	})(n)
	ctx, cancel := context.WithCancel(t.Context())
	var served error
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		served = serve(ctx, "data")
	}()
	t.Cleanup(func() { <-ended })
	n.awaitRequest("agent Register init")
	n.must(n.agent.promote())
	n.awaitRequest("agent Done")
	cancel()
	<-ended
	n.must(served)
	n.wantChanges("agent Register promote 0", "agent Register demote "+levels.Last.String(), "agent Register init 0",
		"drbdsetup primary N", "agent Done", "drbdsetup secondary N", cutting, "drbdsetup down data")
}
