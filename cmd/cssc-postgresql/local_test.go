package main

import (
	"math"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc-postgresql/replica"
)

const (
	stateColumns = 11
	riskColumns  = 12
)

// runPrimary starts a local server whose settings are not due for a check.
func (n *testNode) runPrimary() *fakeSQL {
	n.runPostmaster()
	local := n.listen("n1")
	local.answer(stateQuery, columns(stateColumns, map[int]string{0: "f", 1: "0/500"}))
	n.files.checkedAt = time.Now().Add(time.Hour)
	n.risks.checkedAt = n.files.checkedAt
	n.fileTimes = n.readFileTimes()

	return local
}

// finish returns what the machine learns of a task.
func (n *testNode) finish(kind replica.Kind) replica.Finished {
	return (&supervisor{server: n.server}).run(n.t.Context(), &replica.Action{Kind: kind})
}

func TestSampleShowsTheStateOfTheServer(t *testing.T) {
	n := newNode(t)
	local := n.runPrimary()
	n.limits = map[string]int{"max_connections setting": 100}
	n.setControl("max_connections setting: 101")
	type row = map[int]string
	for name, c := range map[string]struct {
		row  row
		want replica.Sample
	}{
		"a primary":          {row{0: "f"}, replica.Sample{IsPrimary: true}},
		"an archiver":        {row{0: "f", 6: "t"}, replica.Sample{IsPrimary: true, Archive: replica.Archive{IsBusy: true}}},
		"a wait for a disk":  {row{0: "f", 8: "t"}, replica.Sample{IsPrimary: true, IsWaiting: true}},
		"a wait for nobody":  {row{0: "f", 9: "t"}, replica.Sample{IsPrimary: true, AwaitsNobody: true}},
		"a stream":           {row{0: "t", 2: "0/4000", 3: "t"}, replica.Sample{IsStreaming: true, Received: 0x4000, Visible: 0x2100}},
		"a whole page":       {row{0: "t", 2: "0/4000", 7: "t"}, replica.Sample{Received: 0x4000, Visible: 0x4000}},
		"a whole record":     {row{0: "t", 2: "0/4008", 7: "t"}, replica.Sample{Received: 0x4008, Visible: 0x2100}},
		"nothing received":   {row{0: "t", 7: "t"}, replica.Sample{Visible: 0x2100}},
		"a pause":            {row{0: "t", 4: "paused"}, replica.Sample{NeedsRestart: true, Visible: 0x2100}},
		"a wait for readers": {row{0: "t", 5: "t"}, replica.Sample{IsBlocked: true, Visible: 0x2100}},
		"a restore":          {row{0: "t", 10: "t"}, replica.Sample{Note: "the replay waits for restore_command", Visible: 0x2100}},
	} {
		c.row[1] = "0/2100"
		c.want.Position = 0x2100
		if c.want.IsPrimary {
			c.want.Standbys = map[string]replica.Standby{}
		}
		local.answer(stateQuery, columns(stateColumns, c.row))
		n.expect(name, n.finish(replica.Observe), replica.Finished{Kind: replica.Observe, Sample: c.want})
	}
	n.setControl("max_connections setting: 100")
	n.expect("a pause by an operator needs a restart", n.needsHigherLimits(t.Context()), false)
	n.expect("the own commits", local.parameter("synchronous_commit"), "local")
}

func TestStandbyCountsOnlyWithItsSlotAndThePresentName(t *testing.T) {
	n := newNode(t)
	n.settings.Origin = replica.Origin{Overrides: 1, Adoption: "abcde"}
	n.runPrimary().answer(standbysQuery,
		"cssc_n2|cssc_n2.1-abcde|0/20|0/10", "cssc_n3|cssc_n3.1|0/30|0/30", "cssc_n3|cssc_n3-abcde|0/30|0/30",
		"user|cssc_n3.1-abcde|0/30|0/30", "cssc_n3|excluded|0/30|0/30", "cssc_n4|cssc_n4.1-abcde|0/30|0/30")
	n.expect("the standbys", n.finish(replica.Observe).Sample.Standbys, map[string]replica.Standby{"n2": {Flushed: 0x20, Replayed: 0x10}})
}

func TestHeartbeatSucceedsOnlyIfThePrimaryWritesAndHasItsFiles(t *testing.T) {
	n := newNode(t)
	local := n.runPrimary()
	local.answer(heartbeatStatement, "error 53100")
	n.expectText(n.finish(replica.Observe).Failure, "")
	n.expectText(n.finish(replica.Heartbeat).Failure, "53100")
	local.answer(heartbeatStatement)
	n.expectText(n.finish(replica.Heartbeat).Failure, "")
	local.answer(standbysQuery, "error XX000")
	n.expectText(n.finish(replica.Heartbeat).Failure, "XX000")
	local.answer(standbysQuery)
	n.remove("global")
	n.expect("is broken", n.finish(replica.Heartbeat).IsBroken, true)
}

