package keyring

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/atomicfile"
	"github.com/cssc-ha/cssc/internal/base/textfile"
)

// Key is a secret key of 16, 24 or 32 bytes (AES-128, AES-192 or AES-256). String returns only its
// fingerprint, so that no key is logged by accident.
type Key []byte

// Ring is the list of keys. The first one encrypts, all of them decrypt. Empty lines and comments ("#") of
// the file are lost when a rotation replaces it.
type Ring []Key

const (
	// MaxKeys limits a keyring. A rotation needs one additional key. The next successful one removes the
	// keys of failed rotations.
	MaxKeys = 8

	newKeySize  = 32
	maxKeyring  = 4096
	keyringMode = 0o600
	// forbidden are the permissions that a keyring file must not have.
	forbidden = 0o037
)

// ErrKeyring rejects a key or a keyring file. The message names the file, the line and the cause.
var ErrKeyring = errors.New("keyring")

// NewKey returns a random key of 32 bytes.
func NewKey() Key {
	key := make(Key, newKeySize)
	_, _ = rand.Read(key) // never fails

	return key
}

// Text returns the key in base64, as in the file.
func (k Key) Text() string { return base64.StdEncoding.EncodeToString(k) }

// String returns the fingerprint of the key.
func (k Key) String() string {
	sum := sha256.Sum256(append([]byte("cssc key "), k...))

	return hex.EncodeToString(sum[:6])
}

// ParseKey parses the result of Text. It returns ErrKeyring for an invalid key.
func ParseKey(text string) (Key, error) {
	key, err := base64.StdEncoding.Strict().DecodeString(text)
	if err != nil {
		return nil, fmt.Errorf("%w: not base64; copy the line from the keyring of another node, and save the file as UTF-8", ErrKeyring)
	}
	if size := len(key); size != 16 && size != 24 && size != 32 {
		return nil, fmt.Errorf("%w: a key of %d bytes, want 32 (or 16, or 24)", ErrKeyring, size)
	}

	return key, nil
}

// Parse parses the text of a keyring file.
func Parse(text string) (Ring, error) {
	var ring Ring
	number := 0
	for line := range strings.Lines(textfile.Normalize([]byte(text))) {
		number++
		line = strings.TrimSpace(line)
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		key, err := ParseKey(line)
		switch {
		case err != nil:
			return nil, fmt.Errorf("line %d: %w", number, err)
		case ring.Has(key):
			return nil, fmt.Errorf("line %d: %w: the same key twice", number, ErrKeyring)
		case len(ring) == MaxKeys:
			return nil, fmt.Errorf("line %d: %w: more than %d keys", number, ErrKeyring, MaxKeys)
		}
		ring = append(ring, key)
	}
	if len(ring) == 0 {
		return nil, fmt.Errorf("%w: it contains no key", ErrKeyring)
	}

	return ring, nil
}

// Load reads a keyring file. It returns ErrKeyring if the file cannot be read, has no valid keys, or gives
// other users access.
func Load(path string) (Ring, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrKeyring, err)
	}
	defer func() { _ = file.Close() }()
	info, err := file.Stat()
	switch {
	case err != nil:
		return nil, fmt.Errorf("%w: %w", ErrKeyring, err)
	case !info.Mode().IsRegular():
		return nil, fmt.Errorf("%s: %w: not a regular file", path, ErrKeyring)
	case info.Mode().Perm()&forbidden != 0:
		return nil, fmt.Errorf("%s: %w: others may read or change it (mode %04o); chmod 0600", path, ErrKeyring, info.Mode().Perm())
	case info.Size() > maxKeyring:
		return nil, fmt.Errorf("%s: %w: %d bytes, want at most %d", path, ErrKeyring, info.Size(), maxKeyring)
	}
	text, err := io.ReadAll(io.LimitReader(file, maxKeyring))
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrKeyring, err)
	}
	ring, err := Parse(string(text))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}

	return ring, nil
}

// Text returns the content of the keyring file.
func (r Ring) Text() string {
	var text strings.Builder
	text.WriteString("# Gossip keys of this cluster, one a line; the first one encrypts.\n")
	for _, key := range r {
		text.WriteString(key.Text() + "\n")
	}

	return text.String()
}

// Save replaces the file atomically and syncs it. Only the owner may read it.
func (r Ring) Save(path string) error {
	if err := ReplaceFile(path, []byte(r.Text()), keyringMode); err != nil {
		return fmt.Errorf("%w: write: %w", ErrKeyring, err)
	}

	return nil
}

// Has reports whether the ring contains the key.
func (r Ring) Has(key Key) bool {
	return slices.ContainsFunc(r, func(one Key) bool { return bytes.Equal(one, key) })
}

// Fingerprints returns the fingerprints of the keys, the encrypting one first.
func (r Ring) Fingerprints() []string {
	var all []string
	for _, key := range r {
		all = append(all, key.String())
	}

	return all
}

// ReplaceFile replaces a file atomically: it writes and syncs a temporary file in the same directory, then
// renames it.
func ReplaceFile(path string, data []byte, mode os.FileMode) error {
	return atomicfile.Write(path, data, atomicfile.Options{Mode: mode, Durability: atomicfile.Durable, IsShared: true})
}
