package main

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/base/atomicfile"
	"github.com/cssc-ha/cssc/internal/base/names"
)

// outputDir has the output of the last failure of each privileged command.
const outputDir = names.RunDir + "/check-output"

// isPrivileged reports whether a command may see more than every user does.
func isPrivileged(check config.HealthCheck) bool { return os.Geteuid() == 0 && check.User != "nobody" }

// keepOutput saves the output of a command for root, and returns what the status, which every user can read, shows in its place.
func keepOutput(dir, check, text string) string {
	path := filepath.Join(dir, check)
	if err := atomicfile.Write(path, []byte(text+"\n"), atomicfile.Options{Mode: 0o600, DirectoryMode: 0o700}); err != nil {
		return fmt.Sprintf("its output cannot be saved in %s: %v", dir, rootCause(err))
	}

	return "root can read its output in " + path
}
