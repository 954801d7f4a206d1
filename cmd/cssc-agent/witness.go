package main

import (
	"context"
	"slices"

	"github.com/cssc-ha/cssc/internal/witness/link"
	"github.com/cssc-ha/cssc/serfcmm/keyring"
)

// witnessKeys gives the link to the witness the keyring that the node uses.
type witnessKeys struct {
	link *link.Link
	path string
}

// load passes the file on, unless a person has added a key that is not among the fingerprints. Without any, the node has just read it.
func (w witnessKeys) load(fingerprints []string) {
	ring, err := keyring.Load(w.path)
	isUnused := func(key keyring.Key) bool { return fingerprints != nil && !slices.Contains(fingerprints, key.String()) }
	if err == nil && !slices.ContainsFunc(ring, isUnused) {
		w.link.SetKeyring(ring)
	}
}

// Join opens the network again, which loads the keyring anew.
func (p peers) Join(ctx context.Context) error {
	err := p.Node.Join(ctx)
	if err == nil {
		p.witness.load(nil)
	}

	return err
}
