package compare

import (
	"fmt"
	"slices"
	"strings"
)

// Known has the ceilings of the known losses, by row and measure.
type Known map[string]map[string]float64

// ParseKnown reads known-failures.txt. Each of its rows must exist.
func ParseKnown(text string, rows []Row) (Known, error) {
	known := Known{}
	for i, line := range strings.Split(text, "\n") {
		words := strings.Fields(line)
		if len(words) == 0 || line[0] == '#' {
			continue
		}
		var err error
		switch {
		case len(words) < 3:
			err = fmt.Errorf("%q lacks the ceilings or the cause", line)
		case known[words[0]] != nil:
			err = fmt.Errorf("%s is listed twice", words[0])
		case !slices.ContainsFunc(rows, func(r Row) bool { return r.String() == words[0] }):
			err = fmt.Errorf("there is no row %s", words[0])
		default:
			known[words[0]], err = parseFigures(strings.Split(words[1], ","), "status")
		}
		if err != nil {
			return nil, fmt.Errorf("known-failures.txt, line %d: %w", i+1, err)
		}
	}

	return known, nil
}

// New returns the losses that break the promise, and are no known failure.
func (k Known) New(row Row, losses []Loss) []Loss {
	return slices.DeleteFunc(row.failures(losses), func(l Loss) bool { return l.Value <= k[row.String()][l.Measure] })
}

// MayBeNoise reports whether the load of the machine could explain all the losses. It never explains lost data or two holders.
func MayBeNoise(losses []Loss) bool {
	return !slices.ContainsFunc(losses, func(l Loss) bool { return l.Measure == "lost" || l.Measure == "two" })
}
