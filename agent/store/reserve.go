package store

import (
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// reserveSize is enough for the files of a takeover, such as PID files. It is below the limit of package freespace, so a file system
// without other space still counts as full when the reserve is free.
const reserveSize = 1 << 20

// SetReserve sets some space aside beside the boot log, or frees it. It takes none from a full file system, and reports no error,
// because a node works without the reserve.
func (s *Store) SetReserve(isHeld bool) {
	path := filepath.Join(s.runDir, "reserve")
	if !isHeld {
		_ = os.Remove(path)

		return
	}
	if info, err := os.Stat(path); err == nil && info.Size() == reserveSize || s.IsRunFull() {
		return
	}
	if file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE, 0o600); err == nil {
		_ = unix.Fallocate(int(file.Fd()), 0, 0, reserveSize)
		_ = file.Close()
	}
}
