package keepalivedconf

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/textfile"
)

const (
	// maxBytes bounds all files together.
	maxBytes = 4 << 20
	// maxPatterns bounds what the braces of an include expand to.
	maxPatterns = 256
)

// Disk is the file system. Tests have one in memory.
type Disk interface {
	Open(path string) (fs.File, error)
	Stat(path string) (fs.FileInfo, error)
	Glob(pattern string) ([]string, error)
}

// RealDisk is the file system of this machine.
type RealDisk struct{}

// Open is os.Open.
func (RealDisk) Open(path string) (fs.File, error) { return os.Open(path) }

// Stat is os.Stat.
func (RealDisk) Stat(path string) (fs.FileInfo, error) { return os.Stat(path) }

// Glob fails for a directory that may not be read, whose files keepalived would include. filepath.Glob takes it for an empty one.
func (d RealDisk) Glob(pattern string) ([]string, error) {
	dirs := []string{filepath.Dir(pattern)}
	if strings.ContainsAny(dirs[0], `*?[\`) {
		var err error
		if dirs, err = d.Glob(dirs[0]); err != nil {
			return nil, err
		}
	}
	for _, dir := range dirs {
		if _, err := os.ReadDir(dir); errors.Is(err, fs.ErrPermission) {
			return nil, err
		}
	}

	return filepath.Glob(pattern)
}

// Files reads each file once, because one may be a pipe, and may describe several nodes.
type Files struct {
	disk  Disk
	texts map[string]string
	// isMarked has the files with a byte-order mark.
	isMarked map[string]bool
	size     int
}

// NewFiles returns a reader of the disk.
func NewFiles(disk Disk) *Files {
	return &Files{disk: disk, texts: map[string]string{}, isMarked: map[string]bool{}}
}

func (f *Files) text(path string) (string, error) {
	if text, isKnown := f.texts[path]; isKnown {
		return text, nil
	}
	data, err := f.read(path, maxBytes-f.size+1)
	if err != nil {
		return "", err
	}
	f.size += len(data)
	if f.size > maxBytes {
		return "", Place{File: path, Line: 1 + bytes.Count(data, []byte("\n"))}.
			errorf("the configuration exceeds %d MiB here; check that this is the right file", maxBytes>>20)
	}
	text := textfile.Normalize(data) // keepalived reads bytes, and comments come in all encodings
	if before, _, found := strings.Cut(text, "\x00"); found {
		return "", Place{File: path, Line: 1 + strings.Count(before, "\n")}.errorf("a NUL byte; this is not a text file")
	}
	f.isMarked[path] = slices.ContainsFunc([]string{"\xef\xbb\xbf", "\xff\xfe", "\xfe\xff"}, func(mark string) bool {
		return bytes.HasPrefix(data, []byte(mark))
	})
	f.texts[path] = text

	return text, nil
}

func (f *Files) read(path string, limit int) ([]byte, error) {
	var data []byte
	file, err := f.disk.Open(path)
	if err == nil {
		data, err = io.ReadAll(io.LimitReader(file, int64(limit)))
		_ = file.Close() // it was only read
	}
	if cause, ok := errors.AsType[*fs.PathError](err); ok {
		err = fmt.Errorf("read %s: %w", path, cause.Err)
	}

	return data, err
}

// matches returns the regular files that an include names. The pattern has the syntax of glob(3) with GLOB_BRACE.
func (f *Files) matches(pattern string) (paths []string, _ error) {
	for patterns, count := []string{pattern}, 0; len(patterns) > 0; count++ {
		next := patterns[0]
		patterns = patterns[1:]
		end := strings.IndexByte(next, '}')
		if count > maxPatterns {
			return nil, errors.New("its braces expand to too many names")
		} else if start := strings.LastIndexByte(next[:max(end, 0)], '{'); start >= 0 {
			var choices []string
			for choice := range strings.SplitSeq(next[start+1:end], ",") {
				choices = append(choices, next[:start]+choice+next[end+1:])
			}
			patterns = append(choices, patterns...)

			continue
		}
		found, err := f.disk.Glob(strings.ReplaceAll(next, "[!", "[^"))
		if err != nil {
			return nil, err
		}
		for _, path := range found {
			isHidden := strings.HasPrefix(filepath.Base(path), ".") && !strings.HasPrefix(filepath.Base(next), ".")
			if f.isRegular(path) && !isHidden {
				paths = lists.AppendNew(paths, path)
			}
		}
	}

	return paths, nil
}

func (f *Files) isRegular(path string) bool {
	info, err := f.disk.Stat(path)

	return err == nil && info.Mode().IsRegular()
}
