package sim

import (
	"strconv"
	"strings"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// A simulated value is a list of marks, one for each write. A mark such as " 3:key=text;" also sets a clause, and the last
// mark with a key wins.

// setClause returns a Write that sets a clause once. The function gets the value that is replaced, and may refuse.
func setClause(index int, key string, text func(current election.Value) (string, bool)) Write {
	mark := " " + strconv.Itoa(index) + ":" + key + "="

	return func(current election.Value) string {
		if strings.Contains(current.Data, mark) {
			return ""
		}
		value, isAllowed := text(current)
		if !isAllowed {
			return ""
		}

		return current.Data + mark + value + ";"
	}
}

// clauseText returns the text of a clause in the data, or "".
func clauseText(data, key string) string {
	at := strings.LastIndex(data, ":"+key+"=")
	if at < 0 {
		return ""
	}
	text, _, _ := strings.Cut(data[at+len(":"+key+"="):], ";")

	return text
}

// decodeClauses is election.Options.Decode for simulated values.
func decodeClauses(data string) election.Clauses {
	return election.Clauses{
		Pause:     parsePause(clauseText(data, "pause")),
		Successor: parseSuccessor(clauseText(data, "successor")),
	}
}
