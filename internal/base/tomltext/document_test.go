package tomltext

import (
	"errors"
	"regexp"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func TestEditsChangeOnlyTheirLines(t *testing.T) {
	t.Parallel()
	add := func(d *Document) error { return d.Append("a", Field{"k", "v"}, Field{"absent", nil}) }
	set := func(value any) func(*Document) error {
		return func(d *Document) error { return d.Set("a", 0, Field{"k", value}) }
	}
	remove := func(index int) func(*Document) error { return func(d *Document) error { return d.Remove("a", index) } }
	for _, c := range []struct {
		name, text string
		edit       func(*Document) error
		want       string
	}{
		{"add to nothing", "", add, "[[a]]\nk = \"v\"\n"},
		{"add at the end", "[b]\nx = 1 # c\n\n\n", add, "[b]\nx = 1 # c\n\n[[a]]\nk = \"v\"\n\n\n"},
		{"add with CRLF and no final newline", "[b]\r\nx = 1", add, "[b]\r\nx = 1\r\n\r\n[[a]]\r\nk = \"v\""},
		{"add to an empty list", "a = [\n]\n[b]\n", add, "[b]\n\n[[a]]\nk = \"v\"\n"},
		{"add after its kind", "[[a]]\n[a.sub]\n# x = 1\n\n[b]\n", add, "[[a]]\n[a.sub]\n# x = 1\n\n[[a]]\nk = \"v\"\n\n[b]\n"},
		{"add before the comment of a table", "[[a]]\n# of b\n[b]\n", add, "[[a]]\n\n[[a]]\nk = \"v\"\n# of b\n[b]\n"},
		{"add after a header in a string", "x = '''\n[[a]]\n'''\n", add, "x = '''\n[[a]]\n'''\n\n[[a]]\nk = \"v\"\n"},
		{"change", "[[a]]\n'k'  =  1  # c\r\n", set("x\"\n[y]"), "[[a]]\n'k'  =  \"x\\\"\\n[y]\"  # c\r\n"},
		{"keep the spelling", "[[a]]\nk = 0x10\n", set(int64(16)), "[[a]]\nk = 0x10\n"},
		{"add a key", "[[a]]\n  x = [\n1,\n] # c\n[a.sub]\ny = 1\n", set(true), "[[a]]\n  x = [\n1,\n] # c\n  k = true\n[a.sub]\ny = 1\n"},
		{"add an item", "[[a]]\nk = ['x'] # c\n", set([]any{"x", "y"}), "[[a]]\nk = ['x', \"y\"] # c\n"},
		{"add a line to a list", "[[a]]\nk = [\n  'x' # c\n]\n", set([]any{"x", "y"}), "[[a]]\nk = [\n  'x', # c\n  \"y\",\n]\n"},
		{"change an item", "[[a]]\nk = ['x', 'y']\n", set([]any{"x", "z"}), "[[a]]\nk = ['x', \"z\"]\n"},
		{"remove items", "[[a]]\nk = ['w', 'x', 'y', 'z']\n", set([]any{"x"}), "[[a]]\nk = ['x']\n"},
		{"remove a line of a list", "[[a]]\nk = [\n 'x', # c\n 'y', # d\n]\n", set([]any{"y"}), "[[a]]\nk = [\n 'y', # d\n]\n"},
		{"remove a key", "[[a]]\n\nk = 1 # c\nx = 1\n", set(nil), "[[a]]\n\nx = 1\n"},
		{"remove the first", "[[a]]\nx = 1\n\n[a.sub]\ny = 1\n\n[[a]]\n", remove(0), "[[a]]\n"},
		{"remove between comments", "# all\n[[a]] # c\n# k = 1\nx = 1\n\n# next\n[[a]]\n", remove(0), "# all\n# k = 1\n\n# next\n[[a]]\n"},
		{"remove a scattered one", "[[a]]\nx = 1\n[b]\ny = 1\n[a.sub]\nz = 1\n", remove(0), "[b]\ny = 1\n"},
	} {
		d, err := Parse(c.text)
		if err == nil {
			err = c.edit(d)
		}
		if err != nil || d.String() != c.want {
			t.Errorf("%s: got %q, %v; want %q", c.name, d, err, c.want)
		}
	}
}

func TestRefusedEditsChangeNothing(t *testing.T) {
	t.Parallel()
	const inline = "a = [{k = 1}, {k = 2}]\n"
	d, _ := Parse(inline)
	if err := d.Set("a", 1, Field{"k", int64(2)}); err != nil {
		t.Errorf("an inline table with the value: %v", err)
	}
	for _, err := range []error{d.Append("a"), d.Set("a", 0, Field{"k", "v"}), d.Set("a", 0, Field{"k", nil}), d.Remove("a", 1)} {
		if !errors.Is(err, ErrInline) || d.String() != inline {
			t.Errorf("got %q, %v; want the same text and ErrInline", d, err)
		}
	}
	for text, field := range map[string]Field{"[a]\n": {"k", "v"}, "a = 1\n": {"k", "v"}, "": {"k", "\xff"}} {
		if d, _ := Parse(text); d.Append("a", field) == nil || d.String() != text {
			t.Errorf("%q has become %q", text, d)
		}
	}
}

// texts generates files as people write them.
func texts() *rapid.Generator[string] {
	headers := rapid.SampledFrom([]string{"[[a]]", "  [[ 'a' ]] # header", "[[b]]", "[[a]]\n[a.sub]", "[[b]]\n[[b.a]]"})
	values := rapid.SampledFrom([]string{"1", "true  # trailing", `"# [[a]]"`, "'''\n\n[[a]]\n'''", "[\n  1,\n]", "{ a = 1 }"})
	fillers := rapid.SampledFrom([]string{"", "", "\n", "\n\n", " \t\n", "# own line\n", "\n  # own line [[a]]\n\n"})

	return rapid.Custom(func(t *rapid.T) string {
		text := fillers.Draw(t, "start")
		for _, header := range rapid.SliceOfN(headers, 0, 5).Draw(t, "headers") {
			text += header + "\n" + fillers.Draw(t, "filler")
			for _, key := range []string{"x", "\t\"y\"", "z.a"}[:rapid.IntRange(0, 3).Draw(t, "keys")] {
				text += key + " = " + values.Draw(t, "value") + "\n" + fillers.Draw(t, "filler")
			}
		}
		if rapid.Bool().Draw(t, "no final newline") {
			text = strings.TrimSuffix(text, "\n")
		}

		return strings.ReplaceAll(text, "\n", rapid.SampledFrom([]string{"\n", "\r\n"}).Draw(t, "newline"))
	})
}

// checkUndo requires that removing a new entry or key gives the original text.
func checkUndo(t rapid.TB, d *Document, value string) {
	t.Helper()
	text, count := d.String(), len(d.Entries("a"))
	if err := d.Append("a", Field{"new", value}); err != nil {
		t.Fatalf("add to %q: %v", text, err)
	}
	if err := d.Remove("a", count); err != nil || d.String() != text {
		t.Fatalf("after adding and removing an entry: %q, %v; want %q", d, err, text)
	}
	for i := range count {
		for _, value := range []any{int64(1), value, nil} {
			if err := d.Set("a", i, Field{"new", value}); err != nil {
				t.Fatalf("set entry %d of %q to %q: %v", i, d, value, err)
			}
		}
		if d.String() != text {
			t.Fatalf("after adding and removing a key: %q, want %q", d, text)
		}
	}
}

func TestEditsKeepTheRest(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		text := texts().Draw(t, "text")
		d, err := Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		checkUndo(t, d, rapid.String().Draw(t, "value"))
		err = d.Append("a", Field{"k", "v"})
		for count := len(d.Entries("a")); count > 1 && err == nil; count-- {
			err = d.Remove("a", rapid.IntRange(0, count-1).Draw(t, "index"))
		}
		got := d.String()
		if err != nil || strings.Count(got, "# own line") != strings.Count(text, "# own line") {
			t.Fatalf("%q, %v; want all comments of %q", got, err, text)
		}
		if crlf := strings.Count(got, "\r\n"); strings.Contains(text, "\r\n") && crlf != strings.Count(got, "\n") {
			t.Fatalf("%q has mixed line endings", got)
		}
	})
}

func FuzzEdit(f *testing.F) {
	for i := range 20 {
		f.Add(texts().Example(i), "v")
	}
	// NaN differs from itself, "new" is the key of the test, and the others are byte-order marks.
	unsupported := regexp.MustCompile(`nan|new|^[^\x00-\x7f]`)
	f.Fuzz(func(t *testing.T, text, value string) {
		d, err := Parse(text)
		if err != nil || unsupported.MatchString(text) {
			return
		}
		isOther := func(s Span) bool { return s.Path == "a" || strings.HasPrefix(s.Path, "a.") }
		if !slices.ContainsFunc(d.layout.Statements, isOther) {
			checkUndo(t, d, strings.ToValidUTF8(value, ""))
		}
	})
}
