package checks

import (
	"cmp"
	"slices"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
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
		{"configuration", func(f Facts) []Result { return append(configuration(f), ignoredKeys(f)...) }},
		{"drift", needsOneCluster("the configurations of the nodes", configDrift)},
		{"keys", needsConfig("the keys", keys)},
		{"nodes", needsAgent("the other nodes", nodes)},
		{"voters", needsConfig("the number of voters", voters)},
		{"quorum", needsOneCluster("the quorum", quorum)},
		{"fitness", needsOneCluster("the health of the nodes", fitness)},
		{"clock", clock},
		{"logind", logind},
		{"limits", needsConfig("the time limits", limits)},
		{"units", needsConfig("the unit dependencies", unitGraph)},
		{"resources", needsConfig("the resources", resources)},
		{"guard", needsConfig("the guard", guard)},
		{"watchdog", watchdog},
		{"bus", func(f Facts) []Result { return append(bus(f), operations(f)) }},
		{"state", state},
		{"journal", journal},
		{"network", needsConfig("the MTU", networks)},
	}
}

// needsAgent skips a check if the agent does not answer. what names the subject of the check.
func needsAgent(what string, run func(Facts) []Result) func(Facts) []Result {
	return func(f Facts) []Result {
		if !f.Agent.ok() {
			return []Result{skip(what, NoAgent)}
		}

		return run(f)
	}
}

// needsOneCluster also skips a check while the nodes form several clusters, because its advice would contradict that of the check nodes.
func needsOneCluster(what string, run func(Facts) []Result) func(Facts) []Result {
	return needsAgent(what, func(f Facts) []Result {
		if _, isSplit := diagnose.SplitOf(&f.Agent.Value.Status); isSplit {
			return []Result{skip(what, "the nodes form several clusters")}
		}

		return run(f)
	})
}

// needsConfig skips a check if the configuration is not available.
func needsConfig(what string, run func(Facts) []Result) func(Facts) []Result {
	return func(f Facts) []Result {
		if !f.Config.ok() {
			return []Result{skip(what, f.Config.Why)}
		}

		return run(f)
	}
}

// Examine runs every check.
func Examine(f Facts) []Result {
	results := examine(f, checks())
	ofMachine := results
	for _, group := range f.Groups {
		results = append(results, examineGroup(group, ofMachine)...)
	}

	return results
}

// examineGroup repeats the checks whose result depends on the group. It leaves out passes, and what the default group has found too.
func examineGroup(f Facts, known []Result) (results []Result) {
	summary := pass("group %s serves on %s", f.Group, f.Agent.Value.Master)
	if !f.Agent.ok() || !f.Agent.Value.IsServing() {
		summary = fail(cmp.Or(f.Agent.Why, "group "+f.Group+" does not serve"), "details: cssc status")
	}
	summary.Check = "groups"
	if !f.Agent.ok() {
		return []Result{summary}
	}
	reword := func(text string) string { return advice.InGroup(f.Group, text) }
	for _, r := range examine(f, lists.Filter(checks(), func(c check) bool {
		return slices.Contains([]string{"agent", "drift", "nodes", "quorum", "fitness", "limits", "guard", "state"}, c.name)
	})) {
		if (r.Verdict != Pass || r.IsNote) && !slices.ContainsFunc(known, func(other Result) bool { return other.Text == r.Text }) {
			r.Text = "group " + f.Group + ": " + reword(r.Text)
			r.Do = lists.Map(r.Do, reword)
			results = append(results, r)
		}
	}

	return append(results, summary)
}

func examine(f Facts, all []check) []Result {
	var results []Result
	f = withAnsweringNodes(f)
	for _, c := range all {
		for _, result := range c.run(f) {
			result.Check = c.name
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
