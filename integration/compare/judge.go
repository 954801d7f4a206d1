package compare

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/lists"
)

// Judge tells new losses from those that are known.
type Judge struct {
	Known Known
	// Published is the last full run. Without it, only the known losses have ceilings.
	Published Table
}

// ceilings returns the most that a row may cost, by measure. The limits of a scenario say what would be right, and are often too wide to
// show a regression, so each row must also stay near its published result.
func (j Judge) ceilings(row Row) map[string]float64 {
	ceilings := map[string]float64{}
	if last, exists := j.Published[row.String()].of(Current); exists {
		ceilings["outage"], ceilings["moves"], ceilings["unserved"] = last.Outage+row.margin(), float64(last.Moves), float64(last.Unserved)
	}
	maps.Copy(ceilings, j.Known[row.String()].ceilings)

	return ceilings
}

// NewLosses returns the losses that the list does not cover, and the figures that are above a ceiling.
func (j Judge) NewLosses(row Row, outcome Outcome) []Loss {
	fresh := slices.DeleteFunc(Losses(row, outcome), func(l Loss) bool {
		ceiling, isListed := j.Known[row.String()].ceilings[l.Measure]

		return isListed && !exceeds(l.Value, ceiling)
	})
	own, _ := outcome.of(Current)
	ceilings := j.ceilings(row)
	for _, m := range row.measures() {
		if ceiling, exists := ceilings[m.name]; exists && exceeds(m.value(own), ceiling) {
			fresh = append(fresh, Loss{m.name, m.value(own), fmt.Sprintf("%s %.4g, ceiling %.4g", m.name, m.value(own), ceiling)})
		}
	}

	return fresh
}

// Verdict says whether cssc has lost the row, and how.
func (j Judge) Verdict(row Row, outcome Outcome) string {
	text := func(losses []Loss) string {
		return strings.Join(lists.Map(losses, func(l Loss) string { return l.Text }), "; ")
	}
	fresh, losses, kind := j.NewLosses(row, outcome), Losses(row, outcome), j.Known[row.String()].kind
	switch _, isPlayed := outcome.of(Current); {
	case !isPlayed:
		return "cssc has not played"
	case len(fresh) > 0:
		return "NEW FAILURE: " + text(fresh)
	case len(losses) > 0:
		return "known (" + kind + "): " + text(losses)
	case kind != "":
		return "ok, although listed"
	}

	return "ok"
}

// MayBeNoise reports whether the load of the machine could explain all the losses. It never explains lost data or two holders.
func MayBeNoise(losses []Loss) bool {
	return !slices.ContainsFunc(losses, func(l Loss) bool { return l.Measure == "lost" || l.Measure == "two" })
}
