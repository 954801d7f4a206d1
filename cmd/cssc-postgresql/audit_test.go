package main

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

const goodStart = `echo 'XX000 FATAL:  ` + missingLog + `' >&2; exit 1`

// runAudited starts a server with the databases a and b, which would start again.
func (n *testNode) runAudited() *fakeSQL {
	n.runPostmaster()
	n.program("postgres", settingScript+goodStart)
	local := n.listen("n1")
	local.answer(adminDatabase+": "+databasesQuery, "a", "b")

	return local
}

func TestAuditSumsUpTheDatabases(t *testing.T) {
	n := newNode(t)
	local := n.runAudited()
	const refusal = "the database a admits no session: refused."
	for _, step := range []struct {
		a, b []string
		want audit
	}{
		{nil, nil, audit{}},
		{[]string{"x", "y"}, []string{"y", "z"}, audit{defects: []string{"x", "y", "z"}}},
		{[]string{"", "x"}, nil, audit{unlogged: "a", defects: []string{"x"}}},
		{[]string{"error 53300"}, []string{""}, audit{unlogged: "a", defects: []string{"x"}}}, // the last result stays
		{[]string{"error 58P01"}, []string{""}, audit{obstacle: refusal, unlogged: "b"}},
		{nil, nil, audit{}},
		{[]string{"error 22023"}, nil, audit{obstacle: refusal}},
	} {
		local.answer("a: "+findingsQuery, step.a...)
		local.answer("b: "+findingsQuery, step.b...)
		step.want.hasRun = true
		n.expect(fmt.Sprint(step.a, step.b), fmt.Sprint(n.auditor.audit(t.Context())), fmt.Sprint(step.want))
	}
}

func TestAuditsTakeTheDatabasesInTurn(t *testing.T) {
	n := newNode(t)
	local := n.listen("n1")
	all := strings.Fields("a b c d e f g h i j k l")
	local.answer(databasesQuery, all...)
	for _, want := range []int{databasesPerAudit, len(all)} {
		n.expect("the names", n.auditor.visitDatabases(t.Context()), all)
		n.expect("the audited databases", len(n.auditor.databases), want)
	}
	n.expect("the questions", len(local.received(findingsQuery)), 2*databasesPerAudit)
}

func TestAuditKeepsItsLastVerdictWhileInDoubt(t *testing.T) {
	n := newNode(t)
	logged := n.keepLog()
	n.expect("without a server", n.auditor.audit(t.Context()), audit{})
	n.runAudited()
	last := audit{obstacle: "old", unlogged: "a", defects: []string{"x"}, hasRun: true}
	n.auditor.result.Store(&last)
	const noStart = "the server would not start: error in the server's configuration: syntax error"
	for _, step := range [][2]string{{"", "old"}, {brokenScript, noStart}, {"", noStart}, {settingScript + goodStart, ""}, {"", "old"}} {
		n.program("postgres", step[0])
		found := n.auditor.audit(t.Context())
		n.expect("the obstacle", found.obstacle, step[1])
		if found.obstacle = last.obstacle; step[0] == "" {
			n.expect("the rest", found, last)
		}
	}
	n.expect("the warnings", len(logged()), 3)
}

func TestReplacedProgramIsOutdatedOnlyIfTheNewOneWouldStart(t *testing.T) {
	n := newNode(t)
	program := n.copyShell("old")
	pid := n.spawnProgram(program, "postgres", "echo").pid
	n.writeLockFile(pid, "ready")
	n.remove(program)
	n.program("postgres", settingScript+goodStart)
	n.expect("the audit", n.auditor.audit(t.Context()), audit{obstacle: outdatedText, outdated: pid, hasRun: true})
	n.program("postgres", brokenScript)
	found := n.auditor.audit(t.Context())
	n.expectText(found.obstacle, "would not start")
	n.expect("the outdated process", found.outdated, 0)
}

func TestAuditsFollowChangesAndObstaclesSooner(t *testing.T) {
	n := newNode(t)
	logged := n.keepLog()
	n.runPostmaster()
	n.program("postgres", settingScript+goodStart)
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		a := newAuditor(n.installation)
		go a.run(ctx)
		expectAfter := func(delay time.Duration) {
			t.Helper()
			last := a.result.Load()
			pass(delay - 1)
			isEarly := a.result.Load() != last
			pass(1)
			n.expect(fmt.Sprint("an audit before and after ", delay), []bool{isEarly, a.result.Load() != last}, []bool{false, true})
		}
		expectAfter(auditInterval)
		expectAfter(auditInterval)
		n.program("postgres", brokenScript)
		a.repeat()
		pass(time.Second)
		a.repeat()
		expectAfter(auditDelay - time.Second)
		expectAfter(failedAuditInterval)
		n.program("postgres", settingScript+goodStart)
		a.repeat()
		expectAfter(auditDelay)
	})
	n.expect("the warnings", len(logged()), 1)
}

// pass lets the time of a bubble go by, and its goroutines do what is due.
func pass(duration time.Duration) {
	<-time.After(duration)
	synctest.Wait()
}
