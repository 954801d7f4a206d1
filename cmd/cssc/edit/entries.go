package edit

import (
	"cmp"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/tomltext"
	"github.com/cssc-ha/cssc/levels"
)

func findEntries(text *tomltext.Document, array string, matches func(tomltext.Entry) bool) (indexes []int) {
	for i, entry := range text.Entries(array) {
		if matches(entry) {
			indexes = append(indexes, i)
		}
	}

	return indexes
}

// EntriesOf returns the entries of an array. An invalid text has none; the agent reports it.
func EntriesOf(text, array string) []tomltext.Entry {
	document, err := tomltext.Parse(text)
	if err != nil {
		return nil
	}

	return document.Entries(array)
}

// hasValue matches the entries whose key has the value.
func hasValue(key, value string) func(tomltext.Entry) bool {
	return func(entry tomltext.Entry) bool { return entry[key] == value }
}

func removeEntries(text *tomltext.Document, array string, indexes []int) error {
	for _, index := range slices.Backward(indexes) {
		if err := text.Remove(array, index); err != nil {
			return err
		}
	}

	return nil
}

// putEntry sets the fields of the first of the found entries, or adds an entry if there is none.
func putEntry(text *tomltext.Document, array string, found []int, fields ...tomltext.Field) error {
	if len(found) == 0 {
		return text.Append(array, fields...)
	}
	for _, field := range fields {
		if err := text.Set(array, found[0], field); err != nil {
			return err
		}
	}

	return nil
}

// putAll sets a field of each of the found entries.
func putAll(text *tomltext.Document, array string, found []int, field tomltext.Field) error {
	return cmp.Or(lists.Map(found, func(index int) error { return text.Set(array, index, field) })...)
}

func setting(key string, value any) tomltext.Field { return tomltext.Field{Key: key, Value: value} }

// unlessEmpty returns a field that is absent if it has the zero value.
func unlessEmpty[T comparable](key string, value T) tomltext.Field {
	if value == *new(T) {
		return setting(key, nil)
	}

	return setting(key, value)
}

// TextOf returns the value of a key, or "" if it is absent or no string.
func TextOf(entry tomltext.Entry, key string) string {
	text, _ := entry[key].(string)

	return text
}

// RoleOf returns the role of a [[service]] or an [[address]].
func RoleOf(entry tomltext.Entry) string {
	return cmp.Or(TextOf(entry, "role"), levels.RoleMaster.String())
}

// levelFields returns the field for --level, or none without that flag. An empty value removes the key.
func levelFields(flag *string) ([]tomltext.Field, error) {
	if flag == nil {
		return nil, nil
	}
	text := strings.TrimSpace(*flag)
	switch level, err := levels.ParseLevel(text); {
	case text == "":
		return []tomltext.Field{setting("level", nil)}, nil
	case err != nil:
		return nil, cli.Usagef("--level %.20s: no such level; levels are 0, 1, … up to %d, then last", text, levels.MaxLevel)
	case level == levels.Last:
		return []tomltext.Field{setting("level", level.String())}, nil
	default:
		return []tomltext.Field{setting("level", int64(level))}, nil
	}
}
