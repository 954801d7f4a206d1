package serfcmm

import (
	"crypto/hkdf"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/serfcmm/keyring"
)

// ChangeKeyring changes the keys of this node alone, first on disk and then in use. plan gets their fingerprints, the encrypting key
// first, and that of offered, which may be nil. It returns the fingerprints of the next keyring, and so does ChangeKeyring. Without
// encryption there are none.
//
// It returns ErrAway without a network, and keyring.ErrKeyring if the file cannot be written, or was edited since it was loaded.
func (n *Node) ChangeKeyring(offered keyring.Key, plan func(keys []string, offered string) []string) ([]string, error) {
	s := n.session.Load()
	switch {
	case s == nil:
		return nil, ErrAway
	case s.ring == nil:
		return nil, nil
	}

	return n.editKeyring(s, func(ring keyring.Ring) (keyring.Ring, error) {
		known := ring
		name := ""
		if offered != nil {
			known = append(slices.Clone(ring), offered)
			name = offered.String()
		}
		var next keyring.Ring
		for _, fingerprint := range plan(ring.Fingerprints(), name) {
			at := slices.Index(known.Fingerprints(), fingerprint)
			if at < 0 || next.Has(known[at]) {
				return nil, fmt.Errorf("%w: key %s is unknown or listed twice", keyring.ErrKeyring, printable(fingerprint))
			}
			next = append(next, known[at])
		}
		if len(next) == 0 || len(next) > keyring.MaxKeys {
			return nil, fmt.Errorf("%w: %d keys, want 1 to %d", keyring.ErrKeyring, len(next), keyring.MaxKeys)
		}

		return next, n.checkKeyringFile(ring, next)
	})
}

// checkKeyringFile returns an error if a person has changed the file: a write would overwrite the edit, and a restart would bring other
// keys. The file has the next keys already if a write has failed after the rename.
func (n *Node) checkKeyringFile(inUse, next keyring.Ring) error {
	file, err := n.loadKeyringFile()
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case !isSameRing(file, inUse) && !isSameRing(file, next):
		return fmt.Errorf(advice.KeyringNotLoaded, keyring.ErrKeyring, n.options.KeyringFile)
	}

	return nil
}

// isSameRing ignores the order of the keys that only decrypt.
func isSameRing(a, b keyring.Ring) bool {
	return len(a) == len(b) && slices.Equal(a[0], b[0]) && !slices.ContainsFunc(a, func(key keyring.Key) bool { return !b.Has(key) })
}

// editKeyring applies an edit, one at a time. It returns the fingerprints of the keys in use, also with an error.
func (n *Node) editKeyring(s *session, edit func(keyring.Ring) (keyring.Ring, error)) ([]string, error) {
	n.keyringMutex.Lock()
	defer n.keyringMutex.Unlock()
	if s != n.session.Load() { // the next session may have read the file already
		return s.file.Fingerprints(), ErrAway
	}
	next, err := edit(s.file)
	if err != nil || isSameRing(next, s.file) {
		return s.file.Fingerprints(), err
	}
	// Save first: a node that has confirmed a key must still have it after a crash.
	if err = next.Save(n.options.KeyringFile); err == nil {
		n.noteKeys(s.file, next)
		err = s.install(next)
	}
	if err == nil {
		n.log.to.Info("the keyring was changed", "keys", strings.Join(s.file.Fingerprints(), " "))
	}

	return s.file.Fingerprints(), err
}

// HasKeys reports whether the node uses exactly these keys, and encrypts with the first one. A node that is away
// reads its keyring when it joins. Keys from before a rotation stand for their successors, which the file then gets back.
func (n *Node) HasKeys(file keyring.Ring) bool {
	if current := n.options.KeyMemory.Successor(file); current != nil {
		n.RestoreKeyring()
		file = current
	}
	s := n.session.Load()
	if s == nil || s.ring == nil {
		return true
	}
	present := lists.Map(s.ring.GetKeys(), func(key []byte) keyring.Key { return key }) // the encrypting key first

	return isSameRing(present, file)
}

// install copies the keys of the file to memberlist's keyring. memberlist removes keys in place while
// others may read the same slice. Only the removal of the last key moves no others, so install removes from
// the end.
func (s *session) install(next keyring.Ring) error {
	for _, key := range next {
		if err := s.ring.AddKey(key); err != nil {
			return err
		}
	}
	if err := s.ring.UseKey(next[0]); err != nil {
		return err
	}
	present := s.ring.GetKeys()
	gone := slices.IndexFunc(present, func(key []byte) bool { return !next.Has(key) })
	if gone > 0 {
		for i := len(present) - 1; i >= gone; i-- {
			if err := s.ring.RemoveKey(present[i]); err != nil {
				return err
			}
		}
		for _, key := range next {
			if err := s.ring.AddKey(key); err != nil { // no effect for keys that were not removed
				return err
			}
		}
	}
	s.file = next

	return s.updateSealer()
}

// readKeyring returns the keys of the node's group. They differ from those of all others, because nothing authenticates a label.
func (n *Node) readKeyring() (keyring.Ring, error) {
	ring, err := n.loadKeyringFile()
	for i := 0; err == nil && n.options.Group != "" && i < len(ring); i++ {
		ring[i], err = hkdf.Key(sha256.New, ring[i], nil, "cssc-group 1 "+n.options.Group, len(ring[i]))
	}

	return ring, err
}

// FollowKeyring makes the node of a group use the keys that the default group has saved.
func (n *Node) FollowKeyring() error {
	n.keyringMutex.Lock()
	defer n.keyringMutex.Unlock()
	if n.keyed == nil {
		return nil
	}
	next, err := n.readKeyring()
	if err != nil || isSameRing(next, n.keyed.file) {
		return err
	}

	return n.keyed.install(next)
}

// RestoreKeyring puts the keys in use back into the file, if that has the keys from before a rotation.
func (n *Node) RestoreKeyring() {
	n.keyringMutex.Lock()
	defer n.keyringMutex.Unlock()
	_, _ = n.loadKeyringFile() // each reader of the file reports its faults
}

// loadKeyringFile is RestoreKeyring for a caller that has the mutex. It returns the restored keys even if it cannot write them.
func (n *Node) loadKeyringFile() (keyring.Ring, error) {
	path := n.options.KeyringFile
	file, err := keyring.Load(path)
	if err != nil {
		return nil, err
	}
	current := n.options.KeyMemory.Successor(file)
	if current == nil {
		return file, nil
	}
	n.log.to.Warn("the keyring has a key from before a rotation, and gets the keys in use back; update the copy that was deployed",
		"file", path, "from", string(n.options.KeyMemory))
	if err := current.Save(path); err != nil {
		n.log.to.Warn("the keyring was not restored", "cause", err)
	}

	return current, nil
}

// noteKeys only logs a failure, because a full disk must not stop a rotation or a start.
func (n *Node) noteKeys(previous, inUse keyring.Ring) {
	if err := n.options.KeyMemory.Note(previous, inUse); err != nil {
		n.log.to.Warn("an old keyring would cut this node off", "cause", err)
	}
}
