package replica

import (
	"testing"
	"time"
)

func TestTaskIsObsoleteOnlyIfItDelaysAChangeOfRoles(t *testing.T) {
	t.Parallel()
	moved := func(m *Machine) { m.view.Master = "n3" }
	check(t, nil, (*Machine).isObsolete, map[string]outcome[bool]{
		"a probe": {edits{asStandby, inTask(Probe)}, false}, "no master": {edits{noMaster, inTask(Copy)}, false},
		"an old probe": {edits{moved, inTask(Probe)}, true}, "an old peek": {edits{moved, inTask(Peek)}, true},
		"an old vouch": {edits{moved, inTask(Vouch)}, true}, "an old copy": {edits{moved, inTask(Copy)}, true},
		"an old rewind": {edits{moved, inTask(Rewind)}, false}, "a standby": {edits{asStandby, inTask(Observe)}, false},
		"a demote": {edits{demoted, inTask(Maintain)}, true}, "no server": {edits{demoted, stopped, inTask(Remove)}, false},
		"an outage": {edits{inOutage, inTask(Heartbeat)}, false}, "a handover": {edits{inCall(CallPrepare), inTask(FreeLog)}, false},
		"both": {edits{inOutage, inCall(CallPrepare), inTask(Heartbeat)}, true},
	})
}

func TestDemoteKillsOnlyAHangingPrimaryWithASuccessor(t *testing.T) {
	t.Parallel()
	base := edits{inOutage, handingTo("n2"), func(m *Machine) { m.handover.successor = "n2" }}
	spared := []any{"", false, "n2"}
	check(t, base, func(m *Machine) []any {
		m.called(Called{Call: CallDemote})

		return []any{m.server.killReason, m.server.isStopping, m.handover.successor}
	}, map[string]outcome[[]any]{
		"a hang":     {nil, []any{"it confirms no commits, and n2 takes over", true, ""}},
		"no hang":    {edits{later(-1)}, spared},
		"no member":  {edits{handingTo("n3")}, spared},
		"a shutdown": {edits{shutDown}, spared},
	})
}

func TestPromoteForgetsWhatMayBeOutOfDate(t *testing.T) {
	t.Parallel()
	check(t, edits{demoted, final, inOutage, func(m *Machine) { m.fault = "old" }, func(m *Machine) { m.retryAt = Never }},
		func(m *Machine) [2]bool {
			m.called(Called{Call: CallPromote, Term: 3})
			got := [...]any{m.permit, m.resigned, m.handover.isFinal, m.fault, m.leader.committedAt, m.calledAt, m.retryAt}
			if want := [...]any{uint64(3), uint64(0), false, "", now, now, time.Duration(0)}; got != want {
				t.Errorf("got %v, want %v", got, want)
			}

			return [2]bool{m.data != nil, m.server != nil && m.server.sample != nil}
		}, map[string]outcome[[2]bool]{
			"a primary": {nil, [2]bool{true, true}}, "a standby": {edits{asStandby}, [2]bool{true, false}}, "no server": {edits: edits{stopped}},
		})
}

func TestOnlyAnUnaskedExitIsAFailure(t *testing.T) {
	t.Parallel()
	type result struct {
		fault        string
		staysStopped bool
		retryAt      time.Duration
	}
	exit := func(request Request) edit {
		return func(m *Machine) { m.exited(Exited{Reason: "crash", Request: request}) }
	}
	check(t, nil, func(m *Machine) result { return result{m.fault, m.staysStopped, m.retryAt} }, map[string]outcome[result]{
		"a crash":        {edits{exit(0)}, result{fault: "crash"}},
		"the second one": {edits{func(m *Machine) { m.failures = 1 }, exit(0)}, result{"crash", false, now + restartDelay}},
		"a kill":         {edits{func(m *Machine) { m.server.killReason = "hang" }, exit(RequestStop)}, result{fault: "hang"}},
		"another's stop": {edits{exit(RequestStop)}, result{staysStopped: true}},
		"its own stop":   {edits: edits{stopping, exit(RequestStop)}},
		"a restart":      {edits: edits{exit(RequestRestart)}},
		"no server":      {edits: edits{stopped, exit(0)}},
	})
}

