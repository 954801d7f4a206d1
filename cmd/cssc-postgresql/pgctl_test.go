package main

import (
	"context"
	"slices"
	"strconv"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func TestServerOfPgCtlJoinsTheUnitAndStopsWhenPgCtlHasEnded(t *testing.T) {
	n := newNode(t)
	pgCtl := n.spawnProgram(n.copyShell("pg_ctl"), "pg_ctl start", "echo")
	other := n.spawn("pg_ctl restart", "echo")
	found := restarters()
	n.expect("count as restarts", []bool{slices.Contains(found, pgCtl.pid), slices.Contains(found, other.pid)}, []bool{false, false})
	n.setUnit()
	synctest.Test(t, func(t *testing.T) {
		abandon := make(chan struct{})
		begin := time.Now()
		time.AfterFunc(3*sweepInterval, func() { close(abandon) })
		n.awaitRestart(t.Context(), []int{other.pid}, abandon)
		n.expect("the wait without pg_ctl", time.Since(begin), time.Duration(0))
		n.awaitRestart(t.Context(), []int{pgCtl.pid}, abandon)
		n.expect("the wait for its server", time.Since(begin), 3*sweepInterval)
	})
	end := n.runPostmaster()
	synctest.Test(t, func(t *testing.T) {
		abandon := make(chan struct{})
		time.AfterFunc(3*sweepInterval, func() { close(abandon) })
		n.awaitRestart(t.Context(), []int{pgCtl.pid}, abandon)
	})
	n.expect("the process that has joined the unit", n.read(n.cgroup+"/cgroup.procs"), strconv.Itoa(n.process.Pid))
	n.expect("the signal while pg_ctl runs", end(), syscall.Signal(-1))
	end = n.runPostmaster()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	n.awaitRestart(ctx, nil, ctx.Done())
	n.expect("the signal after its end", []any{end(), ctx.Err()}, []any{syscall.SIGINT, nil})
}

func TestStopOfTheUnitEndsOnlyIfItFails(t *testing.T) {
	forEach(t, map[string]time.Duration{"": time.Minute, "exit 1": 0}, func(n *testNode, want time.Duration) {
		n.program("systemctl", map[bool]string{true: "exit 1"}[want == 0])
		synctest.Test(n.t, func(t *testing.T) {
			begin := time.Now()
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			err := n.stopUnit(ctx)
			n.expect("the failure and the time", []any{err != nil, time.Since(begin)}, []any{want == 0, want})
		})
		n.expectLines("the steps", n.steps(), "stop --no-block cgroup")
	})
}
