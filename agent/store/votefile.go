package store

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/internal/base/atomicfile"
	"github.com/cssc-ha/cssc/internal/linux/fileid"
)

// In format 3, vote.json is a constant record, and the state is in the slots of vote.data. Replacing vote.json switches between the
// formats atomically.
const (
	voteName      = "vote.json"
	voteDataName  = "vote.data"
	voteSpareName = "vote.spare"

	// probeOffset is the block behind the slots, which only probe writes.
	probeOffset  = 2 * slotSize
	blockSize    = 4 << 10
	voteDataSize = probeOffset + blockSize
)

// votePointer is the body of vote.json in format 3.
type votePointer struct {
	Format int    `json:"format"`
	File   string `json:"file"`
	ID     HexID  `json:"id"`
}

// voteFiles reads and writes the files of the vote. Its methods are safe for concurrent use.
type voteFiles struct {
	dir string

	mu sync.Mutex
	// record is the text of vote.json as it was last read or written, or nil if it is unknown.
	record []byte
	// id is zero unless record is a votePointer. newest is then the last successful save, and sequence that of the last attempt.
	id       slotID
	newest   slotContent
	sequence uint64
}

func (f *voteFiles) path(name string) string { return filepath.Join(f.dir, name) }

// dataFile identifies one vote.data. A copy has the same ID and another birth time; one that create has replaced has another ID.
type dataFile struct {
	ID    HexID  `json:"id"`
	Birth string `json:"birth"`
}

// isCopyOf is false without birth times. The witness then compares inodes, but a master must not lose its vote by a mount.
func (d dataFile) isCopyOf(original dataFile) bool {
	return d.ID == original.ID && d.Birth != original.Birth && d.Birth != "" && original.Birth != ""
}

func (f *voteFiles) identify() dataFile {
	f.mu.Lock()
	defer f.mu.Unlock()

	return dataFile{ID: HexID(f.id), Birth: fileid.Birth(f.path(voteDataName))}
}

// load returns the body of vote.json, or the content of the newest slot. Both are on disk when it returns.
func (f *voteFiles) load() (content []byte, isSlot bool, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if content, err = f.read(); err == nil {
		err = f.syncLoaded()
	}

	return content, f.id != 0, err
}

func (f *voteFiles) read() ([]byte, error) {
	f.record = nil
	f.id = 0
	body, err := readRecordFile(f.path(voteName), voteFormat)
	if err != nil {
		return nil, err
	}
	var pointer votePointer
	if json.Unmarshal(body, &pointer) != nil || pointer.Format == voteFormat && pointer.ID == 0 {
		return nil, &damage{cause: unexpectedContent}
	}
	if pointer.Format < voteFormat {
		f.record = appendRecord(nil, body)

		return body, nil
	}
	file, err := os.ReadFile(f.path(voteDataName))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, &damage{cause: voteDataName + " is missing"}
	}
	if err != nil {
		return nil, err
	}
	id := slotID(pointer.ID)
	if f.newest, err = id.newest(file); err != nil {
		return nil, err
	}
	f.record = appendRecord(nil, body)
	f.id = id
	f.sequence = id.lastSequence(file)

	return f.newest.content, nil
}

// syncLoaded completes the last save of a killed process. A read-only file system has nothing to sync.
func (f *voteFiles) syncLoaded() error {
	var err error
	if f.id == 0 || f.newest.sequence == firstSequence {
		err = atomicfile.Sync(f.dir) // the files were synced before the rename
	} else if f.writeSlot(f.newest) != nil { // after a failed sync, the kernel writes the pages only if they are dirty again
		err = atomicfile.Sync(f.path(voteDataName))
	}
	if errors.Is(err, unix.EROFS) || errors.Is(err, unix.EINVAL) {
		return nil
	}

	return wrap("sync the voter's state", err)
}

// forget drops what load has read, after its file was renamed.
func (f *voteFiles) forget() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.record = nil
	f.id = 0
}

// saveRecord saves a state of format 1 or 2, with two syncs.
func (f *voteFiles) saveRecord(body []byte) error {
	f.mu.Lock()
	defer f.mu.Unlock()

	return f.replaceRecord(appendRecord(nil, body))
}

// saveSlot saves a state of format 3. That takes one sync if the files exist.
func (f *voteFiles) saveSlot(content []byte) error {
	if len(content) > maxSlotContent {
		return fmt.Errorf("it has %d bytes, the limit is %d", len(content), maxSlotContent)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.record == nil {
		if err := f.readUnknown(); err != nil {
			return err
		}
	}
	if f.id == 0 || !f.hasFiles() {
		return f.create(content)
	}
	f.sequence++
	next := slotContent{slot: 1 - f.newest.slot, sequence: f.sequence, content: content}
	if err := f.writeSlot(next); err != nil {
		return err
	}
	f.newest = next

	return nil
}

// readUnknown finds out whether vote.json refers to the slots, which create must then not overwrite.
func (f *voteFiles) readUnknown() error {
	_, err := f.read()
	if _, isDamaged := errors.AsType[*damage](err); isDamaged || errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		err = f.syncLoaded()
	}
	if err != nil {
		f.record = nil
		f.id = 0
	}

	return err
}

