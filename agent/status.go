package agent

import (
	"cmp"
	"slices"

	"github.com/cssc-ha/cssc/agent/clusterview"
	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/decide/grouping"
	"github.com/cssc-ha/cssc/internal/decide/takeover"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// messageVersion is the version of the election messages.
const messageVersion = 2

// nextStatus returns the status to publish. The renewals of a master repeat its outage for the other nodes to show.
func (l *loop) nextStatus() *levels.Status {
	report := l.describe()
	l.outage = report.OutageCause
	l.Roster.ReportOutage(cmp.Or(report.WaitElsewhere, diagnose.OutageForOthers(report.Status)))
	report.OutageCause = cmp.Or(report.Wait, l.outage)
	report.Outage = report.OutageCause.Text
	diagnose.DropSplitEffects(report.Status)
	report.Diagnosis = diagnose.Attention(report.Status)
	report.Guarantee = diagnose.GuaranteeOf(report.Status)
	for i := range report.Groups {
		if problem := grouping.Problem(&report.Groups[i], report.Diagnosis); problem.Text != "" {
			report.Diagnosis = append(report.Diagnosis, problem)
		}
	}

	return report.Status
}

// describe collects what the loop and the features show after the last batch. It changes nothing.
func (l *loop) describe() *host.Report {
	c := l.Config()
	view := l.Levels.View()
	l.Role.CorrectMaster(view)
	shown := l.Roster.Shown(view)
	report := &host.Report{Found: l.Problems.Clone(), Status: &levels.Status{
		View: *view, Version: l.Version, ConfigHash: c.Hash, Headless: view.State == levels.StateUp && view.Master == "",
		Quorate: shown.Quorate, LeaseRemaining: uint64(shown.LeaseRemaining.Microseconds()), Nodes: shown.Nodes,
		Election: shown.Phase, Why: shown.Why, WhyKind: shown.WhyKind, Voters: shown.Voters, VotersHeard: shown.VotersHeard,
		Votes: shown.Votes, MessageVersion: messageVersion, Clusters: shown.Clusters,
		Services:     clusterview.NameServices(l.Role.Services(), c, l.Election.Machine.ViceLease().Valid(l.Election.Now)),
		RecoveryPlan: l.Levels.RecoveryPlan(),
		Decisions:    diagnose.WordDecisions(view.Node, l.Group, l.Levels.Decisions()),
	}}
	l.Role.Describe(view, report.Found)
	report.Found.ApplyPeerDisks(shown.Nodes)
	report.Found.ApplyPeerVersions(shown.Nodes)
	for _, problem := range l.gossip.peers.TypedProblems() {
		report.Found.Put("peers: "+problem.Text, problem)
	}
	if l.ports.Endpoints != nil {
		text := l.ports.Endpoints.Problem()
		report.Found.SetIf(text != "", "endpoints", levels.ProblemEndpointsFailed, text)
	}
	takeover.MarkExpected(report.Status, lists.FilterMap(slices.Concat(c.Checks, c.OfNode.Checks),
		func(check config.HealthCheck) (string, bool) { return check.Name, check.PassesOnOne }))
	for _, hooks := range l.Hooks {
		if hooks.Describe != nil {
			hooks.Describe(report)
		}
	}
	l.Role.ExplainDelay(report.Status)
	report.Diagnosis = report.Found.List(view.Node)
	report.Problems = append([]string{}, levels.ProblemTexts(report.Diagnosis)...)
	reported, isReported := l.Roster.ReportedOutage(report.Master)
	report.OutageCause = clusterview.NextOutage(report.Status, l.outage, reported, isReported)
	report.Outage = report.OutageCause.Text

	return report
}
