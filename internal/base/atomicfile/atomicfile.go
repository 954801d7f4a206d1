// Package atomicfile replaces a file so that a reader sees the whole old content or the whole new one.
package atomicfile

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// Durability says what a power cut leaves of a write that has returned.
type Durability int

const (
	// Volatile syncs nothing. It is enough for files in /run.
	Volatile Durability = iota
	// Whole syncs the content, so the old file or the new one remains.
	Whole
	// Durable also syncs the directory, so the new file remains.
	Durable
)

// Options describe the new file. It belongs to the user that writes it.
type Options struct {
	// Mode has the permissions. The umask applies unless IgnoreUmask is set.
	Mode        fs.FileMode
	IgnoreUmask bool
	Durability  Durability
	// DirectoryMode, unless it is 0, creates the missing directories with these permissions.
	DirectoryMode fs.FileMode
	// Suffix follows the path in the name of the temporary file; the default is ".new". The next write reuses what a crash has left.
	Suffix string
	// IsShared allows several writers at once: each temporary file gets a hidden name of its own. It implies IgnoreUmask.
	IsShared bool
	// KeepExisting returns fs.ErrExist instead of replacing a file.
	KeepExisting bool
}

// Write writes a temporary file beside the path and renames it. After an error the file is unchanged, unless only the sync of the
// directory has failed.
func Write(path string, content []byte, o Options) error {
	file, err := o.create(path)
	if err != nil {
		return err
	}
	err = cmp.Or(o.fill(file, content), file.Close())
	switch {
	case err != nil:
	case o.KeepExisting:
		err = os.Link(file.Name(), path)
	default:
		err = os.Rename(file.Name(), path)
	}
	if err != nil || o.KeepExisting {
		_ = os.Remove(file.Name())
	}
	if err != nil || o.Durability != Durable {
		return err
	}

	return Sync(filepath.Dir(path))
}

func (o Options) create(path string) (*os.File, error) {
	if o.DirectoryMode != 0 {
		if err := os.MkdirAll(filepath.Dir(path), o.DirectoryMode); err != nil {
			return nil, err
		}
	}
	if o.IsShared {
		return os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+".*")
	}

	return os.OpenFile(path+cmp.Or(o.Suffix, ".new"), os.O_WRONLY|os.O_CREATE|os.O_TRUNC, o.Mode)
}

func (o Options) fill(file *os.File, content []byte) error {
	_, err := file.Write(content)
	if err == nil && (o.IgnoreUmask || o.IsShared) {
		err = file.Chmod(o.Mode)
	}
	if err == nil && o.Durability != Volatile {
		err = file.Sync()
	}

	return err
}

// Remove removes a file so that a power cut does not bring it back. A missing file is no error.
func Remove(path string) error {
	if err := os.Remove(path); errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}

	return Sync(filepath.Dir(path))
}

// Sync writes a file, or the entries of a directory, to the disk.
func Sync(path string) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}

	return cmp.Or(file.Sync(), file.Close())
}

// DurableIf returns Durable or Volatile.
func DurableIf(isDurable bool) Durability {
	if isDurable {
		return Durable
	}

	return Volatile
}
