package lease

import (
	"errors"
	"fmt"
	"os"
	"runtime/debug"

	"golang.org/x/sys/unix"
)

// Writer writes the record. One goroutine of one process must own it.
type Writer struct {
	path string
	file *os.File // stays open to keep the lock
	page page
	seq  uint64
	pid  int
	last Record
	err  error
}

// Open opens the file for writing. It creates a missing file with mode 0600. Last then returns the
// current record, which stays active until the first Write. Open returns ErrInUse if another
// process writes the file.
//
// If the file is damaged, both records are dropped, because the damaged one may have ended the
// lease of the other.
func Open(path string) (*Writer, error) {
	file, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|unix.O_NOFOLLOW, 0o600)
	if err != nil {
		return nil, fmt.Errorf("open lease record: %w", err)
	}
	w := &Writer{path: path, file: file, pid: os.Getpid()}
	if err := w.lockAndMap(path); err != nil {
		_ = file.Close()

		return nil, err
	}

	return w, nil
}

func (w *Writer) lockAndMap(path string) error {
	err := unix.Flock(int(w.file.Fd()), unix.LOCK_EX|unix.LOCK_NB)
	if errors.Is(err, unix.EWOULDBLOCK) {
		return fmt.Errorf("open lease record %s: %w", path, ErrInUse)
	}
	if err != nil {
		return fmt.Errorf("lock lease record %s: %w", path, err)
	}
	info, err := w.file.Stat()
	if err != nil {
		return fmt.Errorf("open lease record: %w", err)
	}
	if info.Size() != pageSize {
		if err := w.file.Truncate(pageSize); err != nil {
			return fmt.Errorf("size lease record: %w", err)
		}
	}
	if w.page, err = mapPage(w.file, unix.PROT_READ|unix.PROT_WRITE); err != nil {
		return fmt.Errorf("map lease record %s: %w", path, err)
	}
	w.last, w.err = w.page.newest()
	if info.Size() != pageSize && info.Size() != 0 {
		w.last = Record{}
		w.err = fmt.Errorf("%w: it had %d bytes, want %d", ErrDamaged, info.Size(), pageSize)
	}
	if w.err != nil {
		w.page.format()
	}
	w.seq = w.last.Seq

	return nil
}

// Last returns the last written record, or the one that was current when the file was opened. The
// error is ErrNone if there was none and ErrDamaged if it was lost. The caller must compare Boot
// before it uses the record.
func (w *Writer) Last() (Record, error) { return w.last, w.err }

// Write replaces the current record. It sets Seq and PID. It cannot fail. If the file was removed, replaced or
// truncated, Write repairs that first. Any change but a renewal is reported to [Watch].
func (w *Writer) Write(r Record) {
	switch removed, truncated := inspect(w.file); {
	case removed:
		w.replaceFile()
	case truncated && w.file.Truncate(pageSize) == nil:
		w.page.format()
	}
	w.seq++
	r.Seq = w.seq
	r.PID = w.pid
	w.page.writeRecord(r)
	if !r.isRenewalOf(w.last) {
		w.announce()
	}
	w.last = r
	w.err = nil
}

// replaceFile makes a new file, for readers that open the path later. If that is impossible, the removed one stays in
// use for those that have it open.
func (w *Writer) replaceFile() {
	next, err := Open(w.path)
	if err != nil {
		return
	}
	_ = w.Close()
	w.file = next.file
	w.page = next.page
}

// Close releases the file. The record stays active. The Writer must not be used again.
func (w *Writer) Close() error { return errors.Join(w.page.unmap(), w.file.Close()) }

// Reader reads the record. One goroutine must own it.
type Reader struct {
	file *os.File
	page page
}

// OpenReader opens the file for reading. It returns fs.ErrNotExist if no writer has created the
// file yet, and ErrDamaged if the file does not have the size of a record. For an empty file the
// error is also ErrNone, because a writer sets the size after it has created the file.
func OpenReader(path string) (*Reader, error) {
	file, err := os.OpenFile(path, os.O_RDONLY|unix.O_NOFOLLOW, 0)
	if err != nil {
		return nil, fmt.Errorf("open lease record: %w", err)
	}
	mapped, err := mapRecord(file)
	if err != nil {
		_ = file.Close()

		return nil, err
	}

	return &Reader{file: file, page: mapped}, nil
}

func mapRecord(file *os.File) (page, error) {
	info, err := file.Stat()
	if err != nil {
		return page{}, fmt.Errorf("open lease record: %w", err)
	}
	if info.Size() == 0 {
		return page{}, fmt.Errorf("%w, or %w", ErrNone, ErrDamaged)
	}
	if info.Size() != pageSize {
		return page{}, fmt.Errorf("%w: it has %d bytes, want %d", ErrDamaged, info.Size(), pageSize)
	}
	mapped, err := mapPage(file, unix.PROT_READ)
	if err != nil {
		return page{}, fmt.Errorf("map lease record: %w", err)
	}

	return mapped, nil
}

// IsRemoved reports whether the file was removed or replaced. The path may then name the record of a newer agent.
func (r *Reader) IsRemoved() bool {
	removed, _ := inspect(r.file)

	return removed
}

// Read returns the current record and whether there is one. It makes no system call.
func (r *Reader) Read() (Record, bool) {
	record, err := r.Inspect()

	return record, err == nil
}

// Inspect returns the current record, or ErrNone or ErrDamaged. A file that was truncated is damaged.
func (r *Reader) Inspect() (record Record, err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if cause := recover(); cause != nil {
			record = Record{}
			err = fmt.Errorf("%w: it cannot be read: %v", ErrDamaged, cause)
		}
	}()

	return r.page.newest()
}

// Close releases the memory. The Reader must not be used again.
func (r *Reader) Close() error {
	_ = r.file.Close() // was only read; a second call does nothing

	return r.page.unmap()
}
