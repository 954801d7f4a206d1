package compatfiles

import (
	"maps"
	"os"
	"path/filepath"
	"testing"

	"github.com/cssc-ha/cssc/internal/base/names"
)

func TestNewNodeTakesTheFilesOfTheMember(t *testing.T) {
	t.Parallel()
	packaged := func(release string) string {
		text, err := os.ReadFile("../../../contrib/dist/compat/" + release + ".toml")
		if err != nil {
			t.Fatal(err)
		}

		return string(text)
	}
	for name, test := range map[string]struct{ sent, want Texts }{
		"new cluster": {Complete(nil), Texts{}},
		"version 0.6": {Texts{names.CompatName: "", names.Compat04Name: "", names.Compat05Name: ""}, Texts{names.Compat06Name: packaged("0.6")}},
		"version 0.5": {
			Texts{names.CompatName: "", names.Compat04Name: "# theirs\n", "cssc.toml": "x"},
			Texts{names.Compat04Name: "# theirs\n", names.Compat05Name: packaged("0.5"), names.Compat06Name: packaged("0.6")},
		},
		"version 0.4": {nil, Texts{
			names.CompatName: "# own\n", names.Compat04Name: packaged("0.4"), names.Compat05Name: packaged("0.5"), names.Compat06Name: packaged("0.6"),
		}},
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