// hasFiles reports whether the next load would find the slots. Only certain evidence makes it false.
func (f *voteFiles) hasFiles() bool {
	info, err := os.Stat(f.path(voteDataName))

	return !errors.Is(err, fs.ErrNotExist) && (err != nil || info.Size() >= probeOffset) && f.hasRecord()
}

func (f *voteFiles) hasRecord() bool {
	text, err := os.ReadFile(f.path(voteName))

	return !errors.Is(err, fs.ErrNotExist) && (err != nil || bytes.Equal(text, f.record))
}

func (f *voteFiles) writeSlot(save slotContent) error {
	return overwrite(f.path(voteDataName), 0, f.id.encodeSave(save.slot, save.sequence, save.content), int64(save.slot)*slotSize, syncData)
}

// create writes every sector of vote.data, which reserves its space, and then refers to it in vote.json.
func (f *voteFiles) create(content []byte) error {
	id := slotID(rand.Uint64() | 1)
	body, err := json.Marshal(votePointer{Format: voteFormat, File: voteDataName, ID: HexID(id)})
	if err == nil {
		err = os.MkdirAll(f.dir, 0o755)
	}
	if err == nil {
		err = overwrite(f.path(voteDataName), os.O_CREATE, append(id.encodeFile(content), make([]byte, blockSize)...), 0, (*os.File).Sync)
	}
	if err == nil {
		err = f.replaceRecord(appendRecord(nil, body))
	}
	if err == nil {
		f.id = id
		f.newest = slotContent{sequence: firstSequence, content: content}
		f.sequence = firstSequence
	}

	return err
}

// replaceRecord replaces vote.json atomically. It exchanges the file with vote.spare, so that it needs no free space.
func (f *voteFiles) replaceRecord(record []byte) error {
	spare := f.path(voteSpareName)
	path := f.path(voteName)
	err := os.MkdirAll(f.dir, 0o755)
	if err == nil {
		err = overwrite(spare, os.O_CREATE, record, 0, func(file *os.File) error {
			return cmp.Or(file.Truncate(int64(len(record))), file.Sync())
		})
	}
	if err == nil && unix.Renameat2(unix.AT_FDCWD, spare, unix.AT_FDCWD, path, unix.RENAME_EXCHANGE) != nil {
		err = os.Rename(spare, path)
	}
	if err != nil {
		return err
	}
	f.record = nil
	f.id = 0
	if err := atomicfile.Sync(f.dir); err != nil {
		_ = os.Remove(spare) // on disk it may still be vote.json, so it must not be overwritten

		return err
	}
	f.record = record

	return nil
}

// probe writes and syncs as a save does. It holds no lock meanwhile, so that it delays no save.
func (f *voteFiles) probe() error {
	hasSlots, err := f.prepare()
	if err == nil {
		err = overwrite(f.path(voteDataName), 0, make([]byte, sectorSize), probeOffset, syncData)
	}
	if err == nil && !hasSlots {
		err = atomicfile.Sync(f.dir)
	}

	return err
}

// prepare restores files that were removed or damaged while the agent ran, and reserves the space of the next save.
func (f *voteFiles) prepare() (hasSlots bool, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch {
	case f.id != 0 && (!f.hasFiles() || !f.hasNewest()):
		return true, f.create(f.newest.content)
	case f.id != 0:
		return true, nil
	case f.record != nil && !f.hasRecord():
		err = f.replaceRecord(f.record)
	default:
		err = os.MkdirAll(f.dir, 0o755)
	}

	return false, cmp.Or(err, reserve(f.path(voteSpareName), 1), reserve(f.path(voteDataName), voteDataSize))
}

// hasNewest reports whether the next load would return the last successful save, or a later attempt.
func (f *voteFiles) hasNewest() bool {
	file, err := os.ReadFile(f.path(voteDataName))
	if err != nil {
		return true // the write of the probe reports a lasting error
	}
	found, err := f.id.newest(file)

	return err == nil && found.sequence >= f.newest.sequence
}

// reserve extends a file to at least size bytes.
func reserve(path string, size int64) error {
	var has int64
	switch info, err := os.Stat(path); {
	case err == nil:
		has = info.Size()
	case !errors.Is(err, fs.ErrNotExist):
		return err
	}
	if has >= size {
		return nil
	}

	return overwrite(path, os.O_CREATE, make([]byte, size-has), has, func(*os.File) error { return nil })
}

// overwrite writes into a file without truncating it, and then calls finish.
func overwrite(path string, flags int, text []byte, offset int64, finish func(*os.File) error) error {
	file, err := os.OpenFile(path, os.O_WRONLY|flags, 0o600)
	if err != nil {
		return err
	}
	if _, err = file.WriteAt(text, offset); err == nil {
		err = finish(file)
	}

	return cmp.Or(err, file.Close())
}

func syncData(file *os.File) error {
	for {
		if err := unix.Fdatasync(int(file.Fd())); !errors.Is(err, unix.EINTR) {
			return wrap("sync "+file.Name(), err)
		}
	}
}
