package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"
)

func utf16Text(text string, bigEndian bool) string {
	var out strings.Builder
	for _, unit := range append([]uint16{0xFEFF}, utf16.Encode([]rune(text))...) {
		if bigEndian {
			out.Write([]byte{byte(unit >> 8), byte(unit)})
		} else {
			out.Write([]byte{byte(unit), byte(unit >> 8)})
		}
	}

	return out.String()
}

// TestFilesAsEditorsSaveThem checks that every supported encoding gives the same configuration, and
// that others are refused with the reason.
func TestFilesAsEditorsSaveThem(t *testing.T) {
	t.Parallel()
	const text = "# Zürich\n[cluster]\nname = \"plant\"\n"
	for what, saved := range map[string]string{
		"UTF-8": text, "mark": "\ufeff" + text, "Windows": "\ufeff" + strings.ReplaceAll(text, "\n", "\r\n"), "old Mac": strings.ReplaceAll(text, "\n", "\r"),
		"no last line end": strings.TrimSuffix(text, "\n"), "UTF-16": utf16Text(text, false), "UTF-16 BE": utf16Text(text, true),
	} {
		if got, err := Normalize([]byte(saved)); err != nil || got != text {
			t.Errorf("%s: Normalize = %q, %v", what, got, err)
		}
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, "cssc.toml"), []byte(saved), 0o600); err != nil {
			t.Fatal(err)
		}
		if c, err := load(dir, "n1"); what != "old Mac" && (err != nil || c.Levels.Cluster != "plant") {
			t.Errorf("%s: Load = %q, %v", what, c.Levels.Cluster, err)
		}
	}
	for saved, want := range map[string]string{
		"[cluster]\n# \xfc\n": "2:2: cluster: not valid TOML: invalid UTF-8 byte: 0xfc", utf16Text(text, false)[2:]: "UTF-16", strings.Repeat("x", MaxSize+1): "limit",
	} {
		normal, err := Normalize([]byte(saved))
		if err == nil {
			_, err = Check(t.TempDir(), normal)
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.20q is refused with %v, want %q", saved, err, want)
		}
	}
}

// TestLocalStaysOnItsNode checks that SplitLocal keeps all line numbers and that JoinLocal restores
// the table.
func TestLocalStaysOnItsNode(t *testing.T) {
	t.Parallel()
	const text = "[cluster]\nname = \"a\"\n[local] # mine\nnode = \"n1\"\n# of limits\n[limits]\nhistory_runs = 7\n"
	shared, local := SplitLocal(text)
	if want := "[cluster]\nname = \"a\"\n\n\n# of limits\n[limits]\nhistory_runs = 7\n"; shared != want || local != "node = \"n1\"\n" {
		t.Errorf("SplitLocal = %q, %q", shared, local)
	}
	sharedAgain, localAgain := SplitLocal(JoinLocal(shared, local))
	if sharedAgain != shared || localAgain != local {
		t.Errorf("after JoinLocal: %q, %q", sharedAgain, localAgain)
	}
}

// TestChangesNamesWhatDiffers compares two files with every kind of difference.
func TestChangesNamesWhatDiffers(t *testing.T) {
	t.Parallel()
	read := func(text string) Config {
		c, err := parse([]string{"cssc.toml"}, []string{"[security]\ninsecure = true\n" + text}, nil, "n1")
		if err != nil {
			t.Fatal(err)
		}

		return c
	}
	node := func(name, more string) string { return "[[node]]\nname = \"" + name + "\"\n" + more }
	from := read(node("n1", "address = \"a\"\n") + node("n2", "address = \"b\"\n") + node("n3", "address = \"c\"\n") + "[limits]\nhistory_runs = 7\n")
	to := read(node("n2", "address = \"d\"\neligible = false\n") + node("n1", "address = \"a\"\n") + node("n4", "address = \"e\"\n") + "[mastership]\nlease = \"4s\"\n")
	want := `node n2: address b:7946 → d:7946
node n2: votes and may take a role → votes and takes no role
node n3 is removed
node n4 is added: e:7946, votes and may take a role
order of preference: n1 n2 → n2 n1
limits.history_runs: 7 → default
mastership.lease: default → "4s"`
	if got := strings.Join(Changes(from, to), "\n"); got != want {
		t.Errorf("Changes:\n%s\nwant\n%s", got, want)
	}
	if same := Changes(to, to); len(same) > 0 {
		t.Errorf("no change gives %q", same)
	}
}
