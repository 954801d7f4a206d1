package serfcmm

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"fmt"

	"github.com/cssc-ha/cssc/serfcmm/keyring"
	"github.com/cssc-ha/cssc/serfcmm/wire"
)

const (
	// electionMark is the first byte of an encrypted election message. No other packet begins with it.
	electionMark = wire.RPCMark + 1
	// sealOverhead is the size of the mark, the nonce and the authentication tag.
	sealOverhead = 1 + 12 + 16
	// sealPurpose separates the derived keys from those of gossip, so that a packet of one kind is never
	// valid as the other.
	sealPurpose = "cssc election 1"
)

// sealer encrypts and authenticates election messages with the keys of a ring. It is immutable and safe for
// concurrent use.
type sealer struct {
	// keys has one cipher for each key of the ring. The first one encrypts.
	keys []cipher.AEAD
}

// newSealer derives the keys for the given purpose.
func newSealer(ring keyring.Ring, purpose string) (*sealer, error) {
	s := &sealer{}
	for _, key := range ring {
		derived, err := hkdf.Key(sha256.New, key, nil, purpose, len(key))
		if err != nil {
			return nil, fmt.Errorf("%w: %w", keyring.ErrKeyring, err)
		}
		block, err := aes.NewCipher(derived)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", keyring.ErrKeyring, err)
		}
		gcm, err := cipher.NewGCMWithRandomNonce(block)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", keyring.ErrKeyring, err)
		}
		s.keys = append(s.keys, gcm)
	}

	return s, nil
}

// seal appends the encrypted datagram to dst, which must not overlap it. A nil sealer appends the datagram
// unencrypted.
func (s *sealer) seal(dst, datagram []byte) []byte {
	if s == nil {
		return append(dst, datagram...)
	}

	return s.keys[0].Seal(append(dst, electionMark), nil, datagram, []byte{electionMark})
}

// open appends the decrypted packet to dst, or returns the packet if it is not encrypted. It returns false if no key
// decrypts it. A nil sealer accepts only unencrypted packets, every other sealer only encrypted ones.
func (s *sealer) open(dst, packet []byte) ([]byte, bool) {
	switch {
	case len(packet) == 0:
		return nil, false
	case s == nil:
		return packet, packet[0] == wire.Mark
	case packet[0] != electionMark:
		return nil, false
	}
	for _, key := range s.keys {
		if datagram, err := key.Open(dst, nil, packet[1:], packet[:1]); err == nil {
			return datagram, true
		}
	}

	return nil, false
}
