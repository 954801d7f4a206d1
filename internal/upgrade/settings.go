package upgrade

import (
	"fmt"
	"maps"
	"slices"
)

const (
	compatTable    = "compat"
	convertNumbers = "convert_numbers"
)

// CompatFiles returns the names of the files that the packages of 0.2 to 0.7 have written beside cssc.toml. They are read in this order,
// and before cssc.toml, which overrides them.
func CompatFiles() []string {
	return []string{"compat-0.6.toml", "compat-0.5.toml", "compat-0.4.toml", "compat.toml"}
}

// Compat is what the tables [compat] of a configuration say.
type Compat struct {
	// ConvertsNumbers means that the files need [ConvertNumbers].
	ConvertsNumbers bool
	// Ignored are the other keys, sorted. Each has kept the behavior of an earlier release.
	Ignored []string
}

// With returns c after one more decoded file, and that file without [compat]. No key or value in that table is an error.
func (c Compat) With(file map[string]any) (_ Compat, rest map[string]any) {
	table, _ := file[compatTable].(map[string]any)
	keys := slices.AppendSeq(slices.Clone(c.Ignored), maps.Keys(table))
	slices.Sort(keys)
	c.Ignored = slices.DeleteFunc(slices.Compact(keys), func(key string) bool { return key == convertNumbers })
	if isSet, isFlag := table[convertNumbers].(bool); isFlag {
		c.ConvertsNumbers = isSet
	}
	rest = maps.Clone(file)
	delete(rest, compatTable)

	return c, rest
}

// HasEffect reports whether a decoded file has more than ignored keys.
func HasEffect(file map[string]any) bool {
	own, rest := Compat{}.With(file)

	return own.ConvertsNumbers || len(rest) > 0
}

// ConvertNumbers returns the parameters of a resource with each number as the text that 0.2 has passed to its agent, such as "1.1" for
// 1.10. The resource would otherwise get other parameters at its next start, and the hash of the configuration would change.
func ConvertNumbers(parameters map[string]any) map[string]any {
	converted := maps.Clone(parameters)
	for name, value := range parameters {
		switch value.(type) {
		case int64, float64:
			converted[name] = fmt.Sprint(value)
		}
	}

	return converted
}
