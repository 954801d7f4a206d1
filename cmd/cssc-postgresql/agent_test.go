package main

import (
	"reflect"
	"testing"

	"github.com/cssc-ha/cssc/cmd/cssc-postgresql/replica"
	"github.com/cssc-ha/cssc/levels"
)

func TestViewShowsTheSetAndTheRunningOperation(t *testing.T) {
	t.Parallel()
	status := newSetup("n1", "n1", "n2").status
	status.Term = 4
	status.Vice = "n2"
	status.MasterReady = true
	status.DataChosen = true
	status.Replication[0].AcceptedLosses = 2
	status.Replication[0].Voter = "v"
	status.Nodes = []levels.NodeView{{Node: "n1", Eligible: true, Self: true}, {Node: "n2", Eligible: true}, {Node: "witness"}}
	status.Operations = []levels.OperationView{{To: "n3"}, {Kind: levels.OperationShutdown, Result: levels.ResultRunning}}
	status.Operations[0].Result = levels.ResultFailed
	want := replica.View{
		Self: "n1", Master: "n1", Term: 4, IsMaster: true, IsReady: true, Peers: []string{"n2"}, Members: []string{"n1", "n2"},
		Overrides: 2, IsDataChosen: true, Voter: "v", Successor: "n2", IsShutdown: true,
	}
	if got := viewOf(status); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
	status.Master = "n2"
	status.Role = levels.RoleVice
	if got := viewOf(status); got.IsMaster || got.IsReady {
		t.Errorf("got %+v on the vice", got)
	}
}