func TestNeglectKillsOnlyAServerThatDoesNoWork(t *testing.T) {
	t.Parallel()
	worked := func(m *Machine) { m.server.workedAt = now + 1 }
	check(t, edits{later(hangLimit)}, func(m *Machine) [2]string {
		m.neglect(now, "x")

		return [2]string{m.server.killReason, m.server.delay}
	}, map[string]outcome[[2]string]{
		"a standby": {edits{asStandby}, [2]string{"x", ""}}, "too early": {edits: edits{asStandby, later(-1)}},
		"at work": {edits{asStandby, worked}, [2]string{"", "x"}}, "a lone primary": {edits{withMembers("n1")}, [2]string{"x", ""}},
		"with a member": {edits: edits{later(hangLimit - 1)}}, "twice the time": {edits{later(hangLimit)}, [2]string{"x", ""}},
	})
}

func TestFailuresAreForgottenAfterAStableRun(t *testing.T) {
	t.Parallel()
	check(t, edits{func(m *Machine) {
		m.server.upSince = now
		m.fault = "crash"
		m.failures = 2
		m.follower.failedStarts = 3
	}}, func(m *Machine) []any {
		m.noteHealth()

		return []any{m.fault, m.follower.failedStarts, m.failures}
	}, map[string]outcome[[]any]{
		"early": {edits{later(healthyAfter - 1)}, []any{"crash", 3, 2}}, "healthy": {edits{later(healthyAfter)}, []any{"", 0, 2}},
		"not stable": {edits{later(stableAfter - 1)}, []any{"", 0, 2}}, "stable": {edits{later(stableAfter)}, []any{"", 0, 0}},
	})
}

func TestMemberVouchesOnlyWithoutAStream(t *testing.T) {
	t.Parallel()
	vouchedAgo := func(ago time.Duration) edit { return func(m *Machine) { m.server.vouchedAt = now - ago } }
	vouch := []Action{{Kind: Vouch, Node: "n2", Term: 2}}
	check(t, edits{asStandby, noStream}, actionsOf(func(m *Machine) {
		m.vouch()
		m.vouch()
	}), map[string]outcome[[]Action]{
		"due": {edits{vouchedAgo(time.Second)}, vouch}, "early": {edits: edits{vouchedAgo(time.Second - 1)}},
		"a stream":  {edits: edits{asStandby}},
		"no sample": {edits: edits{unsampled}}, "no data": {edits: edits{uninspected}}, "no master": {edits: edits{noMaster}},
		"no member": {edits: edits{withMembers("n2")}}, "asynchronous": {edits: edits{unprotected}},
		"an old term": {edits: edits{func(m *Machine) { m.server.term = 1 }}},
	})
}

func TestStaleStandbyPeeksMoreOften(t *testing.T) {
	t.Parallel()
	askedAgo := func(ago time.Duration) edit { return func(m *Machine) { m.server.askedAt = now - ago } }
	current := func(m *Machine) { m.server.until = now + 1 }
	peek := []Action{{Kind: Peek, Node: "n2", Term: 2}}
	check(t, edits{asStandby}, actionsOf(func(m *Machine) {
		m.peek()
		m.peek()
	}), map[string]outcome[[]Action]{
		"stale": {edits{askedAgo(time.Second)}, peek}, "stale, early": {edits: edits{askedAgo(time.Second - 1)}},
		"current": {edits{current, askedAgo(2 * time.Second)}, peek}, "current, early": {edits: edits{current, askedAgo(2*time.Second - 1)}},
		"no master":   {edits: edits{noMaster}},
		"an old term": {edits{func(m *Machine) { m.server.term = 1 }}, []Action{{Kind: Probe, Node: "n2", Term: 2}}},
	})
}

