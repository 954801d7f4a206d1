package lease

import (
	"math"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// maxReadingGap is the time between two readings of a clock up to which a reading in between
	// counts as simultaneous.
	maxReadingGap = 10 * time.Microsecond
	// maxReadingTries bounds the attempts on a machine that interrupts every reading, or reads slowly.
	maxReadingTries = 100
)

// Clock is the lease clock of this node: CLOCK_MONOTONIC_RAW plus the time in suspend since the
// boot, in nanoseconds. No time service changes its rate, it cannot be set, and it never goes back.
//
// All processes read the same time, with a difference of at most 10 µs, or of two readings where each
// takes longer. Only right after a resume of a busy machine, a reading may be late until the next one.
// Times of different boots cannot be compared. The zero value is ready to use and safe for concurrent
// use.
type Clock struct {
	// suspended is the newest measurement of the time in suspend, or nil.
	suspended atomic.Pointer[suspendedTime]
	// shortest is the shortest gap on a machine that never reads within maxReadingGap, or 0.
	shortest atomic.Int64
}

// suspendedTime is the time in suspend since the boot, the longest of all readings, in nanoseconds, and when it was measured.
type suspendedTime struct {
	length int64
	at     time.Time
}

// wallStep returns by how much the wall clock was set since then, in nanoseconds. A suspend counts, too, because
// CLOCK_MONOTONIC stands still meanwhile. This needs no system call.
func wallStep(since time.Time) int64 {
	now := time.Now()

	return now.UnixNano() - since.UnixNano() - int64(now.Sub(since))
}

// Now returns the current time. It takes one system call, and a few more after a suspend or a change of the wall clock.
func (c *Clock) Now() int64 { return c.now(wallStep, ReadClock) }

func (c *Clock) now(stepSince func(time.Time) int64, read func(id int32) int64) int64 {
	known := c.suspended.Load()
	if known != nil {
		if step := stepSince(known.at); max(step, -step) <= int64(maxReadingGap) {
			return read(unix.CLOCK_MONOTONIC_RAW) + known.length
		}
	}
	next := suspendedTime{at: time.Now()}
	next.length = c.inSuspend(read)
	for {
		if known != nil {
			next.length = max(next.length, known.length)
		}
		if c.suspended.CompareAndSwap(known, &next) {
			return read(unix.CLOCK_MONOTONIC_RAW) + next.length
		}
		known = c.suspended.Load()
	}
}

// inSuspend returns the time in suspend since the boot: the difference of CLOCK_BOOTTIME and
// CLOCK_MONOTONIC. The result is too small by at most the time between the readings.
func (c *Clock) inSuspend(read func(id int32) int64) int64 {
	known := c.shortest.Load()
	limit := max(int64(maxReadingGap), 2*known)
	longest := int64(0)
	shortest := int64(math.MaxInt64)
	for range maxReadingTries {
		before := read(unix.CLOCK_MONOTONIC)
		boot := read(unix.CLOCK_BOOTTIME)
		after := read(unix.CLOCK_MONOTONIC)
		longest = max(longest, boot-after)
		shortest = min(shortest, after-before)
		if shortest <= limit {
			break
		}
	}
	if shortest > limit || shortest < known {
		c.shortest.Store(shortest)
	}

	return longest
}
