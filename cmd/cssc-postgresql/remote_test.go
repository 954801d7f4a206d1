package main

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/cmd/cssc-postgresql/replica"
)

// listenAsStandby connects to a local standby, whose state is its replayed and received positions, and whether it streams.
func (n *testNode) listenAsStandby(state, timeline string) {
	local := n.listen("n1")
	local.answer(stateQuery, "t|"+state+"|||||||")
	local.answer("IDENTIFY_SYSTEM", "7|"+timeline+"|0/0")
	n.must(n.connect(n.t.Context()))
}

// listenAsPrimary starts the primary of term 5 on n2. It has the log files 5 and 6 of timeline 2.
func (n *testNode) listenAsPrimary() *fakeSQL {
	primary := n.listen("n2")
	primary.answer("SHOW cssc.primary", "5 0 false")
	primary.answer("IDENTIFY_SYSTEM", "7|2|0/600010")
	primary.answer("TIMELINE_HISTORY 2", "00000002.history|"+secondHistory)
	primary.answer("READ_REPLICATION_SLOT cssc_n1", "physical")
	primary.answer(segmentsQuery, fmt.Sprint("0000000000000006|", segmentSize), fmt.Sprint("0000000000000005|", segmentSize))

	return primary
}

func (n *testNode) source() replica.Source {
	n.t.Helper()

	return n.mustDo(replica.Action{Kind: replica.Probe, Node: "n2"}).Source
}

func TestStandbyReadsTheIdentityThatAPrimaryShows(t *testing.T) {
	n := newNode(t)
	primary := n.listenAsPrimary()
	for _, origin := range []replica.Origin{{}, {Overrides: 2, IsAsynchronous: true}, {Overrides: 1, Adoption: "abcde"}} {
		n.must(n.writeSettings(replica.Settings{Term: 9, Origin: origin}))
		primary.answer("SHOW cssc.primary", n.enforced["cssc.primary"])
		got := n.mustDo(replica.Action{Kind: replica.Peek, Node: "n2"}).Source
		n.expect("the source", got, replica.Source{Term: 9, Origin: origin, Position: at(2, 6, 0x10)})
	}
}

func TestOnlyThePrimaryOfThisDatabaseIsASource(t *testing.T) {
	forEach(t, map[string][2]string{
		"not been promoted": {"SHOW cssc.primary", ""}, "another database": {"IDENTIFY_SYSTEM", "8|2|0/600010"},
		"unexpected result": {"IDENTIFY_SYSTEM", "7|2"}, "58P01": {"TIMELINE_HISTORY 2", "error 58P01"}, "28P01": {login, "error 28P01"},
		"53400": {"READ_REPLICATION_SLOT cssc_n1", "error 53400"},
	}, func(n *testNode, c [2]string) {
		n.listenAsPrimary().answer(c[0], c[1])
		_, err := n.do(replica.Action{Kind: replica.Probe, Node: "n2"})
		n.expectError(err, n.caseName())
	})
}

func TestProbeComparesBothHistoriesAndCreatesTheSlot(t *testing.T) {
	n := newNode(t)
	primary := n.listenAsPrimary()
	n.listenAsStandby("0/400000|0/400020|t", "2")
	n.write(historyName(2), foreignText)
	n.write(missedPath, strings.Repeat(segment(2, 4)+"\n", missesOfLostFile))
	n.expect("the source", n.source(), replica.Source{
		Term: 5, Position: at(2, 6, 0x10), Ends: map[uint32]replica.LSN{1: 0x300000}, History: secondHistory,
		Local: at(2, 4, 0), Received: 0x400020, LocalEnds: map[uint32]replica.LSN{1: 0x200000},
	})
	n.expectText(n.read(missedPath), "")
	n.expect("new slots", len(primary.received("CREATE_")), 0)
	primary.answer("READ_REPLICATION_SLOT cssc_n1", "")
	primary.answer("IDENTIFY_SYSTEM", "7|1|0/600010")
	n.source()
	n.expect("new slots", primary.received("CREATE_"), []string{"CREATE_REPLICATION_SLOT cssc_n1 PHYSICAL (RESERVE_WAL)"})
}

