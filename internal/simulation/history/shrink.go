package history

import (
	"maps"
	"slices"
	"strings"
	"time"
)

// Shrink returns a history for which fails is still true, and from which no step, word, setting or last node can be removed.
func Shrink(h History, fails func(History) bool) History {
	for isSmaller := true; isSmaller; {
		isSmaller = false
		for _, simplify := range []func(History) []History{withoutSteps, withoutSettings, withSimplerSteps} {
			for i, list := 0, simplify(h); i < len(list); i++ {
				if fails(list[i]) {
					h = list[i]
					isSmaller = true
					list = simplify(h)
					i--
				}
			}
		}
	}

	return h
}

// withoutSteps removes one step, the last first. The others keep their times.
func withoutSteps(h History) []History {
	var list []History
	for i, step := range slices.Backward(h.Steps) {
		steps := slices.Delete(slices.Clone(h.Steps), i, i+1)
		if i < len(steps) {
			steps[i].After += step.After
		}
		list = append(list, History{h.Settings, steps})
	}

	return list
}

func withoutSettings(h History) []History {
	var list []History
	for _, key := range slices.Sorted(maps.Keys(h.Settings)) {
		if key != "nodes" {
			list = append(list, History{h.Settings.With(key + "="), h.Steps})
		}
	}
	if nodes := h.Settings.Nodes(); len(nodes) > 1 {
		list = append(list, History{h.Settings.With("nodes=" + strings.Join(nodes[:len(nodes)-1], ",")), h.Steps})
	}

	return list
}

// withSimplerSteps rounds the delay of one step, or removes one of its optional words.
func withSimplerSteps(h History) []History {
	var list []History
	for i, step := range h.Steps {
		add := func(after time.Duration, words []string) {
			steps := slices.Clone(h.Steps)
			steps[i].After = after
			steps[i].Words = words
			list = append(list, History{h.Settings, steps})
		}
		for _, after := range []time.Duration{0, time.Second, 5 * time.Second, step.After.Truncate(time.Second)} {
			if after < step.After {
				add(after, step.Words)
			}
		}
		for j, word := range step.Words {
			if isOptional(step, word) {
				add(step.After, slices.Delete(slices.Clone(step.Words), j, j+1))
			}
		}
	}

	return list
}

func isOptional(step Step, word string) bool {
	key, _, _ := strings.Cut(word, "=")

	return slices.Contains([]string{"force", "on", "to", "unchecked", "accept-data-loss", "one-way"}, key) && step.Kind != "fence" ||
		key == "for" && step.Kind != "pause"
}
