package config

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/tomltext"
	"github.com/cssc-ha/cssc/levels"
)

// source is one file with the positions of its keys.
type source struct {
	name   string
	text   string
	places map[string]int
	// lines are -1 and the offsets of all line ends, computed on first use.
	lines []int
	// literals are the values as the file spells them, computed on first use.
	literals map[string]string
}

// literal returns the value of a key as the file spells it.
func (s *source) literal(key string) string {
	if s.literals == nil {
		s.literals = map[string]string{}
		for _, value := range tomltext.Scan(s.text).Values {
			s.literals[value.Path] = s.text[value.Start:value.End]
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
	problem.Line = 1
	problem.Column = 1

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
	reader *reader
	// children has the function that reads each table within this one, by its header. It is nil unless tablesWith asks.
	children map[string]func(*table)
}

// recordPlace stores the position of a key for the checks after all files are read.
func (t *table) recordPlace(key string) {
	t.reader.places[tomltext.KeyPath(t.path, key)] = t.position(key)
}

func (t *table) report(problem Problem) { t.reader.report(problem) }

func (t *table) problem(key, format string, args ...any) {
	t.report(t.source.at(tomltext.KeyPath(t.path, key), fmt.Sprintf(format, args...)))
}

// require reports a missing key.
func (t *table) require(key, advice string) {
	if _, present := t.values[key]; !present {
		t.problem(key, "missing; %s", advice)
	}
}

// check reports an error in the value of a key, unless it is nil.
func (t *table) check(key string, err error) {
	if err != nil {
		t.problem(key, "%v", err)
	}
}

// limitLength reports a name that is longer than the limit, and returns whether it fits.
func (t *table) limitLength(name string, limit int) bool {
	if len(name) > limit {
		t.problem("name", "it has %d characters, limit %d", len(name), limit)
	}

	return len(name) <= limit
}

// position returns the position of a key, as a problem without a text.
func (t *table) position(key string) Problem { return t.source.at(tomltext.KeyPath(t.path, key), "") }

// tooMany is problem for a list that is too long. Only the first entry beyond the limit is reported.
func (t *table) tooMany(key, format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if !slices.ContainsFunc(t.reader.problems, func(p Problem) bool { return p.Text == text }) {
		t.problem(key, "%s", text)
	}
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
	isOwn := func(header string) bool { return strings.HasPrefix(t.path, strings.Trim(header, "[]")) }
	for _, key := range lists.Head(unknown, maxUnknownKeys) {
		if len(t.reader.problems) > maxProblems { // the advice is costly, and would not be shown
			return
		}
		// A key that many tables have, such as name, does not tell which one was meant.
		if homes := t.reader.tablesWith(key); len(homes) > 0 && len(homes) <= 2 && !slices.ContainsFunc(homes, isOwn) {
			t.problem(key, "unknown key here; it belongs in %s; %s", strings.Join(homes, " or "), validChoices(t.known))
		} else {
			t.problem(key, "unknown key; %s", didYouMean(key, t.known))
		}
	}
	if more := len(unknown) - maxUnknownKeys; more > 0 {
		t.problem(unknown[maxUnknownKeys], "unknown key, as are %d more in this table", more-1)
	}
}

// typedValue returns the value of a key. A value of another type is reported, with want as the description of T.
func typedValue[T any](t *table, key, want string) (T, bool) {
	value, present := t.lookup(key)
	typed, ok := value.(T)
	if present && !ok {
		t.problem(key, "want %s, got %s", want, describe(value))
	}

	return typed, ok
}

func (t *table) text(key string, into *string) bool {
	text, ok := typedValue[string](t, key, "a string")
	if ok {
		*into = text
	}

	return ok
}

func (t *table) flag(key string, into *bool) {
	if flag, ok := typedValue[bool](t, key, "true or false"); ok {
		*into = flag
	}
}

// integer reads a number and records its position.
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
	t.recordPlace(key)

	return true
}

// duration reads a duration and records its position.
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
		t.recordPlace(key)

		return true
	}

	return false
}

// timeoutAndPolicy reads the keys timeout and on_failure.
func (t *table) timeoutAndPolicy(timeout *time.Duration, policy *levels.Policy) {
	const key = "on_failure"
	t.duration("timeout", time.Millisecond, maxDuration, timeout)
	name := ""
	t.choice(key, []string{"hold", "abort", "continue", "fence", "retry"}, &name)
	if name != "" {
		*policy, _ = levels.ParsePolicy(name) // choice has checked it
		t.recordPlace(key)
	}
}

// choice reads one of the allowed names into a string.
func (t *table) choice(key string, allowed []string, into *string) {
	switch text, ok := typedValue[string](t, key, "a string"); {
	case !ok:
	case slices.Contains(allowed, text):
		*into = text
	default:
		t.problem(key, "unknown value %q; %s", text, didYouMean(text, allowed))
	}
}

// texts reads a list of strings and passes each to add. Errors of add are reported.
func (t *table) texts(key string, add func(string) error) bool {
	list, isList := typedValue[[]any](t, key, "a list of strings")
	for _, entry := range list {
		text, ok := entry.(string)
		if !ok {
			t.problem(key, "want a list of strings, got %s in it", describe(entry))

			return false
		}
		t.check(key, add(text))
	}

	return isList
}

// sub reads a table within this one.
func (t *table) sub(key string, read func(*table)) {
	path := tomltext.KeyPath(t.path, key)
	if t.children != nil {
		t.children["["+path+"]"] = read
	}
	if values, ok := typedValue[map[string]any](t, key, "a table ["+path+"]"); ok {
		t.readChild(path, values, read)
	}
}

// forEachEntry reads every entry of an array of tables.
func (t *table) forEachEntry(key string, read func(*table)) {
	path := tomltext.KeyPath(t.path, key)
	if t.children != nil {
		t.children["[["+path+"]]"] = read
	}
	entries, _ := typedValue[[]map[string]any](t, key, "entries that begin with [["+path+"]]")
	for i, values := range entries {
		t.readChild(tomltext.EntryPath(path, i), values, read)
	}
}

func (t *table) readChild(path string, values map[string]any, read func(*table)) {
	child := &table{source: t.source, path: path, values: values, reader: t.reader}
	read(child)
	child.reportUnknownKeys()
}

// describe returns the type of a value, and the value itself if it is short.
func describe(value any) string {
	switch value := value.(type) {
	case string:
		return fmt.Sprintf("the string %.40q", value)
	case int64, float64:
		return fmt.Sprintf("the number %v", value)
	case bool:
		return fmt.Sprintf("%v", value)
	case map[string]any:
		return "a table"
	case []map[string]any:
		if len(value) == 0 {
			return "a list"
		}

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
