package agent

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/levels"
)

// problems are the current problems by topic. The topics determine the order; clients never see them.
type problems map[string]levels.Problem

func (p problems) set(topic string, kind levels.ProblemKind, text string, commands ...string) {
	p[topic] = levels.NewProblem(kind, text, commands...)
}

func (p problems) clear(topic string) { delete(p, topic) }

// clearAll clears the topics with a prefix.
func (p problems) clearAll(prefix string) {
	maps.DeleteFunc(p, func(topic string, _ levels.Problem) bool { return strings.HasPrefix(topic, prefix) })
}

// check sets the problem of a topic to err, or clears it if err is nil.
func (p problems) check(topic string, kind levels.ProblemKind, err error) {
	if err == nil {
		p.clear(topic)

		return
	}
	p.set(topic, kind, err.Error())
}

// list returns the problems in the order of their topics. Those that name no other node get this one.
func (p problems) list(self levels.NodeID) []levels.Problem {
	list := make([]levels.Problem, 0, len(p))
	for _, topic := range slices.Sorted(maps.Keys(p)) {
		list = append(list, p[topic].WithNode(cmp.Or(p[topic].Node, self)))
	}

	return list
}

// applyLock sets the problem of a locked node that could be master but for its lock.
func (p problems) applyLock(view *levels.View, roleAllowed bool) {
	if view.State == levels.StateJoining && !view.Qualified && roleAllowed {
		p.set("joining", levels.ProblemLocked, "this node is locked and there is no master: init waits; to unlock: cssc unlock", "cssc unlock")
	} else {
		p.clear("joining")
	}
}

// maxNamedMembers is the number of failed members that have their own problem.
const maxNamedMembers = 5

// applyEnded sets the problems of the members that have failed, and of components that are not well.
func (p problems) applyEnded(view *levels.View) {
	p.clearAll(memberTopic)
	var names []string
	for _, member := range view.EndedMembers {
		if member.Outcome != levels.OutcomeFailed || slices.Contains(names, member.Name()) {
			continue
		}
		names = append(names, member.Name())
		switch {
		case len(names) > maxNamedMembers:
		case member.Component != "":
			p[memberTopic+member.Component] = levels.NewProblem(levels.ProblemMemberFailed, member.FailureText()).WithUnit(member.Unit)
		default:
			what := "failed after its start"
			if !member.Ended {
				what = "did not start"
			}
			journal := "journalctl -b -u " + member.Unit
			text := fmt.Sprintf("%s of %s %s: %s; to find the cause: %s; to start it again: cssc sync", member.Unit, member.Target, what, member.Reason, journal)
			p[memberTopic+member.Unit] = levels.NewProblem(levels.ProblemMemberFailed, text, journal, "cssc sync").WithUnit(member.Unit)
		}
	}
	if view.GaveUp != nil {
		member := view.GaveUp.Member()
		text := fmt.Sprintf("this node has given up the master role, because %s; fix the cause, then run: %s", member.FailureText(), retryPromote)
		p[memberTopic] = levels.NewProblem(levels.ProblemRoleGivenUp, text, retryPromote).WithUnit(member.Unit)
	}
	if len(names) == 0 {
		p.clear(callSwitchover)
	}
	if more := len(names) - maxNamedMembers; more > 0 {
		p.set(memberTopic+"~", levels.ProblemMemberFailed,
			fmt.Sprintf("%d more units or components have failed; to list the units: cssc members", more), "cssc members")
	}
}

const memberTopic = "member: "

func (p problems) applyDigest(digest string, c *config.Config) {
	switch {
	case digest == "" || digest == c.Digest:
		p.clear("reload")
	case len(c.Nodes) > 1:
		p.set("reload", levels.ProblemReloadNeeded,
			"the configuration files have changed; to use cssc.toml on all nodes: cssc apply /etc/cssc/cssc.toml; "+
				"if only [local] has changed: cssc reload",
			"cssc apply /etc/cssc/cssc.toml", "cssc reload")
	default:
		p.set("reload", levels.ProblemReloadNeeded, "the configuration files have changed; to load them: cssc reload", "cssc reload")
	}
}

// applyUnstartable reports the members that systemd cannot start. A masked unit is masked on purpose.
func (p problems) applyUnstartable(found []levels.Problem) {
	found = slices.DeleteFunc(found, func(one levels.Problem) bool { return one.Kind == levels.ProblemUnitMasked })
	if len(found) == 0 {
		p.clear("unstartable")

		return
	}
	slices.SortFunc(found, func(a, b levels.Problem) int { return cmp.Compare(a.Unit, b.Unit) })
	var list []string
	for _, one := range found[:min(len(found), maxUnstartable)] {
		list = append(list, one.Unit+": "+one.Text)
	}
	problem := levels.NewProblem(levels.ProblemUnitUnstartable, "units of the levels cannot be started: "+strings.Join(list, "; "))
	if len(found) == 1 {
		problem.Unit = found[0].Unit
	}
	p["unstartable"] = problem
}

// applyReported sets a problem for each address whose unit reports one.
func (p problems) applyReported(texts map[string]string) {
	const topic = "reported by "
	p.clearAll(topic)
	for unit, text := range texts {
		p[topic+unit] = levels.NewProblem(levels.ProblemUnitWarning, unit+" reports: "+text).WithUnit(unit)
	}
}

// maxUnstartable bounds the units that one problem names.
const maxUnstartable = 5
