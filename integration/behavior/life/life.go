package life

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// Folder is the name of the folder below the lab's shared one.
const Folder = "lives"

// The notes in a file. A process that has ended without one was killed.
const (
	Marked  = "marked"  // the event ends the process
	Stopped = "stopped" // the process has completed a stop
)

// Life is one process.
type Life struct {
	// Path is that of its file, and sorts by the time of its start.
	Path, Node string
	IsAlive    bool
	// PID is in the namespace of the reader.
	PID int
	// End is the first note, or empty.
	End string
}

// Begin records the calling process.
func Begin(folder, node string) (Life, error) {
	name := fmt.Sprintf("%d-%s", time.Now().UnixNano(), node)
	l, hidden := Life{Path: filepath.Join(folder, name), Node: node}, filepath.Join(folder, "."+name)
	file, err := unix.Open(hidden, unix.O_WRONLY|unix.O_CREAT|unix.O_CLOEXEC, 0o644)
	if err == nil {
		err = unix.FcntlFlock(uintptr(file), unix.F_SETLK, &unix.Flock_t{Type: unix.F_WRLCK})
	}
	if err != nil {
		return l, fmt.Errorf("lock %s: %w", hidden, err)
	}

	return l, os.Rename(hidden, l.Path)
}

// Note leaves the file open, because a close would end the caller's lock.
func (l Life) Note(word string) error {
	file, err := unix.Open(l.Path, unix.O_WRONLY|unix.O_APPEND|unix.O_CLOEXEC, 0)
	if err == nil {
		_, err = unix.Write(file, []byte(word+"\n"))
	}

	return err
}

// Read returns all processes in the order of their start.
func Read(folder string) ([]Life, error) {
	paths, err := filepath.Glob(filepath.Join(folder, "[0-9]*"))
	all := make([]Life, len(paths))
	for i := 0; i < len(paths) && err == nil; i++ {
		all[i], err = read(paths[i])
	}

	return all, err
}

func read(path string) (Life, error) {
	file, err := os.Open(path)
	if err != nil {
		return Life{}, err
	}
	lock := unix.Flock_t{Type: unix.F_RDLCK}
	lockErr := unix.FcntlFlock(file.Fd(), unix.F_GETLK, &lock)
	notes, err := os.ReadFile(path) // after the lock, so that the note of a process that has ended is complete
	l := Life{Path: path, IsAlive: lock.Type != unix.F_UNLCK, PID: int(lock.Pid)}
	_, l.Node, _ = strings.Cut(filepath.Base(path), "-")
	l.End, _, _ = strings.Cut(string(notes), "\n")

	return l, errors.Join(lockErr, err, file.Close())
}
