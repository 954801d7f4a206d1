package compare

import (
	"strings"
	"testing"
	"testing/fstest"
)

const moveTail = "\nservice nginx\n+1s end\n-- " + keepalivedConf + " --\n"

func TestMoveHasAFileForEachServerAndNoReleases(t *testing.T) {
	row := load(t, "cluster three"+moveTail+"state {{MASTER|BACKUP|}} { {{1|2|3}} }\n")
	for i, want := range []string{"state MASTER { 1 }\n", "state BACKUP { 2 }\n", "state  { 3 }\n"} {
		if got := row.confFor(i); got != want {
			t.Errorf("server %d: got %q, want %q", i, got, want)
		}
	}
	if got := strings.Join(row.Systems(), " "); got != "cssc keepalived" {
		t.Errorf("the systems are %s", got)
	}
}

func TestMistakesInAMoveAreRefused(t *testing.T) {
	for text, want := range map[string]string{
		"cluster three" + moveTail + "priority {{2|1}}":            "each of the 3 servers",
		"cluster hold" + moveTail + "x":                            `"hold" is not one of`,
		"cluster available\ngateway" + moveTail + "x":              "alone configures",
		"cluster available" + moveTail + "x\n-- cssc.toml --\na=1": "alone configures",
	} {
		if _, err := Load(fstest.MapFS{"some/case.txt": {Data: []byte(text)}}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

func TestMovesAreSummedApart(t *testing.T) {
	row := load(t, "cluster three"+moveTail+"x")
	other := load(t, "cluster hold\nservice nginx\n+1s end")
	sums := Table{
		other.String(): {{System: Current, Outage: 1}, {System: Keepalived, Outage: 2}},
		row.String():   {{System: Current, Outage: 10}, {System: Keepalived, Outage: 20}},
	}.Summary([]Row{row, other})
	for _, want := range []string{"| keepalived | 1 : 2 |", "| keepalived before a migration | 10 : 20 |"} {
		if !strings.Contains(sums, want) {
			t.Errorf("%q is missing in\n%s", want, sums)
		}
	}
}
