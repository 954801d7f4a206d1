package main

import (
	"fmt"
	"path/filepath"

	"github.com/cssc-ha/cssc/internal/base/atomicfile"
	"github.com/cssc-ha/cssc/internal/base/names"
)

// defaultOutputDir has the output of the last failure of each command.
const defaultOutputDir = names.RunDir + "/check-output"

// keepOutput saves the output of a command for root, and returns what the status, which every user can read, shows in its place.
// The output of any user may repeat a password from the command.
func keepOutput(dir, check, text string) string {
	path := filepath.Join(dir, check)
	if err := atomicfile.Write(path, []byte(text+"\n"), atomicfile.Options{Mode: 0o600, DirectoryMode: 0o700}); err != nil {
		return fmt.Sprintf("its output cannot be saved in %s: %v", dir, rootCause(err))
	}

	return "root can read its output in " + path
}
