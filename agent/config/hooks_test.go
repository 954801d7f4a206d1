package config

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/internal/base/names"
)

func TestInvalidHooks(t *testing.T) {
	t.Parallel()
	const valid = "[[hook]]\nname = \"a\"\nstop = \"true\"\n"
	for text, want := range map[string]string{
		"[[hook]]\nname = \"a\"":         "has no command",
		"[[hook]]\nmaster = \"true\"":    "missing",
		valid + valid:                    "listed twice",
		valid + `master = ["bin/x"]`:     "relative path",
		valid + `user = "a b"`:           "not the name of a user",
		valid + `address = "10.0.0.1/8"`: "not an IP address",
	} {
		if _, err := Check(t.TempDir(), text); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

func TestHookAddsItsServiceAndHidesItsCommands(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"[[hook]]\nname = \"a\"\nmaster = [\"x\", \"hunter2\"]\n", "# a\nhook = [{ name = \"a\", stop = \"hunter2\" }]\n"} {
		c, err := Check(t.TempDir(), text)
		if err != nil || len(c.Services) != 1 || c.Services[0].Unit != names.HooksUnit || c.Services[0].Role() != RoleAll {
			t.Fatalf("got %v, %v", c.Services, err)
		}
		data, err := json.Marshal(c)
		if err == nil {
			data, err = RedactJSON(data)
		}
		if shown := fmt.Sprint(string(data), RedactFile(text), Changes(Config{}, c)); err != nil || strings.Contains(shown, "hunter2") {
			t.Errorf("got %v, %s", err, shown)
		}
	}
}
