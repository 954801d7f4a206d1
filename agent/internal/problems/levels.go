package problems

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// Switchover is the topic of a switchover that a fault has requested in vain.
	Switchover = "switchover"
	// Reload is the topic of configuration files that have changed.
	Reload = "reload"

	memberTopic = "member: "
	// maxNamedUnits bounds the failed members that have their own problem, and the units that one problem names.
	maxNamedUnits = 5
)

// ApplyEnded adds the problems of the members that have failed, and of unhealthy components, to those of a status.
func (r *Registry) ApplyEnded(view *levels.View) {
	var failed []string
	for _, member := range view.EndedMembers {
		if member.Outcome != levels.OutcomeFailed || slices.Contains(failed, member.Name()) {
			continue
		}
		failed = append(failed, member.Name())
		switch {
		case len(failed) > maxNamedUnits:
		case member.Unstarted && !member.Ended:
			r.Put(memberTopic+member.Unit, levels.NewProblem(levels.ProblemMemberFailed, member.FailureText()).WithUnit(member.Unit))
		case member.Component != "":
			r.Put(memberTopic+member.Component, levels.NewProblem(levels.ProblemMemberFailed, member.FailureText()).WithUnit(member.Unit))
		default:
			what := "failed after its start"
			if !member.Ended || member.Unstarted {
				what = "did not start"
			}
			problem := Of(advice.MemberFailed, member.Unit, member.Target, what, member.Reason, shell.Quote(member.Unit),
				serviceunit.StartCommand(member.Unit))
			r.Put(memberTopic+member.Unit, problem.WithUnit(member.Unit))
		}
	}
	if more := len(failed) - maxNamedUnits; more > 0 {
		r.Advise(memberTopic+"~", advice.MoreMembersFailed, more)
	}
}

// ApplyCallbacks adds the programs that block a failover or may still be primary, and the callbacks that cannot be reached.
func (r *Registry) ApplyCallbacks(view *levels.View) {
	for _, last := range view.Operations[max(len(view.Operations)-1, 0):] {
		if last.By == levels.ByFailedMember && last.Failures != "" && view.Role == levels.RoleMaster && len(view.Faults) > 0 {
			r.Advise("failover", advice.FailoverUndone, last.Failures)
		}
	}
	for _, stray := range lists.Head(view.StrayPrimaries, maxNamedUnits) {
		where := ""
		if stray.PID != 0 {
			where = fmt.Sprintf(", process %d", stray.PID)
		}
		if stray.Unit != "" {
			where += " in " + stray.Unit
		}
		r.Put("primary "+stray.Component, Of(advice.StrayPrimary, stray.Component, where).WithUnit(stray.Unit))
	}
	for _, missed := range lists.Head(view.MissedCallbacks, maxNamedUnits) { // the unreachable ones come first
		if missed.IsUnreachable {
			problem := Of(advice.CallbackUnreached, missed.Component, missed.Position, missed.Reason)
			r.Put(fmt.Sprint("callback ", missed.Component, " ", missed.Position), problem.WithUnit(missed.Unit))
		}
	}
}

// ApplyDigest sets the problem of configuration files that differ from the active configuration.
func (r *Registry) ApplyDigest(digest string, c *config.Config) {
	switch {
	case digest == "" || digest == c.Digest:
		r.Clear(Reload)
	case len(c.Nodes) > 1:
		r.Advise(Reload, advice.ApplyNeeded)
	default:
		r.Advise(Reload, advice.ReloadNeeded)
	}
}

// ApplyKeptEdits sets the problems of the files that an agreed configuration has replaced: edits, and changes that the cluster has lost.
func (r *Registry) ApplyKeptEdits(paths []string) {
	var edits, lost []string
	for _, path := range paths {
		if strings.Contains(path, names.ConfigName+names.LostConfigSuffix) {
			lost = append(lost, path)
		} else {
			edits = append(edits, path)
		}
	}
	r.Clear("kept edits")
	r.Clear("lost changes")
	if len(edits) > 0 {
		r.Advise("kept edits", advice.EditKept, shell.Quote(lists.Head(edits, maxNamedUnits)...), shell.Quote(edits[0]))
	}
	if len(lost) > 0 {
		r.Advise("lost changes", advice.ChangeLost, shell.Quote(lists.Head(lost, maxNamedUnits)...), shell.Quote(lost[0]))
	}
}

// ApplyUnstartable reports the members that systemd cannot start. A masked unit is masked on purpose.
func (r *Registry) ApplyUnstartable(found []levels.Problem) {
	found = lists.Without(found, func(one levels.Problem) bool { return one.Kind == levels.ProblemUnitMasked })
	if len(found) == 0 {
		r.Clear("unstartable")

		return
	}
	slices.SortFunc(found, func(a, b levels.Problem) int { return cmp.Compare(a.Unit, b.Unit) })
	list := lists.Map(lists.Head(found, maxNamedUnits), func(one levels.Problem) string { return one.Unit + ": " + one.Text })
	problem := levels.NewProblem(levels.ProblemUnitUnstartable, "units of the levels cannot be started: "+strings.Join(list, "; "))
	if len(found) == 1 {
		problem.Unit = found[0].Unit
	}
	r.Put("unstartable", problem)
}

// ApplyReported sets a problem for each unit that reports one.
func (r *Registry) ApplyReported(texts map[string]string) {
	const topic = "reported by "
	r.ClearAll(topic)
	for unit, text := range texts {
		r.Put(topic+unit, levels.NewProblem(levels.ProblemUnitWarning, unit+" reports: "+text).WithUnit(unit))
	}
}

// ApplyStrays sets the problem of the stray units of this node.
func (r *Registry) ApplyStrays(found, stopping []string) {
	list := strings.Join(found, " ")
	switch len(found) {
	case 0:
		r.Clear("stray")
	case len(stopping):
		r.Set("stray", levels.ProblemStrayUnits, levels.WithoutRole+list+"; the agent stops them")
	default:
		r.Advise("stray", advice.StrayUnits, levels.WithoutRole+list, shell.Quote(found...))
	}
}

// ApplyPeerStrays adds a problem for each other node on which units run without their role, to those of a status.
func (r *Registry) ApplyPeerStrays(nodes []levels.NodeView) {
	for i := range nodes {
		if node := &nodes[i]; !node.Self && node.Alive && node.ReportedProblem().Kind == levels.ProblemStrayUnits {
			r.Put("stray "+string(node.Node), levels.NewProblem(levels.ProblemStrayUnits, string(node.Node)+": "+node.Trouble).WithNode(node.Node))
		}
	}
}
