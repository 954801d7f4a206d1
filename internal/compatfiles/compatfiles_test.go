package compatfiles

import (
	"maps"
	"os"
	"path/filepath"
	"testing"

	"github.com/cssc-ha/cssc/internal/names"
)

func TestNewNodeTakesTheFilesOfTheMember(t *testing.T) {
	t.Parallel()
	packaged, err := os.ReadFile("../../contrib/dist/compat/0.4.toml")
	if err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]struct{ sent, want Texts }{
		"new cluster":      {Complete(nil), Texts{}},
		"upgraded cluster": {Texts{names.Compat04Name: "# theirs\n", "cssc.toml": "x"}, Texts{names.Compat04Name: "# theirs\n"}},
		"earlier release":  {nil, Texts{names.CompatName: "# own\n", names.Compat04Name: string(packaged)}},
	} {
		dir, got := t.TempDir(), Texts{}
		for _, texts := range []Texts{{names.CompatName: "# own\n"}, OfMember(test.sent)} {
			if err := Write(dir, texts); err != nil {
				t.Fatal(err)
			}
		}
		paths, _ := filepath.Glob(filepath.Join(dir, "*"))
		for _, path := range paths {
			text, _ := os.ReadFile(path)
			got[filepath.Base(path)] = string(text)
		}
		if !maps.Equal(got, test.want) {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}
