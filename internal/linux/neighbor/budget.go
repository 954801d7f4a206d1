package neighbor

import (
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/internal/wire/addressunit"
)

const (
	// PermitTime is the time within which a reserved packet must be sent.
	PermitTime = 50 * time.Millisecond
	// RateWindow is the time for which a packet counts against the rate.
	RateWindow = time.Second + PermitTime
	// Urgencies is the number of the kinds of packets that have precedence over routine ones.
	Urgencies = 3
)

// Budget records the packets of one protocol on one interface, in the time of the lease clock. All processes of the node map it from one
// file. It has no lock, which a frozen process could keep.
type Budget struct {
	// freeAt has a slot for each packet of a RateWindow, with the time at which it can be used again.
	freeAt [addressunit.MaxARPRate]atomic.Int64
	// WaitingUntil is the time until which a packet of each urgency waits, the most urgent first.
	WaitingUntil [Urgencies]atomic.Int64
	// NextTurn is the end of the queue of routine packets.
	NextTurn atomic.Int64
}

// BudgetPath returns the file for the index of an interface and an EtherType.
func BudgetPath(dir string, link int, protocol uint16) string {
	return fmt.Sprintf("%s/rate-%d-%04x", dir, link, protocol)
}

// OpenBudget maps the file, and returns the function that unmaps it. Without the file, as in a sandbox, this process counts alone.
func OpenBudget(path string) (*Budget, func()) {
	const size = unsafe.Sizeof(Budget{})
	_ = os.MkdirAll(filepath.Dir(path), 0o755)
	file, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return &Budget{}, func() {}
	}
	defer func() { _ = file.Close() }()
	var memory []byte
	if err = unix.Fallocate(int(file.Fd()), 0, 0, int64(size)); err == nil { // else a full /run would end the process
		memory, err = unix.Mmap(int(file.Fd()), 0, int(size), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	}
	if err != nil {
		return &Budget{}, func() {}
	}

	return (*Budget)(unsafe.Pointer(&memory[0])), func() { _ = unix.Munmap(memory) } //nolint:gosec // a page is aligned
}

// IsAwaited reports whether a packet waits that is more urgent than the level.
func (b *Budget) IsAwaited(level int, now int64) bool {
	for above := range level {
		if now < b.WaitingUntil[above].Load() {
			return true
		}
	}

	return false
}

// Take takes count of rate slots if spare others remain free. A slot is lost for one window if another process takes the last one
// meanwhile.
func (b *Budget) Take(rate, count, spare int, now int64) bool {
	free := 0
	for i := range rate {
		if b.freeAt[i].Load() <= now {
			free++
		}
	}
	if free < count+spare {
		return false
	}
	for i := 0; i < rate && count > 0; i++ {
		if at := b.freeAt[i].Load(); at <= now && b.freeAt[i].CompareAndSwap(at, now+int64(RateWindow)) {
			count--
		}
	}

	return count == 0
}
