package compare

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// The kinds of known losses. Only a failure breaks the promise of cssc-safety(7).
const (
	kindFailure   = "failure"
	kindGuarantee = "guarantee"
	kindPolicy    = "policy"
	kindBeyond    = "beyond"
)

// Known has the lines of known-losses.txt by their rows.
type Known map[string]knownLoss

type knownLoss struct {
	kind string
	// ceilings has the most that the row may cost, by measure.
	ceilings map[string]float64
}

// ParseKnown reads known-losses.txt. Each of its rows must exist.
func ParseKnown(text string, rows []Row) (Known, error) {
	known := Known{}
	for i, line := range strings.Split(text, "\n") {
		words := strings.Fields(line)
		if len(words) == 0 || line[0] == '#' {
			continue
		}
		var err error
		switch {
		case len(words) < 4:
			err = fmt.Errorf("%q lacks the kind, the ceilings or the cause", line)
		case known[words[0]].kind != "":
			err = fmt.Errorf("%s is listed twice", words[0])
		case !slices.ContainsFunc(rows, func(r Row) bool { return r.String() == words[0] }):
			err = fmt.Errorf("there is no row %s", words[0])
		default:
			known[words[0]], err = parseLoss(words[1], words[2])
		}
		if err != nil {
			return nil, fmt.Errorf("known-losses.txt, line %d: %w", i+1, err)
		}
	}

	return known, nil
}

func parseLoss(kind, figures string) (knownLoss, error) {
	ceilings, err := parseFigures(strings.Split(figures, ","), "status", "unserved")
	if kind != kindFailure { // data, one holder and a true status are promised under any number of faults
		err = cmp.Or(err, oneOf(slices.Sorted(maps.Keys(ceilings)), "outage", "broken", "moves", "unserved"))
	}

	return knownLoss{kind, ceilings}, cmp.Or(oneOf([]string{kind}, kindFailure, kindGuarantee, kindPolicy, kindBeyond), err)
}