func TestRefusalsAreToldApart(t *testing.T) {
	type testCase struct {
		code, status string
		isConnected  bool
		want         [4]bool // busy, refused, locked, told to stop
	}
	forEach(t, map[string]testCase{
		"a start":                   {"57P03", "starting", false, [4]bool{0: true}},
		"a smart shutdown":          {"57P03", "stopping", true, [4]bool{0: true, 3: true}},
		"a rule":                    {"28000", "stopping", false, [4]bool{1: true}},
		"a lock":                    {"55P03", "ready", false, [4]bool{2: true}},
		"a rule beside a session":   {"28000", "ready", true, [4]bool{}},
		"a limit beside a session":  {"53300", "ready", true, [4]bool{}},
		"a lock beside a session":   {"55P03", "ready", true, [4]bool{}},
		"an error beside a session": {"58P01", "ready", true, [4]bool{1: true}},
	}, func(n *testNode, c testCase) {
		local := n.runPrimary()
		if c.isConnected {
			n.must(n.connect(n.t.Context()))
			n.pingedAt = time.Time{}
		}
		n.writeLockFile(n.process.Pid, c.status)
		local.answer(login, "error "+c.code)
		got := n.finish(replica.Observe)
		isRestart := c.want[3] && len(restarters()) > 0 // by another server on this machine
		n.expect("the result", [4]bool{got.IsBusy, got.IsRefused, got.IsLocked, got.IsStopRequested || isRestart}, c.want)
		n.expect("keeps its session", n.connection != nil, c.isConnected && !c.want[0])
	})
}

func TestLostTablespaceIsAFaultOfAPrimaryAndEndsAStandby(t *testing.T) {
	n := newNode(t)
	local := n.runPrimary()
	directory := n.addTablespace()
	n.link("pg_tblspc/16391", n.root+"/never_used")
	n.finish(replica.Observe)
	n.expectText(n.finish(replica.Observe).Sample.Fault, "")
	n.remove(directory + "/PG_17_1")
	n.touch(directory + "/PG_15_1/")
	n.expectText(n.finish(replica.Observe).Sample.Fault, "")
	n.expectText(n.finish(replica.Observe).Sample.Fault, directory+" has lost its files")
	local.answer(stateQuery, columns(stateColumns, map[int]string{0: "t"}))
	n.expect("the standby is broken", n.finish(replica.Observe).IsBroken, true)
	n.remove("pg_tblspc/16390")
	n.expectText(n.finish(replica.Observe).Failure, "")
}

func TestFaultOfAFileSystemCountsOnlyWhereTablesAre(t *testing.T) {
	n := newNode(t)
	directory := n.addTablespace()
	n.touch(directory + "/PG_17_1/5/t3_16401")
	check := func(name string) (sample replica.Sample) {
		n.readTest = &readTest{}
		n.readTest.isReadOnly.Store(n.path(name), true)
		n.must(n.checkStorage(&sample))

		return sample
	}
	for _, name := range []string{"base", "pg_wal", "pg_tblspc/16390"} {
		n.expectText(check(name).Fault, "is read-only")
	}
	n.remove(directory + "/PG_17_1/5/16400")
	n.expectText(check("pg_tblspc/16390").Fault, "")
	n.expectText(check("pg_tblspc/16390").Obstacle, directory+" is read-only")
	n.expectText(fullness(n.path("base"), math.MaxUint64), "the data directory is full")
	n.expectText(fullness(n.path("missing"), math.MaxUint64), "")
}

func TestBarrierNeedsTheSettingsAndTwoCheckpoints(t *testing.T) {
	n := newNode(t)
	local := n.listen("n1")
	local.answer("show synchronous_standby_names", "")
	local.answer("pg_current_wal_flush_lsn", "0/900")
	task := replica.Action{Kind: replica.Barrier, Settings: replica.Settings{WaitFor: []string{"n2"}}}
	_, err := n.do(task)
	n.expectError(err, "has not loaded its settings")
	local.answer("show synchronous_standby_names", `1 ("cssc_n2")`)
	n.expect("the position", n.mustDo(task).Position, replica.LSN(0x900))
	n.expect("the checkpoints", strings.Count(strings.Join(local.received(""), ""), "checkpoint"), 2)
}

