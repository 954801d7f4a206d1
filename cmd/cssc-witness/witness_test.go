package main

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/internal/witness"
	"github.com/cssc-ha/cssc/internal/witness/link"
	"github.com/cssc-ha/cssc/serfcmm/keyring"
)

// command runs a command line, and fails unless it has the status and prints the text.
func command(t *testing.T, status int, text string, args ...string) {
	t.Helper()
	var out strings.Builder
	if got := run(t.Context(), args, strings.NewReader(""), &out, &out); got != status || !strings.Contains(out.String(), text) {
		t.Errorf("%q: got %d and %q, want %d and %q", args, got, out.String(), status, text)
	}
}

// background runs a function until stop is called, or the test ends.
func background(t *testing.T, do func(context.Context)) (stop func()) {
	t.Helper()
	var running sync.WaitGroup
	ctx, cancel := context.WithCancel(t.Context())
	running.Go(func() { do(ctx) })
	stop = func() {
		cancel()
		running.Wait()
	}
	t.Cleanup(stop)

	return stop
}

func startServer(t *testing.T, dir string) (address string, stop func()) {
	t.Helper()
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	w := &server{dir: stateDir(dir), log: slog.New(slog.DiscardHandler), clusters: map[string]*cluster{}}

	return listener.Addr().String(), background(t, func(ctx context.Context) { w.run(ctx, listener) })
}

// node is the link of a node in a cluster named web.
type node struct {
	*link.Link

	t      *testing.T
	target witness.Target
}

func startNode(t *testing.T, id, address string, key keyring.Key) *node {
	t.Helper()

	return startGroup(t, id, "", address, key)
}

func startGroup(t *testing.T, id, group, address string, key keyring.Key) *node {
	t.Helper()
	n := &node{Link: link.New(filepath.Join(t.TempDir(), "memory"), slog.New(slog.DiscardHandler)), t: t}
	n.target = witness.Target{ID: id, Group: group, Hello: witness.Hello{Node: "n1", Witness: "w", Lease: 2 * time.Second}}
	n.SetKeyring(keyring.Ring{key})
	n.moveTo(address)
	background(t, func(ctx context.Context) { _ = n.Run(ctx) })

	return n
}

func (n *node) moveTo(address string) {
	n.target.Address = address
	n.Configure(n.target)
}

func (n *node) token() string {
	return witness.Token{Credential: n.Keys().Secrets[0].Credential(), ID: n.target.ID, Cluster: "web"}.Text()
}

func (n *node) await(what string, matches func(witness.Event) bool) witness.Event {
	n.t.Helper()
	for limit := time.After(time.Minute); ; {
		select {
		case event := <-n.Events():
			if matches(event) {
				return event
			}
		case <-limit:
			n.t.Fatalf("no event: %s", what)
		}
	}
}

func (n *node) awaitContact(want witness.Contact) {
	n.t.Helper()
	n.await("another state of the connection", func(event witness.Event) bool { return event.Contact == want })
}

// awaitVoter returns the status of a witness that has saved its identity.
func (n *node) awaitVoter() witness.Status {
	n.t.Helper()

	return *n.await("a status", func(e witness.Event) bool { return e.Frame.Status != nil && e.Frame.Status.Mark.Voter != 0 }).Frame.Status
}

func TestClustersOfTheSameNameAndKeyDoNotMeet(t *testing.T) {
	t.Parallel()
	dir, key := t.TempDir(), keyring.NewKey()
	address, _ := startServer(t, dir)
	one, other := startNode(t, witness.NewID(), address, key), startNode(t, witness.NewID(), address, key)
	one.awaitContact(witness.ContactUnknown)
	for _, n := range []*node{one, other} {
		command(t, 0, "cluster web ("+n.target.ID+") is added", "add", "--state", dir, "--token", n.token())
	}
	if one.awaitVoter().Mark.Voter == other.awaitVoter().Mark.Voter {
		t.Error("both clusters have the same voter")
	}
	startNode(t, one.target.ID, address, keyring.NewKey()).awaitContact(witness.ContactWrongKey)
	command(t, 0, other.target.ID, "list", "--state", dir)
	command(t, 1, "2 clusters are named web", "remove", "--state", dir, "web")
	command(t, 0, "is removed", "remove", one.target.ID, "--state", dir)
	one.awaitContact(witness.ContactUnknown)
	other.awaitVoter()
}

