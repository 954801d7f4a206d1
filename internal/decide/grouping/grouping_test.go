package grouping

import (
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/internal/decide/mastership"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

type request = machine.OperationRequested

const (
	up, down = levels.StateUp, levels.StateDown
	shutdown = levels.OperationShutdown
	noboot   = levels.ModeNoboot
)

func TestNext(t *testing.T) {
	t.Parallel()
	reboot, forced := request{Kind: shutdown, Mode: levels.ModeReboot}, request{Kind: shutdown, Mode: noboot, Force: true}
	removal := request{Kind: shutdown, Mode: noboot, KeepVoting: true, By: levels.ByClusterState}
	announced := request{Kind: shutdown, Mode: levels.ModeReboot, By: ByLogind}
	lingering := request{Kind: shutdown, Mode: noboot, KeepVoting: true}
	idle, stopping := Instance{State: up}, Instance{State: levels.StateShuttingDown, Operation: request{Kind: shutdown}}
	starting := Instance{State: levels.StateJoining, IsLocked: true, Operation: request{Kind: levels.OperationStart}}
	lock := request{Kind: levels.OperationDisqualify, Force: true, By: levels.ByClusterState}
	ofAll := request{Kind: levels.OperationClusterShutdown, Mode: noboot}
	for name, test := range map[string]struct {
		machine  Machine
		instance Instance
		want     request
	}{
		"in line":             {Machine{}, idle, request{}},
		"lock":                {Machine{IsLocked: true}, idle, lock},
		"lock before init":    {Machine{IsLocked: true}, Instance{State: levels.StateJoining}, request{}},
		"lock while busy":     {Machine{IsLocked: true}, Instance{State: up, Operation: request{Kind: levels.OperationSwitchover}}, request{}},
		"unlock in a start":   {Machine{}, starting, request{Kind: levels.OperationQualify, By: ByMachine}},
		"start":               {Machine{}, Instance{State: down}, request{Kind: levels.OperationStart, By: ByMachine}},
		"down early":          {Machine{AllStop: true}, Instance{State: down}, request{}},
		"reboot":              {Machine{Shutdown: reboot}, idle, request{Kind: shutdown, Mode: noboot}},
		"reboot by logind":    {Machine{Shutdown: announced}, idle, announced},
		"stopping":            {Machine{Shutdown: reboot}, stopping, request{}},
		"forced later":        {Machine{Shutdown: forced}, stopping, forced},
		"all, with a vote":    {Machine{Shutdown: lingering, IsOfAll: true}, idle, ofAll},
		"all, without a vote": {Machine{Shutdown: reboot, IsOfAll: true}, idle, ofAll},
		"all, refused":        {Machine{Shutdown: lingering, IsOfAll: true}, Instance{State: up, WasRefused: true}, lingering},
		"all, long ago":       {Machine{Shutdown: lingering}, idle, lingering},
		"removal":             {Machine{HasDropped: true}, idle, removal},
		"removal, forced":     {Machine{HasDropped: true, Shutdown: forced}, stopping, forced},
		"removed":             {Machine{HasDropped: true}, Instance{State: down}, request{}},
	} {
		got := Next(test.machine, test.instance)
		if got.Reason = ""; got != test.want {
			t.Errorf("%s: got %+v, want %+v", name, got, test.want)
		}
	}
}

func TestHasFollowed(t *testing.T) {
	t.Parallel()
	locked, stopping := Machine{IsLocked: true}, Machine{Shutdown: request{Kind: shutdown}}
	for _, test := range []struct {
		machine  Machine
		instance Instance
		want     bool
	}{
		{locked, Instance{State: up}, false},
		{locked, Instance{State: up, IsLocked: true}, true},
		{locked, Instance{State: up, IsLocked: true, Serves: true}, false},
		{locked, Instance{State: up, WasRefused: true, Serves: true}, false},
		{locked, Instance{State: levels.StateJoining}, true},
		{Machine{}, Instance{State: up, IsLocked: true}, false},
		{Machine{}, Instance{State: up, IsLocked: true, WasRefused: true}, true},
		{stopping, Instance{State: down}, false},
		{stopping, Instance{State: down, HasEnded: true}, true},
	} {
		if got := HasFollowed(test.machine, test.instance); got != test.want {
			t.Errorf("got %t for %+v", got, test)
		}
	}
}

func TestHold(t *testing.T) {
	t.Parallel()
	const waits = mastership.Stand | mastership.Promote
	for _, test := range []struct {
		machine  Machine
		instance Instance
		want     mastership.Steps
	}{
		{Machine{}, Instance{State: up}, 0},
		{Machine{IsLocked: true}, Instance{State: up}, waits},
		{Machine{IsLocked: true}, Instance{State: up, IsLocked: true}, 0},
		{Machine{IsLocked: true}, Instance{State: levels.StateInitializing}, waits | mastership.Serve},
		{Machine{Shutdown: request{Kind: shutdown}}, Instance{State: up}, waits},
		{Machine{Shutdown: request{Kind: shutdown}, IsOfAll: true}, Instance{State: up}, 0},
		{Machine{HasDropped: true}, Instance{State: up}, waits},
		{Machine{MayBeReplaced: true}, Instance{State: up}, waits},
		{Machine{IsOutcast: true}, Instance{State: up}, waits},
		{Machine{IsOutcast: true, IsReplaced: true}, Instance{State: up}, waits | mastership.Serve},
	} {
		got := Hold(test.machine, test.instance)
		keepsRole := got.Keeps == mastership.KeepsMasterOrVice
		if got.Blocks != test.want || keepsRole != (test.want == waits) || (got.Problem.Text != "") != test.machine.IsOutcast {
			t.Errorf("got %+v for %+v", got, test)
		}
	}
}

func TestProblem(t *testing.T) {
	t.Parallel()
	warning, failure := levels.NewProblem(levels.ProblemDiskSlow, "slow"), levels.NewProblem(levels.ProblemServiceDown, "down")
	for _, test := range []struct {
		own, shown []levels.Problem
		want       levels.ProblemKind
	}{
		{nil, nil, ""},
		{[]levels.Problem{warning}, nil, levels.ProblemGroupDegraded},
		{[]levels.Problem{warning}, []levels.Problem{warning}, ""},
		{[]levels.Problem{warning, failure}, []levels.Problem{failure}, levels.ProblemGroupFailed},
	} {
		if got := Problem(&levels.GroupView{Name: "db", Diagnosis: test.own}, test.shown); got.Kind != test.want {
			t.Errorf("got %+v for %+v", got, test)
		}
	}
}

func TestNeeds(t *testing.T) {
	t.Parallel()
	for want, change := range map[string]func(*levels.Status){
		"":                      func(*levels.Status) {},
		"no ready master":       func(s *levels.Status) { s.MasterReady = false },
		"n2 is not up":          func(s *levels.Status) { s.Nodes[1].VotePending = true },
		"n2 is not in sync":     func(s *levels.Status) { s.Nodes[1].OutOfSync = []string{"db"} },
		"no node can take over": func(s *levels.Status) { s.Nodes[1].Qualified = false },
	} {
		status, nodes := &levels.Status{}, []levels.NodeID{"n1", "n2"}
		status.Master, status.Vice, status.MasterReady = "n1", "n2", true
		for _, node := range nodes {
			status.Nodes = append(status.Nodes, levels.NodeView{Node: node, Alive: true, Eligible: true, Qualified: true, InStep: true, State: up})
		}
		change(status)
		if got := Needs(status, "n1", nodes); !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
