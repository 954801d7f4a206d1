package behavior

import (
	"strings"
	"testing"
	"testing/fstest"
)

func filesWith(list string) fstest.MapFS {
	return fstest.MapFS{
		"cells.txt":       {Data: []byte(list)},
		"events.txt":      {Data: []byte("-- prelude --\nfirst\n-- ends --\nsecond\n")},
		"parts/check.txt": {Data: []byte("-- cssc.toml --\n[[check]]\n{{group}}\n")},
		"parts/group.txt": {Data: []byte("-- group --\ngroup = 'g'\n-- cssc.toml --\n[[group]]\n-- keys --\nlevel = 1\n")},
		"parts/typo.txt":  {Data: []byte("-- set-up --\ntrue\n")},
	}
}

func TestCellJoinsItsParts(t *testing.T) {
	t.Parallel()
	cells, err := loadCells(filesWith("# comment\n\ncheck+group: ends\n"))
	if err != nil || len(cells) != 1 || cells[0].Name != "check+group/ends" || cells[0].script != "first\nsecond\n" {
		t.Fatalf("got %v, %v", cells, err)
	}
	const want = `[[address]]
ip = "192.0.2.100/24"
group = 'g'
[[service]]
unit = "server.service"
level = 1
group = 'g'
[[check]]
group = 'g'
[[group]]
`
	if got := cells[0].kind.config(); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

func TestMistakesInTheListAreRefused(t *testing.T) {
	t.Parallel()
	for list, want := range map[string]string{
		"check: begins": "no such event", "chek: ends": "parts/chek.txt", "check: ends\ncheck: ends": "twice", "typo: ends": `"set-up"`,
	} {
		if _, err := loadCells(filesWith(list)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %s", list, err, want)
		}
	}
}
