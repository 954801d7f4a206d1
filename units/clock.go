package units

import (
	"time"

	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/levels"
)

// monotonic is a time stamp of systemd: microseconds of CLOCK_MONOTONIC, which stops during a
// suspend. All other packages use nanoseconds of CLOCK_BOOTTIME.
type monotonic uint64

const nanosPerMicro = 1000

// since returns the time from an earlier stamp to this one, and 0 for a later stamp.
func (m monotonic) since(earlier monotonic) time.Duration {
	return time.Duration(m-min(m, earlier)) * time.Microsecond
}

func readClock(id int32) int64 {
	var now unix.Timespec
	if err := unix.ClockGettime(id, &now); err != nil {
		panic("units: clock_gettime: " + err.Error()) // cannot happen on Linux
	}

	return now.Nano()
}

func monotonicNow() monotonic {
	return monotonic(readClock(unix.CLOCK_MONOTONIC) / nanosPerMicro)
}

// monotonicOf converts an instant of this boot. A suspend after the instant makes the result too
// early, never too late. So a unit started at or after the instant always compares as such.
func monotonicOf(instant levels.Instant) monotonic {
	// Reading the monotonic clock first makes the offset too large, so the result is never late.
	mono := readClock(unix.CLOCK_MONOTONIC)
	boot := readClock(unix.CLOCK_BOOTTIME)

	return shift(instant, boot-mono)
}

// instant is the inverse of monotonicOf.
func (m monotonic) instant() levels.Instant {
	return levels.Instant(readClock(unix.CLOCK_BOOTTIME)).Add(-monotonicNow().since(m))
}

func shift(instant levels.Instant, offset int64) monotonic {
	return monotonic(max(int64(instant)-offset, 0) / nanosPerMicro)
}
