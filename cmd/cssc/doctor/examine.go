package doctor

import (
	"slices"
	"strings"
)

// check is a named check.
type check struct {
	name string
	run  func(f Facts) []Result
}

func checks() []check {
	return []check{
		{"agent", agent},
		{"boot", boot},
		{"versions", versions},
		{"configuration", configuration},
		{"drift", configDrift},
		{"keys", keys},
		{"nodes", nodes},
		{"voters", voters},
		{"quorum", quorum},
		{"clock", clock},
		{"logind", logind},
		{"limits", limits},
		{"units", unitGraph},
		{"resources", resources},
		{"guard", guard},
		{"watchdog", watchdog},
		{"bus", func(f Facts) []Result { return append(bus(f), operations(f, f.DryRunDenied)...) }},
		{"state", state},
		{"journal", journal},
		{"network", network},
	}
}

// Examine runs every check. No result has a nil Do.
func Examine(f Facts) []Result {
	var results []Result
	for _, c := range checks() {
		for _, result := range c.run(f) {
			result.Check = c.name
			if result.Do == nil {
				result.Do = []string{}
			}
			results = append(results, result)
		}
	}

	return slices.DeleteFunc(results, func(r Result) bool { return isDuplicate(r, results) })
}

// isDuplicate reports whether the agent's warning repeats the result of another check.
func isDuplicate(r Result, results []Result) bool {
	_, complaint, found := strings.Cut(r.Text, ": ")

	return r.Check == "agent" && r.Verdict == Warn && slices.ContainsFunc(results, func(other Result) bool {
		return other.Check != r.Check && (strings.HasSuffix(other.Text, ": "+r.Text) || found && strings.HasSuffix(other.Text, complaint))
	})
}
