package main

import (
	"slices"

	"github.com/cssc-ha/cssc/internal/witness/link"
	"github.com/cssc-ha/cssc/serfcmm/keyring"
)

// witnessKeys gives the link to the witness the keyring that the node uses.
type witnessKeys struct {
	link *link.Link
	path string
}

// load passes the file on if it has the keys with these fingerprints, or any without them. A person may have edited it.
func (w witnessKeys) load(fingerprints []string) {
	if ring, err := keyring.Load(w.path); err == nil && (fingerprints == nil || slices.Equal(ring.Fingerprints(), fingerprints)) {
		w.link.SetKeyring(ring)
	}
}
