package tomltext

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/BurntSushi/toml"

	"github.com/cssc-ha/cssc/internal/base/lists"
)

// ErrInline means that an array is written as name = [{…}], which a Document reads but does not edit.
var ErrInline = errors.New("is a list of inline tables")

// Document is a valid TOML text. An edit that fails leaves it unchanged. It is not safe for concurrent use.
type Document struct {
	text   string
	tables map[string]any
	layout *Layout
}

// Entry is one table of an array of tables.
type Entry = map[string]any

// Field is a key with a string, an int64, a bool or a []any of them. The value nil stands for an absent key.
type Field struct {
	Key   string
	Value any
}

// Parse reads a text without a byte-order mark.
func Parse(text string) (*Document, error) {
	if _, deep := FindDeepKey(text); deep {
		return nil, fmt.Errorf("tables or lists are nested more than %d deep", MaxDepth)
	}
	tables := map[string]any{}
	if _, err := toml.Decode(text, &tables); err != nil {
		return nil, err
	}

	return &Document{text: text, tables: tables, layout: Scan(text)}, nil
}

// String returns the text.
func (d *Document) String() string { return d.text }

// Entries returns the entries of a top-level array. The caller must not change them.
func (d *Document) Entries(array string) []Entry {
	entries, _ := Tables(d.tables[array])

	return entries
}

// Tables returns the entries of a decoded value that is an array of tables, written as [[name]] or as name = [{…}].
func Tables(value any) (entries []Entry, isArray bool) {
	inline, isInline := value.([]any)
	if !isInline {
		entries, isArray = value.([]Entry)

		return entries, isArray
	}
	for _, item := range inline {
		entry, isTable := item.(Entry)
		if !isTable {
			return nil, false
		}
		entries = append(entries, entry)
	}

	return entries, true
}

// Append adds an entry after the last one of the array, or else at the end of the text.
func (d *Document) Append(array string, fields ...Field) error {
	entry := Entry{}
	lines := []string{"[[" + KeyPath("", array) + "]]"}
	for _, field := range fields {
		if field.Value != nil {
			lines = append(lines, KeyPath("", field.Key)+" = "+literal(field.Value))
			entry[field.Key] = field.Value
		}
	}
	if inline, isInline := d.tables[array].([]any); isInline && len(inline) == 0 { // name = [] forbids [[name]]
		rest, err := Parse(d.without(d.statements(KeyPath("", array)), false))
		if err == nil {
			err = rest.Append(array, fields...)
		}
		if err == nil {
			*d = *rest
		}

		return err
	}
	at := 0
	if content := strings.TrimRight(d.text, " \t\r\n"); content != "" {
		at = d.lineEnd(len(content))
		lines = slices.Insert(lines, 0, "")
	}
	if last := d.statements(EntryPath(KeyPath("", array), len(d.Entries(array))-1)); len(last) > 0 {
		at = d.afterComments(d.lineEnd(last[len(last)-1].End))
	}

	return d.replace(array, d.withLines(at, lines...), func(entries []Entry) []Entry { return append(entries, entry) })
}

// Set changes, adds or removes a key of an entry. A comment after a changed value stays.
func (d *Document) Set(array string, index int, field Field) error {
	if reflect.DeepEqual(d.Entries(array)[index][field.Key], field.Value) {
		return nil
	}
	table := EntryPath(KeyPath("", array), index)
	path := KeyPath(table, field.Key)
	text := d.text
	value := slices.IndexFunc(d.layout.Values, func(s Span) bool { return s.Path == path })
	old, wasList := d.Entries(array)[index][field.Key].([]any)
	next, isList := field.Value.([]any)
	switch own := d.statements(table); {
	case len(own) == 0: // an inline table
	case field.Value == nil:
		text = d.without(d.statements(path), false)
	case wasList && isList:
		text = d.withItems(path, old, next)
	case value >= 0:
		text = text[:d.layout.Values[value].Start] + literal(field.Value) + text[d.layout.Values[value].End:]
	default:
		if subtable := slices.IndexFunc(own[1:], func(s Span) bool { return text[s.Start] == '[' }); subtable >= 0 {
			own = own[:subtable+1]
		}
		last := own[len(own)-1]
		text = d.withLines(d.lineEnd(last.End), text[lineStart(text, last.Start):last.Start]+KeyPath("", field.Key)+" = "+literal(field.Value))
	}

	return d.replace(array, text, func(entries []Entry) []Entry {
		entries[index][field.Key] = field.Value
		if field.Value == nil {
			delete(entries[index], field.Key)
		}

		return entries
	})
}

