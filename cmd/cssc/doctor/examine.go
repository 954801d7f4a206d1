package doctor

import "slices"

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

	return withoutDuplicates(results)
}

// withoutDuplicates removes a warning of the agent if another check fails for a problem of the same kind.
func withoutDuplicates(results []Result) []Result {
	for _, failure := range slices.Clone(results) {
		if failure.Verdict != Fail || failure.Kind == "" {
			continue
		}
		if at := slices.IndexFunc(results, func(r Result) bool { return r.Check == "agent" && r.Kind == failure.Kind }); at >= 0 {
			results = slices.Delete(results, at, at+1)
		}
	}

	return results
}
