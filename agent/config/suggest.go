package config

import (
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/plaintext"
)

// Closest returns the candidate that is most similar to a mistyped name, or "".
func Closest(name string, candidates []string) string {
	best := ""
	bestDistance := max(2, len(name)/3) + 1
	for _, candidate := range candidates {
		if d := plaintext.Distance(strings.ToLower(name), candidate); d < bestDistance {
			best = candidate
			bestDistance = d
		}
	}

	return best
}

// didYouMean returns the allowed names and, if one is similar, a suggestion.
func didYouMean(name string, candidates []string) string {
	allowed := validChoices(candidates)
	if near := Closest(name, candidates); near != "" {
		return `did you mean "` + near + `"? ` + allowed
	}

	return allowed
}

func validChoices(candidates []string) string {
	return "valid choices: " + strings.Join(lists.Union(candidates), ", ")
}

// tablesWith returns the headers of the top-level tables that have a key. It reads an empty table of each kind, and sees what is looked up.
func (r *reader) tablesWith(key string) (headers []string) {
	root := &table{source: &source{}, reader: r.again(), children: map[string]func(*table){}}
	root.reader.root(root)
	for _, header := range slices.Backward(sortedKeys(root.children)) {
		empty := &table{source: root.source, reader: root.reader}
		root.children[header](empty)
		if slices.Contains(empty.known, key) {
			headers = append(headers, header)
		}
	}

	return headers
}