// Remove removes the lines of an entry's headers and keys, and an empty line before it. Comments on lines of their own stay.
func (d *Document) Remove(array string, index int) error {
	text := d.without(d.statements(EntryPath(KeyPath("", array), index)), true)

	return d.replace(array, text, func(entries []Entry) []Entry { return slices.Delete(entries, index, index+1) })
}

// replace takes the new text if it has the same values as the old one after the change of the array.
func (d *Document) replace(array, text string, change func([]Entry) []Entry) error {
	if _, isInline := d.tables[array].([]any); isInline {
		return fmt.Errorf("%s %w", array, ErrInline)
	}
	want, err := Parse(d.text) // a deep copy
	if err != nil {
		return err
	}
	entries := change(want.Entries(array))
	want.tables[array] = entries
	if len(entries) == 0 {
		delete(want.tables, array)
	}
	got, err := Parse(text)
	if err != nil || !reflect.DeepEqual(got.tables, want.tables) {
		return fmt.Errorf("[[%s]] cannot be edited as it is written", array)
	}
	*d = *got

	return nil
}

// statements returns the statements of a key or table, and of all below it.
func (d *Document) statements(path string) []Span {
	return lists.Without(d.layout.Statements, func(s Span) bool {
		return s.Path != path && !strings.HasPrefix(s.Path, path+".")
	})
}

// withLines returns the text with more lines at the start of a line, or at its end. A missing final newline stays missing.
func (d *Document) withLines(at int, lines ...string) string {
	newline := "\n"
	if first, _, found := strings.Cut(d.text, "\n"); found && strings.HasSuffix(first, "\r") {
		newline = "\r\n"
	}
	if at > 0 && d.text[at-1] != '\n' {
		return d.text + newline + strings.Join(lines, newline)
	}

	return d.text[:at] + strings.Join(lines, newline) + newline + d.text[at:]
}

// without returns the text without the lines of the statements, and with isEntry also without the empty line that sets them off.
func (d *Document) without(statements []Span, isEntry bool) string {
	var kept strings.Builder
	from := 0
	for i, statement := range statements {
		before := d.text[from:max(from, lineStart(d.text, statement.Start))]
		if last := lineStart(before, max(len(before)-1, 0)); isEntry && (i == 0 || isBlank(before)) && isBlank(before[last:]) {
			before = before[:last]
		}
		kept.WriteString(before)
		from = d.lineEnd(statement.End)
	}
	text := kept.String()
	rest := d.text[from:]
	switch {
	case text == "" && !isBlank(rest):
		return strings.TrimLeft(rest, "\r\n")
	case rest == "" && !strings.HasSuffix(d.text, "\n"):
		return strings.TrimSuffix(strings.TrimSuffix(text, "\n"), "\r")
	default:
		return text + rest
	}
}

// afterComments skips the comment lines at an offset, unless a statement follows them directly. They then describe that one.
func (d *Document) afterComments(start int) int {
	at := start
	for strings.HasPrefix(strings.TrimSpace(d.text[at:d.lineEnd(at)]), "#") {
		at = d.lineEnd(at)
	}
	if !isBlank(d.text[at:d.lineEnd(at)]) {
		return start
	}

	return at
}

// lineEnd returns the start of the line after an offset, or the end of the text.
func (d *Document) lineEnd(offset int) int {
	if length := strings.IndexByte(d.text[offset:], '\n'); length >= 0 {
		return offset + length + 1
	}

	return len(d.text)
}

func lineStart(text string, offset int) int { return strings.LastIndexByte(text[:offset], '\n') + 1 }

func isBlank(text string) bool { return strings.TrimSpace(text) == "" }

// literal returns a value in TOML. A value that cannot be encoded fails the comparison in replace.
func literal(value any) string {
	text, _ := toml.Marshal(Entry{"v": value})

	return strings.TrimSuffix(strings.TrimPrefix(string(text), "v = "), "\n")
}
