package config

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/clitest"
)

func TestEndCompatNamesTheFileAndKeepsIt(t *testing.T) {
	t.Parallel()
	for text, isNamed := range map[string]bool{
		"[compat]\nignore_links = true\n":               false,
		"[compat]\nconvert_numbers = true\n":            true,
		"[role.vice]\non_member_failure = \"report\"\n": true,
		"not TOML": false,
	} {
		path := filepath.Join(t.TempDir(), "compat.toml")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		var out bytes.Buffer
		a := clitest.NewApp(nil, nil)
		a.Out, a.Err = &out, &out
		code := clitest.Run(a, []string{"end-compat", "--yes"}, configEndCompatCommand(a, filepath.Dir(path)))
		if code != cli.OK || strings.Contains(out.String(), path+" still has") != isNamed || !cli.Exists(path) {
			t.Errorf("%q: status %d and %q; want 0, the file kept, and named: %t", text, code, &out, isNamed)
		}
	}
}
