package replication

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/internal/decide/mastership"
	"github.com/cssc-ha/cssc/internal/port"
	"github.com/cssc-ha/cssc/levels"
)

// standbyPart holds the verdicts of this node's services on their own copies, and keeps readers from a stale one.
type standbyPart struct {
	*Feature

	store   port.Store
	reports map[string]store.Standby
	// verdicts are those of the reports that count now.
	verdicts map[string]verdict
}

type verdict struct {
	freshness  levels.Freshness
	isExcluded bool
}

// ReportStandby is agent.Agent.ReportStandby.
func (f *Feature) ReportStandby(ctx context.Context, component string, report levels.StandbyReport) error {
	return f.Tasks.Try(ctx, func() error { return f.standby.set(component, report) })
}

func (p *standbyPart) restore() {
	p.reports = map[string]store.Standby{}
	saved, err := p.store.LoadStandby()
	if err != nil {
		p.Journal.Log(journal.StateDamaged, "file", "standby.json", "error", err.Error())
	}
	maps.Copy(p.reports, saved)
	p.follow(p.Clock())
}

func (p *standbyPart) hasSet(component string) bool {
	_, exists := p.Register.Stored().InSync[component]

	return exists
}

func (p *standbyPart) set(component string, report levels.StandbyReport) error {
	if _, isKnown := p.reports[component]; !isKnown && len(p.reports) >= levels.MaxInSyncSets {
		maps.DeleteFunc(p.reports, func(other string, _ store.Standby) bool { return !p.hasSet(other) })
		if len(p.reports) >= levels.MaxInSyncSets {
			return fmt.Errorf("report the standby of %s: %w: this node reports on %d components, which is the limit",
				component, levels.ErrBusy, len(p.reports))
		}
	}
	p.reports[component] = store.Standby{CurrentUntil: p.Clock().Add(report.CurrentFor), IsExcluded: report.IsExcluded}
	_ = p.store.SaveStandby(p.reports) // the boot log reports a full /run, and an older verdict only expires

	return nil
}

func (p *standbyPart) follow(now levels.Instant) {
	if len(p.reports)+len(p.verdicts) == 0 {
		return
	}
	verdicts := map[string]verdict{}
	for component, report := range p.reports {
		switch {
		case !p.hasSet(component), p.View.Role == levels.RoleMaster:
		case now < report.CurrentUntil:
			verdicts[component] = verdict{levels.FreshnessCurrent, report.IsExcluded}
		default:
			verdicts[component] = verdict{levels.FreshnessStale, report.IsExcluded}
		}
	}
	if !maps.Equal(verdicts, p.verdicts) {
		p.verdicts = verdicts
		p.replicas.hasChanged = true
		p.Publisher.NoteChange(true)
	}
}

func (p *standbyPart) deadline() levels.Instant {
	deadline := timers.Never
	for component, v := range p.verdicts {
		deadline = min(deadline, timers.If(v.freshness == levels.FreshnessCurrent, p.reports[component].CurrentUntil))
	}

	return deadline
}

func (p *standbyPart) hold() (hold mastership.Hold) {
	for _, v := range p.verdicts {
		if v.freshness == levels.FreshnessStale {
			hold.Blocks = mastership.Read
		}
	}

	return hold
}

// describe corrects the addresses of a stale vice, whose units stay active.
func (p *standbyPart) describe(report *host.Report) {
	for i := range report.Services {
		s := &report.Services[i]
		if s.Kind == levels.ServiceAddress && s.Target.Group == levels.RoleVice.String() && s.State == levels.ServiceRunning &&
			p.hold().Blocks != 0 {
			s.State = levels.ServiceStopped
			s.Reason = "the data of the vice are too old for readers"
		}
	}
}

// mark returns a copy of this node's reports on a component, with its verdict.
func (p *standbyPart) mark(component string, reports []levels.ReplicaReport) []levels.ReplicaReport {
	reports = slices.Clone(reports)
	i := slices.IndexFunc(reports, func(r levels.ReplicaReport) bool { return r.Node == p.Self() })
	if i < 0 {
		i = len(reports)
		reports = append(reports, levels.ReplicaReport{Node: p.Self(), LagBytes: levels.LagUnknown})
	}
	reports[i].Freshness = p.verdicts[component].freshness
	reports[i].IsExcluded = p.verdicts[component].isExcluded

	return reports
}
