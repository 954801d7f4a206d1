package main

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/internal/witness"
	"github.com/cssc-ha/cssc/serfcmm/keyring"
)

func TestEachGroupHasAVoterUnderOneToken(t *testing.T) {
	t.Parallel()
	dir, id, first, next := t.TempDir(), witness.NewID(), keyring.NewKey(), keyring.NewKey()
	address, stop := startServer(t, dir)
	n, db := startNode(t, id, address, first), startGroup(t, id, "db", address, first)
	command(t, 0, "is added", "add", "--state", dir, "--token", n.token())
	before := db.awaitVoter()
	if own := n.awaitVoter(); own.Mark.Voter == before.Mark.Voter || !own.KnowsGroups {
		t.Errorf("the default group has %+v, and db has %+v", own, before)
	}
	startGroup(t, id, "other", address, next).awaitContact(witness.ContactWrongKey)
	for _, name := range []string{"default", "DB", "a/b", "db.new"} {
		startGroup(t, id, name, address, first).awaitContact(witness.ContactUnknown)
	}
	stop()
	if got := stateDir(dir).groups(id); !slices.Equal(got, []string{"db"}) {
		t.Errorf("%q have votes, want only db", got)
	}
	command(t, 0, "web/db", "list", "--state", dir)

	// The witness misses a rotation, and one of its files cannot be read.
	if err := os.Mkdir(stateDir(dir).votePath(id, "broken"), 0o700); err != nil {
		t.Fatal(err)
	}
	db.awaitContact(witness.ContactUnreachable)
	address, _ = startServer(t, dir)
	startGroup(t, id, "broken", address, first).awaitContact(witness.ContactUnreachable)
	db.moveTo(address)
	db.awaitVoter()
	n.SetKeyring(keyring.Ring{next})
	n.AllowRekey(true)
	n.moveTo(address)
	db.awaitContact(witness.ContactWrongKey)
	db.SetKeyring(keyring.Ring{next})
	if after := db.awaitVoter(); after.Mark.Voter != before.Mark.Voter {
		t.Errorf("the voter was %+v, and is %+v", before, after)
	}
	command(t, 0, "is removed", "remove", "--state", dir, "web")
	db.awaitContact(witness.ContactUnknown)
}

func TestLongestUnusedGroupMakesRoom(t *testing.T) {
	t.Parallel()
	dir, id := stateDir(t.TempDir()), witness.NewID()
	err := dir.addToken(witness.Token{ID: id, Credential: witness.Secret("the secret of the nodes").Credential()})
	for i := range maxGroups {
		path, at := dir.votePath(id, fmt.Sprint("g", i)), time.Unix(int64(i+1), 0)
		err = errors.Join(err, os.WriteFile(path, nil, 0o600), os.Chtimes(path, at, at))
	}
	c, openErr := (&server{dir: dir, log: slog.New(slog.DiscardHandler)}).open(t.Context(), id)
	if err := errors.Join(err, openErr); err != nil {
		t.Fatal(err)
	}
	c.groups[""].usedAt, c.groups["g0"].isSaving = time.Time{}, true
	c.groups["g1"].connect(&connection{}, c.token)
	unused := c.groups["g2"]
	_, err = c.findGroup(t.Context(), "new")
	if left := dir.groups(id); err != nil || len(left) != maxGroups-1 || slices.Contains(left, "g2") {
		t.Fatalf("got %v and the votes %q, want all but g2", err, left)
	}
	if _, isAccepted := unused.connect(&connection{}, c.token); isAccepted {
		t.Error("the dropped voter accepts a connection")
	}
	for _, g := range c.groups {
		g.connect(&connection{}, c.token)
	}
	if _, err := c.findGroup(t.Context(), "more"); !errors.Is(err, errTooManyGroups) || len(c.groups) != maxGroups+1 {
		t.Errorf("got %v with %d voters", err, len(c.groups))
	}
}
