// Package keepalivedconf reads the files of keepalived: it expands keepalived.conf into lines, and collects the scripts that those
// name. An agent does that for its node, so that cssc import sees all nodes. Only the files choose a path, never a request.
package keepalivedconf

import (
	"fmt"
	"path/filepath"
	"regexp"
)

// DefaultFile is where keepalived looks for its configuration.
const DefaultFile = "/etc/keepalived/keepalived.conf"

const (
	// MaxNodes is far above the number of nodes of a real cluster, and keeps a translation quick.
	MaxNodes = 16
	// MaxDepth bounds the nesting of includes, variables and blocks.
	MaxDepth = 32
	// RenderHint is the advice for a placeholder.
	RenderHint = "this template was never rendered; import the file that the node has in /etc/keepalived"
)

// placeholderPattern matches what sed or envsubst should have replaced.
var placeholderPattern = regexp.MustCompile(`^(\$[A-Za-z_{]|@\w+@|<|%\w+%|__\w+__)`)

// IsPlaceholder reports whether a word belongs to a template.
func IsPlaceholder(word string) bool { return placeholderPattern.MatchString(word) }

// Place is a line of a file.
type Place struct {
	File string `json:"file"`
	Line int    `json:"line"`
}

func (p Place) errorf(format string, args ...any) error {
	return fmt.Errorf("%s:%d: %w", p.File, p.Line, fmt.Errorf(format, args...))
}

// Line is a line without comments, includes, conditions, variables, loops and VRRP passwords.
type Line struct {
	Place

	// Text is in bytes, because keepalived knows no encoding.
	Text []byte `json:"text"`
}

// NoteKind is something that the lines do not show.
type NoteKind string

// The kinds of notes.
const (
	// ByteOrderMark begins the file, and was skipped.
	ByteOrderMark NoteKind = "byte-order-mark"
	// NoName is a use of $_INSTANCE for a node without a name.
	NoName NoteKind = "no-name"
	// NoMatch is an include whose pattern, the subject, matches no file.
	NoMatch NoteKind = "no-match"
	// Included is an include of the file that is the subject.
	Included NoteKind = "included"
)

// Note is a remark on a line.
type Note struct {
	Place

	Kind    NoteKind `json:"kind"`
	Subject string   `json:"subject,omitempty"`
}

// Config is the configuration of one node.
type Config struct {
	Lines []Line `json:"lines"`
	Notes []Note `json:"notes,omitempty"`
	// IDs are the names in conditional lines.
	IDs []string `json:"ids,omitempty"`
	// Scripts has the scripts that the lines name, by their paths.
	Scripts map[string]Script `json:"scripts,omitempty"`
}

// Read returns the configuration in a file. id is what conditional lines compare with. An error begins with the file and the line,
// if it has one.
func (f *Files) Read(path, id string) (*Config, error) {
	e := &expander{Files: f, id: id, variables: map[string]string{"_HASH": `\#`, "_BANG": `\!`, "_INSTANCE": id}}
	if err := e.file(filepath.Clean(path)); err != nil {
		return nil, err
	}
	e.Scripts = f.scripts(e.Lines)

	return &e.Config, nil
}
