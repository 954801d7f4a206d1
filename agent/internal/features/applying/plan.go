package applying

import (
	"fmt"
	"slices"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/configchange"
	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/internal/decide/membership"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// plan returns the changes, steps and warnings, or nil if nothing changes.
func (r *run) plan() []levels.ConfigStep {
	plan := plainSteps(config.Changes(r.now, r.next)...)
	current := &r.state.Configuration
	isAgreed := current.Generation == 0 || current.Digest == config.SharedDigest(r.text)
	if isAgreed && len(plan)+len(r.removed)+len(r.running) == 0 &&
		!slices.ContainsFunc(r.checks, func(answer checkResponse) bool { return !answer.IsActive }) {
		return nil
	}
	if len(plan) == 0 {
		plan = plainSteps("no setting changes")
	}
	if len(r.running) > 0 {
		text := problems.Names(r.running) + ": stops its services in order and leaves (shutdown --noboot)"
		plan = append(plan, levels.ConfigStep{Kind: levels.ConfigStepStop, Nodes: r.running, Text: text})
	}
	warnings := r.disruptions()
	serviceSteps, serviceNotices, stopsService := r.serviceLines()
	step := ": check the file, put it in force, and keep services and roles"
	restart := "the agent restarts once; no service stops"
	if len(warnings) > 0 || stopsService {
		step = ": check the file and put it in force"
		restart = "the agent restarts once"
	}
	lines := []string{problems.Names(r.members) + step}
	if len(r.away) > 0 {
		lines = append(lines, problems.Names(r.away)+": away; gets the file when it returns")
	}
	if configchange.NeedsRestart(&r.now, &r.next) {
		lines = append(lines, restart)
	}
	plan = slices.Concat(plan, plainSteps(append(lines, r.memberSteps()...)...), serviceSteps, r.trial, warningSteps(warnings...),
		serviceNotices, r.findingSteps(), warningSteps(r.notices()...), r.replacedEdits(), warningSteps(r.networkNotices()...))
	for i := range plan {
		plan[i].Text = peer.Clean(plan[i].Text)
	}

	return plan
}

func plainSteps(lines ...string) []levels.ConfigStep {
	return levels.ConfigSteps(levels.ConfigStepOther, lines...)
}

func warningStep(kind levels.ConfigStepKind, text string, nodes ...levels.NodeID) levels.ConfigStep {
	return levels.ConfigStep{Kind: kind, Nodes: nodes, Text: levels.PlanWarning + text}
}

func warningSteps(warnings ...string) []levels.ConfigStep {
	return lists.Map(warnings, func(text string) levels.ConfigStep { return warningStep(levels.ConfigStepOther, text) })
}

// listedVoters returns the nodes to which a configuration gives a vote.
func listedVoters(c *config.Config) []levels.NodeID {
	return core.NodeNames(c.NodesAndWitness(), func(node config.Node) bool { return node.Vote })
}

// memberSteps describes the nodes that leave or join.
func (r *run) memberSteps() (plan []string) {
	if gone := append(slices.Clone(r.running), r.removed...); len(gone) > 0 {
		plan = append(plan, problems.Names(gone)+": loses its vote and is no longer a member")
	}
	if len(r.added) > 0 {
		plan = append(plan, problems.Names(r.added)+": joins with the command that "+advice.Token+" prints")
	}

	return append(plan, r.voterSteps()...)
}

// voterSteps describes the change of the voters that follows.
func (r *run) voterSteps() []string {
	before := lists.Map(r.cluster.Election.Record.Voters, func(voter election.Voter) levels.NodeID { return levels.NodeID(voter.Node) })
	after := listedVoters(&r.next)
	if len(r.next.Nodes) == 0 || slices.Equal(slices.Sorted(slices.Values(before)), slices.Sorted(slices.Values(after))) {
		return nil
	}

	return []string{fmt.Sprintf("the votes follow one by one, as the nodes answer: %s → %s", problems.Names(before), problems.Names(after))}
}

// disruptions describes each change that stops a service or moves a role, or may do so.
func (r *run) disruptions() []string {
	warnings := serviceWarnings(&r.now, &r.next)
	for _, answer := range r.checks { // a node may have loaded an edit
		warnings = lists.AppendNew(warnings, answer.Warnings...)
	}
	for _, holder := range []struct {
		role levels.Role
		node levels.NodeID
	}{{levels.RoleMaster, r.seen.Master}, {levels.RoleVice, r.seen.Vice}} {
		mayStay := slices.ContainsFunc(r.next.Nodes, func(n config.Node) bool { return n.Name == holder.node && n.Eligible })
		if holder.node != "" && len(r.next.Nodes) > 0 && !mayStay {
			warnings = append(warnings, fmt.Sprintf("%s is the %s and may no longer be: it stops the services of that role, "+
				"and the role fails over to another node if there is one", holder.node, holder.role))
		}
	}
	if moved := movedNodes(&r.now, &r.next); len(moved) > 0 {
		warnings = append(warnings, fmt.Sprintf("the cluster address of %s changes: nodes lose touch until all have loaded the file; "+
			"if that takes longer than %s, or a firewall blocks the new address, the master stops its services; the vice may change",
			problems.Names(moved), max(r.now.Mastership.RestartGrace, r.now.Mastership.CeaseAfter)))
	}

	return warnings
}

// notices describes what else an operator may not expect.
func (r *run) notices() []string {
	notices := slices.Concat(r.removal().Warnings(r.seen), membership.OnlyCopyWarnings(r.seen, slices.Concat(r.running, r.removed)))
	for _, name := range changedResources(&r.now, &r.next) {
		if slices.ContainsFunc(r.now.Merged().Resources, func(old config.Resource) bool { return old.Name == name }) {
			notices = append(notices, "resource "+name+" changes: it keeps running as it is, and gets the change at its next start")
		}
	}

	return notices
}

// replacedEdits warns of the edited files that the text replaces.
func (r *run) replacedEdits() (steps []levels.ConfigStep) {
	for i, answer := range r.checks {
		becomesFirst := r.state.Configuration.Generation == 0 && answer.Edit == config.SharedDigest(r.now.Main) // the history keeps it
		// A node may not have learned of the agreed text yet.
		isAgreed := answer.Edit == r.state.Configuration.Digest
		if answer.Edit != "" && !becomesFirst && !isAgreed {
			steps = append(steps, warningStep(levels.ConfigStepReplaceEdit, string(r.members[i])+agreed.EditNotice, r.members[i]))
		}
	}

	return steps
}

// serviceWarnings describes the services that stop when a node loads the next configuration.
func serviceWarnings(now, next *config.Config) []string {
	var warnings []string
	now = new(now.Merged())
	next = new(next.Merged())
	addresses := configchange.CompareAddresses(now, next)
	for _, address := range addresses.Removed {
		warnings = append(warnings, fmt.Sprintf("address %s is removed from the %s: its connections end",
			address.IP.Addr(), address.Target.Group))
	}
	for _, address := range addresses.Moved {
		warnings = append(warnings, fmt.Sprintf("address %s is removed and added again: its connections may end", address.IP.Addr()))
	}
	stopped := config.RemovedResources(*now, *next)
	for _, resource := range now.Resources {
		place := config.Service{Target: levels.PlainTarget(resource.Target.Group)}.Place()
		if resource.IsOfAllNodes() && now.Levels.Eligible && !next.Levels.Eligible {
			place = string(now.Levels.Node)
		}
		if slices.Contains(stopped, resource.Unit()) {
			warnings = append(warnings, fmt.Sprintf("resource %s stops on %s", resource.Name, place))
		}
	}
	for _, sequence := range levels.Sequences() {
		if from, to := now.Levels.Sequences[sequence].LevelRange.Top, next.Levels.Sequences[sequence].LevelRange.Top; to < from {
			warnings = append(warnings, fmt.Sprintf("%s ends at level %s instead of %s: services of the levels above are no longer run by it",
				sequence, to, from))
		}
	}

	return warnings
}

// movedNodes returns the nodes whose address changes.
func movedNodes(now, next *config.Config) []levels.NodeID {
	return core.NodeNames(next.Nodes, func(node config.Node) bool {
		old, wasListed := core.FindNode(now, node.Name)

		return !now.ClusterOfOne() && wasListed && old.Address != node.Address
	})
}
