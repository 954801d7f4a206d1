package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/internal/base/atomicfile"
	"github.com/cssc-ha/cssc/internal/linux/fileid"
	"github.com/cssc-ha/cssc/internal/witness"
)

const voteFormat = 1

// A vote that is rejected by one of these errors is discarded. After any other one, the witness does not vote for that cluster.
var (
	errDamaged = errors.New("is damaged")
	errCopy    = errors.New("is a copy, as after a restore from a backup or a move")
)

// voteRecord is the second line of the file. The first one has its CRC-32.
type voteRecord struct {
	witness.Saved

	Format int `json:"format"`
	// File identifies the file to which the record was written. Each save makes a new one, and no copy has the same identity.
	File string `json:"file"`
}

func checksum(body []byte) []byte { return fmt.Appendf(nil, "%08x", crc32.ChecksumIEEE(body)) }

// loadVote returns nil without a file.
func (d stateDir) loadVote(id, group string) (*witness.Saved, error) {
	file, err := os.Open(d.votePath(id, group))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil //nolint:nilnil // a missing file is not an error
	} else if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }()
	data, readErr := io.ReadAll(file)
	identity, err := fileid.Of(file)
	var record voteRecord
	switch sum, body, _ := bytes.Cut(data, []byte{'\n'}); {
	case readErr != nil || err != nil:
		return nil, cmp.Or(readErr, err)
	case !bytes.Equal(sum, checksum(body)) || json.Unmarshal(body, &record) != nil:
		return nil, fmt.Errorf("%s %w", file.Name(), errDamaged)
	case record.Format > voteFormat:
		return nil, fmt.Errorf("%s was written by a newer version of cssc-witness; install that again", file.Name())
	case record.File != identity:
		return nil, fmt.Errorf("%s %w", file.Name(), errCopy)
	}

	return &record.Saved, nil
}

// saveVote replaces the vote atomically, and syncs it.
func (d stateDir) saveVote(id, group string, saved *witness.Saved) error {
	path := d.votePath(id, group)
	_ = os.Remove(path + ".new") // if that fails, so does the next call
	file, err := os.OpenFile(path+".new", os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	if err := cmp.Or(writeVote(file, saved), file.Close()); err != nil {
		return err
	}
	if err := os.Rename(file.Name(), path); err != nil {
		return err
	}

	return atomicfile.Sync(d.path(id))
}

func writeVote(file *os.File, saved *witness.Saved) error {
	identity, err := fileid.Of(file)
	if err != nil {
		return err
	}
	body, err := json.Marshal(voteRecord{Saved: *saved, Format: voteFormat, File: identity})
	if err != nil {
		return err
	}
	if _, err := file.Write(append(append(checksum(body), '\n'), body...)); err != nil {
		return err
	}

	return file.Sync()
}

// diskOf classifies the result of a save for the nodes.
func diskOf(err error) witness.Disk {
	switch {
	case err == nil:
		return witness.DiskWorks
	case errors.Is(err, unix.ENOSPC), errors.Is(err, unix.EDQUOT):
		return witness.DiskFull
	case errors.Is(err, unix.EROFS), errors.Is(err, fs.ErrPermission):
		return witness.DiskReadOnly
	default:
		return witness.DiskFails
	}
}
