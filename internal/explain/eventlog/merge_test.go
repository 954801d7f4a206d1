package eventlog

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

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
	requested := func(text string) levels.LogEntry {
		return levels.LogEntry{Kind: levels.LogOperation, Node: "n2", By: "ada on n3", Operation: strings.Fields(text)[0], Text: text}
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
		"the master knows its successor": {
			log{seen("n3", 1, requested("switchover from n2")), seen("n2", 2, requested("switchover from n2 to n1"))},
			[]string{"2s switchover from n2 to n1 [n2 n3]"},
		},
		"two operations": {
			log{seen("n3", 1, requested("lock of n2")), seen("n2", 2, requested("unlock of n2"))},
			[]string{"1s lock of n2 [n3]", "2s unlock of n2 [n2]"},
		},
		"two terms": {log{seen("n1", 1, elected(2, "n2")), seen("n3", 2, elected(3, "n2"))}, []string{"1s n2 [n1]", "2s n2 [n3]"}},
	} {
		requireLines(t, name, Merge(c.entries), func(e levels.LogEntry) string { return fmt.Sprint(e.Time.Sub(epoch), " ", e.Text, " ", e.SeenBy) }, c.want)
	}
}

func TestMissingEntriesAreFound(t *testing.T) {
	t.Parallel()
	about := func(node levels.NodeID, second float64, seenBy ...levels.NodeID) levels.LogEntry {
		return levels.LogEntry{Time: calendar(second), Node: node, SeenBy: seenBy}
	}
	merged := []levels.LogEntry{
		{Time: calendar(0), Generation: 1, SeenBy: []levels.NodeID{"n1", "replaced"}},
		about("replaced", 10, "n1"), about("replaced", 20, "n1"), about("removed", 30, "n1"), about("witness", 40, "n1"),
		about("slow-clock", 50, "n1"), about("slow-clock", 55, "slow-clock"),
		about("replaced", 100, "replaced"), about("replaced", 101, "n1"),
	}
	got := MissingUntil(merged, []levels.NodeID{"n1", "replaced", "witness", "slow-clock"})
	if want := (map[levels.NodeID]time.Time{"replaced": calendar(20), "removed": calendar(30)}); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
