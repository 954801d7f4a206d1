package config

import (
	"fmt"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/tomltext"
)

// agentTable reads the table of values for a resource agent or a fence agent, in which every key is known.
func (t *table) agentTable(key, example string, read func(*table)) {
	if _, isText := t.values[key].(string); isText { // sub would quote it
		t.lookup(key)
		t.problem(key, "want a table, like %s, got a string", example)

		return
	}
	t.sub(key, func(t *table) {
		t.known = sortedKeys(t.values)
		if len(t.values) > maxParameters {
			t.report(t.source.at(t.path, fmt.Sprintf("%d %s, limit %d", len(t.values), key, maxParameters)))
		} else {
			read(t)
		}
	})
}

// agentValue returns the value of a key as text for a resource agent or a fence agent. A number keeps its spelling. converted
// is its shortest decimal form, such as "1.1" for 1.10.
func (t *table) agentValue(key string) (text, converted string, isValid bool) {
	converted = fmt.Sprint(t.values[key])
	switch value := t.values[key].(type) {
	case string, bool:
	case int64, float64:
		if written := numberText(t.source.literal(tomltext.KeyPath(t.path, key))); written != "" && written != converted {
			return written, converted, true
		}
	default:
		t.problem(key, "want a string, a number, true or false, got %s", describe(value))

		return "", "", false
	}

	return converted, converted, true
}

// numberText returns a TOML number without the notation that only TOML has, or "" for a whole number that is best
// passed in decimal. The digits stay, because 1.10 may be a version and 0o750 a file mode.
func numberText(literal string) string {
	text := strings.TrimPrefix(strings.ReplaceAll(literal, "_", ""), "+")
	if strings.HasPrefix(text, "0b") || strings.Trim(text, "-0123456789") == "" {
		return ""
	}

	return strings.Replace(text, "0o", "0", 1)
}
