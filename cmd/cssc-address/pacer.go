package main

import (
	"errors"

	"github.com/cssc-ha/cssc/internal/linux/neighbor"
	"github.com/cssc-ha/cssc/internal/wire/addressunit"
)

// precedenceTime is the time for which a refused packet holds back less urgent ones. Its sender tries again earlier.
const precedenceTime = renewInterval + neighbor.PermitTime

// errThrottled says that a packet must wait.
var errThrottled = errors.New("limits.arp_rate allows no further packet now")

// urgency orders the packets of an interface, the most urgent first.
type urgency int

const (
	// ofInquiry is a probe that checks a claim, on which the start of an address waits.
	ofInquiry urgency = iota
	// ofFirstAnnouncement is the announcement on which the clients of an address wait.
	ofFirstAnnouncement
	// ofFirstProbe is the probe before an address is added.
	ofFirstProbe
	// ofRoutine is a repeated announcement, or a probe for an address that is there.
	ofRoutine
)

// pacer keeps the packets of one address within the rate of its interface. One goroutine owns it.
type pacer struct {
	budget *neighbor.Budget
	// rate is the number of packets per second, or 0 for no limit.
	rate int
	now  func() int64
	// announceBy is the end of the permit for the announcement that follows a probe.
	announceBy int64
	// announceTurn and probeTurn are the places of this address in the queue of routine packets, or 0.
	announceTurn, probeTurn int64
}

// mayTake permits the probe before an address is added, together with its first announcement. Other addresses may be about to follow, so
// routine packets then wait.
func (p *pacer) mayTake() bool {
	if !p.reserve(ofFirstProbe, 2) {
		return false
	}
	p.announceBy = p.now() + int64(neighbor.PermitTime)
	p.budget.WaitingUntil[ofFirstProbe].Store(p.now() + int64(precedenceTime))

	return true
}

// mayRepeatProbe permits a second probe, which only makes the first more certain. The default rate has no room for it.
func (p *pacer) mayRepeatProbe() bool {
	return p.takeSlots(1, max(p.rate*2/3, addressunit.DefaultARPRate))
}

func (p *pacer) mayAnnounce(isFirst bool) bool {
	switch {
	case !isFirst:
		return p.hasTurn(&p.announceTurn)
	case p.now() < p.announceBy:
		p.announceBy = 0

		return true
	default:
		return p.reserve(ofFirstAnnouncement, 1)
	}
}

func (p *pacer) mayProbe(level urgency) bool {
	if level == ofRoutine {
		return p.hasTurn(&p.probeTurn)
	}

	return p.reserve(level, 1)
}

// hasTurn permits a routine packet. They get half of the rate, in the order of their first attempts, so that no address starves.
func (p *pacer) hasTurn(turn *int64) bool {
	if p.rate == 0 {
		return true
	}
	for *turn == 0 {
		end := p.budget.NextTurn.Load()
		at := max(end, p.now()-int64(neighbor.RateWindow/2), 1)
		if p.budget.NextTurn.CompareAndSwap(end, at+2*int64(neighbor.RateWindow)/int64(p.rate)) {
			*turn = at
		}
	}
	if p.now() < *turn || p.mustYield(ofRoutine) || !p.takeSlots(1, p.rate/3) {
		return false
	}
	*turn = 0

	return true
}

func (p *pacer) reserve(level urgency, count int) bool {
	if p.rate == 0 || !p.mustYield(level) && p.takeSlots(count, 0) {
		return true
	}
	p.budget.WaitingUntil[level].Store(p.now() + int64(precedenceTime))

	return false
}

// mustYield reports whether a more urgent packet waits.
func (p *pacer) mustYield(level urgency) bool { return p.budget.IsAwaited(int(level), p.now()) }

func (p *pacer) takeSlots(count, spare int) bool {
	return p.rate == 0 || p.budget.Take(p.rate, count, spare, p.now())
}
