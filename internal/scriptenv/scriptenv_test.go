package scriptenv

import (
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
