package main

import (
	"os"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc-postgresql/replica"
)

func TestInspectionTellsWhatTheDataAre(t *testing.T) {
	const otherCopy, promoted = "they are not the data that this node has last copied", "another program has promoted this standby"
	const missing, primary, standby = replica.DataMissing, replica.DataPrimary, replica.DataStandby
	stop := at(1, 3, 0x28)
	clean := replica.Data{State: primary, IsClean: true, Position: stop}
	alone := replica.Origin{IsAsynchronous: true}
	origin := replica.Origin{Overrides: 2, Adoption: "abcde"}
	copied := withRecord(record{Copy: "new"})
	incomplete := withRecord(record{IsIncomplete: true})
	copying := withRecord(record{IsIncomplete: true, Cleared: []string{"/data"}, Timeline: 4})
	lost := func(n *testNode) {
		directory := n.addTablespace()
		n.save(record{Tablespaces: []string{directory}})
		n.remove(directory)
	}
	type testCase struct {
		changes []change
		want    replica.Data
	}
	forEach(t, map[string]testCase{
		"a stopped primary": {nil, clean},
		"a crashed primary": {[]change{withControl("Database cluster state: in production")}, replica.Data{State: primary, Position: stop}},
		"a standby": {
			[]change{
				asStandby, asStartedByHand, withRecord(record{IsStandby: true}), withText(historyName(2), "1\t0/200000\tx\n"),
				withControl("Minimum recovery ending location: 0/500010", "Min recovery ending loc's timeline: 2"),
			},
			replica.Data{State: standby, Position: at(2, 5, 0x10), Ends: map[uint32]replica.LSN{1: 0x200000}},
		},
		"a record": {
			[]change{withRecord(record{Origin: origin, Voter: "v", KeepReason: "why"})},
			replica.Data{State: primary, IsClean: true, Position: stop, Origin: origin, Voter: "v", KeepReason: "why"},
		},
		"no pg_control":    {[]change{without("global")}, replica.Data{State: missing}},
		"no version":       {[]change{without("PG_VERSION")}, replica.Data{State: missing}},
		"no tables":        {[]change{without("base")}, replica.Data{State: missing}},
		"another database": {[]change{asOtherDatabase}, replica.Data{State: replica.DataForeign, Position: stop}},
		"a start by hand":  {[]change{asStartedByHand}, replica.Data{State: primary, IsClean: true, Position: stop, Origin: alone}},
		"a start without hints": {
			[]change{with("postmaster.opts"), withControl("wal_log_hints setting: off")},
			replica.Data{State: primary, IsClean: true, Position: stop, Origin: alone},
		},
		"options lost in a power cut": {[]change{with("postmaster.opts")}, clean},
		"a promotion by hand": {
			[]change{withRecord(record{IsStandby: true})}, replica.Data{State: primary, IsClean: true, Position: stop, KeepReason: promoted},
		},
		"an adopted backup":  {[]change{with(recoverySignal), withRecord(record{MayRecover: true})}, clean},
		"the last copy":      {[]change{copied, withText(copyIDName, "new")}, clean},
		"a late mount":       {[]change{copied, withText(copyIDName, "old")}, replica.Data{State: missing, KeepReason: otherCopy}},
		"an old standby":     {[]change{copied, asStandby}, replica.Data{State: missing, KeepReason: otherCopy}},
		"a restored primary": {[]change{copied, with("backup_label")}, replica.Data{State: missing, KeepReason: otherCopy}},
		"a restored standby": {
			[]change{copied, asStandby, with("backup_label")}, replica.Data{State: missing, KeepReason: otherCopy, Backup: stop},
		},
		"a standby without its tablespace": {[]change{asStandby, with("backup_label"), lost}, replica.Data{State: missing, Position: stop}},
		"a primary without its tablespace": {[]change{lost}, clean},
		"an ordered copy":                  {[]change{incomplete, asStandby, asStartedByHand}, replica.Data{State: missing, Position: stop}},
		"an ordered copy of a primary": {
			[]change{incomplete, asStartedByHand}, replica.Data{State: missing, Position: stop, Origin: alone},
		},
		"remains of another database": {[]change{incomplete, asOtherDatabase}, replica.Data{State: missing, KeepReason: otherCopy}},
		"unreadable remains":          {[]change{incomplete, withControl("WARNING: bad CRC")}, replica.Data{State: missing}},
		"half a rewind": {
			[]change{withRecord(record{IsIncomplete: true, IsRewound: true, Copy: "a"})}, replica.Data{State: missing},
		},
		"half a copy": {
			[]change{copying, without("postmaster.opts")}, replica.Data{State: missing, Position: replica.Position{Timeline: 4}},
		},
		"data put back during a copy": {[]change{copying}, replica.Data{State: missing, KeepReason: otherCopy}},
		"data put back after a rewind": {
			[]change{withRecord(record{IsIncomplete: true, IsRewound: true, Cleared: []string{"/data"}})},
			replica.Data{State: missing, KeepReason: otherCopy},
		},
	}, func(n *testNode, c testCase) {
		n.apply(c.changes...)
		got := n.data()
		if len(got.Ends) == 0 {
			got.Ends = nil
		}
		n.expect("the data", got, c.want)
		n.expect("the saved origin", n.record().Origin.IsAsynchronous, c.want.Origin.IsAsynchronous && c.want.State != missing)
	})
}

