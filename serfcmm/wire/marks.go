package wire

import (
	"encoding/binary"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// maxMarks is the longest encoding of election.Marks.
const maxMarks = 3*(2+binary.MaxVarintLen64) + 2

// appendMarks appends the marks if they fit into room bytes. Only a renewal with nearly all fields at their limits has no room.
func appendMarks(dst []byte, marks election.Marks, room int) []byte {
	all := appendNumberField(dst, tagSaves, marks.Saves)
	all = appendNumberField(all, tagSeenVoter, uint64(marks.Seen.Voter))
	all = appendNumberField(all, tagSeenSaves, marks.Seen.Saves)
	if all = appendFlagField(all, tagCopy, marks.IsCopy); len(all)-len(dst) > room {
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
