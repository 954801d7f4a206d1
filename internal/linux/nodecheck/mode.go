package nodecheck

import (
	"io/fs"
	"os"
)

// JoinedMode returns the mode for the file at path when it gets the text of a member's cssc.toml: no user may read it who cannot read
// both files now. member is 0 if that node does not tell its mode. The text may then be private.
func JoinedMode(path string, member fs.FileMode) fs.FileMode {
	const owner, readers = 0o600, 0o044
	if info, err := os.Stat(path); err == nil {
		member &= info.Mode().Perm()
	}

	return owner | member&readers
}
