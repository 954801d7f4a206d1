package replica

import (
	"testing"
	"time"
)

func doubted(since time.Duration) edit { return func(m *Machine) { m.n2().doubtedAt = now - since } }
func timed(m *Machine)                 { m.server.sample.Archive.IsTimed = true }
func justWritten(m *Machine)           { m.leader.heartbeatAt = now + 1 }
func promoting(m *Machine)             { m.leader.isPromoting = true }

// withThird makes n3 a current member.
func withThird(m *Machine) {
	m.leader.peers[1] = &peer{name: "n3", mayBeMember: true, isMember: true, isConnected: true, isJoining: true, confirmed: 200}
}

func third(change func(*peer)) edit { return func(m *Machine) { change(m.leader.peers[1]) } }

func TestStandbyFallsBehindByItsSilenceItsLagOrAnotherMember(t *testing.T) {
	t.Parallel()
	at := func(position LSN) edit { return func(m *Machine) { m.server.sample.Position = position } }
	unseen := func(m *Machine) { m.n2().wasConnected = false }
	slow := all(withThird, func(m *Machine) { m.n2().awaited = 200 }, func(m *Machine) { m.n2().awaitedAt = now - 2*time.Second })
	check(t, nil, func(m *Machine) bool { return m.hasFallenBehind(m.n2()) }, map[string]outcome[bool]{
		"current":              {nil, false},
		"silent":               {edits{doubted(2 * time.Second)}, true},
		"briefly silent":       {edits{doubted(2*time.Second - 1)}, false},
		"gone":                 {edits{absent, doubted(disconnectDelay)}, true},
		"briefly gone":         {edits{absent, doubted(disconnectDelay - 1)}, false},
		"not yet connected":    {edits{absent, unseen, doubted(disconnectDelay)}, false},
		"a lag":                {edits{inMode(Asynchronous), at(151)}, true},
		"the largest lag":      {edits{inMode(Asynchronous), at(150)}, false},
		"an unknown lag":       {edits{inMode(Asynchronous), at(151), unseen}, false},
		"a synchronous lag":    {edits{at(151)}, false},
		"behind another":       {edits{slow}, true},
		"briefly behind":       {edits{slow, later(-1)}, false},
		"caught up":            {edits{slow, func(m *Machine) { m.n2().confirmed = 200 }}, false},
		"both are behind":      {edits{slow, third(func(p *peer) { p.confirmed = 199 })}, false},
		"behind an outsider":   {edits{slow, third(func(p *peer) { p.isMember = false })}, false},
		"behind a lost one":    {edits{slow, third(func(p *peer) { p.isLost = true })}, false},
		"behind a new one":     {edits{slow, third(func(p *peer) { p.isJoining = false })}, false},
		"behind an absent one": {edits{slow, third(func(p *peer) { p.isConnected = false })}, false},
	})
	check(t, edits{inMode(Strict)}, func(m *Machine) bool { return m.isLastStandby(m.n2()) }, map[string]outcome[bool]{
		"the last": {nil, true}, "not strict": {edits{inMode(Synchronous)}, false}, "no member": {edits{removed}, false},
		"another":       {edits{withThird}, false},
		"a new one":     {edits{withThird, third(func(p *peer) { p.isJoining = false })}, true},
		"an absent one": {edits{withThird, third(func(p *peer) { p.isConnected = false })}, true},
	})
}

func TestOnlyAStandbyBeyondTheBarrierIsProven(t *testing.T) {
	t.Parallel()
	requiring := func(at LSN) edit { return func(m *Machine) { m.n2().required = at } }
	check(t, edits{removed, requiring(100)}, func(m *Machine) bool { return m.isProven(m.n2()) }, map[string]outcome[bool]{
		"proven": {nil, true}, "lost": {edits{lost}, false}, "absent": {edits{absent}, false}, "not joining": {edits{unjoined}, false},
		"behind": {edits{requiring(101)}, false}, "no barrier": {edits{requiring(0)}, false},
		"asynchronous": {edits{requiring(0), inMode(Asynchronous)}, true},
		"a member":     {edits{func(m *Machine) { m.n2().isMember = true }}, false},
	})
}

