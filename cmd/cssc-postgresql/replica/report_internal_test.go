package replica

import (
	"testing"

	"github.com/cssc-ha/cssc/internal/base/advice"
)

func outageText(cause string) string {
	return "the primary has confirmed no commit for 15s: it " + cause + "; see: journalctl -u cssc-postgresql"
}

func failedWith(text string) edit { return func(m *Machine) { m.lastFailure = text } }

func TestOutageNamesItsCause(t *testing.T) {
	t.Parallel()
	hangs := outageText("hangs or waits for its disk")
	unconfigurable := func(m *Machine) { m.server.failingSince = now }
	check(t, edits{inOutage}, (*Machine).Problem, map[string]outcome[string]{
		"a hang":        {nil, hangs},
		"not yet":       {edits{later(-1)}, ""},
		"a standby":     {edits{asStandby}, ""},
		"an old term":   {edits{ofOldTerm}, ""},
		"an addition":   {edits{inTask(Add)}, ""},
		"a removal":     {edits{inTask(Remove)}, ""},
		"no sample":     {edits{unsampled}, hangs},
		"a slow read":   {edits{unread(hangLimit - 1)}, hangs},
		"no read":       {edits{unread(hangLimit)}, "the primary has not been able to read its tables for 15s; see: journalctl -k"},
		"the settings":  {edits{unconfigurable, failedWith("full")}, outageText("cannot be configured: full")},
		"no server":     {edits{stopped}, outageText(Recovering)},
		"a stop":        {edits{stopping}, outageText(Recovering)},
		"a recovery":    {edits{func(m *Machine) { m.leader.position = 0 }}, outageText(Recovering)},
		"another fault": {edits{faulty}, "fault"},
		"a lock": {
			edits{locked}, outageText("waits for its disk, or for a standby that cannot be removed during a lock on a system catalog"),
		},
	})
}

func TestDefectNeedsAllItsConditions(t *testing.T) {
	t.Parallel()
	const foreign = "the data directory holds another database; after an upgrade, run: cssc-postgresql join; otherwise move it away"
	failed := func(count int) edit { return func(m *Machine) { m.failures = count } }
	crashed := func(m *Machine) { m.fault = "crash" }
	delayed := func(m *Machine) { m.server.delay = "delay" }
	outside := all(withMembers("n2"), func(m *Machine) { m.leader.since = now - viewDelay })
	check(t, nil, (*Machine).defect, map[string]outcome[string]{
		"none":                  {nil, ""},
		"foreign data":          {edits{stopped, withData(DataForeign)}, foreign},
		"an old inspection":     {edits{withData(DataForeign)}, ""},
		"no inspection":         {edits{stopped, uninspected}, ""},
		"no data":               {edits{stopped, withData(DataMissing)}, advice.DataIncomplete},
		"no data on a standby":  {edits{asStandby, stopped, withData(DataMissing)}, ""},
		"data after a copy":     {edits{withData(DataMissing)}, ""},
		"one crash":             {edits{crashed, failed(1)}, ""},
		"two crashes":           {edits{crashed, failed(2)}, "crash"},
		"a fault after crashes": {edits{failed(2), faulty}, "fault"},
		"a slow primary":        {edits{delayed, unread(hangLimit)}, ""},
		"a slow standby":        {edits{asStandby, delayed}, "delay"},
		"a slow read":           {edits{asStandby, unread(hangLimit - 1)}, ""},
		"no read": {
			edits{asStandby, unread(hangLimit)}, "the standby has not been able to read its tables for 15s; see: journalctl -k",
		},
		"outside the set":   {edits{outside}, advice.PrimaryOutOfSync},
		"no set":            {edits{outside, withMembers()}, advice.NoSetForPrimary},
		"a late view":       {edits{outside, later(-1)}, ""},
		"an old term":       {edits{outside, ofOldTerm}, ""},
		"a standby outside": {edits{outside, asStandby}, ""},
	})
}

func TestRowsDescribeThePrimaryAndItsStandbys(t *testing.T) {
	t.Parallel()
	const slow = "its replay is more than 5s behind: it is paused, delayed or slow"
	own := Row{Node: "n1", State: "primary, synchronous"}
	current := Row{Node: "n2", State: "streaming"}
	gone := Row{Node: "n3", State: "not connected", Lag: -1}
	flushed := func(at LSN) edit { return func(m *Machine) { m.server.sample.Standbys["n2"] = Standby{Flushed: at} } }
	noted := all(func(m *Machine) { m.server.sample.Note = "note" }, func(m *Machine) { m.server.sample.Obstacle = "risk" })
	behind := all(func(m *Machine) { m.n2().unreplayed = 101 }, func(m *Machine) { m.n2().unreplayedAt = now - handoverTimeout - 1 })
	lagging := all(asStandby, func(m *Machine) { m.server.lag = 7 })
	waiting := Row{"n1", "primary, synchronous; note", 0, "commits wait for the removal of n2 from the in-sync set"}
	check(t, nil, (*Machine).Rows, map[string]outcome[[]Row]{
		"a primary":         {nil, []Row{own, current, gone}},
		"a lag":             {edits{flushed(60)}, []Row{own, {"n2", "streaming", 40, ""}, gone}},
		"a later position":  {edits{flushed(160)}, []Row{own, current, gone}},
		"a risk":            {edits{noted}, []Row{{"n1", "primary, synchronous; note", 0, "risk"}, current, gone}},
		"waiting commits":   {edits{noted, lost}, []Row{waiting, current, gone}},
		"a slow replay":     {edits{behind}, []Row{own, {"n2", "streaming", 0, slow}, gone}},
		"a short delay":     {edits{behind, later(-1)}, []Row{own, current, gone}},
		"a finished replay": {edits{behind, func(m *Machine) { m.n2().Replayed = 101 }}, []Row{own, current, gone}},
		"no connection":     {edits{behind, absent}, []Row{own, current, gone}},
		"a new node":        {edits{func(m *Machine) { m.leader.peers = nil }}, []Row{own, current, gone}},
		"no server":         {edits{stopped}, []Row{{"n1", "waiting for a primary", -1, ""}}},
		"no sample":         {edits{unsampled}, []Row{{"n1", "starting", -1, ""}}},
		"a stop":            {edits{stopping, inTask(Stop)}, []Row{{"n1", "shutting down", -1, ""}}},
		"an outage":         {edits{inOutage}, []Row{{"n1", outageText("hangs or waits for its disk"), -1, ""}}},
		"a standby":         {edits{lagging, noted}, []Row{{"n1", "streaming; note", -1, "risk"}}},
		"an excluded one":   {edits{lagging, excluded}, []Row{{"n1", "streaming", 7, ""}}},
		"without a stream":  {edits{lagging, excluded, noStream}, []Row{{"n1", "waiting for a primary", -1, ""}}},
	})
}

