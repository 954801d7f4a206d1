package liveness

import (
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/plaintext"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// The summary of a renewal has this form:
//
//	byte 0   flags
//	byte 1   number of entries
//	         5 bytes for each entry: the digest of a node's name, and its Verdict
//	         the rest is the outage of the master's services, as text
//
// A field of its own has the kind, the node and the name of that outage, separated by spaces.
const (
	// flagComplete means that each node without an entry is Up.
	flagComplete = 1
	// flagWait is levels.Outage.IsWait.
	flagWait  = 2
	headSize  = 2
	entrySize = 5
	// maxEntries and maxOutage keep a renewal far below the size of a datagram.
	maxEntries = 32
	maxOutage  = 160
)

// summary is what a master knows of the other nodes and of its services.
type summary struct {
	isComplete bool
	entries    []entry
	outage     levels.Outage
}

type entry struct {
	digest  uint32
	verdict Verdict
}

func digestOf(node election.NodeID) uint32 {
	digest := fnv.New32a()
	_, _ = digest.Write([]byte(node)) // cannot fail

	return digest.Sum32()
}

// add lists a node unless it is up.
func (s *summary) add(node election.NodeID, verdict Verdict) {
	switch {
	case verdict == Up:
	case len(s.entries) == maxEntries:
		s.isComplete = false
	default:
		s.entries = append(s.entries, entry{digestOf(node), verdict})
	}
}

func (s *summary) verdict(node election.NodeID) Verdict {
	if len(s.entries) > 0 {
		digest := digestOf(node)
		for _, entry := range s.entries {
			if entry.digest == digest {
				return entry.verdict
			}
		}
	}
	if s.isComplete {
		return Up
	}

	return Unknown
}

func (s *summary) encode() (text, cause string) {
	data := []byte{0, byte(len(s.entries))}
	if s.isComplete {
		data[0] = flagComplete
	}
	if s.outage.IsWait {
		data[0] |= flagWait
	}
	for _, entry := range s.entries {
		data = append(binary.BigEndian.AppendUint32(data, entry.digest), byte(entry.verdict))
	}
	if s.outage.Kind != "" {
		cause = fmt.Sprintf("%s %s %s", s.outage.Kind, s.outage.Node, s.outage.Name)
	}

	return string(data) + plaintext.Shorten(s.outage.Text, maxOutage, "..."), cause
}

// decodeSummary returns false for an empty or malformed summary.
func decodeSummary(data, cause string) (summary, bool) {
	if len(data) < headSize || len(data) < headSize+entrySize*int(data[1]) {
		return summary{}, false
	}
	s := summary{isComplete: data[0]&flagComplete != 0}
	rest := data[headSize:]
	for range data[1] {
		verdict := Verdict(rest[entrySize-1])
		if verdict > Up {
			verdict = Unknown
		}
		s.entries = append(s.entries, entry{binary.BigEndian.Uint32([]byte(rest[:entrySize-1])), verdict})
		rest = rest[entrySize:]
	}
	s.outage.Text = plaintext.Line(rest[:min(len(rest), maxOutage)])
	if parts := strings.SplitN(plaintext.Line(cause), " ", 3); len(parts) == 3 && rest != "" {
		s.outage.Kind = levels.OutageKind(parts[0])
		s.outage.Node = levels.NodeID(parts[1])
		s.outage.Name = parts[2]
		s.outage.IsWait = data[0]&flagWait != 0
	}

	return s, true
}
