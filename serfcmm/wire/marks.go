package wire

import (
	"encoding/binary"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// maxMarks is the longest encoding of election.Marks and the restarts.
const maxMarks = 3*(2+binary.MaxVarintLen64) + 2 + 2*(2+binary.MaxVarintLen32)

// appendMarks appends the marks and the restarts if they fit into room bytes.
// Only a renewal with nearly all fields at their limits has no room.
func appendMarks(dst []byte, m *election.Message, room int) []byte {
	marks := &m.Marks
	all := appendNumberField(dst, tagSaves, marks.Saves)
	all = appendNumberField(all, tagSeenVoter, uint64(marks.Seen.Voter))
	all = appendNumberField(all, tagSeenSaves, marks.Seen.Saves)
	all = appendFlagField(all, tagCopy, marks.IsCopy)
	all = appendNumberField(all, tagRestarts, uint64(m.Progress.Restarts))
	all = appendNumberField(all, tagRank, uint64(m.Progress.RestartRank))
	if len(all)-len(dst) > room {
		return dst
	}

	return all
}

func readMarksField(r *reader, tag byte, marks *election.Marks) {
	switch tag {
	case tagSaves:
		marks.Saves = r.positive(maxNumber, "a zero count")
	case tagSeenVoter:
		marks.Seen.Voter = election.VoterID(r.positive(maxNumber, "a zero ID"))
	case tagSeenSaves:
		marks.Seen.Saves = r.positive(maxNumber, "a zero count")
	case tagCopy:
		marks.IsCopy = true
	}
}
