// Package token writes the keys of a cluster as one word, which "cssc join" takes instead of a copied keyring file.
//
// A token is an encoding and adds no protection: it is as secret as the keyring. It is "cssc1_" and, in lower-case base32,
//
//	size (2 bytes)  port (2)  { key length (1)  key }…  CRC-32 of all that precedes it (4)
//
// The size tells an incomplete token from a mistyped one. No error contains a part of the text.
package token

import (
	"bytes"
	"encoding/base32"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"regexp"
	"strings"

	"github.com/cssc-ha/cssc/serfcmm/keyring"
)

const (
	prefix   = "cssc1_"
	alphabet = "abcdefghijklmnopqrstuvwxyz234567"

	headSize, checksumSize = 4, 4
	// headLength is the number of characters from which the size can be read.
	headLength       = 8
	minSize, maxSize = headSize + 1 + 16 + checksumSize, headSize + keyring.MaxKeys*(1+32) + checksumSize
)

// The errors of [Parse].
var (
	ErrMissing    = errors.New("this is not a token, which begins with " + prefix)
	ErrVersion    = errors.New("the token is from a newer version of cssc")
	ErrIncomplete = errors.New("the token is incomplete")
	ErrMistyped   = errors.New("the token has a wrong character: its checksum does not match")
)

// Token is what a machine needs besides an address to join a cluster.
type Token struct {
	// Keys is the whole keyring, because nodes encrypt with different keys during a rotation.
	Keys keyring.Ring
	// Port is that of the node that has printed the token.
	Port uint16
}

func encoding() *base32.Encoding { return base32.NewEncoding(alphabet).WithPadding(base32.NoPadding) }

// Text returns the token as one word that needs no quotes in a shell.
func (t Token) Text() string {
	data := bytes.Repeat([]byte{0}, headSize)
	for _, key := range t.Keys {
		data = append(append(data, byte(len(key))), key...)
	}
	binary.BigEndian.PutUint16(data, uint16(len(data)+checksumSize))
	binary.BigEndian.PutUint16(data[2:], t.Port)

	return prefix + encoding().EncodeToString(binary.BigEndian.AppendUint32(data, crc32.ChecksumIEEE(data)))
}

// IsIn reports whether a text seems to contain a token, and so must not be printed or sent anywhere.
func IsIn(text string) bool {
	return regexp.MustCompile(`(?i)cssc\d+_[a-z2-7]{20}`).MatchString(text)
}

// Parse finds the token in a text, such as a whole command line. Case, quotes and line breaks within it do not matter.
func Parse(text string) (Token, error) {
	text = strings.ToLower(text)
	at := strings.LastIndex(text, prefix)
	switch {
	case at >= 0:
	case IsIn(text):
		return Token{}, ErrVersion
	default:
		return Token{}, ErrMissing
	}
	body := ""
	for word := range strings.FieldsSeq(text[at+len(prefix):]) {
		if length := declaredLength(body); length > 0 && len(body) >= length {
			break
		}
		body += strings.Trim(word, `"',\`)
	}
	switch length := declaredLength(body); {
	case len(body) < headLength:
		return Token{}, ErrIncomplete
	case len(body) < length:
		return Token{}, fmt.Errorf("%w: it has %d of %d characters", ErrIncomplete, len(prefix)+len(body), len(prefix)+length)
	}

	return decode(body)
}

// declaredLength returns the number of characters that the beginning of a body announces, or 0 if no token has that size.
func declaredLength(body string) int {
	if len(body) < headLength {
		return 0
	}
	head, err := encoding().DecodeString(body[:headLength])
	if err != nil || len(head) < headSize {
		return 0
	}
	if size := int(binary.BigEndian.Uint16(head)); size >= minSize && size <= maxSize {
		return encoding().EncodedLen(size)
	}

	return 0
}

// decode reads the fields, and accepts them if they give the same text again. That compares the size and the checksum.
func decode(body string) (Token, error) {
	data, err := encoding().DecodeString(body)
	if err != nil || len(data) < minSize || len(data) > maxSize {
		return Token{}, ErrMistyped
	}
	t := Token{Port: binary.BigEndian.Uint16(data[2:])}
	for rest := data[headSize : len(data)-checksumSize]; len(rest) > 0; {
		end := 1 + int(rest[0])
		if end > len(rest) {
			return Token{}, ErrMistyped
		}
		t.Keys = append(t.Keys, rest[1:end])
		rest = rest[end:]
	}
	if _, err := keyring.Parse(t.Keys.Text()); err != nil || t.Text() != prefix+body {
		return Token{}, ErrMistyped
	}

	return t, nil
}
