package witness

import (
	"encoding/base32"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"hash/crc32"
	"slices"
	"strings"
)

const (
	tokenPrefix = "csscw1_"
	// joinPrefix begins the token of "cssc join", which has the keys of the cluster.
	joinPrefix   = "cssc1_"
	checksumSize = 4
)

// The errors of [ParseToken]. None contains a part of the text.
var (
	ErrNoToken   = errors.New("this is not a token for a witness, which begins with " + tokenPrefix)
	ErrJoinToken = errors.New("this is the token of cssc join, which gives root access to every node; a witness must not have it")
	ErrBadToken  = errors.New("the token is incomplete or has a wrong character")
)

// Token is what "cssc-witness add" needs. Its text is the prefix and, in lower-case base32,
//
//	ID (8 bytes)  seed (32)  key of the nodes (32)  name of the cluster  CRC-32 of all that precedes it (4)
type Token struct {
	Credential

	ID string `json:"id"`
	// Cluster is a label for people. Clusters may have the same one.
	Cluster string `json:"cluster"`
}

func tokenEncoding() *base32.Encoding {
	return base32.NewEncoding("abcdefghijklmnopqrstuvwxyz234567").WithPadding(base32.NoPadding)
}

// Text returns the token as one word that needs no quotes in a shell.
func (t Token) Text() string {
	id, _ := hex.DecodeString(t.ID) // the configuration has checked it
	data := slices.Concat(id, t.Seed, t.Nodes, []byte(t.Cluster))

	return tokenPrefix + tokenEncoding().EncodeToString(binary.BigEndian.AppendUint32(data, crc32.ChecksumIEEE(data)))
}

// ParseToken reads the token at the end of a text, such as a whole command line. Case, quotes and line breaks within it do not matter.
func ParseToken(text string) (Token, error) {
	text = strings.ToLower(text)
	_, body, isFound := strings.Cut(text, tokenPrefix)
	switch {
	case !isFound && strings.Contains(text, joinPrefix):
		return Token{}, ErrJoinToken
	case !isFound:
		return Token{}, ErrNoToken
	}
	body = strings.Join(strings.FieldsFunc(body, func(c rune) bool { return strings.ContainsRune(" \t\r\n\"'\\", c) }), "")
	const seedEnd, nodesEnd = idSize + keySize, idSize + 2*keySize
	data, err := tokenEncoding().DecodeString(body)
	if err != nil || len(data) < nodesEnd+checksumSize {
		return Token{}, ErrBadToken
	}
	t := Token{
		Seed: data[idSize:seedEnd], Nodes: data[seedEnd:nodesEnd],
		ID: hex.EncodeToString(data[:idSize]), Cluster: string(data[nodesEnd : len(data)-checksumSize]),
	}
	if t.Text() != tokenPrefix+body {
		return Token{}, ErrBadToken
	}

	return t, nil
}
