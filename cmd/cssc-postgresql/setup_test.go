package main

import (
	"errors"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc-postgresql/replica"
	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// newSetup returns a command on n1, without a connection to its agent.
func newSetup(master levels.NodeID, members ...levels.NodeID) *setup {
	command := &cobra.Command{}
	command.SetOut(io.Discard)
	replicas := lists.Map(members, func(node levels.NodeID) levels.ReplicaView {
		return levels.ReplicaView{Node: node, InSync: true}
	})
	status := &levels.Status{}
	status.Node = "n1"
	status.Master = master
	status.Role = levels.RoleVice
	status.Replication = []levels.ReplicationView{{Component: component, HasSet: len(members) > 0, Replicas: replicas}}
	if master == "n1" {
		status.Role = levels.RoleMaster
	}

	return &setup{command: command, status: status}
}

func TestJoinKeepsEveryOtherDatabase(t *testing.T) {
	type testCase struct {
		changes []change
		isMoved bool
	}
	forEach(t, map[string]testCase{
		"a standby":            {[]change{asStandby, asStartedByHand}, false},
		"a former primary":     {nil, false},
		"a twin of an image":   {[]change{asStartedByHand}, true},
		"another database":     {[]change{asStandby, asOtherDatabase}, true},
		"a damaged pg_control": {[]change{withControl("WARNING: bad CRC")}, true},
	}, func(n *testNode, c testCase) {
		n.apply(c.changes...)
		n.write("base/5/16400", "commit")
		n.save(record{Copy: "id"})
		n.must(n.keepForeignData(n.t.Context()))
		n.expect("is moved", !n.has("base"), c.isMoved)
		n.expect("forgets the record", n.record().Copy == "", c.isMoved)
		if c.isMoved {
			n.expectKept("this node had a database of its own before its join")
			n.expect("the data that a copy deletes", len(n.record().Obsolete), 0)
		}
	})
}

func TestJoinMovesNoRunningDatabaseAndReportsNoEmptyOne(t *testing.T) {
	n := newNode(t)
	asOtherDatabase(n)
	end := n.runPostmaster()
	n.expectError(n.keepForeignData(t.Context()), "still uses")
	end()
	n.must(n.keepForeignData(t.Context()))
	n.expectText(n.list(".."), keptMark)
	n.expect("the listed directories", len(loadKept()), 0)
}

func TestInitTakesOnlyAPrimaryThatCanReplicate(t *testing.T) {
	forEach(t, map[string]change{
		"holds a standby": asStandby, "no usable data": withControl("WARNING: bad CRC"),
		"is minimal":          withControl("wal_level setting: minimal"),
		"with other settings": func(n *testNode) { n.must(saveConfig(n.config, "old")) },
	}, func(n *testNode, c change) {
		n.set("port", "5433")
		c(n)
		n.expectError(n.complete(n.t.Context(), defaultShared()), n.caseName())
	})
}

func TestRepeatedInitKeepsThePassword(t *testing.T) {
	n := newNode(t)
	n.set("port", "5432")
	want := n.config
	n.must(saveConfig(want, "old"))
	n.must(n.complete(t.Context(), defaultShared()))
	n.expect("the result", []any{n.config, n.password}, []any{want, "old"})
}

func TestCommandsRefuseTheWrongNode(t *testing.T) {
	n := newNode(t)
	n.expectError(newSetup("n2", "n2").adopt(t.Context(), &location{}, false), "takes the data of the master")
	n.expectError(newSetup("n1", "n1").orderCopy(t.Context()), "only the vice or a spare")
	n.expectError(newSetup("n2").join(t.Context(), &location{}, &token{}, standbyOptions{}), "runs no PostgreSQL")
	master := newSetup("n1", "n1")
	master.status.Qualified = true
	n.expectError(master.join(t.Context(), &location{}, &token{}, standbyOptions{}), "only on the vice or a spare")
	n.IsExcluded = true
	n.expectError(newSetup("n2", "n1", "n2").checkExclusion(n.installation), "")
	n.Mode = replica.Strict
	n.expectError(newSetup("n2", "n1", "n2").checkExclusion(n.installation), "is the only one")
	n.expectError(newSetup("n2", "n1", "n2", "n3").checkExclusion(n.installation), "")
	n.expectError(newSetup("n2", "n2").checkExclusion(n.installation), "")
}

func TestAdoptionTakesOnlyAStoppedPrimaryWithTables(t *testing.T) {
	forEach(t, map[string]change{
		"nothing to adopt": withServer, "holds a standby": asStandby, "no usable data": withControl("WARNING: bad CRC"),
		"empty database": withControl("Latest checkpoint's NextOID: 16383"),
	}, func(n *testNode, c change) {
		c(n)
		_, err := n.successor(n.t.Context(), &location{}, false)
		n.expectError(err, n.caseName())
	})
}

func TestAdoptionTakesTheIdentifierOfTheData(t *testing.T) {
	n := newNode(t)
	asOtherDatabase(n)
	next, err := n.successor(t.Context(), &location{}, false)
	n.must(err)
	n.expect("the identifiers", []string{n.SystemIdentifier, next.SystemIdentifier}, []string{"7", "8"})
}

func TestAdoptedDataGetAnIdentityAndASnapshotBranches(t *testing.T) {
	type testCase struct {
		changes            []change
		isSame, mustBranch bool
	}
	forEach(t, map[string]testCase{
		"a snapshot":            {nil, true, true},
		"an interrupted branch": {[]change{withText(recoverySignal, branchMark)}, true, true},
		"a backup":              {[]change{with(recoverySignal)}, true, false},
		"an upgrade":            {nil, false, false},
	}, func(n *testNode, c testCase) {
		n.apply(c.changes...)
		n.save(record{Origin: replica.Origin{Overrides: 2, IsAsynchronous: true}, IsIncomplete: true, IsStandby: true, Copy: "old"})
		n.must(n.recordAdoption(c.isSame))
		id := n.read(copyIDName)
		origin := replica.Origin{Overrides: 2, Adoption: strings.ToLower(id[:adoptionLength])}
		n.expect("the record", n.record(), record{Origin: origin, Copy: id, MayRecover: true, MustBranch: c.mustBranch})
	})
}

func TestChosenDataAreAdoptedBeforeTheSetExists(t *testing.T) {
	type testCase struct {
		before        record
		isAsked, want bool
	}
	forEach(t, map[string]testCase{
		"a primary": {record{}, true, true}, "a standby": {record{}, false, false}, "a backup": {record{MayRecover: true}, true, false},
		"a snapshot": {record{MayRecover: true, MustBranch: true}, true, true},
	}, func(n *testNode, c testCase) {
		n.save(c.before)
		n.cluster.failure = errors.New("no quorum")
		_, err := n.do(replica.Action{Kind: replica.Adopt, Term: 4, MustBranch: c.isAsked})
		n.expectError(err, "no quorum")
		n.expect("the record", []any{len(n.record().Origin.Adoption), n.record().MustBranch}, []any{adoptionLength, c.want})
		n.expect("the changes", n.cluster.changes, []string{"add [] in 4"})
	})
}

func TestNoNodeLeavesWithTheOnlyCopy(t *testing.T) {
	type testCase struct {
		setup   *setup
		failure string
	}
	forEach(t, map[string]testCase{
		"a master with a standby":      {newSetup("n1", "n1", "n2"), "a standby is in sync"},
		"the last member":              {newSetup("n2", "n1"), "the only copy"},
		"a member without a master":    {newSetup("", "n1", "n2"), "the only copy"},
		"a standby":                    {newSetup("n2", "n1", "n2"), ""},
		"an outsider without a master": {newSetup("", "n2"), ""},
		"a master outside the set":     {newSetup("n1", "n2"), ""},
	}, func(n *testNode, c testCase) {
		n.write("pg_hba.conf", n.withAccessRules("mine\n", nil))
		files := []string{configPath, componentPath, primaryProfilePath, dropInPath(spareUnit, "50-mounts.conf")}
		n.touch(files...)
		n.touch("pg_replslot/cssc_n2/state")
		n.expectError(c.setup.leave(n.t.Context(), n.installation), c.failure)
		stays := c.failure != ""
		for _, file := range files {
			n.expect(file, n.has(file), stays)
		}
		n.expect("keeps its rules", n.read("pg_hba.conf") != "mine\n", stays)
		n.expect("keeps its units", !strings.Contains(n.calls("systemctl"), "disable --now"), stays)
		n.expect("the slots", n.list("pg_replslot"), "cssc_n2")
	})
}

func TestStrictMasterLeavesAfterItsStandby(t *testing.T) {
	n := newNode(t)
	last := newSetup("n1", "n1", "n2")
	last.status.Replication[0].Replicas[1].IsSilent = true
	last.client = &dbusapi.Client{}
	n.expectError(last.leave(t.Context(), n.installation), dbusapi.ErrNoBus.Error()) // it has come to the deletion of the set
}

func TestNodeWithoutDataCanLeave(t *testing.T) {
	n := newNode(t)
	n.touch(configPath)
	n.program("postgres", "exit 2")
	n.expectError(newSetup("n2", "n2").leave(t.Context(), n.installation), "")
	n.expect("keeps its configuration", n.has(configPath), false)
}

func TestLastNodeDropsOnlyItsOwnSlotsAndCanRepeatTheLeave(t *testing.T) {
	n := newNode(t)
	n.touch("pg_replslot/cssc_n2/state", "pg_replslot/user/state")
	n.touch(configPath)
	last := newSetup("n1", "n1")
	last.client = &dbusapi.Client{} // it has no connection, so the set stays
	n.expectError(last.leave(t.Context(), n.installation), dbusapi.ErrNoBus.Error())
	n.expect("keeps its configuration", n.has(configPath), true)
	n.expect("the slots", n.list("pg_replslot"), "user")
}

func TestDataAreChangedOnlyAfterTheUnitsHaveStopped(t *testing.T) {
	n := newNode(t)
	n.expectError(whileStopped(t.Context(), func() error { return errors.New(n.calls("systemctl")) }), "stop "+mainUnit+" "+spareUnit)
	n.program("systemctl", "echo denied >&2; exit 1")
	n.expectError(whileStopped(t.Context(), func() error { return nil }), "denied")
}

func TestDataAreChangedOnlyUnderTheLockOfTheNode(t *testing.T) {
	n := newNode(t)
	synctest.Test(t, func(t *testing.T) {
		held, err := lockNode(t.Context())
		n.must(err)
		time.AfterFunc(1500*time.Millisecond, func() { _ = held.Close() }) // the agent has started the unit again
		wasLocked := false
		n.must(whileStopped(t.Context(), func() error {
			wasLocked = isNodeLocked()

			return nil
		}))
		n.expect("is locked during the change and after it", []bool{wasLocked, isNodeLocked()}, []bool{true, false})
	})
	n.expectLines("the steps", n.steps(), "stop "+bothUnits, "stop "+bothUnits)
	n.remove(runDirectory)
	n.touch(runDirectory + "/lock/")
	n.expectError(whileStopped(t.Context(), func() error { return nil }), "is a directory")
}
