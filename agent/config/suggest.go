package config

import (
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/plaintext"
)

// Closest returns the candidate that is most similar to a mistyped name, or "".
func Closest(name string, candidates []string) string {
	best, bestDistance := "", max(2, len(name)/3)+1
	for _, candidate := range candidates {
		if d := plaintext.Distance(strings.ToLower(name), candidate); d < bestDistance {
			best, bestDistance = candidate, d
		}
	}

	return best
}

// didYouMean returns the allowed names and, if one is similar, a suggestion.
func didYouMean(name string, candidates []string) string {
	allowed := "valid choices: " + strings.Join(slices.Sorted(slices.Values(candidates)), ", ")
	if near := Closest(name, candidates); near != "" {
		return `did you mean "` + near + `"? ` + allowed
	}

	return allowed
}
