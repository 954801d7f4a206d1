package config

import (
	"encoding"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode/utf8"
)

// source is one file with the positions of its keys.
type source struct {
	name   string
	text   string
	places map[string]int
	// lines are -1 and the offsets of all line ends, once a position was asked for.
	lines []int
	// literals are the values as the file spells them, once one was asked for.
	literals map[string]string
}

// literal returns the value of a key as the file spells it.
func (s *source) literal(key string) string {
	if s.literals == nil {
		s.literals = map[string]string{}
		for _, value := range scan(s.text).values {
			s.literals[value.path] = s.text[value.start:value.end]
		}
	}

	return s.literals[key]
}

// at returns a problem at the position of a key or of the nearest table around it.
func (s *source) at(key, text string) Problem {
	problem := Problem{File: s.name, Key: key, Text: text}
	for path := key; path != ""; {
		if offset, known := s.places[path]; known {
			problem.Line, problem.Column = s.place(offset)

			return problem
		}
		path = path[:max(0, strings.LastIndexAny(path, ".["))]
	}
	problem.Line, problem.Column = 1, 1

	return problem
}

// place converts a byte offset to line and column, counted from 1.
func (s *source) place(offset int) (line, column int) {
	if s.lines == nil {
		s.lines = []int{-1}
		for at, char := range []byte(s.text) {
			if char == '\n' {
				s.lines = append(s.lines, at)
			}
		}
	}
	offset = min(max(0, offset), len(s.text))
	line, _ = slices.BinarySearch(s.lines, offset)

	return line, 1 + utf8.RuneCountInString(s.text[s.lines[line-1]+1:offset])
}

// table reads the keys of one TOML table. It records the keys that were looked up, and then reports
// all others as unknown.
type table struct {
	source *source
	path   string
	values map[string]any
	known  []string
	report func(Problem)
}

func (t *table) problem(key, format string, args ...any) {
	t.report(t.source.at(keyPath(t.path, key), fmt.Sprintf(format, args...)))
}

// lookup returns the value of a key and records that the key is known.
func (t *table) lookup(key string) (any, bool) {
	t.known = append(t.known, key)
	value, present := t.values[key]

	return value, present
}

// maxUnknownKeys bounds the reported unknown keys of one table.
const maxUnknownKeys = 20

// reportUnknownKeys reports the keys that were not looked up, in alphabetical order.
func (t *table) reportUnknownKeys() {
	rest := maps.Clone(t.values)
	for _, key := range t.known {
		delete(rest, key)
	}
	unknown := sortedKeys(rest)
	for _, key := range unknown[:min(len(unknown), maxUnknownKeys)] {
		t.problem(key, "unknown key; %s", didYouMean(key, t.known))
	}
	if more := len(unknown) - maxUnknownKeys; more > 0 {
		t.problem(unknown[maxUnknownKeys], "unknown key, like %d others in this table", more-1)
	}
}

func (t *table) text(key string, into *string) bool {
	value, present := t.lookup(key)
	if !present {
		return false
	}
	text, ok := value.(string)
	if !ok {
		t.problem(key, "want a string, got %s", describe(value))

		return false
	}
	*into = text

	return true
}

func (t *table) flag(key string, into *bool) {
	value, present := t.lookup(key)
	if !present {
		return
	}
	flag, ok := value.(bool)
	if !ok {
		t.problem(key, "want true or false, got %s", describe(value))

		return
	}
	*into = flag
}

func (t *table) integer(key string, lowest, highest int, into *int) bool {
	value, present := t.lookup(key)
	if !present {
		return false
	}
	number, ok := value.(int64)
	if !ok || number < int64(lowest) || number > int64(highest) {
		t.problem(key, "want a whole number in %d…%d, got %s", lowest, highest, describe(value))

		return false
	}
	*into = int(number)

	return true
}

func (t *table) duration(key string, lowest, highest time.Duration, into *time.Duration) bool {
	value, present := t.lookup(key)
	if !present {
		return false
	}
	text, ok := value.(string)
	parsed, err := time.ParseDuration(text)
	switch {
	case !ok || err != nil:
		t.problem(key, `want a time in quotes with a unit, like "90s" or "5m", got %s`, describe(value))
	case parsed < lowest || parsed > highest:
		t.problem(key, "want a time from %s to %s, got %s", durationText(lowest), durationText(highest), durationText(parsed))
	default:
		*into = parsed

		return true
	}

	return false
}

// enum reads one of the allowed names into an enumeration.
func (t *table) enum(key string, allowed []string, into encoding.TextUnmarshaler) {
	var text string
	if !t.text(key, &text) {
		return
	}
	if !slices.Contains(allowed, text) || into.UnmarshalText([]byte(text)) != nil {
		t.problem(key, "unknown value %q; %s", text, didYouMean(text, allowed))
	}
}

// choice reads one of the allowed names into a string.
func (t *table) choice(key string, allowed []string, into *string) {
	text := *into
	if !t.text(key, &text) {
		return
	}
	if !slices.Contains(allowed, text) {
		t.problem(key, "unknown value %q; %s", text, didYouMean(text, allowed))

		return
	}
	*into = text
}

// texts reads a list of strings and passes each to add. Errors of add are reported.
func (t *table) texts(key string, add func(string) error) bool {
	value, present := t.lookup(key)
	if !present {
		return false
	}
	list, ok := value.([]any)
	if !ok {
		t.problem(key, "want a list of strings, got %s", describe(value))

		return false
	}
	for _, entry := range list {
		text, ok := entry.(string)
		if !ok {
			t.problem(key, "want a list of strings, got %s in it", describe(entry))

			return false
		}
		if err := add(text); err != nil {
			t.problem(key, "%v", err)
		}
	}

	return true
}

// sub reads a table within this one.
func (t *table) sub(key string, read func(*table)) {
	value, present := t.lookup(key)
	if !present {
		return
	}
	values, ok := value.(map[string]any)
	if !ok {
		t.problem(key, "want a table [%s], got %s", keyPath(t.path, key), describe(value))

		return
	}
	child := &table{source: t.source, path: keyPath(t.path, key), values: values, report: t.report}
	read(child)
	child.reportUnknownKeys()
}

// forEachEntry reads every entry of an array of tables.
func (t *table) forEachEntry(key string, read func(*table)) {
	value, present := t.lookup(key)
	if !present {
		return
	}
	entries, ok := value.([]map[string]any)
	if !ok {
		t.problem(key, "want entries that begin with [[%s]], got %s", keyPath(t.path, key), describe(value))

		return
	}
	for i, values := range entries {
		child := &table{source: t.source, path: entryPath(keyPath(t.path, key), i), values: values, report: t.report}
		read(child)
		child.reportUnknownKeys()
	}
}

// describe returns the type of a value, and the value itself if it is short.
func describe(value any) string {
	switch value := value.(type) {
	case string:
		return fmt.Sprintf("the string %.40q", value)
	case int64:
		return fmt.Sprintf("the number %d", value)
	case float64:
		return fmt.Sprintf("the number %v", value)
	case bool:
		return fmt.Sprintf("%v", value)
	case map[string]any:
		return "a table"
	case []map[string]any:
		return "an array of tables"
	case []any:
		return "a list"
	default:
		return "a date or time"
	}
}

// durationText formats a duration without trailing zero parts.
func durationText(d time.Duration) string {
	text := d.String()
	if strings.HasSuffix(text, "m0s") {
		text = strings.TrimSuffix(text, "0s")
	}
	if strings.HasSuffix(text, "h0m") {
		text = strings.TrimSuffix(text, "0m")
	}

	return text
}
