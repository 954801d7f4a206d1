package applying

import (
	"cmp"
	"context"
	"slices"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
	"github.com/cssc-ha/cssc/levels"
)

// maxFindings keeps the answer of a node within the size of a message. cssc verify shows the others.
const maxFindings = 32

// newFindings returns what cssc verify would find on this node with the next configuration, and does not find now. An older finding
// must not hold up an unrelated change.
func (f *Feature) newFindings(ctx context.Context, next *config.Config) (added []serviceunit.Finding) {
	now := withAllStarted(*f.Config())
	next = withAllStarted(*next)
	for _, own := range next.WithGroups() {
		if before, _ := now.OfGroup(own.Group); before.Hash == own.Hash { // each search reads all unit files
			continue
		}
		found := f.ports.Files.Findings(ctx, next, own.Group)
		if len(found) == 0 {
			continue
		}
		known := f.ports.Files.Findings(ctx, now, own.Group)
		if !now.CanFailOver() && next.CanFailOver() { // only the second node makes it a risk
			known = lists.Filter(known, func(finding serviceunit.Finding) bool { return finding.Kind != serviceunit.FindingOutside })
		}
		for _, finding := range found {
			if !slices.Contains(known, finding) {
				finding.Text = advice.InGroup(own.Group, finding.Text)
				added = lists.AppendNew(added, finding)
			}
		}
	}
	if len(added) > maxFindings {
		added = append(added[:maxFindings], serviceunit.Finding{Subject: "more findings", Text: "not shown" + advice.VerifyAfterApply})
	}

	return added
}

// withAllStarted returns a copy without stopped services, so that the start of one does not count as its addition.
func withAllStarted(c config.Config) *config.Config {
	c.Services = lists.Map(c.Services, func(s config.Service) config.Service { return config.Service{Unit: s.Unit, Target: s.Target} })
	c.Groups = lists.Map(c.Groups, func(own config.Config) config.Config { return *withAllStarted(own) })

	return &c
}

// findingSteps warns of each finding once for all nodes that have it.
func (r *run) findingSteps() []levels.ConfigStep {
	var found []serviceunit.Finding
	nodesOf := map[serviceunit.Finding][]levels.NodeID{}
	for i, answer := range r.checks {
		for _, finding := range answer.Findings {
			found = lists.AppendNew(found, finding)
			nodesOf[finding] = append(nodesOf[finding], r.members[i])
		}
	}
	slices.SortStableFunc(found, func(a, b serviceunit.Finding) int { return cmp.Compare(a.Subject, b.Subject) })

	return lists.Map(found, func(finding serviceunit.Finding) levels.ConfigStep {
		kind := levels.ConfigStepOther
		if (finding.Kind == serviceunit.FindingOutside || finding.Kind == serviceunit.FindingDisk) && r.next.CanFailOver() {
			kind = agreed.StepOutsideWork
		}

		return warningStep(kind, finding.Subject+" on "+sortedNames(nodesOf[finding])+": "+finding.Text)
	})
}
