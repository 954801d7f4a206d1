package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/cmd/cssc-postgresql/replica"
)

const (
	megabyte = 1 << 20
	// logRoom is what a start or a rewind needs for its next log files.
	logRoom = 32 * megabyte
)

// directories returns one for each place on which the data may have a file system of their own.
func (i *installation) directories() []string {
	return append([]string{i.path("base")}, linksOf(i.DataDirectory)...)
}

// placeName is how an operator knows one of those.
func placeName(directory string) string { return cmp.Or(linkTarget(directory), "the data directory") }

// freeSpace returns the bytes that the server can still write in a directory. Some file systems state no size.
func freeSpace(directory string) (free uint64, isKnown bool) {
	var disk unix.Statfs_t
	err := unix.Statfs(directory, &disk)
	if disk.Files != 0 && disk.Ffree == 0 {
		disk.Bavail = 0
	}

	return disk.Bavail * uint64(disk.Bsize), err == nil && disk.Blocks != 0
}

// fullness describes a directory that has less room than needed, or is empty.
func fullness(directory string, needed uint64) string {
	if free, isKnown := freeSpace(directory); !isKnown || free >= needed {
		return ""
	}

	return "the file system of " + placeName(directory) + " is full; make room there"
}

// checkStorage adds the faults that the server itself tolerates. A primary keeps running with one, because it may be the only member.
func (s *server) checkStorage(sample *replica.Sample) error {
	before := s.lostAtLastSample
	s.lostAtLastSample, _ = s.lostTablespace()        // the next sample repeats the record
	if before != "" && before == s.lostAtLastSample { // DROP TABLESPACE empties it for a moment
		if !sample.IsPrimary {
			return fmt.Errorf("%w: those of the tablespace %s", errNoData, before)
		}
		sample.Fault = "the tablespace " + before + " has lost its files; mount or drop it"
	}
	for _, directory := range s.directories() {
		switch fault := cmp.Or(fullness(directory, megabyte), s.readTest.refusal(directory)); {
		case fault == "":
		case s.holdsNoTables(directory): // a query that has filled it would do so on any node
			sample.Obstacle = cmp.Or(sample.Obstacle, fault)
		default:
			sample.Fault = cmp.Or(sample.Fault, fault)
		}
	}

	return nil
}

// holdsNoTables reports whether a directory is a tablespace with only temporary files and tables, whose names begin with a letter.
func (i *installation) holdsNoTables(directory string) bool {
	if filepath.Base(filepath.Dir(directory)) != "pg_tblspc" {
		return false
	}
	files, _ := filepath.Glob(filepath.Join(directory, i.tablespacePrefix()+"*", "[0-9]*", "[0-9]*")) // the pattern is valid

	return len(files) == 0
}

func readOnlyText(directory string) string {
	return "the file system of " + placeName(directory) + " is read-only; see: journalctl -k"
}

// checkWritable may wait for the disk, so it is only for a node whose server does not serve.
func (i *installation) checkWritable() (text string) {
	for _, directory := range i.directories() {
		if errors.Is(i.owner.do(func() error { return os.Chtimes(directory, time.Time{}, time.Now()) }), unix.EROFS) {
			text = readOnlyText(directory)
		}
	}

	return text
}

// lackOfSpace describes a full or read-only file system, on which a start or a rewind fails although the data are sound.
func (i *installation) lackOfSpace() string {
	text := i.checkWritable()
	for _, directory := range i.directories() {
		if !i.holdsNoTables(directory) {
			text = cmp.Or(text, fullness(directory, megabyte))
		}
	}

	return cmp.Or(text, fullness(i.path("pg_wal"), logRoom))
}
