package keepalivedconf

import (
	"bytes"
	"errors"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
)

const (
	// maxScript is the size at which a script is cut.
	maxScript = 64 << 10
	// maxScripts bounds the paths that are examined for one node.
	maxScripts = 256
)

var (
	commandPattern = regexp.MustCompile(
		`(?:^|[\s{])(?:(?:startup_|shutdown_|\w*fifo_)?script|notify\w*|misc_path|quorum_up|quorum_down)\s+(.+)`)
	wordPattern  = regexp.MustCompile(`[^\s"';&|}]+`)
	shellPattern = regexp.MustCompile(`^(ba|da|k|z)?sh$`)
)

// Script is a text file that a command line runs.
type Script struct {
	Text []byte `json:"text,omitempty"`
	// IsDenied means that the file may exist, but may not be read.
	IsDenied bool `json:"denied,omitempty"`
}

// scripts leaves out an argument that is no script, such as the key file of a check.
func (f *Files) scripts(lines []Line) map[string]Script {
	found := map[string]Script{}
	seen := map[string]bool{}
	for _, line := range lines {
		match := commandPattern.FindSubmatch(line.Text)
		if match == nil {
			continue
		}
		words := wordPattern.FindAllString(string(match[1]), -1)
		for i, path := range words {
			if _, isFound := found[path]; isFound || !filepath.IsAbs(path) || len(seen) >= maxScripts {
				continue
			}
			seen[path] = true
			if script, isScript := f.script(path, i == 0 || shellPattern.MatchString(filepath.Base(words[i-1]))); isScript {
				found[path] = script
			}
		}
	}

	return found
}

// script returns a file that is run, or that begins like a script.
func (f *Files) script(path string, isRun bool) (_ Script, isScript bool) {
	var text []byte
	info, err := f.disk.Stat(path)
	if err == nil && !info.Mode().IsRegular() { // a pipe would block
		return Script{}, false
	} else if err == nil {
		text, err = f.read(path, maxScript)
	}
	if err != nil {
		return Script{IsDenied: true}, isRun && errors.Is(err, fs.ErrPermission)
	}

	return Script{Text: text}, !slices.Contains(text, 0) && (isRun || bytes.HasPrefix(text, []byte("#!")))
}
