package main

import (
	"errors"
	"testing"

	"github.com/cssc-ha/cssc/cmd/cssc-drbd/mirror"
	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/levels"
)

func TestTheDeviceIsReleasedOnlyAfterTheServices(t *testing.T) {
	for name, c := range map[string]struct {
		hasRole bool
		call    *dbusapi.Invocation
		master  levels.NodeID
		state   levels.NodeState
		want    bool
	}{
		"a master":              {true, nil, "n1", levels.StateUp, false},
		"its promotion":         {true, callOf(levels.Promote), "n1", levels.StateUp, false},
		"its demotion":          {true, callOf(levels.Demote), "n1", levels.StateUp, true},
		"a restarted agent":     {true, nil, "", levels.StateUp, false},
		"a master without file": {false, nil, "n1", levels.StateUp, false},
		"a lost lease":          {false, nil, "", levels.StateUp, true},
		"a successor":           {false, nil, "n2", levels.StateUp, true},
		"a shutdown":            {false, callOf(levels.Demote), "n2", levels.StateShuttingDown, false},
		"its end":               {false, nil, "n2", levels.StateLeaving, false},
	} {
		n := newNode(t)
		if c.hasRole {
			n.setRole()
		}
		status := statusOf(c.master, "")
		status.State = c.state
		if got := n.supervisor().mustRelease(c.call, &status); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestOnlyACallOfThisTermAllowsAPromotion(t *testing.T) {
	t.Parallel()
	const before = 3
	for name, c := range map[string]struct {
		sequence           levels.Sequence
		term               levels.Term
		isFailover         bool
		calledTerm         uint64
		isOpen, isHandover bool
	}{
		"a handover":      {levels.Promote, testTerm, false, testTerm, true, true},
		"a failover":      {levels.Promote, testTerm, true, testTerm, true, false},
		"a boot":          {levels.Init, testTerm, false, testTerm, true, false},
		"an earlier term": {levels.Promote, testTerm - 1, false, before, false, false},
		"a demotion":      {levels.Demote, testTerm - 1, false, 0, true, false},
	} {
		s := supervisor{calledTerm: before}
		s.status.Store(new(statusOf("n1", "")))
		s.call.Store(&dbusapi.Invocation{Sequence: c.sequence, Failover: c.isFailover, Info: levels.Info{Term: c.term}})
		call, _ := s.openCall()
		if (call != nil) != c.isOpen || s.call.Load() != call || s.calledTerm != c.calledTerm || s.isHandover != c.isHandover {
			t.Errorf("%s: got the call %v, the term %d and a handover: %t", name, call, s.calledTerm, s.isHandover)
		}
	}
}

func TestACallStaysOpenUntilItsResultIsKnown(t *testing.T) {
	promote := callOf(levels.Promote)
	demote := callOf(levels.Demote)
	primary := mirror.Kernel{IsPrimary: true, Disk: mirror.UpToDate}
	releasing := mirror.Facts{Kernel: primary, MustRelease: true}
	n := newCluster(t, "n1", "n1 n2")
	for name, c := range map[string]struct {
		call, failedFor *dbusapi.Invocation
		facts           mirror.Facts
		isStalled       bool
		problem, want   string
	}{
		"a primary":                   {call: promote, facts: mirror.Facts{Kernel: primary}, want: "agent Done"},
		"one without a disk":          {call: promote, facts: mirror.Facts{Kernel: mirror.Kernel{IsPrimary: true}}},
		"one that is being released":  {call: promote, facts: mirror.Facts{Kernel: primary, IsReleasing: true}},
		"a release at work":           {call: demote, facts: releasing},
		"a secondary with a problem":  {call: demote, facts: mirror.Facts{MustRelease: true}, problem: "failed", want: "agent Done"},
		"a release left to systemd":   {call: demote, facts: mirror.Facts{Kernel: primary}, want: "agent Done"},
		"a disk that hangs":           {call: demote, facts: releasing, isStalled: true, want: "agent Failed"},
		"a failed release":            {call: demote, facts: releasing, failedFor: demote, want: "agent Failed"},
		"that of an earlier demotion": {call: demote, facts: releasing, failedFor: callOf(levels.Demote)},
	} {
		s := n.supervisor()
		s.resource = &resource{}
		s.call.Store(c.call)
		if c.failedFor != nil {
			s.releasedFor = c.failedFor
			s.releaseFailure = "busy"
		}
		if c.isStalled {
			s.machine.Next(mirror.StallLimit, mirror.Facts{IsDiskBusy: true})
		}
		isDone := s.answer(t.Context(), c.call, &c.facts, c.problem)
		if got := n.changes(); got != c.want || isDone != (got != "") || isDone != (s.call.Load() == nil) {
			t.Errorf("%s: got %q and done: %t, want %q", name, got, isDone, c.want)
		}
	}
}

func TestOneReleaseRunsAtATime(t *testing.T) {
	n := newNode(t)
	s := n.supervisor()
	s.resource = n.setUp(primaryInSync)
	running := make(chan error, 1)
	s.release = running
	call := callOf(levels.Demote)
	s.beginRelease(t.Context(), call)
	if !s.followRelease(t.Context()) || s.release != running {
		t.Fatal("the release in progress is forgotten")
	}
	running <- errors.New("busy")
	s.followRelease(t.Context())
	s.beginRelease(t.Context(), call)
	n.must(<-s.release)
	n.wantChanges("drbdsetup secondary N")
	if s.releasedFor != call || s.releaseFailure != "" {
		t.Errorf("the second release is for %v, with the failure %q", s.releasedFor, s.releaseFailure)
	}
}
