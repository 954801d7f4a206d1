package sim

import (
	"math"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// million is the unit of a clock's error. It is also the fraction of a nanosecond in which readings are
// stored, so that many changes of the rate cause no rounding error.
const million = 1_000_000

// clock is the lease clock of a node. It has a constant rate since from.
type clock struct {
	from int64 // true time of the last change of the rate
	at   int64 // reading at that time, in millionths of a nanosecond
	rate int64 // millionths of a nanosecond per nanosecond of true time
}

// newClock returns a clock that reads first at the true time t, with an error of wrong millionths.
func newClock(t int64, first election.Instant, wrong int64) clock {
	return clock{from: t, at: int64(first) * million, rate: million + wrong}
}

// read returns the reading at the true time t, rounded down.
func (c *clock) read(t int64) election.Instant {
	return election.Instant((c.at + (t-c.from)*c.rate) / million)
}

// setRate changes the error of the rate from the true time t on.
func (c *clock) setRate(t, wrong int64) {
	c.at += (t - c.from) * c.rate
	c.from = t
	c.rate = million + wrong
}

// when returns the first true time at which the clock reads at least i, but not before the last change of
// its rate. Times beyond the range of the arithmetic are never reached.
func (c *clock) when(i election.Instant) int64 {
	if i > math.MaxInt64/million-1 {
		return math.MaxInt64
	}
	ahead := int64(i)*million - c.at
	if ahead <= 0 {
		return c.from
	}

	return c.from + (ahead+c.rate-1)/c.rate
}