func TestStandbyIsCurrentOnceItHasReplayedARecentAnswer(t *testing.T) {
	t.Parallel()
	type result struct {
		until time.Duration
		marks int
		lag   LSN
	}
	const limit = 10 * time.Second
	base := edits{asStandby, func(m *Machine) { m.server.marks = []mark{{now, 100}} }}
	visible := func(at LSN) edit { return func(m *Machine) { m.server.sample.Visible = at } }
	received := func(at LSN) edit { return func(m *Machine) { m.server.sample.Received = at } }
	current := func(m *Machine) { m.server.until = now + limit - 1 }
	renewed := result{until: now + limit}
	check(t, base, func(m *Machine) result {
		m.judgeFreshness()

		return result{m.CurrentUntil(), len(m.server.marks), m.server.lag}
	}, map[string]outcome[result]{
		"replayed":            {edits{visible(100), later(limit/2 - 1)}, renewed},
		"beyond":              {edits{visible(101)}, renewed},
		"behind":              {edits{visible(99), later(limit - 1)}, result{0, 1, 1}},
		"an old answer":       {edits{visible(99), later(limit)}, result{0, 0, 1}},
		"stale and slow":      {edits{visible(100), later(limit / 2)}, result{}},
		"current and slow":    {edits{visible(100), current, later(limit / 2)}, renewed},
		"an old term":         {edits{visible(100), func(m *Machine) { m.server.term = 1 }}, result{marks: 1}},
		"a reader":            {edits{current, blocked, received(100)}, result{now + limit, 0, 100}},
		"no reader":           {edits{current, received(100)}, result{now + limit - 1, 1, 100}},
		"a reader, no log":    {edits{current, blocked, received(99)}, result{now + limit - 1, 1, 100}},
		"a reader when stale": {edits{blocked, received(100)}, result{0, 1, 100}},
		"a stop":              {edits{visible(100), stopping}, result{}},
		"a promotion":         {edits{visible(100), func(m *Machine) { m.server.mayBePrimary = true }}, result{}},
		"no sample":           {edits{current, unsampled}, result{marks: 1}},
	})
}

func TestRepairIsForgottenOnceTheNodeIsInSync(t *testing.T) {
	t.Parallel()
	before := follower{hasRewound: true, hasCopied: true, repairFailure: "x", repairDelay: 1, obstacle: "y"}
	streams := before
	streams.obstacle = ""
	current := func(m *Machine) { m.server.until = now + 1 }
	check(t, edits{asStandby, func(m *Machine) { m.follower = before }}, func(m *Machine) follower {
		m.sampledStandby()

		return m.follower
	}, map[string]outcome[follower]{
		"a member": {}, "no stream": {edits{noStream}, before}, "an outsider": {edits{withMembers(), current}, streams},
		"excluded": {edits: edits{withMembers(), excluded, current}}, "stale": {edits{withMembers(), excluded, current, later(1)}, streams},
	})
}

func TestRepairIsRememberedWithItsResult(t *testing.T) {
	t.Parallel()
	base := func(m *Machine) {
		m.follower = follower{plan: Action{Kind: Copy}, failedStarts: 1, failedRewinds: 1, repairDelay: 1}
	}
	ended := func(kind Kind, failure string) edits {
		return edits{func(m *Machine) { m.repaired(Action{Kind: kind}, failure) }}
	}
	failed := func(rewinds int) follower {
		return follower{failedStarts: 1, failedRewinds: rewinds, repairFailure: "x", repairDelay: minRepairDelay, probeAt: now + minRepairDelay}
	}
	follows := Action{Kind: StartStandby}
	check(t, edits{base}, func(m *Machine) follower { return m.follower }, map[string]outcome[follower]{
		"a rewind": {ended(Rewind, ""), follower{plan: follows, hasRewound: true}}, "a failed rewind": {ended(Rewind, "x"), failed(2)},
		"a copy": {ended(Copy, ""), follower{plan: follows, hasCopied: true}}, "a failed copy": {ended(Copy, "x"), failed(1)},
	})
}