func TestTimedArchiveGetsOnlyTheHeartbeatsThatAreNeeded(t *testing.T) {
	t.Parallel()
	due := func(m *Machine) { m.leader.heartbeatAt = now }
	check(t, edits{due}, (*Machine).needsHeartbeat, map[string]outcome[bool]{
		"due": {nil, true}, "early": {edits{justWritten}, false}, "timed": {edits{timed}, false},
		"unconfirmed":         {edits{timed, later(heartbeatInterval)}, true},
		"a doubt":             {edits{justWritten, unjoined, doubted(1)}, true},
		"about a joining one": {edits{justWritten, removed, doubted(1)}, true},
		"about an outsider":   {edits{justWritten, removed, unjoined, doubted(1)}, false},
		"a lost one":          {edits{timed, lost}, true},
		"a lost one, early":   {edits{timed, lost, justWritten}, false},
		"a lag":               {edits{timed, inMode(Asynchronous), func(m *Machine) { m.n2().Flushed = 0 }}, true},
	})
}

func TestPrimaryDoesItsMostUrgentWorkFirst(t *testing.T) {
	t.Parallel()
	upkeepDone := all(justWritten, func(m *Machine) { m.leader.maintainAt = now + 1 })
	short := all(func(m *Machine) { m.server.sample.IsShortOfSpace = true }, func(m *Machine) { m.leader.freeAt = now })
	replayed := all(inCall(CallPrepare), handingTo("n2"), func(m *Machine) { m.handover = handover{required: 1, hasReplayed: true} })
	observe := Action{Kind: Observe}
	settings := Settings{Term: 2, MayCommitAlone: true, WaitFor: []string{"n2"}}
	barrier := Action{Kind: Barrier, Settings: settings}
	check(t, edits{upkeepDone, func(m *Machine) { m.server.settings = &settings }}, func(m *Machine) []Action {
		m.replicate()
		if m.task.Kind == FreeLog || m.task.Kind == Maintain {
			m.replicate() // they are not repeated at once
		}

		return m.out
	}, map[string]outcome[[]Action]{
		"a sample":       {nil, []Action{observe}},
		"a promote":      {edits{inCall(CallPromote)}, []Action{{Kind: Answer}, observe}},
		"the upkeep":     {edits{later(1)}, []Action{{Kind: Maintain, Nodes: []string{"n2", "n3"}}, {Kind: Heartbeat}}},
		"a full disk":    {edits{short}, []Action{{Kind: FreeLog}, observe}},
		"a new standby":  {edits{removed}, []Action{barrier, observe}},
		"a barrier runs": {edits{removed, func(m *Machine) { m.leader.hasBarrier = true }}, []Action{observe}},
		"one has failed": {edits{removed, func(m *Machine) { m.handover.barrierAt = now + 1 }}, []Action{observe}},
		"a handover":     {edits{inCall(CallPrepare)}, []Action{barrier, observe}},
		"its contact":    {edits{replayed}, []Action{{Kind: Confirm, Node: "n2"}}},
		"its end":        {edits{replayed, inCall(0)}, []Action{observe}},
		"a proven one": {
			edits{removed, func(m *Machine) { m.n2().required = 1 }}, []Action{{Kind: Add, Term: 2, Nodes: []string{"n2"}, Reason: "caught up"}},
		},
		"a lost one": {
			edits{lost}, []Action{{Kind: Remove, Term: 2, Nodes: []string{"n2"}, Reason: "no connection, no progress or too much lag"}},
		},
	})
	archives := func(m *Machine) { m.server.sample.Archive.IsOn = true }
	holds := func(m *Machine) { m.handover.holdUntil = now + 1 }
	check(t, nil, func(m *Machine) bool { return m.primarySettings().HoldsArchive }, map[string]outcome[bool]{
		"a hold": {edits{archives, holds}, true}, "its end": {edits{archives, holds, later(1)}, false}, "no archive": {edits{holds}, false},
	})
}

