package store

import (
	"errors"
	"io/fs"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

func TestReserveTakesSpaceUntilItIsFreed(t *testing.T) {
	dir := t.TempDir()
	s, path := New(Options{RunDir: dir}), filepath.Join(dir, "reserve")
	var stat unix.Stat_t
	s.SetReserve(true)
	if err := unix.Stat(path, &stat); err != nil || stat.Blocks*512 < reserveSize {
		t.Errorf("the reserve has %d blocks: %v", stat.Blocks, err)
	}
	s.SetReserve(false)
	if err := unix.Stat(path, &stat); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("after it was freed: got %v, want no file", err)
	}
}
