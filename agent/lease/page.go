package lease

import (
	"errors"
	"fmt"
	"os"
	"sync/atomic"
	"unsafe"

	"golang.org/x/sys/unix"
)

const (
	// pageSize is the size of the file: one page, so that it is either completely in memory or not
	// at all.
	pageSize = 4096
	// magic is the first word of the page and identifies the format. Every other format needs
	// another number.
	magic = uint64(0x32_6573_6c63_7373_63) // the bytes "csscles2"
	// These are the words of a page: the format, whether any record was written, and the start of
	// both slots. Each slot has its own cache lines.
	wordMagic   = 0
	wordWritten = 1
	firstSlot   = 16
	secondSlot  = 32
	pageWords   = pageSize / 8
	// maxTries bounds the attempts of a reader. An attempt fails only if two writes happen during
	// one read, and the agent writes a few times a second.
	maxTries = 1000
)

// page is the mapped file.
type page struct {
	memory []byte
	words  *[pageWords]atomic.Uint64
}

// mapPage maps the file, which must have the size pageSize.
func mapPage(file *os.File, protection int) (page, error) {
	memory, err := unix.Mmap(int(file.Fd()), 0, pageSize, protection, unix.MAP_SHARED|unix.MAP_POPULATE)
	if err != nil {
		return page{}, err
	}
	_ = unix.Mlock(memory) // without the permission the page may be swapped out, which is only slower

	return page{memory: memory, words: (*[pageWords]atomic.Uint64)(unsafe.Pointer(&memory[0]))}, nil
}

// unmap releases the mapping. A second call does nothing, because the address may belong to another
// mapping by then.
func (p *page) unmap() error {
	memory := p.memory
	p.memory = nil
	p.words = nil
	if memory == nil {
		return nil
	}

	return unix.Munmap(memory)
}

// slot returns the slot for a sequence number, with its trailer.
func (p *page) slot(seq uint64) []atomic.Uint64 {
	begin := firstSlot
	if seq%2 == 0 {
		begin = secondSlot
	}

	return p.words[begin : begin+slotWords+trailerWords]
}

// format makes the page empty.
func (p *page) format() {
	p.words[wordWritten].Store(0)
	p.slot(0)[wordStamp].Store(0)
	p.slot(1)[wordStamp].Store(0)
	p.words[wordMagic].Store(magic)
}

// writeRecord writes a record into its slot.
func (p *page) writeRecord(r Record) {
	words := r.words()
	slot := p.slot(r.Seq)
	for i, word := range r.trailer(words[wordSum]) {
		slot[slotWords+i].Store(word)
	}
	for step := range putSteps {
		p.putStep(&words, slot, step)
	}
}

// putSteps is the number of stores to a slot. If the process dies before any of them, the slot
// is either complete or has no stamp.
const putSteps = slotWords + 2

func (p *page) putStep(words *[slotWords]uint64, slot []atomic.Uint64, step int) {
	switch step {
	case wordStamp:
		slot[wordStamp].Store(0)
	case slotWords:
		slot[wordStamp].Store(words[wordStamp])
	case slotWords + 1:
		p.words[wordWritten].Store(1)
	default:
		slot[step].Store(words[step])
	}
}

var errConcurrentWrite = errors.New("lease record written during the read")

// readSlot reads one slot. It returns ErrNone if the slot has no stamp, and errConcurrentWrite if
// it was written meanwhile.
func (p *page) readSlot(parity uint64) (Record, error) {
	var words [slotWords]uint64
	slot := p.slot(parity)
	for i := range words {
		words[i] = slot[i].Load()
	}
	var trailer [trailerWords]uint64
	for i := range trailer {
		trailer[i] = slot[slotWords+i].Load()
	}
	switch {
	case slot[wordStamp].Load() != words[wordStamp]:
		return Record{}, errConcurrentWrite
	case words[wordStamp] == 0:
		return Record{}, ErrNone
	case words[wordStamp]%2 != parity:
		return Record{}, fmt.Errorf("%w: record %d is in the wrong place", ErrDamaged, words[wordStamp])
	}
	record, err := parseRecord(&words)
	if err != nil {
		return Record{}, err
	}

	return record.withTrailer(trailer, words[wordSum]), nil
}

// newest returns the current record.
func (p *page) newest() (Record, error) {
	switch p.words[wordMagic].Load() {
	case magic:
	case 0:
		return Record{}, ErrNone
	default:
		return Record{}, fmt.Errorf("%w: its format is unknown", ErrDamaged)
	}
	for range maxTries {
		odd, oddErr := p.readSlot(1)
		even, evenErr := p.readSlot(0)
		// If the odd slot has changed meanwhile, the even one may be in the middle of a later
		// write. The outdated odd record would then count as the newest.
		if oddErr == nil && p.slot(1)[wordStamp].Load() != odd.Seq {
			continue
		}
		record, err := newer(odd, even, oddErr, evenErr)
		if errors.Is(err, errConcurrentWrite) || errors.Is(err, ErrNone) && p.words[wordWritten].Load() != 0 {
			continue
		}

		return record, err
	}

	return Record{}, fmt.Errorf("%w: it changes during every read", ErrDamaged)
}

// newer selects the newer of the two slots. An error of one slot takes precedence over the record
// of the other, except ErrNone.
func newer(odd, even Record, oddErr, evenErr error) (Record, error) {
	for _, severe := range []error{errConcurrentWrite, ErrDamaged} {
		for _, err := range []error{oddErr, evenErr} {
			if errors.Is(err, severe) {
				return Record{}, err
			}
		}
	}
	if oddErr == nil && (evenErr != nil || odd.Seq > even.Seq) {
		return odd, oddErr
	}

	return even, evenErr
}
