package scriptenv

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestParse(t *testing.T) {
	t.Parallel()
	got := parse("# A=0\nA=1 2 \n B = \"x \\\"$y\\\"\nC=z\"\nexport D=1\nE='\\$'\nF=\n")
	if want := []string{"A=1 2", "B=x \"$y\"\nC=z", `E=\$`, "F="}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestScriptsCannotNotifySystemd(t *testing.T) {
	t.Setenv("NOTIFY_SOCKET", "/run/notify")
	t.Setenv("https_proxy", "proxy")
	if got := With("A=1"); slices.Contains(got, "NOTIFY_SOCKET=/run/notify") || !slices.Contains(got, "https_proxy=proxy") {
		t.Errorf("got %q, want the proxy and no socket", got)
	}
}

func TestDropInsOfKeepalivedApply(t *testing.T) {
	t.Parallel()
	const unit = "/systemd/system/keepalived.service"
	root := t.TempDir()
	for path, text := range map[string]string{
		"etc" + unit:                   "[Service]\nEnvironment=RESET=1\n",
		"usr/lib" + unit + ".d/a.conf": "[Service]\nEnvironment=HIDDEN=1\n",
		"etc" + unit + ".d/a.conf":     "[Service]\nEnvironment=\nEnvironment=A=1 \"B=x \\\"y\" \\\n C='5%% z'\nEnvironmentFile=-/srv/*.env\n",
		"run" + unit + ".d/b.conf":     "[Service]\nEnvironment=D=%N\n",
		"etc/default/keepalived":       "E=5\n",
		"srv/site.env":                 "A=2\n",
	} {
		path = filepath.Join(root, path)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if got, want := ofUnit(root), []string{"A=1", `B=x "y`, "C=5% z", "D=keepalived", "E=5", "A=2"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
