// Package freespace says whether a file system is full, so that the agent and cssc doctor agree on it.
package freespace

import (
	"fmt"
	"math"

	"golang.org/x/sys/unix"
)

// Below minBytes or minInodes, the next vote record or snapshot may not fit.
const (
	minBytes  = 4 << 20
	minInodes = 64
)

// Space is the free space of a file system.
type Space struct {
	FreeBytes, FreeInodes uint64
	// Size is 0 if it is not known.
	Size uint64
	// Inodes is false for file systems that do not count inodes.
	Inodes bool
}

// Of measures the file system that holds the path.
func Of(path string) (Space, error) {
	var stat unix.Statfs_t
	if err := unix.Statfs(path, &stat); err != nil {
		return Space{}, fmt.Errorf("%s: %w", path, err)
	}
	if stat.Blocks == 0 { // a tmpfs without a limit, or a ramfs
		return Space{FreeBytes: math.MaxInt64}, nil
	}

	block := uint64(stat.Bsize)

	return Space{FreeBytes: stat.Bavail * block, Size: stat.Blocks * block, FreeInodes: stat.Ffree, Inodes: stat.Files > 0}, nil
}

// IsFull reports whether too little is left. A small file system of its own has room while a quarter of it is free.
func (s Space) IsFull() bool {
	return s.FreeBytes < minBytes && (s.Size == 0 || s.FreeBytes < s.Size/4) || s.Inodes && s.FreeInodes < minInodes
}
