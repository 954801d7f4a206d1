package clients_test

import (
	"encoding/json"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/lab"
)

// TestReleasedExamplesCompile builds the Go examples of the last release against this tree. They stand for the programs of users, which
// must compile without a change.
func TestReleasedExamplesCompile(t *testing.T) {
	t.Parallel()
	top, err := lab.Repository()
	if err != nil {
		t.Fatal(err)
	}
	const examples = "contrib/examples"
	released := t.TempDir()
	const extract = `git -c safe.directory='*' archive -o "$1/source.tar" "$2" "$3"; tar -C "$1" -xf "$1/source.tar"`
	runIn(t, top, "sh", "-ec", extract, "-", released, lab.LastRelease, examples)

	// The overlay hides today's files, and shows the released ones in their place.
	files := map[string]string{}
	for _, path := range goFiles(t, top, examples) {
		files[filepath.Join(top, path)] = ""
	}
	for _, path := range goFiles(t, released, examples) {
		files[filepath.Join(top, path)] = filepath.Join(released, path)
	}
	text, err := json.Marshal(map[string]map[string]string{"Replace": files})
	if err != nil {
		t.Fatal(err)
	}
	overlay := filepath.Join(released, "overlay.json")
	if err := os.WriteFile(overlay, text, 0o600); err != nil {
		t.Fatal(err)
	}
	runIn(t, top, "go", "build", "-overlay", overlay, "./"+examples+"/porter/go", "./"+examples+"/tally")
}

func runIn(t *testing.T, folder string, argv ...string) {
	t.Helper()
	command := exec.CommandContext(t.Context(), argv[0], argv[1:]...)
	command.Dir = folder
	if output, err := command.CombinedOutput(); err != nil {
		t.Fatalf("%q: %v\n%s", argv, err, output)
	}
}

// goFiles returns the Go sources in a folder of the tree at top, relative to top.
func goFiles(t *testing.T, top, folder string) (paths []string) {
	t.Helper()
	err := fs.WalkDir(os.DirFS(top), folder, func(path string, _ fs.DirEntry, err error) error {
		if strings.HasSuffix(path, ".go") {
			paths = append(paths, path)
		}

		return err
	})
	if err != nil {
		t.Fatal(err)
	}

	return paths
}
