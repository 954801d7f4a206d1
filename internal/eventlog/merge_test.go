package eventlog

import (
	"fmt"
	"testing"

	"github.com/cssc-ha/cssc/levels"
)

func TestMergeShowsEachEventOnce(t *testing.T) {
	t.Parallel()
	type log = []levels.LogEntry
	seen := func(by levels.NodeID, second float64, entry levels.LogEntry) levels.LogEntry {
		entry.Time, entry.SeenBy = calendar(second), []levels.NodeID{by}

		return entry
	}
	elected := func(term levels.Term, text string) levels.LogEntry {
		return levels.LogEntry{Kind: levels.LogMaster, Node: "n2", Term: term, Text: text}
	}
	lost, back := levels.LogEntry{Kind: levels.LogNodeLost, Text: "lost"}, levels.LogEntry{Kind: levels.LogNodeBack, Text: "back"}
	applied := levels.LogEntry{Kind: levels.LogConfiguration, Generation: 7, Text: "applied"}
	for name, c := range map[string]struct {
		entries log
		want    []string
	}{
		"no entries": {nil, nil},
		"two witnesses": {
			log{seen("n1", 3, lost), seen("n1", 4, back), seen("n2", 1, lost), seen("n2", 2, back)},
			[]string{"1s lost [n2 n1]", "2s back [n2 n1]"},
		},
		"a node sees it twice": {log{seen("n1", 1, lost), seen("n1", 2, lost)}, []string{"1s lost [n1]", "2s lost [n1]"}},
		"the same text much later": {
			log{seen("n1", 1, lost), seen("n1", 2, back), seen("n2", 30, lost)},
			[]string{"1s lost [n1]", "2s back [n1]", "30s lost [n2]"},
		},
		"the same text a day later, with nothing between": {
			log{seen("n1", 1, lost), seen("n2", 86401, lost)},
			[]string{"1s lost [n1]", "24h0m1s lost [n2]"},
		},
		"a configuration reaches a node late": {
			log{seen("n1", 1, applied), seen("n1", 2, back), seen("n2", 9000, applied)},
			[]string{"1s applied [n1 n2]", "2s back [n1]"},
		},
		"the master knows the cause": {
			log{seen("n3", 1, elected(2, "guess")), seen("n3", 2, lost), seen("n2", 3, elected(2, "cause")), seen("n1", 4, elected(2, "guess"))},
			[]string{"2s lost [n3]", "3s cause [n2 n3 n1]"},
		},
		"the master knows the gap": {
			log{
				seen("n3", 1, levels.LogEntry{Kind: levels.LogServing, Node: "n2", Text: "serves"}),
				seen("n2", 2, levels.LogEntry{Kind: levels.LogServing, Node: "n2", Text: "gap"}),
			},
			[]string{"2s gap [n2 n3]"},
		},
		"two terms": {log{seen("n1", 1, elected(2, "n2")), seen("n3", 2, elected(3, "n2"))}, []string{"1s n2 [n1]", "2s n2 [n3]"}},
	} {
		requireLines(t, name, Merge(c.entries), func(e levels.LogEntry) string { return fmt.Sprint(e.Time.Sub(epoch), " ", e.Text, " ", e.SeenBy) }, c.want)
	}
}