func TestDoubtfulDataAreNotJudged(t *testing.T) {
	forEach(t, map[string]change{
		"another server":     withServer,
		"a restored backup":  with(recoverySignal),
		"is damaged":         withControl("WARNING: Calculated CRC checksum does not match"),
		"of another version": withControl("Database system identifier:"),
		"2 killed processes": func(n *testNode) { n.write(killedGroup+"/cgroup.procs", "4194304\n4194305\n") },
		"record.json":        func(n *testNode) { n.write(recordPath, "{") },
	}, func(n *testNode, c change) {
		c(n)
		_, err := n.inspect(n.t.Context())
		n.expectError(err, n.caseName())
	})
}

func TestInspectionRemembersTheLinkOfTheLog(t *testing.T) {
	n := newNode(t)
	n.link("pg_wal", "../log")
	n.data()
	n.expect("the directory", n.record().WALDirectory, n.root+"/db/log")
}

func TestEndOfAKilledPrimaryIsReadNearItsLastPosition(t *testing.T) {
	type testCase struct {
		state   string
		reached replica.LSN
		start   string
		want    replica.LSN
	}
	forEach(t, map[string]testCase{
		"near the checkpoint": {"in production", 0x400000, "--timeline=1 --start=0/300028", 0x200000040},
		"far from it":         {"in production", 0x102000000, "--timeline=1 --start=1/1000000", 0x200000040},
		"not asked for":       {state: "in production"},
		"after a shutdown":    {state: "shut down", reached: 0x400000},
	}, func(n *testNode, c testCase) {
		n.setControl("Database cluster state: " + c.state)
		n.program("pg_waldump", "echo 'WAL statistics between 0/300028 and 2/40:'; exit 1")
		n.expect("the end", n.mustDo(replica.Action{Kind: replica.Inspect, Fork: replica.Position{LSN: c.reached}}).Data.End, c.want)
		n.expectText(n.calls("pg_waldump"), c.start)
	})
}

func TestOnlyAFormerPrimaryLosesTheSlotsOfUsers(t *testing.T) {
	n := newNode(t)
	n.touch("pg_replslot/cssc_n2/state", "pg_replslot/user/state")
	n.must(n.makeStandby())
	n.expect("the slots of a former primary", n.list("pg_replslot"), "")
	n.expect("standby.signal", n.has("standby.signal"), true)
	n.touch("pg_replslot/cssc_n2/state", "pg_replslot/user/state")
	n.must(n.makeStandby())
	n.expect("the slots of a standby", n.list("pg_replslot"), "user")
}

func TestDamagedRecordIsNotReplaced(t *testing.T) {
	n := newNode(t)
	n.write(recordPath, `{"incomplete": tr`)
	n.expectError(changeRecord(func(r *record) { r.IsStandby = true }), recordPath)
	n.expect("the record", n.read(recordPath), `{"incomplete": tr`)
}

func TestEditKeepsLinksAndModes(t *testing.T) {
	n := newNode(t)
	n.write("real", "old")
	n.must(os.Chmod(n.path("real"), 0o640))
	n.link("link", "real")
	for _, step := range []struct {
		name string
		want bool
	}{{"link", true}, {"link", false}, {"missing", false}} {
		hasChanged, err := editFile(n.path(step.name), func(string) string { return "new" })
		n.must(err)
		n.expect("a change of "+step.name, hasChanged, step.want)
	}
	info, err := os.Stat(n.path("real"))
	n.must(err)
	n.expect("the file", []any{n.read("real"), info.Mode(), n.has("missing")}, []any{"new", os.FileMode(0o640), false})
	n.expect("a path that cannot be checked may exist", n.has("real/below"), true)
}

func TestRulesAreNotRenewedWhileSomebodyMayWriteThem(t *testing.T) {
	type testCase struct {
		text            string
		age             time.Duration
		runs, isRenewed bool
	}
	forEach(t, map[string]testCase{
		"just written":   {"mine\n", 0, true, false},
		"truncated":      {"", time.Hour, true, false},
		"at rest":        {"mine\n", time.Hour, true, true},
		"of the future":  {"mine\n", -time.Hour, true, true},
		"before a start": {"mine\n", 0, false, true},
	}, func(n *testNode, c testCase) {
		if c.runs {
			n.runPostmaster()
		}
		n.configuredValues = map[string]string{"hba_file": n.path("pg_hba.conf")}
		n.write("pg_hba.conf", c.text)
		n.must(os.Chtimes(n.path("pg_hba.conf"), time.Time{}, time.Now().Add(-c.age)))
		n.expect("is renewed", n.renewRules(c.text) != c.text, c.isRenewed)
	})
}
