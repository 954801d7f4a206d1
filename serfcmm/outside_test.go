package serfcmm

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"path/filepath"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/keyring"
	"github.com/cssc-ha/cssc/serfcmm/wire"
)

// Goal: a machine outside the node table gets a response if it has a key, and only the notice without one.
// Method: one node on the loopback interface, three senders.
func TestAMachineOutsideAsksWithAKey(t *testing.T) {
	t.Parallel()
	free, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	address := free.Addr().String()
	_ = free.Close()
	ring, file := keyring.Ring{keyring.NewKey()}, filepath.Join(t.TempDir(), "keyring")
	if err := ring.Save(file); err != nil {
		t.Fatal(err)
	}
	node, err := New(Options{
		Self: "n1", Origin: wire.Origin{1}, KeyringFile: file, Log: slog.New(slog.DiscardHandler),
		Peers: []Peer{{Name: "n1", Address: address}, {Name: "n2", Address: "127.0.0.2:7946"}},
	})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	done := make(chan error, 1)
	go func() { done <- node.Run(ctx) }()
	go func() {
		for {
			select {
			case request := <-node.Requests():
				if request.From != "n9" || !request.Outside {
					t.Errorf("question of %q, outside %v", request.From, request.Outside)
				}
				_ = request.Respond(append([]byte("re: "), request.Data...))
			case <-ctx.Done():
				return
			}
		}
	}()
	if err := node.Join(ctx); err != nil { // returns when the node listens
		t.Fatal(err)
	}
	answer, err := AskAt(ctx, address, ring, "n9", []byte("file?"))
	if err != nil || string(answer) != "re: file?" {
		t.Fatalf("AskAt = %q, %v", answer, err)
	}
	for _, notice := range []string{"", "record 7"} {
		if notice != "" {
			node.PublishNotice([]byte(notice))
		}
		for _, other := range []keyring.Ring{{keyring.NewKey()}, nil} {
			if answer, err := AskAt(ctx, address, other, "n9", []byte("file?")); !errors.Is(err, ErrNoAnswer) || string(answer) != notice {
				t.Errorf("with other keys AskAt = %q, %v, want %q and ErrNoAnswer", answer, err, notice)
			}
		}
	}
	if _, err := AskAt(ctx, address, ring, levels.NodeID(""), nil); !errors.Is(err, ErrTooLarge) {
		t.Errorf("without a name: %v", err)
	}
	cancel()
	if err := <-done; err != nil {
		t.Error(err)
	}
}
