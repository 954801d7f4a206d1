package alert

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

const (
	// maxBurst notices may follow each other at once. After those, one is allowed in each rateInterval.
	maxBurst     = 10
	rateInterval = time.Minute
	// minRetryDelay delays the summary after a failure. It doubles with each further failed summary, up to maxRetryDelay.
	minRetryDelay = 30 * time.Second
	maxRetryDelay = time.Hour
)

// outbox delivers notices one at a time and in order, within the rate limit.
type outbox struct {
	// Queue holds the admitted notices. The first one is being delivered if IsDelivering is set.
	Queue        []Notice `json:"queue,omitempty"`
	IsDelivering bool     `json:"delivering,omitempty"`
	// Missed are the events for the next summary, which waits until RetryAt.
	Missed     Missed         `json:"missed,omitzero"`
	RetryAt    levels.Instant `json:"retry_at,omitempty"`
	RetryDelay time.Duration  `json:"retry_delay,omitempty"`
	// RefilledAt is the time from which a full burst is allowed again.
	RefilledAt levels.Instant `json:"refilled_at,omitempty"`
}

// restore leaves to a summary the notice whose result is unknown, and after a boot all notices, since they are out of date.
func (o *outbox) restore(isSameBoot bool) {
	for len(o.Queue) > 0 && (o.IsDelivering || !isSameBoot) {
		o.miss(o.Queue[0])
		o.Queue = o.Queue[1:]
		o.IsDelivering = false
	}
	o.IsDelivering = false
	if !isSameBoot {
		*o = outbox{Missed: o.Missed}
	}
}

// allowedAt is the time from which the rate limit admits a notice.
func (o *outbox) allowedAt() levels.Instant { return o.RefilledAt.Add(-(maxBurst - 1) * rateInterval) }

func (o *outbox) admit(now levels.Instant, notice Notice) {
	o.Queue = append(o.Queue, notice)
	o.RefilledAt = max(o.RefilledAt, now).Add(rateInterval)
}

// add queues a notice, or leaves it to the summary. A summary that is due goes first, so that a storm cannot delay it.
func (o *outbox) add(now levels.Instant, notice Notice) {
	if now < o.allowedAt() || len(o.Queue) >= maxBurst || o.Missed.Count > 0 && now >= o.RetryAt {
		o.miss(notice)
	} else {
		o.admit(now, notice)
	}
}

func (o *outbox) miss(notice Notice) {
	missed := notice.Missed
	if notice.Event != Summary {
		missed = Missed{Count: 1, Lines: []string{plainLine(fmt.Sprintf("%s %s: %s", timeText(notice.Time), notice.Event, notice.Text))}}
	}
	lines := slices.Concat(o.Missed.Lines, missed.Lines)
	slices.SortStableFunc(lines, compareTimes)
	o.Missed = Missed{Count: o.Missed.Count + missed.Count, Lines: lines[max(0, len(lines)-maxLines):]}
}

// compareTimes orders the lines of Missed by the time with which they begin.
func compareTimes(a, b string) int {
	size := min(len(a), len(b), len("2006-01-02T15:04:05Z"))

	return strings.Compare(a[:size], b[:size])
}

// deadline is the time of the next summary.
func (o *outbox) deadline() levels.Instant {
	if o.Missed.Count == 0 || len(o.Queue) > 0 {
		return Never
	}

	return max(o.RetryAt, o.allowedAt())
}

// next begins a delivery, if one is due.
func (o *outbox) next(seen Observation) *Notice {
	if status := seen.Status; seen.Now >= o.deadline() {
		o.admit(seen.Now, Notice{
			Event: Summary, Time: seen.Calendar, Master: status.Master, Term: status.Term, Missed: o.Missed,
			Text: fmt.Sprintf("events not delivered: %d; now %s", o.Missed.Count, strings.Join(statusLines(status), "; ")),
		})
		o.Missed = Missed{}
	}
	if o.IsDelivering || len(o.Queue) == 0 {
		return nil
	}
	o.IsDelivering = true

	return new(o.Queue[0])
}

func (o *outbox) finish(now levels.Instant, isDelivered bool) {
	notice := o.Queue[0]
	o.Queue = o.Queue[1:]
	o.IsDelivering = false
	switch {
	case isDelivered && notice.Event == Summary:
		o.RetryAt = 0
		o.RetryDelay = 0
	case !isDelivered && notice.Event == Summary:
		o.RetryDelay = min(2*max(o.RetryDelay, minRetryDelay), maxRetryDelay)
		o.RetryAt = now.Add(o.RetryDelay)
	case !isDelivered:
		o.RetryAt = now.Add(minRetryDelay)
	}
	if !isDelivered {
		o.miss(notice)
	}
}
