package soak_test

import (
	"fmt"
	"maps"
	"math/bits"
	"slices"
	"strings"
	"testing"
)

// settlingKiB is what a heap may gain between the second and the last quarter of a run of any length.
const settlingKiB = 16

// sample has the figures of one moment, by their names.
type sample map[string]int

func series(samples []sample, name string) (figures []int) {
	for _, s := range samples {
		if figure, exists := s[name]; exists {
			figures = append(figures, figure)
		}
	}

	return figures
}

func namesOf(samples []sample) []string {
	all := sample{}
	for _, s := range samples {
		maps.Copy(all, s)
	}

	return slices.Sorted(maps.Keys(all))
}

// growing returns the figures that never return in the last quarter to what they were in the second, and whose lowest value rises from
// each quarter to the next. Caches and rings fill in the first quarter. A single step, such as a rotated log, is no growth.
// Nor are a few pages, which a Go heap that has settled still touches. That allowance is fixed, so any rise with each event exceeds it.
func growing(samples []sample) []string {
	return slices.DeleteFunc(namesOf(samples), func(name string) bool {
		all := series(samples, name)
		quarter := func(i int) []int { return all[len(all)*(i-1)/4 : len(all)*i/4] }
		if len(all) < 4 {
			return true
		}
		second, third, last := slices.Min(quarter(2)), slices.Min(quarter(3)), slices.Min(quarter(4))

		return second >= third || third >= last || last <= slices.Max(quarter(2)) || last-second <= min(second/100, settlingKiB)
	})
}

// table has the figures at the start, in the middle and at the end.
func table(samples []sample) string {
	var text strings.Builder
	const format = "%-40s %8v %8v %8v %8v\n"
	fmt.Fprintf(&text, format, "", "start", "middle", "end", "most")
	for _, name := range namesOf(samples) {
		all := series(samples, name)
		fmt.Fprintf(&text, format, name, all[0], all[len(all)/2], all[len(all)-1], slices.Max(all))
	}

	return text.String()
}

func TestOnlyLastingGrowthCounts(t *testing.T) {
	t.Parallel()
	var samples []sample
	for minute := range 120 {
		samples = append(samples, sample{
			"leak": 20 + minute/9 + minute%2, "cache": min(minute, 40), "ring": minute % 25, "step": minute / 70, "constant": 1,
			"leaking heap": 7000 + minute/10*4, "settling heap": 7000 + 4*bits.Len(uint(minute)),
		})
	}
	if got := growing(samples); !slices.Equal(got, []string{"leak", "leaking heap"}) {
		t.Errorf("got %q, want only the leaks of:\n%s", got, table(samples))
	}
}
