package keepalived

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

	"github.com/cssc-ha/cssc/cmd/cssc/commands/migrate/importer"
	"github.com/cssc-ha/cssc/internal/textfile"
)

const (
	// maxBytes bounds all files together.
	maxBytes = 4 << 20
	// maxPatterns bounds what the braces of an include expand to.
	maxPatterns = 256
)

// disk is the file system. The fuzz test has one in memory.
type disk interface {
	Open(path string) (fs.File, error)
	Stat(path string) (fs.FileInfo, error)
	Glob(pattern string) ([]string, error)
}

type realDisk struct{}

func (realDisk) Open(path string) (fs.File, error)     { return os.Open(path) }
func (realDisk) Stat(path string) (fs.FileInfo, error) { return os.Stat(path) }
func (realDisk) Glob(pattern string) ([]string, error) { return filepath.Glob(pattern) }

// files reads each file once, because one may be a pipe, and may describe several nodes.
type files struct {
	disk
	*importer.Builder

	texts map[string]string
	size  int
	// includers has the first main file that has led to each included one.
	includers map[string]string
}

func (f *files) text(path string) (string, error) {
	if text, isKnown := f.texts[path]; isKnown {
		return text, nil
	}
	data, err := f.read(path, maxBytes-f.size+1)
	if err != nil {
		return "", err
	}
	if f.size += len(data); f.size > maxBytes {
		return "", importer.Place{File: path, Line: 1 + bytes.Count(data, []byte("\n"))}.
			Errorf("the configuration exceeds %d MiB here; check that this is the right file", maxBytes>>20)
	}
	text, _ := textfile.Text(data) // keepalived reads bytes, and comments come in all encodings
	if before, _, found := strings.Cut(text, "\x00"); found {
		return "", importer.Place{File: path, Line: 1 + strings.Count(before, "\n")}.Errorf("a NUL byte; this is not a text file")
	}
	if slices.ContainsFunc([]string{"\xef\xbb\xbf", "\xff\xfe", "\xfe\xff"}, func(mark string) bool {
		return bytes.HasPrefix(data, []byte(mark))
	}) {
		f.Notef(importer.Fault, importer.Place{File: path, Line: 1},
			"keepalived takes the byte-order mark for part of the first word; the translation skips it")
	}
	f.texts[path] = text

	return text, nil
}

func (f *files) read(path string, limit int) ([]byte, error) {
	var data []byte
	file, err := f.Open(path)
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
func (f *files) matches(pattern string) (paths []string, _ error) {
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
		found, err := f.Glob(strings.ReplaceAll(next, "[!", "[^"))
		if err != nil {
			return nil, err
		}
		for _, path := range found {
			isHidden := strings.HasPrefix(filepath.Base(path), ".") && !strings.HasPrefix(filepath.Base(next), ".")
			if f.isRegular(path) && !isHidden && !slices.Contains(paths, path) {
				paths = append(paths, path)
			}
		}
	}

	return paths, nil
}

func (f *files) isRegular(path string) bool {
	info, err := f.Stat(path)

	return err == nil && info.Mode().IsRegular()
}
