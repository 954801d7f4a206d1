package main

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/atomicfile"
	"github.com/cssc-ha/cssc/internal/base/names"
)

// configMode is that of cssc.toml and its copies, whose commands, URLs and parameters may have passwords.
const configMode = 0o600

// protectNewFiles makes each configuration file private that every user can read, but only when it first sees that file. So it covers an
// upgrade and a file that was written by hand, and obeys a later chmod.
func protectNewFiles(dir string) (failures error) {
	record := filepath.Join(dir, names.SeenFilesName)
	before, _ := os.ReadFile(record) // without it, all files are new
	seen := strings.Split(string(before), "\n")
	copies, _ := filepath.Glob(filepath.Join(dir, names.ConfigName+"*")) // it fails only for a malformed pattern
	dropIns, _ := filepath.Glob(filepath.Join(dir, names.DropInName, "*.toml*"))
	var after strings.Builder
	for _, path := range append(copies, dropIns...) {
		info, err := os.Stat(path)
		if err != nil || !info.Mode().IsRegular() {
			continue
		}
		name, _ := filepath.Rel(dir, path) // the path begins with dir
		if info.Mode().Perm()&0o004 != 0 && !slices.Contains(seen, name) {
			if err = os.Chmod(path, configMode); err != nil {
				failures = errors.Join(failures, err)

				continue
			}
		}
		after.WriteString(name + "\n")
	}
	if after.String() == string(before) {
		return failures
	}
	_ = atomicfile.Write(record, []byte(after.String()), atomicfile.Options{Mode: configMode}) // without it, the files only stay private

	return failures
}