func TestWitnessThatHasMissedRotationsGetsTheNewKey(t *testing.T) {
	t.Parallel()
	dir, first := t.TempDir(), keyring.NewKey()
	address, stop := startServer(t, dir)
	n := startNode(t, witness.NewID(), address, first)
	command(t, 0, "is added", "add", "--state", dir, "--token", n.token())
	before := n.awaitVoter()
	stop()
	n.awaitContact(witness.ContactUnreachable)
	last := keyring.NewKey()
	n.SetKeyring(keyring.Ring{keyring.NewKey()})
	n.SetKeyring(keyring.Ring{last})
	address, _ = startServer(t, dir)
	n.moveTo(address)
	n.awaitVoter()
	startNode(t, n.target.ID, address, last).awaitContact(witness.ContactWrongKey)
	n.AllowRekey(true)
	if after := startNode(t, n.target.ID, address, last).awaitVoter(); after.Mark.Voter != before.Mark.Voter {
		t.Errorf("the voter was %+v, and is %+v", before, after)
	}
	startNode(t, n.target.ID, address, first).awaitContact(witness.ContactWrongKey)
}

func TestOnlyTheWrittenFileCountsAsTheVote(t *testing.T) {
	t.Parallel()
	dir, id := stateDir(t.TempDir()), witness.NewID()
	path := dir.path(id, voteFile)
	if err := errors.Join(os.Mkdir(dir.path(id), 0o700), dir.saveVote(id, "", &witness.Saved{Saves: 7, Data: []byte{0xff}})); err != nil {
		t.Fatal(err)
	}
	if saved, err := dir.loadVote(id, ""); err != nil || saved.Saves != 7 || saved.Data[0] != 0xff {
		t.Fatalf("got %+v, %v", saved, err)
	}
	backup, err := os.ReadFile(path)
	for later := backup; err == nil && bytes.Equal(later, backup); { // files of one clock tick have the same time of birth
		if err = dir.saveVote(id, "", &witness.Saved{Saves: 7, Data: []byte{0xff}}); err == nil {
			later, err = os.ReadFile(path)
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	for want, content := range map[error][]byte{errCopy: backup, errDamaged: backup[:len(backup)-1]} {
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
		if saved, err := dir.loadVote(id, ""); saved != nil || !errors.Is(err, want) {
			t.Errorf("got %+v, %v; want %v", saved, err, want)
		}
	}
}

func TestBadCommandLines(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	command(t, 0, "Usage:", "--help")
	command(t, 0, "cssc-witness "+version, "--version")
	command(t, 2, "a command is missing")
	command(t, 2, "must be serve, add", "vote")
	command(t, 2, "--token is missing", "add")
	command(t, 2, "too many arguments", "list", "web")
	command(t, 1, "cssc witness token", "add", "--state", dir, "--token", "csscw1_abc")
	command(t, 1, "token of cssc join", "add", "--state", dir, "--token", "cssc1_abc")
	command(t, 1, "not a token", "add", "--state", dir, "--token", "-")
	command(t, 1, "--state DIR", "list", "--state", filepath.Join(dir, "missing"))
	command(t, 1, "no cluster has that name", "remove", "--state", dir, "web")
	address, _ := startServer(t, dir)
	command(t, 1, "--listen :PORT", "serve", "--state", dir, "--listen", address)
	lock, err := stateDir(dir).lock()
	if err != nil {
		t.Fatal(err)
	}
	command(t, 1, "another cssc-witness uses", "serve", "--state", dir, "--listen", "127.0.0.1:0")
	if !stateDir(dir).isServed() || lock.Close() != nil || stateDir(dir).isServed() {
		t.Error("the lock does not show whether a witness runs")
	}
}