func TestMaintenanceRestoresTheRoleAndEndsAnAdoption(t *testing.T) {
	n := newNode(t)
	local := n.runPrimary()
	n.risks.archive.IsOn = true
	n.save(record{MayRecover: true, MustBranch: true, IsStandby: true, Copy: "id"})
	verifier, err := scramVerifier(n.password, n.SystemIdentifier)
	n.must(err)
	for _, step := range []struct {
		stored []string
		want   int
	}{{[]string{verifier}, 1}, {[]string{verifier}, 1}, {[]string{"changed"}, 2}, {nil, 3}} {
		local.answer(roleQuery, step.stored...)
		n.mustDo(replica.Action{Kind: replica.Maintain, Nodes: []string{"n2", "n3"}})
		n.expect("the changes of the role", len(local.received("password '"+verifier)), step.want)
	}
	n.expect("the record", n.record(), record{Copy: "id"})
	n.expect("the checks of slots", len(local.received("slot_name <> all ('{cssc_n2,cssc_n3}')")), 4)
	n.expect("the checks of the log", len(local.received("pg_walfile_name")), 4)
}

func TestLogIsFreedByACheckpointAfterTheDrop(t *testing.T) {
	n := newNode(t)
	local := n.runPrimary()
	n.mustDo(replica.Action{Kind: replica.FreeLog})
	n.expectText(strings.Join(local.received(""), "\n"), "pg_drop_replication_slot(slot_name)"+costlySlots+"\ncheckpoint")
	local.answer("pg_drop_replication_slot", "error 55006")
	n.expectText(n.finish(replica.FreeLog).Failure, "55006")
}

func TestTemporaryCopyOfASlotIsAnObstacle(t *testing.T) {
	n := newNode(t)
	local := n.runPrimary()
	local.answer(stateQuery, columns(stateColumns, map[int]string{0: "t"}))
	local.answer("synced and temporary", "orders")
	n.expectText(n.finish(replica.Observe).Sample.Obstacle, "")
	n.enforced = map[string]string{"sync_replication_slots": "true"}
	n.expectText(n.finish(replica.Observe).Sample.Obstacle, "slot orders would be lost")
}

func TestSampleNamesTheRisksOfAPrimary(t *testing.T) {
	n := newNode(t)
	local := n.runPrimary()
	type row = map[int]string
	sample := func(values row) replica.Sample {
		local.answer("pg_stat_archiver", columns(riskColumns, values))
		n.risks.checkedAt = time.Time{}

		return n.finish(replica.Observe).Sample
	}
	for _, c := range []struct {
		mode           replica.Mode
		row            row
		obstacle, note string
	}{
		{replica.Synchronous, row{3: "on"}, "", ""},
		{replica.Strict, row{3: "remote_write"}, "is remote_write", "below on"},
		{replica.Synchronous, row{4: "on off"}, "", "below on"},
		{replica.Asynchronous, row{3: "off", 7: "orders"}, "", ""},
		{replica.Synchronous, row{7: "orders"}, "ALTER SUBSCRIPTION orders", ""},
		{replica.Asynchronous, row{6: "cssc_n2 at x"}, "in the name of a standby", ""},
		{replica.Synchronous, row{2: "file"}, "archiving of file fails", ""},
		{replica.Synchronous, row{10: "192.0.2.2"}, "in clear text", ""},
		{replica.Synchronous, row{5: "port"}, "", "pending for port"},
		{replica.Synchronous, row{8: "orders"}, "", "drops the slot orders"},
		{replica.Synchronous, row{9: "barman"}, "", "barman can get commits"},
	} {
		n.Mode = c.mode
		got := sample(c.row)
		n.expectText(got.Obstacle, c.obstacle)
		n.expectText(got.Note, c.note)
		n.expect("the archive is down", n.risks.isArchiveDown, c.row[2] != "")
	}
	n.expect("waits for the replay", []bool{
		sample(row{3: "remote_apply"}).WaitsForReplay, sample(row{4: "on remote_apply"}).WaitsForReplay, sample(row{3: "on"}).WaitsForReplay,
	}, []bool{true, true, false})
	n.expect("the archives", []replica.Archive{sample(row{0: "t", 1: "t"}).Archive, sample(row{0: "t"}).Archive, sample(row{1: "t"}).Archive},
		[]replica.Archive{{IsOn: true, IsTimed: true}, {IsOn: true}, {}})
	for _, step := range []struct {
		file   string
		isHeld bool
		want   string
	}{{"a", false, ""}, {"a", false, "of a makes no progress"}, {"a", true, ""}, {"b", false, ""}, {"", false, ""}, {"", false, ""}} {
		n.risks.unarchivedSince = time.Now().Add(-archiveStallTime)
		n.settings.HoldsArchive = step.isHeld
		n.expectText(sample(row{0: "t", 11: step.file + ".ready"}).Obstacle, step.want)
	}
}

func TestSlotsStayOnADiskWithRoom(t *testing.T) {
	n := newNode(t)
	n.runPrimary().answer(costlySlots, "cssc_n2")
	if free, _ := freeSpace(n.root); n.finish(replica.Observe).Sample.IsShortOfSpace && free >= maxLogReserve {
		t.Errorf("%d free bytes count as a shortage", free)
	}
}
