package busconn

import "testing"

func TestSocketPath(t *testing.T) {
	t.Parallel()
	for address, want := range map[string]string{
		"unix:path=/run/x":                "/run/x",
		"unix:guid=1,path=/run/a%20b":     "/run/a b",
		"unix:abstract=/tmp/y,guid=2":     "@/tmp/y",
		"tcp:host=localhost":              "",
		"unix:path=":                      "",
		"unix:path=%zz":                   "",
		"":                                "",
		"unix:dir=/tmp":                   "",
		"unix:tmpdir=/tmp,path=/run/last": "/run/last",
	} {
		if got := socketPath(address); got != want {
			t.Errorf("%q is %q, want %q", address, got, want)
		}
	}
}
