package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/cssc-ha/cssc/cmd/cssc-postgresql/replica"
	"github.com/cssc-ha/cssc/internal/base/atomicfile"
)

const (
	// copyIDName is a file in the data directory.
	copyIDName = "cssc_copy_id"

	privateMode          = 0o600
	publicMode           = 0o644
	privateDirectoryMode = 0o700
	publicDirectoryMode  = 0o755
)

// record is what this node knows about its data. It is outside of them, because a rewind or a copy replaces those.
type record struct {
	Origin replica.Origin `json:"origin"`
	// Voter is replica.Data.Voter.
	Voter string `json:"voter,omitempty"`
	// Copy is the content of copyIDName since the last rewind or copy. Data with another one are those from before it.
	Copy string `json:"copy,omitempty"`
	// IsIncomplete is set while a rewind or a copy changes the data.
	IsIncomplete bool `json:"incomplete,omitempty"`
	// IsRewound is set with it by a rewind, which begins only if the data have nothing to keep.
	IsRewound bool `json:"rewound,omitempty"`
	// KeepReason is set with it if the old data must be kept, because a later attempt may no longer see why.
	KeepReason string `json:"keep_reason,omitempty"`
	// Timeline is that of the primary with which an unfinished copy has compared the old data.
	Timeline uint32 `json:"timeline,omitempty"`
	// IsStandby is set from the start of a standby until this program makes a primary of it.
	IsStandby bool `json:"standby,omitempty"`
	// MayRecover is set from an adoption until its server is a primary. Otherwise data with recovery.signal are refused.
	MayRecover bool `json:"may_recover,omitempty"`
	// MustBranch is set until the data have begun a new timeline, without a recovery from the archive.
	MustBranch bool `json:"must_branch,omitempty"`
	// WALDirectory is the target of pg_wal, if that is a link.
	WALDirectory string `json:"wal_directory,omitempty"`
	// Tablespaces are the directories of those that had files.
	Tablespaces []string `json:"tablespaces,omitempty"`
	// Cleared are the directories that hold nothing but an unfinished copy.
	Cleared []string `json:"cleared,omitempty"`
	// Obsolete are the directories with old data that are deleted when the copy is complete.
	Obsolete []string `json:"obsolete,omitempty"`
}

func loadRecord() (record, error) {
	var r record
	text, err := os.ReadFile(recordPath)
	if errors.Is(err, fs.ErrNotExist) {
		return r, nil
	}
	if err == nil {
		err = json.Unmarshal(text, &r)
	}
	if err != nil {
		return r, fmt.Errorf("read %s: %w; on a standby, move it and the data directory away to get a new copy", recordPath, err)
	}

	return r, nil
}

// changeRecord saves the record if change alters it.
func changeRecord(change func(*record)) error {
	r, err := loadRecord()
	if err != nil {
		return err
	}
	before, err := json.Marshal(r)
	if err != nil {
		return err
	}
	change(&r)
	after, err := json.Marshal(r)
	if err != nil || string(before) == string(after) {
		return err
	}

	return replaceFile(recordPath, after, publicMode, true)
}

// replaceFile replaces a file atomically.
func replaceFile(path string, content []byte, mode fs.FileMode, isDurable bool) error {
	options := atomicfile.Options{
		Mode: mode, DirectoryMode: publicDirectoryMode, IgnoreUmask: true, Durability: atomicfile.DurableIf(isDurable), Suffix: partSuffix,
	}

	return atomicfile.Write(path, content, options)
}

// writeFile replaces a file of the data directory as its owner.
func (i *installation) writeFile(name, text string) error {
	return i.owner.do(func() error { return replaceFile(i.path(name), []byte(text), privateMode, true) })
}

// editFile replaces a file by the result of edit, and reports whether that differs. A missing file stays missing.
func editFile(path string, edit func(string) string) (bool, error) {
	path, err := filepath.EvalSymlinks(path)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	info, err := os.Stat(path)
	if err != nil {
		return false, err
	}
	old, err := os.ReadFile(path)
	if err != nil {
		return false, err
	}
	text := edit(string(old))
	if text == string(old) {
		return false, nil
	}

	return true, replaceFile(path, []byte(text), info.Mode().Perm(), true)
}

// exists returns an error unless the answer is certain.
func exists(path string) (bool, error) {
	_, err := os.Lstat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}

	return err == nil, err
}

func mayExist(path string) bool {
	isThere, err := exists(path)

	return isThere || err != nil
}

// relinkFile replaces a path by a symbolic link.
func relinkFile(target, path string) error {
	return errors.Join(os.RemoveAll(path), os.Symlink(target, path))
}
