package lease

import (
	"fmt"
	"os"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Follower reads the record at a path, even if the file is replaced. One goroutine must own it.
type Follower struct {
	path   string
	reader *Reader // nil before the file first exists
}

// NewFollower returns a follower. It opens the file at the first reading.
func NewFollower(path string) *Follower { return &Follower{path: path} }

// Inspect returns the current record. It opens the record when it first exists, and the next one when
// the file was replaced. A file that was only removed stays in use, because the agent may still write
// it. The errors are those of [OpenReader] and [Reader.Inspect].
func (f *Follower) Inspect() (Record, error) {
	if f.reader != nil && f.reader.IsRemoved() {
		if next, err := OpenReader(f.path); err == nil {
			_ = f.reader.Close()
			f.reader = next
		}
	}
	if f.reader == nil {
		reader, err := OpenReader(f.path)
		if err != nil {
			return Record{}, err
		}
		f.reader = reader
	}

	return f.reader.Inspect()
}

// Reread is Inspect without the system call that finds out whether the file was replaced.
func (f *Follower) Reread() (Record, error) {
	if f.reader == nil {
		return f.Inspect()
	}

	return f.reader.Inspect()
}

// Close releases the file.
func (f *Follower) Close() {
	if f.reader != nil {
		_ = f.reader.Close()
	}
}

// Timer waits for times of the lease clock, also through a suspend, which Go's timers do not count.
type Timer struct {
	Clock

	file *os.File
	conn syscall.RawConn
	// isWoken reports a call of Wake that no Wait has consumed.
	isWoken atomic.Bool
}

// NewTimer creates a timer.
func NewTimer() (*Timer, error) {
	fd, err := unix.TimerfdCreate(unix.CLOCK_BOOTTIME, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("create a timer: %w", err)
	}
	file := os.NewFile(uintptr(fd), "timer")
	conn, err := file.SyscallConn()
	if err != nil {
		return nil, fmt.Errorf("create a timer: %w", err)
	}

	return &Timer{file: file, conn: conn}, nil
}

// Wait returns at the given time of the lease clock, or earlier. It sleeps on CLOCK_BOOTTIME, because
// the lease clock has no timer. If a time service slows CLOCK_BOOTTIME down, the wait ends up to a
// tenth late. One goroutine must own it.
func (t *Timer) Wait(until int64) {
	boot := ReadClock(unix.CLOCK_BOOTTIME) // before the lease clock: after a suspend in between, the wait ends at once
	at := max(boot+until-t.Now(), 1)
	isSet := false
	_ = t.conn.Read(func(timer uintptr) bool { // Wait may return early
		if isSet {
			return hasExpired(timer)
		}
		setTimer(timer, at)
		isSet = true

		return t.isWoken.Load() // the setting may have replaced that of Wake
	})
	t.isWoken.Store(false)
}

// Wake ends the current Wait, or else the next one. Any goroutine may call it.
func (t *Timer) Wake() {
	t.isWoken.Store(true)
	t.Set(1)
}

// Set makes Expired return at the given time of CLOCK_BOOTTIME, and replaces an earlier setting. Any goroutine may call it.
func (t *Timer) Set(at int64) {
	_ = t.conn.Control(func(timer uintptr) { setTimer(timer, max(at, 1)) })
}

// Expired waits until the timer expires, and returns false after Interrupt. One goroutine must own it.
func (t *Timer) Expired() bool { return t.conn.Read(hasExpired) == nil }

// Interrupt ends the current wait and all later ones. Any goroutine may call it.
func (t *Timer) Interrupt() { _ = t.file.SetReadDeadline(time.Unix(1, 0)) }

// Close releases the timer.
func (t *Timer) Close() { _ = t.file.Close() }