func TestCommitsWaitOnlyInTheModesThatNeedAStandby(t *testing.T) {
	t.Parallel()
	const removal = "commits wait for the removal of n2 from the in-sync set"
	alone := func(m *Machine) { m.server.sample.Standbys = nil }
	check(t, nil, (*Machine).waitingCommits, map[string]outcome[string]{
		"strict":              {edits{inMode(Strict)}, ""},
		"strict, alone":       {edits{inMode(Strict), alone}, "commits wait for a standby"},
		"strict, lost":        {edits{inMode(Strict), lost}, removal},
		"alone":               {edits{alone}, ""},
		"lost":                {edits{lost}, removal},
		"removed":             {edits{lost, removed}, ""},
		"asynchronous, alone": {edits{inMode(Asynchronous), alone, lost}, ""},
	})
}

func TestStateNamesTheMostImportantFact(t *testing.T) {
	t.Parallel()
	unrepaired := func(m *Machine) { m.follower.repairFailure = "no space" }
	asked := func(m *Machine) { m.hasAskedPrimary = true }
	refused := failedWith("refused")
	currentUntil := func(m *Machine) { m.server.until = now }
	check(t, edits{asStandby}, (*Machine).state, map[string]outcome[string]{
		"a stop of the unit":    {edits{inTask(StopUnit)}, "shutting down"},
		"a copy":                {edits{inTask(Copy)}, "copying"},
		"a rewind":              {edits{inTask(Rewind)}, "rewinding"},
		"an obstacle":           {edits{func(m *Machine) { m.follower.obstacle = "no directory" }}, "no directory"},
		"a failed repair":       {edits{stopped, unrepaired}, "no space"},
		"a later failure":       {edits{stopped, unrepaired, refused}, "refused"},
		"a start after that":    {edits{unrepaired}, "streaming"},
		"a fault":               {edits{faulty}, "fault"},
		"a lock":                {edits{locked}, "running; a lock on a system catalog hides the details"},
		"a promotion":           {edits{func(m *Machine) { m.server.mayBePrimary = true }}, "replaying the log before the promotion"},
		"a reader":              {edits{blocked}, "streaming; the replay waits for a reader"},
		"a reader, no stream":   {edits{blocked, noStream}, "waiting for a primary"},
		"no new connection":     {edits{asked, refused, currentUntil}, "streaming; it cannot connect again: refused"},
		"still current":         {edits{asked, refused, currentUntil, later(-1)}, "streaming"},
		"an answer":             {edits{asked}, "streaming"},
		"another failure":       {edits{refused}, "streaming"},
		"no answer":             {edits{noStream, asked, refused}, "waiting for the primary on n2: refused"},
		"no master":             {edits{noStream, asked, refused, noMaster}, "waiting for a primary"},
		"a failure, no master":  {edits{noStream, refused, noMaster}, "refused"},
		"an answer, no streams": {edits{noStream, asked}, "waiting for a primary"},
	})
}

func TestActionsAreDescribedForTheLog(t *testing.T) {
	t.Parallel()
	for kind, want := range map[Kind]string{
		StartPrimary: "start the primary", StartStandby: "start the standby", Stop: "stop the server: why", Kill: "kill the server: why",
		StopUnit: "stop this unit: somebody has shut the server down", Promote: "promote the standby", Observe: "", Answer: "failure",
		EndReaders: "end the transactions that hold up the promotion", FreeLog: "drop the slots that would fill the disk",
		Add: "add a, b to the in-sync set: why", Remove: "remove a, b from the in-sync set: why", Copy: "copy all data from c: why",
		Adopt: "create the in-sync set: an operator has chosen the data of this node", Rewind: "rewind to the history of c: why",
		Accept: "follow c with the restored backup",
	} {
		if got := (&Action{Kind: kind, Nodes: []string{"a", "b"}, Node: "c", Reason: "why", Failure: "failure"}).Describe(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	for want, settings := range map[string]Settings{
		"follow no primary": {}, "follow a": {Upstream: "a"}, "hold the archive for the handover": {Term: 1, HoldsArchive: true},
		"commits wait for a": {Term: 1, WaitFor: []string{"a"}}, "commits wait for no standby": {Term: 1, MayCommitAlone: true},
		"commits wait until a standby has caught up": {Term: 1},
	} {
		if got := (&Action{Kind: Configure, Settings: settings}).Describe(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
