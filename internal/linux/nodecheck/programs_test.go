package nodecheck

import (
	"os"
	"path/filepath"
	"testing"
)

func TestScriptNeedsItsInterpreter(t *testing.T) {
	t.Parallel()
	for text, isFound := range map[string]bool{
		"": true, "true\n": true, "#! /bin/sh -e\n": true, "#!/bin/sh\r\n": false, "#!/usr/bin/no-such-shell": false,
	} {
		script := filepath.Join(t.TempDir(), "script")
		if err := os.WriteFile(script, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := findInterpreter(script); (err == nil) != isFound {
			t.Errorf("%q: got %v", text, err)
		}
	}
}
