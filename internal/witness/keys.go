package witness

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/ed25519"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"strings"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

const (
	keySize = 32
	idSize  = 8
)

// NewID returns a random ID. It names one cluster at its witness, and makes the keys of each witness differ.
func NewID() string {
	var id [idSize]byte
	_, _ = rand.Read(id[:]) // never fails

	return hex.EncodeToString(id[:])
}

// IsID reports whether a text has the form of NewID.
func IsID(text string) bool {
	return len(text) == 2*idSize && strings.Trim(text, "0123456789abcdef") == ""
}

// Secret yields the TLS keys of both sides. Only the nodes have it.
type Secret []byte

// Credential is all that the witness gets: its own TLS key, and the public key of the nodes.
type Credential struct {
	Seed  []byte `json:"seed"`
	Nodes []byte `json:"nodes"`
}

// Credential returns the witness's share of the secret.
func (s Secret) Credential() Credential {
	return Credential{Seed: derive(s, "", "witness"), Nodes: s.NodeKey()[ed25519.SeedSize:]}
}

// NodeKey returns the TLS key of the nodes.
func (s Secret) NodeKey() ed25519.PrivateKey { return ed25519.NewKeyFromSeed(derive(s, "", "nodes")) }

// IsValid reports whether both keys have their sizes.
func (c Credential) IsValid() bool {
	return len(c.Seed) == ed25519.SeedSize && len(c.Nodes) == ed25519.PublicKeySize
}

// Key returns the TLS key of the witness. The credential must be valid.
func (c Credential) Key() ed25519.PrivateKey { return ed25519.NewKeyFromSeed(c.Seed) }

// Keys are what a node derives from its keyring for one witness. Each list has the order of the keyring. Keys are immutable.
type Keys struct {
	// Secrets is never empty.
	Secrets []Secret

	proofs [][]byte
	seals  []cipher.AEAD
}

// DeriveKeys derives the keys for the witness with that name and ID. The ring must not be empty.
func DeriveKeys[Key ~[]byte | ~string](ring []Key, name election.NodeID, id string) *Keys {
	keys := &Keys{}
	salt := id + " " + string(name)
	for _, key := range ring {
		block, _ := aes.NewCipher(derive([]byte(key), salt, "seal")) // fails only for another key size
		seal, _ := cipher.NewGCMWithRandomNonce(block)               // fails only for another cipher
		keys.Secrets = append(keys.Secrets, derive([]byte(key), salt, "vote"))
		keys.proofs = append(keys.proofs, derive([]byte(key), salt, "proof"))
		keys.seals = append(keys.seals, seal)
	}

	return keys
}

func derive(secret []byte, salt, purpose string) []byte {
	key, err := hkdf.Key(sha256.New, secret, []byte(salt), "cssc witness 1 "+purpose, keySize)
	if err != nil {
		panic(err) // only for a key that is shorter than any keyring allows
	}

	return key
}