func TestStandbyWithoutAStreamRestoresWhatThePrimaryLacks(t *testing.T) {
	n := newNode(t)
	primary := n.listenAsPrimary()
	n.listenAsStandby("0/400000|0/400000|f", "2")
	n.expect("the log is lost at once", n.source().IsLogLost, false)
	n.expectText(n.read(restoreScriptPath), `\< '0000000000000005'`)
	n.write(missedPath, strings.Repeat(segment(2, 4)+"\n", missesOfLostFile))
	n.expect("the log is lost", n.source().IsLogLost, true)
	primary.answer(segmentsQuery, "error 55P03")
	n.expect("the log is lost without an answer", n.source().IsLogLost, false)
	n.expect("the limit", n.restore.limit, "0000000000000005")
}

func TestSwitchOfASegmentPutsNoStandbyAhead(t *testing.T) {
	type testCase struct {
		timeline, replayed, inserted string
		want                         replica.LSN
	}
	forEach(t, map[string]testCase{
		"a switch":         {"2", "0/700000", "0/700028", 0x700000},
		"really ahead":     {"2", "0/700000", "0/600020", 0x600020},
		"within a segment": {"2", "0/600020", "0/700028", 0x600010},
		"behind":           {"2", "0/600000", "0/700028", 0x600010},
		"another timeline": {"1", "0/700000", "0/700028", 0x600010},
	}, func(n *testNode, c testCase) {
		n.listenAsPrimary().answer("pg_current_wal_insert_lsn", c.inserted)
		n.listenAsStandby(c.replayed+"||t", c.timeline)
		n.expect("the position of the primary", n.source().Position.LSN, c.want)
	})
}

func TestMissingDirectoryOfATablespaceIsAnObstacle(t *testing.T) {
	n := newNode(t)
	n.listenAsPrimary().answer(tablespacesQuery, n.path("inner"), n.root+"/space")
	n.expectText(n.source().Obstacle, n.root+"/space of a tablespace is missing")
	n.touch(n.root + "/space/")
	n.expectText(n.source().Obstacle, "")
}

func TestOnlyAConfirmedMemberIsVouchedFor(t *testing.T) {
	n := newNode(t)
	n.listen("n1").answer("pg_last_wal_receive_lsn", "1/20")
	for isMember, want := range map[bool]replica.LSN{false: 0, true: 0x100000020} {
		n.cluster.isMember = isMember
		n.expect("the position", n.mustDo(replica.Action{Kind: replica.Vouch}).Position, want)
	}
}

func TestOnlyAStandbyOfThisDatabaseConfirmsTheLog(t *testing.T) {
	n := newNode(t)
	standby := n.listenAsPrimary()
	task := replica.Action{Kind: replica.Confirm, Node: "n2"}
	n.expect("the position", n.mustDo(task).Position, replica.LSN(0x600010))
	standby.answer("IDENTIFY_SYSTEM", "8|2|0/600010")
	result, err := n.do(task)
	n.expect("the result", []any{result.Position, errors.Is(err, errOtherDatabase)}, []any{replica.LSN(0), true})
}

func TestChangesOfTheSetReachTheAgentWithTheirTerm(t *testing.T) {
	n := newNode(t)
	n.mustDo(replica.Action{Kind: replica.Add, Term: 4, Nodes: []string{"n2"}})
	n.cluster.failure = errors.New("no quorum")
	_, err := n.do(replica.Action{Kind: replica.Remove, Term: 5, Nodes: []string{"n2", "n3"}})
	n.expectError(err, "no quorum")
	n.expect("the changes", n.cluster.changes, []string{"add [n2] in 4", "remove [n2 n3] in 5"})
}