func TestMasterMakesAPrimaryOfWhatItHas(t *testing.T) {
	t.Parallel()
	standby := all(unpromoted, removed, func(m *Machine) { m.server.sample = &Sample{} }, func(m *Machine) { m.server.wasStandby = true })
	mute := all(standby, unsampled, func(m *Machine) { m.server.admitsNoSession = true })
	started := func(ago time.Duration) edit { return func(m *Machine) { m.server.busySince = now - ago } }
	chosen := all(withMembers(), func(m *Machine) { m.view.IsDataChosen = true })
	tooLow := func(m *Machine) { m.server.sample.NeedsRestart = true }
	misled := func(m *Machine) { m.server.wasMisled = true }
	asked := all(promoting, func(m *Machine) { m.server.mayBePrimary = true })
	stop := func(reason string) []Action { return []Action{{Kind: Stop, Reason: reason}} }
	observe := []Action{{Kind: Observe}}
	check(t, nil, actionsOf(func(m *Machine) {
		m.n2().agreedAt = now
		m.lead()
	}), map[string]outcome[[]Action]{
		"a standby":           {edits{standby}, []Action{{Kind: Promote}}},
		"an unprotected one":  {edits{standby, unprotected}, []Action{{Kind: Promote, MayLackCommits: true}}},
		"an accepted loss":    {edits{standby, func(m *Machine) { m.view.Overrides = 1 }}, []Action{{Kind: Promote, MayLackCommits: true}}},
		"a mute one":          {edits{mute, started(sessionDelay)}, []Action{{Kind: Promote}}},
		"a starting one":      {edits{mute, started(sessionDelay - 1)}, observe},
		"a silent one":        {edits{standby, unsampled}, observe},
		"a mute primary":      {edits{mute, func(m *Machine) { m.server.wasStandby = false }}, observe},
		"low settings":        {edits{standby, tooLow}, stop("the standby needs higher settings")},
		"a wrong timeline":    {edits{standby, misled}, stop(misledReason)},
		"after the request":   {edits{standby, asked, tooLow, misled}, observe},
		"a reader":            {edits{standby, asked, blocked}, []Action{{Kind: EndReaders}}},
		"an earlier reader":   {edits{standby, blocked}, []Action{{Kind: Promote}}},
		"no data":             {edits{stopped, withData(DataMissing)}, []Action{{Kind: Inspect}}},
		"chosen data":         {edits{chosen, stopped}, []Action{{Kind: Adopt, Term: 2, MustBranch: true}}},
		"those of a standby":  {edits{chosen, stopped, withData(DataStandby)}, []Action{{Kind: Adopt, Term: 2}}},
		"those in use":        {edits{chosen, standby}, stop("its data begin a new in-sync set")},
		"missing ones":        {edits{chosen, stopped, withData(DataMissing)}, nil},
		"a set without them":  {edits{chosen, stopped, withMembers("n2")}, nil},
		"no choice":           {edits{withMembers(), stopped}, nil},
		"a promote":           {edits{withMembers("n2"), standby, faulty, inCall(CallPromote)}, answered("fault")},
		"a promote, too soon": {edits{withMembers("n2"), standby, inCall(CallPromote), func(m *Machine) { m.leader.since = now }}, nil},
	})
}

func TestOnlyAProofOfWorkCountsAsACommit(t *testing.T) {
	t.Parallel()
	first := func(m *Machine) { m.leader.position = 0 }
	awaitsNobody := func(m *Machine) { m.server.sample.AwaitsNobody = true }
	check(t, edits{later(time.Second)}, func(m *Machine) time.Duration {
		m.sampledPrimary(m.task.Kind == Heartbeat)

		return m.leader.committedAt - now
	}, map[string]outcome[time.Duration]{
		"a sample": {nil, 0}, "the first one": {edits{first}, time.Second}, "a heartbeat": {edits{inTask(Heartbeat)}, time.Second},
		"waiting commits": {edits{inTask(Heartbeat), awaitsNobody}, 0}, "a timed archive": {edits{timed}, time.Second},
		"a waiting process": {edits{timed, func(m *Machine) { m.server.sample.IsWaiting = true }}, 0},
		"a slow read":       {edits{timed, unread(1)}, time.Second - 1}, "no read": {edits{timed, unread(time.Minute)}, 0},
	})
}

func TestBarrierGivesItsPositionOnlyToThoseWhoWaitedForIt(t *testing.T) {
	t.Parallel()
	type result struct {
		ofStandby, ofHandover LSN
		requiredAt, nextAt    time.Duration
	}
	joins := func(m *Machine) { m.n2().isInBarrier = true }
	handsOver := func(m *Machine) { m.handover.isInBarrier = true }
	check(t, edits{func(m *Machine) { m.leader.hasBarrier = true }}, func(m *Machine) result {
		m.barrierPassed(Finished{Position: 200, Failure: m.fault})
		if m.leader.hasBarrier || m.handover.isInBarrier || m.n2().isInBarrier || m.lastFailure != m.fault {
			t.Errorf("got %+v, want no barrier, and its failure", m)
		}

		return result{m.n2().required, m.handover.required, m.handover.requiredAt, m.handover.barrierAt}
	}, map[string]outcome[result]{
		"nobody": {}, "a standby": {edits{joins}, result{ofStandby: 200}}, "a handover": {edits{handsOver}, result{0, 200, now, 0}},
		"a failure": {edits{joins, handsOver, func(m *Machine) { m.fault = "locked" }}, result{0, 100, now, now + retryDelay}},
	})
}
