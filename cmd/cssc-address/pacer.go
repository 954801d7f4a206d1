package main

import (
	"errors"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/internal/addressunit"
)

const (
	// permitTime is the time within which a reserved packet must be sent.
	permitTime = 50 * time.Millisecond
	// rateWindow is the time for which a packet counts against the rate.
	rateWindow = time.Second + permitTime
	// precedenceTime is the time for which a refused packet holds back less urgent ones. Its sender tries again earlier.
	precedenceTime = renewInterval + permitTime
)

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

// budget records the packets of one protocol on one interface. All processes of the node map it from one file. It has no lock,
// which a frozen process could keep.
type budget struct {
	// freeAt has a slot for each packet of a rateWindow, with the time at which it can be used again.
	freeAt [addressunit.MaxARPRate]atomic.Int64
	// waitingUntil is the time until which a packet of each urgency waits.
	waitingUntil [ofRoutine]atomic.Int64
	// nextTurn is the end of the queue of routine packets.
	nextTurn atomic.Int64
}

// openBudget maps the file, and returns the function that unmaps it. Without the file, as in a sandbox, this process counts alone.
func openBudget(path string) (*budget, func()) {
	const size = unsafe.Sizeof(budget{})
	_ = os.MkdirAll(filepath.Dir(path), 0o755)
	file, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return &budget{}, func() {}
	}
	defer func() { _ = file.Close() }()
	var memory []byte
	if err = unix.Fallocate(int(file.Fd()), 0, 0, int64(size)); err == nil { // else a full /run would end the process
		memory, err = unix.Mmap(int(file.Fd()), 0, int(size), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	}
	if err != nil {
		return &budget{}, func() {}
	}

	return (*budget)(unsafe.Pointer(&memory[0])), func() { _ = unix.Munmap(memory) } //nolint:gosec // a page is aligned
}

// pacer keeps the packets of one address within the rate of its interface. One goroutine owns it.
type pacer struct {
	budget *budget
	// rate is the number of packets per second, or 0 for no limit.
	rate int
	now  func() int64
	// announceBy is the end of the permit for the announcement that follows a probe.
	announceBy int64
	// announceTurn and probeTurn are the places of this address in the queue of routine packets, or 0.
	announceTurn, probeTurn int64
}

// mayTake permits the probe before an address is added, together with its first announcement.
func (p *pacer) mayTake() bool {
	if !p.reserve(ofFirstProbe, 2) {
		return false
	}
	p.announceBy = p.now() + int64(permitTime)

	return true
}

// mayAddOptional permits a packet that only makes a probe faster or more certain, on a quiet interface.
func (p *pacer) mayAddOptional() bool { return p.takeSlots(1, p.rate*2/3) }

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
		end := p.budget.nextTurn.Load()
		if at := max(end, p.now()-int64(rateWindow/2), 1); p.budget.nextTurn.CompareAndSwap(end, at+2*int64(rateWindow)/int64(p.rate)) {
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
	p.budget.waitingUntil[level].Store(p.now() + int64(precedenceTime))

	return false
}

// mustYield reports whether a more urgent packet waits.
func (p *pacer) mustYield(level urgency) bool {
	for above := range level {
		if p.now() < p.budget.waitingUntil[above].Load() {
			return true
		}
	}

	return false
}

// takeSlots takes count slots if spare others remain free. A slot is lost for one window if another process takes the last one meanwhile.
func (p *pacer) takeSlots(count, spare int) bool {
	if p.rate == 0 {
		return true
	}
	now, free := p.now(), 0
	for i := range p.rate {
		if p.budget.freeAt[i].Load() <= now {
			free++
		}
	}
	if free < count+spare {
		return false
	}
	for i := 0; i < p.rate && count > 0; i++ {
		if at := p.budget.freeAt[i].Load(); at <= now && p.budget.freeAt[i].CompareAndSwap(at, now+int64(rateWindow)) {
			count--
		}
	}

	return count == 0
}
