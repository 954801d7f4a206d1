package main

import (
	"bytes"
	"os"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/integration/privatebus"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

func voteWith(clusterState string) *election.State {
	vote := &election.State{Voter: 9, Cluster: 5, Term: 3}
	vote.Record = election.Record{RecordNumber: election.RecordNumber{Term: 3, Version: 1}, Voters: []election.Voter{{ID: 9, Node: "n1", Votes: 1}}}
	vote.Value = election.Value{Stamp: election.Stamp{Term: 3, Serial: 1}, Data: clusterState}

	return vote
}

func TestDowngradeReadsTheClusterState(t *testing.T) {
	dir := t.TempDir()
	vote := voteWith(`{"pause":{"id":1},"in_sync":{"db":{}},"checkpoints":{"counter":{}}}`)
	if err := store.New(store.Options{StateDir: dir + "/var"}).SaveVote(vote); err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	code := run(t.Context(), []string{"--state-dir", dir + "/var", "--run-dir", dir + "/run", "downgrade"}, &out, &out)
	for _, want := range []string{"is paused", "db has an in-sync set", "counter has a checkpoint"} {
		if code != 1 || !strings.Contains(out.String(), want) {
			t.Errorf("status %d, want 1 and %q: %s", code, want, &out)
		}
	}
}

// TestDowngrade converts the vote of a stopped agent at once, and that of a running agent at its exit.
func TestDowngrade(t *testing.T) {
	bus, dir := privatebus.Start(t, privatebus.Open).Address(), t.TempDir()
	vote := voteWith("{}")
	requireFormat := func(format string) {
		t.Helper()
		if text, err := os.ReadFile(dir + "/var/vote.json"); err != nil || !strings.Contains(string(text), `"format":`+format) {
			t.Fatalf("vote.json is %s (%v), want format %s", text, err, format)
		}
	}
	for _, isRunning := range []bool{false, true} {
		if err := store.New(store.Options{StateDir: dir + "/var"}).SaveVote(vote); err != nil {
			t.Fatal(err)
		}
		var agent *process
		if isRunning {
			agent = begin(t, bus, dir)
			status(t, bus, agent)
		}
		var out bytes.Buffer
		if code := run(t.Context(), []string{"--state-dir", dir + "/var", "--run-dir", dir + "/run", "downgrade"}, &out, &out); code != 0 {
			t.Fatalf("status %d: %s", code, &out)
		}
		if isRunning {
			requireFormat("3")
			if code := agent.end(t); code != 0 {
				t.Fatalf("status %d: %s", code, agent.errors)
			}
		}
		requireFormat("2")
	}
}
