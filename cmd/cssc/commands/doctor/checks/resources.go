package checks

import "github.com/cssc-ha/cssc/internal/lists"

// resources reports what keeps a resource from starting on this node, and disks that nothing protects.
func resources(f Facts) []Result {
	results := lists.Map(f.ResourceProblems, func(text string) Result { return fail(text, "correct it, then run: cssc verify") })
	for _, text := range f.ResourceWarnings {
		results = append(results, warn(text, "details: cssc verify"))
	}
	c := f.Config.Value
	if len(c.Resources) > 0 && c.Levels.Eligible && !f.Root {
		results = append(results, skip("secrets files and what the resource agents need", "run as root"))
	}
	if len(results) == 0 {
		return []Result{pass("no problem found with %s and the mount units of the roles", Counted(len(c.Resources), "resource"))}
	}

	return results
}
