package fencing

import (
	"context"
	"slices"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/resync"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
	"github.com/cssc-ha/cssc/levels"
)

// riskPart finds the work that turns require_stopped on by default. Only the master may see a disk or a resource at work, so the
// other nodes follow its entry in the cluster state.
type riskPart struct {
	*Feature

	last inspection
}

// inspection is what this node has found under a configuration, with the members and the role of that time.
type inspection struct {
	config  *config.Config
	members map[levels.Target][]string
	role    levels.Role
	risks   []serviceunit.StopRisk
	// inside are the units of the resources that have kept a process. That remains true after a crash of the process.
	inside []string
}

func (p *riskPart) isInferred() bool { return p.Work != nil && p.Config().InfersRequireStopped() }

// isOutdated reports whether the role must not start, because it may have a risk that this node has not looked for.
func (p *riskPart) isOutdated() bool { return p.isInferred() && p.last.config != p.Config() }

// hasAny keeps the answer of the previous agent until the first inspection. A master that is no longer eligible keeps its entry, too,
// because its work has yet to stop.
func (p *riskPart) hasAny() bool {
	if c := p.Config(); !c.Levels.Eligible && !c.Mastership.TrustsLease {
		return levels.NodeID(p.Register.Stored().Holder.Node) == p.Self()
	}
	if p.last.config == nil {
		return p.isInferred() && p.Register.Stored().Holder.Node != ""
	}

	return p.isInferred() && len(p.last.risks) > 0
}

func (p *riskPart) hasCertain() bool {
	return p.isInferred() && slices.ContainsFunc(p.last.risks, func(risk serviceunit.StopRisk) bool { return risk.IsCertain })
}

func (p *riskPart) joinResync(query *resync.Query) host.Resync {
	if !p.isInferred() {
		p.last = inspection{}

		return host.Resync{}
	}
	last := p.last
	next := inspection{config: p.Config(), role: p.View.Role}

	return host.Resync{
		After: func(ctx context.Context) {
			next.members = query.Members
			p.inspect(ctx, last, &next)
		},
		Apply: func() {
			if query.Err == nil {
				p.last = next
				p.Publisher.NoteChange(!slices.Equal(last.risks, next.risks))
			}
		},
	}
}

// inspect completes next. It runs in a task, and reads the units and the disks only if they may have changed.
func (p *riskPart) inspect(ctx context.Context, last inspection, next *inspection) {
	isMaster := next.role == levels.RoleMaster
	mayHaveAppeared := isMaster && slices.ContainsFunc(last.risks, func(risk serviceunit.StopRisk) bool {
		return risk.IsDisk && !risk.IsCertain
	})
	next.risks = last.risks
	if next.config != last.config || next.role != last.role || !resync.SameMembers(next.members, last.members) || mayHaveAppeared {
		next.risks = p.Work.StopRisks(ctx, next.config)
	}
	if next.config == last.config {
		next.inside = slices.Clone(last.inside)
	}
	next.risks = lists.Without(next.risks, func(risk serviceunit.StopRisk) bool {
		if isMaster && risk.Unit != "" && !slices.Contains(next.inside, risk.Unit) && p.Work.KeepsProcess(ctx, risk.Unit) {
			next.inside = append(next.inside, risk.Unit)
		}

		return slices.Contains(next.inside, risk.Unit)
	})
}
