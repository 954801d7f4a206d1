package main

import (
	"errors"
	"fmt"
	"log/slog"
	"testing"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm"
)

// halfRotated is the report of a key rotation during which n3 was off.
func halfRotated() serfcmm.KeyReport {
	return serfcmm.KeyReport{Nodes: []serfcmm.KeyHolder{
		{Node: "n2", Keys: []string{"new", "old"}},
		{Node: "n1", Keys: []string{"new", "old"}},
		{Node: "n3", Problem: "did not answer"},
		{Node: "n4", Keys: []string{"old"}, Problem: "has no room"},
	}}
}

// TestKeysAreListedByKey checks that each key lists the nodes that have it, the primary key first.
func TestKeysAreListedByKey(t *testing.T) {
	got := fmt.Sprintf("%+v", keyViews(halfRotated()))
	want := "[{Key:new Primary:true Nodes:[n1 n2] Missing:[n3 n4]} {Key:old Primary:true Nodes:[n1 n2 n4] Missing:[n3]}]"
	if got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

// TestPeerErrorsAreMapped checks that errors of the network become those of package levels.
func TestPeerErrorsAreMapped(t *testing.T) {
	node, err := serfcmm.New(serfcmm.Options{
		Self: "n1", Peers: []serfcmm.Peer{{Name: "n1", Address: "192.0.2.1"}, {Name: "n2", Address: "192.0.2.2"}},
		Insecure: true, Origin: serfcmm.OriginOf("one"), Log: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, row := range []struct {
		node levels.NodeID
		size int
		want error
	}{{"n9", 1, levels.ErrNoSuchNode}, {"n2", serfcmm.MaxRequest + 1, levels.ErrInvalid}, {"n2", 1, levels.ErrUnreachable}} {
		if _, err := (peers{Node: node}).Call(t.Context(), row.node, make([]byte, row.size)); !errors.Is(err, row.want) {
			t.Errorf("Ask(%s, %d bytes) = %v, want %v", row.node, row.size, err, row.want)
		}
	}
}
