package witness

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"slices"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// Proof is a truncated HMAC under a key that the witness lacks. It shows that a node has stated something.
type Proof [16]byte

// Proofs cover what a message says about the record and the value. The witness keeps those of its own, and returns them.
type Proofs struct {
	Number Proof `json:"number"`
	Votes  Proof `json:"votes"`
	Stamp  Proof `json:"stamp"`
}

// claim encodes a statement of some kind about a cluster.
func claim(kind byte, cluster election.ClusterID, numbers ...uint64) []byte {
	data := binary.BigEndian.AppendUint64(append(make([]byte, 0, 64), kind), uint64(cluster))
	for _, number := range numbers {
		data = binary.BigEndian.AppendUint64(data, number)
	}

	return data
}

func numberClaim(m *election.Message) []byte {
	return claim('n', m.Cluster, uint64(m.Record.Term), uint64(m.Record.Version))
}

func votesClaim(m *election.Message) []byte {
	data := claim('v', m.Cluster, uint64(m.Record.Term), uint64(m.Record.Version))
	for _, share := range m.Votes {
		data = append(binary.BigEndian.AppendUint64(data, uint64(share.ID)), share.Votes)
	}

	return data
}

func stampClaim(cluster election.ClusterID, s election.Stamp) []byte {
	return claim('s', cluster, uint64(s.Term), s.Serial, s.Digest)
}

// writeClaim leaves out the term, which changes when a master inherits the value.
func writeClaim(cluster election.ClusterID, s election.Stamp) []byte {
	return claim('w', cluster, s.Serial, s.Digest)
}

func proofOf(key, claim []byte) Proof {
	mac := hmac.New(sha256.New, key)
	_, _ = mac.Write(claim) // never fails

	return Proof(mac.Sum(nil))
}

// bind makes a claim worthless in other groups. Its cluster would not do: a node without a record accepts any.
func (g *Gate) bind(claim []byte) []byte {
	if g.Group == "" {
		return claim
	}

	return append([]byte("g"+g.Group+" "), claim...)
}

func (g *Gate) prove(claim []byte) Proof { return proofOf(g.Keys.proofs[0], g.bind(claim)) }

func (g *Gate) isProven(claim []byte, proof Proof) bool {
	return slices.ContainsFunc(g.Keys.proofs, func(key []byte) bool {
		want := proofOf(key, g.bind(claim))

		return hmac.Equal(want[:], proof[:])
	})
}
