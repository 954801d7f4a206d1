package config

import (
	"strconv"
	"strings"
)

// locator finds the positions of keys in a valid TOML file, because the parser reports positions
// only for its own errors.
type locator struct {
	text   string
	at     int
	table  string // the current table
	places map[string]int
	arrays map[string]int // number of entries seen of each array of tables
	// statements are the table headers and the assignments outside of inline tables, in the order of the text.
	statements []span
	// values are the strings, numbers, booleans and dates, in the order of the text.
	values   []span
	comments []span
}

// span is a part of the text with the key that it belongs to.
type span struct {
	path       string
	start, end int
}

// locate returns the byte offset of every key and table header of text.
func locate(text string) map[string]int { return scan(text).places }

// scan reads text up to its end, or until it is not TOML. The caller has bounded its depth with findDeepKey.
func scan(text string) *locator {
	l := &locator{text: text, places: map[string]int{}, arrays: map[string]int{}}
	for l.skipBlank(); l.at < len(l.text); l.skipBlank() {
		start := l.at
		if l.peek() == '[' {
			l.header()
			l.statements = append(l.statements, span{l.table, start, l.at})
		} else {
			path := l.assignment(l.table)
			l.statements = append(l.statements, span{path, start, min(l.at, len(text))})
		}
		if l.at == start { // no progress: the text is not valid TOML
			break
		}
	}

	return l
}

// maxDepth bounds the nesting of tables and lists. The deepest settings need five.
const maxDepth = 8

// findDeepKey returns the offset of the first key or value that is deeper than maxDepth. The memory of
// the parser grows with the square of the depth. findDeepKey itself needs no valid TOML.
func findDeepKey(text string) (offset int, deep bool) {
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
				depth, outer = outer[len(outer)-1], outer[:len(outer)-1]
			}
		case '.':
			depth++
		case ',', '\n':
			depth = inner(outer)
		}
		if depth > maxDepth {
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

// keyPath appends one part to a dotted key.
func keyPath(table, part string) string {
	if part == "" || strings.ContainsFunc(part, func(r rune) bool { return !isBare(r) }) {
		part = strconv.Quote(part)
	}
	if table == "" {
		return part
	}

	return table + "." + part
}

// entryPath returns the path of one entry in an array of tables, counted from 1.
func entryPath(table string, index int) string {
	return table + "[" + strconv.Itoa(index+1) + "]"
}

func isBare(r rune) bool {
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
		path = keyPath(path, part)
		count := l.arrays[path]
		if many && i == len(parts)-1 {
			l.arrays[path] = count + 1
			l.note(path, start)
			path = entryPath(path, count)
		} else if count > 0 {
			path = entryPath(path, count-1)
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
	if _, seen := l.places[path]; !seen {
		l.places[path] = offset
	}
}

// assignment reads a key with its value, and returns the path of the key.
func (l *locator) assignment(table string) string {
	start := l.at
	path := table
	for _, part := range l.key() {
		path = keyPath(path, part)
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
		case isBare(rune(c)):
			start := l.at
			for isBare(rune(l.peek())) {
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
		l.values = append(l.values, span{path, start, l.at})
	case '[':
		index := 0
		l.listed(']', func() {
			l.value(entryPath(path, index))
			index++
		})
	case '{':
		l.listed('}', func() { l.assignment(path) })
	default:
		for l.at < len(l.text) && !strings.ContainsRune(",]}#\n", rune(l.text[l.at])) {
			l.at++
		}
		l.values = append(l.values, span{path, start, start + len(strings.TrimSpace(l.text[start:l.at]))})
	}
}

// listed reads comma-separated items up to the closing bracket.
func (l *locator) listed(end byte, item func()) {
	l.at++
	for l.skipBlank(); l.at < len(l.text) && l.peek() != end; l.skipBlank() {
		start := l.at
		item()
		if l.skipBlank(); l.peek() == ',' {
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
			l.comments = append(l.comments, span{start: start, end: l.at})
		default:
			return
		}
	}
}
