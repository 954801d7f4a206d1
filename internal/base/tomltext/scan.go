package tomltext

import (
	"strconv"
	"strings"
)

// Layout has the positions of the parts of a text. A path is a dotted key, see [KeyPath] and [EntryPath].
type Layout struct {
	// Places has the offset of every key and table header by its path.
	Places map[string]int
	// Statements are the table headers and the assignments outside of inline tables, in the order of the text.
	Statements []Span
	// Values are the strings, numbers, booleans and dates, in the order of the text.
	Values   []Span
	Comments []Span
	// End is the offset at which the scan has stopped.
	End int
}

// Span is a part of the text with the key that it belongs to.
type Span struct {
	Path       string
	Start, End int
}

// locator is the state of one scan.
type locator struct {
	Layout

	text   string
	at     int
	table  string         // the current table
	arrays map[string]int // number of entries seen of each array of tables
}

// Scan reads text up to its end, or until it is not TOML. The caller has bounded its depth with FindDeepKey.
func Scan(text string) *Layout {
	l := &locator{text: text, Places: map[string]int{}, arrays: map[string]int{}}
	l.skipBlank()
	for ; l.at < len(l.text); l.skipBlank() {
		start := l.at
		if l.peek() == '[' {
			l.header()
			l.Statements = append(l.Statements, Span{l.table, start, l.at})
		} else {
			path := l.assignment(l.table)
			l.Statements = append(l.Statements, Span{path, start, min(l.at, len(text))})
		}
		if l.at == start { // no progress: the text is not valid TOML
			break
		}
	}
	l.End = l.at

	return &l.Layout
}

// MaxDepth bounds the nesting of tables and lists. The deepest settings need five.
const MaxDepth = 8

// FindDeepKey returns the offset of the first key or value that is deeper than MaxDepth. The memory of
// the parser grows with the square of the depth. FindDeepKey itself needs no valid TOML.
func FindDeepKey(text string) (offset int, deep bool) {
	l := &locator{text: text}
	var outer []int // the depth before each open bracket
	depth := 0
	for ; l.at < len(text); l.at++ {
		switch text[l.at] {
		case '"', '\'':
			l.quoted()
			l.at--
		case '#':
			l.skipBlank()
			l.at--
			depth = inner(outer)
		case '[', '{':
			outer = append(outer, depth)
			depth++
		case ']', '}':
			if len(outer) > 0 {
				depth = outer[len(outer)-1]
				outer = outer[:len(outer)-1]
			}
		case '.':
			depth++
		case ',', '\n':
			depth = inner(outer)
		}
		if depth > MaxDepth {
			return l.at, true
		}
	}

	return 0, false
}

// inner returns the depth after the last open bracket.
func inner(outer []int) int {
	if len(outer) == 0 {
		return 0
	}

	return outer[len(outer)-1] + 1
}

// KeyPath appends one part to a dotted key.
func KeyPath(table, part string) string {
	if part == "" || strings.ContainsFunc(part, func(r rune) bool { return !IsBare(r) }) {
		part = strconv.Quote(part)
	}
	if table == "" {
		return part
	}

	return table + "." + part
}

// EntryPath returns the path of one entry in an array of tables, counted from 1.
func EntryPath(table string, index int) string {
	return table + "[" + strconv.Itoa(index+1) + "]"
}

// IsBare reports whether a key without quotes may contain the character.
func IsBare(r rune) bool {
	return r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || r == '_' || r == '-'
}

func (l *locator) peek() byte {
	if l.at < len(l.text) {
		return l.text[l.at]
	}

	return 0
}

func (l *locator) header() {
	start := l.at
	l.at++
	many := l.peek() == '['
	if many {
		l.at++
	}
	parts := l.key()
	path := ""
	for i, part := range parts {
		path = KeyPath(path, part)
		count := l.arrays[path]
		if many && i == len(parts)-1 {
			l.arrays[path] = count + 1
			l.note(path, start)
			path = EntryPath(path, count)
		} else if count > 0 {
			path = EntryPath(path, count-1)
		}
	}
	l.note(path, start)
	l.table = path
	for l.peek() == ']' || l.peek() == ' ' || l.peek() == '\t' {
		l.at++
	}
}

