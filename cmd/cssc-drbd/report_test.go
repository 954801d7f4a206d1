package main

import (
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/cmd/cssc-drbd/mirror"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/replicated"
	"github.com/cssc-ha/cssc/levels"
)

// reporter returns a supervisor that has seen the facts for as long as a promotion may take.
func reporter(facts *mirror.Facts, found findings) *supervisor {
	s := &supervisor{name: "data", config: config{Name: "data", Peer: "n2"}, resource: &resource{device: "vdb"}}
	s.log = slog.New(slog.DiscardHandler)
	s.reported = make(chan struct{}, 1)
	s.found.Store(&found)
	s.report.Store(&replicated.Report{})
	s.machine.Next(0, *facts)
	s.machine.Next(mirror.PromoteLimit, *facts)

	return s
}

func TestANodeSaysWhyItCannotServe(t *testing.T) {
	t.Parallel()
	type facts = mirror.Facts
	master := func(set mirror.Set) mirror.View { return mirror.View{Term: testTerm, IsMasterReady: true, Set: set} }
	member := master(mirror.Set{HasSelf: true})
	sound := mirror.Kernel{Disk: mirror.UpToDate}
	consistent := mirror.Kernel{Disk: mirror.Consistent}
	for name, c := range map[string]struct {
		facts            facts
		unreadable, want string
	}{
		"a standby":             {facts{Kernel: sound}, "", ""},
		"not yet attached":      {facts{}, "", ""},
		"rejected files":        {facts{Kernel: sound}, "rejected", "rejected"},
		"the same on a primary": {facts{Disk: mirror.UpToDate, IsPrimary: true}, "rejected", ""},
		"a failed disk":         {facts{IsMarked: true}, "", "vdb has failed; see"},
		"that of a master":      {facts{IsPrimary: true, View: member}, "", "vdb has failed; see"},
		"an abandoned disk":     {facts{IsPrimary: true}, "", ""},
		"a disk that is back":   {facts{Kernel: sound, IsMarked: true}, "", "is not yet in sync with n2"},
		"no set":                {facts{Kernel: sound, View: master(mirror.Set{})}, "", advice.NoSetForPrimary},
		"no set, half a copy":   {facts{Disk: mirror.Inconsistent, View: master(mirror.Set{})}, "", "not in the in-sync"},
		"no member":             {facts{Kernel: sound, View: master(mirror.Set{HasPeer: true})}, "", "not in the in-sync set"},
		"a lost cache":          {facts{Kernel: consistent, View: member, IsUnflushed: true}, "", "may lack the last writes"},
		"half a copy":           {facts{Disk: mirror.Inconsistent, View: member}, "", "cssc-drbd salvage data"},
		"another primary":       {facts{Disk: mirror.UpToDate, IsPeerPrimary: true, View: member}, "", "has not released"},
		"an outdated copy":      {facts{Disk: mirror.Outdated, View: member}, "", "the copy on vdb is incomplete"},
		"no known reason":       {facts{Kernel: consistent, View: member}, "", "it takes too long"},
	} {
		got := reporter(&c.facts, findings{unreadable: c.unreadable}).problem(&c.facts)
		if !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestANodeSaysWhyNoSwitchoverShouldGoThere(t *testing.T) {
	t.Parallel()
	connected := mirror.Kernel{Link: mirror.LinkUp, Disk: mirror.Inconsistent}
	half := mirror.Kernel{Disk: mirror.Inconsistent}
	dead := levels.NodeView{Node: "n2", Eligible: true}
	alive := levels.NodeView{Node: "n2", Eligible: true, Alive: true}
	for name, c := range map[string]struct {
		facts  mirror.Facts
		found  findings
		peer   levels.NodeView
		master levels.NodeID
		want   string
	}{
		"a disk that hangs": {facts: mirror.Facts{IsDiskBusy: true}, peer: alive, want: "does not answer"},
		"a kept copy": {
			facts: mirror.Facts{View: mirror.View{Set: mirror.Set{HasPeer: true}}, IsUnshared: true}, peer: alive, want: "data.unshared",
		},
		"rejected files":           {found: findings{unreadable: "rejected"}, peer: alive, want: "rejected"},
		"an unsafe setting":        {found: findings{unsafe: "unsafe"}, peer: alive, want: "unsafe"},
		"a lost address":           {found: findings{stale: "stale"}, peer: alive, want: "stale"},
		"a link that works anyway": {facts: mirror.Facts{Kernel: connected}, found: findings{stale: "stale"}},
		"an unknown peer":          {want: "n2 is not an eligible node"},
		"half a copy alone":        {facts: mirror.Facts{Kernel: half}, peer: dead, want: "salvage"},
		"one whose peer is alive":  {facts: mirror.Facts{Kernel: half}, peer: alive},
		"one that nobody needs":    {facts: mirror.Facts{Kernel: half}, peer: dead, master: "n3"},
		"a whole copy alone":       {facts: mirror.Facts{Kernel: mirror.Kernel{Disk: mirror.UpToDate}}, peer: dead},
	} {
		status := statusOf(c.master, "")
		status.Nodes[1] = c.peer
		got := reporter(&c.facts, c.found).obstacle(&status, state{Kernel: c.facts.Kernel})
		if !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestThePeerLearnsTheStateOfThisCopy(t *testing.T) {
	t.Parallel()
	own := func(state string) levels.ReplicaReport {
		return levels.ReplicaReport{Node: "n1", LagBytes: levels.LagUnknown, State: state}
	}
	type rows = []levels.ReplicaReport
	primary := mirror.Kernel{IsPrimary: true, Disk: mirror.UpToDate}
	lagging := levels.ReplicaReport{Node: "n2", LagBytes: lagStep}
	kept := lagging
	kept.Obstacle = keptCopy("n1 was restored from an older backup", "n1", diskName("data").keepPeerPath())
	for name, c := range map[string]struct {
		facts mirror.Facts
		want  rows
	}{
		"a standby":     {mirror.Facts{Link: mirror.LinkUp, Disk: mirror.UpToDate}, rows{own("secondary")}},
		"a primary":     {mirror.Facts{Kernel: primary}, rows{own("primary, disconnected"), lagging}},
		"a kept peer":   {mirror.Facts{Kernel: primary, IsPeerKept: true}, rows{own("primary, disconnected"), kept}},
		"a failed disk": {mirror.Facts{IsPrimary: true, IsMarked: true}, rows{own("primary, no disk, incomplete")}},
	} {
		s := reporter(&c.facts, findings{})
		s.publish(t.Context(), new(statusOf("n1", "")), state{Kernel: c.facts.Kernel, outOfSync: 1}, c.facts.IsDamaged(), "")
		if got := s.report.Load().Replicas; !slices.Equal(got, c.want) {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

func TestANewStateOrProblemIsSentAtOnce(t *testing.T) {
	t.Parallel()
	s := reporter(&mirror.Facts{}, findings{})
	for i, step := range []struct {
		state, problem string
		want           int
	}{{"secondary", "", 1}, {"secondary", "", 0}, {"primary", "", 1}, {"primary", "failed", 1}, {"primary", "", 1}} {
		s.reported = make(chan struct{}, 1)
		s.setReport(t.Context(), step.problem, levels.ReplicaReport{State: step.state})
		if len(s.reported) != step.want {
			t.Errorf("step %d: got %d signals", i, len(s.reported))
		}
	}
}