// note stores the first position of a key or table.
func (l *locator) note(path string, offset int) {
	if _, seen := l.Places[path]; !seen {
		l.Places[path] = offset
	}
}

// assignment reads a key with its value, and returns the path of the key.
func (l *locator) assignment(table string) string {
	start := l.at
	path := table
	for _, part := range l.key() {
		path = KeyPath(path, part)
		l.note(path, start)
	}
	l.skipBlank()
	if l.peek() == '=' {
		l.at++
		l.skipBlank()
		l.value(path)
	}

	return path
}

// key reads a dotted key.
func (l *locator) key() []string {
	var parts []string
	for {
		l.skipSpace()
		switch c := l.peek(); {
		case c == '"' || c == '\'':
			parts = append(parts, l.quoted())
		case IsBare(rune(c)):
			start := l.at
			for IsBare(rune(l.peek())) {
				l.at++
			}
			parts = append(parts, l.text[start:l.at])
		default:
			return parts
		}
		l.skipSpace()
		if l.peek() != '.' {
			return parts
		}
		l.at++
	}
}

// quoted reads a string of any of the four TOML kinds. It decodes escapes only as far as keys need
// it.
func (l *locator) quoted() string {
	mark := l.text[l.at : l.at+1]
	if triple := strings.Repeat(mark, 3); strings.HasPrefix(l.text[l.at:], triple) {
		mark = triple
	}
	start := l.at
	l.at += len(mark)
	for l.at < len(l.text) && !strings.HasPrefix(l.text[l.at:], mark) {
		if l.text[l.at] == '\\' && mark[0] == '"' {
			l.at++
		}
		l.at++
	}
	l.at = min(l.at+len(mark), len(l.text))
	for len(mark) == 3 && l.peek() == mark[0] { // the content may end with up to two quotes
		l.at++
	}
	whole := l.text[start:l.at]
	if text, err := strconv.Unquote(whole); err == nil && mark == `"` {
		return text
	}

	return strings.Trim(whole, mark[:1])
}

func (l *locator) value(path string) {
	start := l.at
	switch l.peek() {
	case '"', '\'':
		l.quoted()
		l.Values = append(l.Values, Span{path, start, l.at})
	case '[':
		index := 0
		l.listed(']', func() {
			if l.peek() == '{' {
				l.note(EntryPath(path, index), l.at)
			}
			l.value(EntryPath(path, index))
			index++
		})
	case '{':
		l.listed('}', func() { l.assignment(path) })
	default:
		for l.at < len(l.text) && !strings.ContainsRune(",]}#\n", rune(l.text[l.at])) {
			l.at++
		}
		l.Values = append(l.Values, Span{path, start, start + len(strings.TrimSpace(l.text[start:l.at]))})
	}
}

// listed reads comma-separated items up to the closing bracket.
func (l *locator) listed(end byte, item func()) {
	l.at++
	l.skipBlank()
	for ; l.at < len(l.text) && l.peek() != end; l.skipBlank() {
		start := l.at
		item()
		l.skipBlank()
		if l.peek() == ',' {
			l.at++
		}
		if l.at == start { // no progress: the text is not valid TOML
			return
		}
	}
	l.at++
}

func (l *locator) skipSpace() {
	for l.peek() == ' ' || l.peek() == '\t' {
		l.at++
	}
}

// skipBlank skips white space, line ends and comments.
func (l *locator) skipBlank() {
	for l.at < len(l.text) {
		switch l.text[l.at] {
		case ' ', '\t', '\r', '\n':
			l.at++
		case '#':
			start := l.at
			for l.at < len(l.text) && l.text[l.at] != '\n' {
				l.at++
			}
			l.Comments = append(l.Comments, Span{Start: start, End: l.at})
		default:
			return
		}
	}
}
