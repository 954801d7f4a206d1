package main

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/cssc-ha/cssc/internal/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// statusScreen formats the status for a terminal, the most important first.
func (a *app) statusScreen(status *levels.Status, overview diagnose.Overview) string {
	blocks := []string{a.clusterText(status) + "\n" + a.guaranteeText(status), a.nodeGrid(status).render(a.paint(), a.width()) + "\n"}
	blocks = append(blocks, a.overviewScreens(overview)...)
	if len(status.Replication) > 0 {
		blocks = append(blocks, a.replicationGrid(status.Replication).render(a.paint(), a.width())+"\n")
	}
	if status.Run != nil {
		blocks = append(blocks, a.runScreen(status))
	}
	for _, operation := range runningOperations(status) {
		blocks = append(blocks, a.operationText(operation)+"\n")
	}

	return strings.Join(blocks, "\n") + optional("\n", a.attentionScreen(status))
}

// attentionScreen lists the problems other than a held run below a heading; it is empty if there are none.
func (a *app) attentionScreen(status *levels.Status) string {
	var screen strings.Builder
	p := a.paint()
	for _, item := range diagnose.Standing(status) {
		if item.Kind == levels.ProblemNodeSilent {
			item.Text += "; to repair or replace: cssc explain " + cmp.Or(string(item.Node), "NODE")
		}
		fmt.Fprintf(&screen, "  %s %s\n", p.warn("!"), wrapped(printable(item.Text), 4, a.width()))
	}

	return optional(p.warn("needs attention")+"\n", screen.String())
}

func runningOperations(status *levels.Status) []levels.OperationView {
	return slices.DeleteFunc(slices.Clone(status.Operations), func(o levels.OperationView) bool { return o.Result != levels.ResultRunning })
}

// operationText describes an operation in one line.
func (a *app) operationText(o levels.OperationView) string {
	details := optional(", mode ", unlessZero(o.Mode)) + optional(", ", o.Step) + optional(", requested by ", o.By)

	return a.paint().strong("operation") + printable(fmt.Sprintf(" %d: %s of %s%s", o.ID, o.Kind, o.Node, details))
}

// clusterText describes the cluster, its mastership and its quorum in one line.
func (a *app) clusterText(status *levels.Status) string {
	p := a.paint()
	name := p.strong(printable(status.Cluster)) + "  "
	if status.Election == diagnose.ElectionAway {
		return name + p.warn("this node has left the cluster")
	}
	master := p.bad("no master")
	switch {
	case status.Master == "":
	case status.MayBeServing():
		master = "master " + p.name(status.Master) + " " + p.warn("may be unreachable")
	case status.Outage != "":
		master = "master " + p.name(status.Master) + " " + p.bad("not serving")
	case status.MasterReady:
		master = "master " + p.name(status.Master) + " " + p.good("ready")
	default:
		master = "master " + p.name(status.Master) + " " + p.warn("not ready yet")
	}
	if len(status.Clusters) > 1 {
		name += p.bad(fmt.Sprintf("split into %d clusters", len(status.Clusters))) + p.dim(" · ") + "here: "
	}
	vice := cmp.Or(optional("vice ", p.name(status.Vice)), p.dim("no vice"))

	parts := []string{master, vice, "term " + decimal(status.Term), quorumText(p, status)}
	if status.Succession != nil && diagnose.SurvivesMasterLoss(status) {
		parts = append(parts, p.good("can fail over"))
	}

	return name + strings.Join(parts, p.dim(" · ")) +
		optional(p.dim(" · "), a.pauseHeadline(status))
}

// guaranteeText is the line below the cluster's, or empty.
func (a *app) guaranteeText(status *levels.Status) string {
	const label = "guarantee: "
	if status.Guarantee.Kind == "" {
		return ""
	}

	return a.paint().dim(label+wrapped(printable(status.Guarantee.Text), len(label), a.width())) + "\n"
}

// quorumText describes the quorum for the cluster line.
func quorumText(p painter, status *levels.Status) string {
	switch {
	case status.Quorate && diagnose.HasSeveralVoters(status):
		return p.good(fmt.Sprintf("quorum %d of %d", status.VotersHeard, status.Voters))
	case status.Quorate:
		return p.good("quorum")
	case diagnose.HasSeveralVoters(status):
		return p.bad("no quorum, " + diagnose.QuorumShortfall(status))
	default:
		return p.bad("no quorum")
	}
}

func (a *app) nodeGrid(status *levels.Status) *grid {
	p := a.paint()
	g := &grid{header: []string{"  NODE", "ROLE", "STATE", "LEVEL", "WHY"}}
	for _, node := range status.Nodes {
		mark, level, why := "  ", otherReached(node), nodeWhy(node, status)
		state := presence(p, status, node)
		switch {
		case node.Self:
			mark = stateMark(p, status) + " "
			level = reachedText(status)
		case status.Election == diagnose.ElectionAway, node.Witness:
		case diagnose.IsSilent(node) && node.Heard != 0:
			why = "no messages for " + a.since(node.Heard)
		}
		g.add(mark+p.name(node.Node), roleText(p, node), state, level, printable(why))
	}

	return g
}

// stateText returns the state of a node, "silent" if it sends no messages, or "unknown" if it never has.
func stateText(status *levels.Status, node levels.NodeView) string {
	switch {
	case diagnose.IsUnseen(node), !node.Self && status.Election == diagnose.ElectionAway:
		return "unknown"
	case diagnose.IsSilent(node):
		return "silent"
	default:
		return node.State.String()
	}
}

// presence is stateText in color.
func presence(p painter, status *levels.Status, node levels.NodeView) string {
	switch text := stateText(status, node); {
	case !node.Self && status.Election == diagnose.ElectionAway:
		return p.dim(text)
	case diagnose.IsSilent(node):
		return p.bad(text)
	case node.State == levels.StateUp:
		return p.good(text)
	default:
		return p.warn(text)
	}
}

// otherReached returns the progress of init on another node.
func otherReached(node levels.NodeView) string {
	switch {
	case !node.Alive || !node.ReachedAny:
		return ""
	case node.Reached == levels.Last:
		return "init complete"
	default:
		return "init " + node.Reached.String()
	}
}

func stateMark(p painter, status *levels.Status) string {
	switch {
	case diagnose.IsHeld(status):
		return p.bad("●")
	case status.State == levels.StateUp:
		return p.good("●")
	default:
		return p.warn("●")
	}
}

func roleText(p painter, node levels.NodeView) string {
	switch node.Role {
	case levels.RoleMaster, levels.RoleVice:
		return p.good(node.Role.String())
	case levels.RoleOffline:
		return p.warn(node.Role.String())
	case levels.RoleUnknown:
		return ""
	case levels.RoleSpare, levels.RoleNone:
	}

	return node.Role.String()
}

// reachedText returns the progress of the run or of init on this node.
func reachedText(status *levels.Status) string {
	switch {
	case status.Run != nil:
		return fmt.Sprintf("%s %s of %d", status.Run.Sequence, status.Run.Level, status.Run.Top)
	case status.Ready:
		return "init complete"
	case status.ReachedAny:
		return "init " + status.Reached.String()
	default:
		return ""
	}
}

// nodeWhy explains briefly why a node is not fully up or has no role. Only this node knows its run.
func nodeWhy(node levels.NodeView, status *levels.Status) string {
	run := status.Run
	switch {
	case !node.Self:
		return node.Why
	case diagnose.IsHeld(status) && len(diagnose.FailedParticipants(run)) > 0:
		return "held: " + participantNames(diagnose.FailedParticipants(run)) + " failed"
	case run != nil && run.Phase != levels.PhaseRunning && run.Reason != "":
		return run.Phase.String() + ": " + run.Reason
	case run != nil:
		return run.Phase.String() + ", " + run.Cause
	case status.Syncing:
		return "starting missing units of levels that are reached"
	default:
		return node.Why
	}
}

// runScreen formats the run in progress with its participants and, if it is held, the commands that
// help.
func (a *app) runScreen(status *levels.Status) string {
	run := status.Run
	var screen strings.Builder
	p := a.paint()
	title := levelText(run)
	if run.Phase == levels.PhaseHeld {
		fmt.Fprintf(&screen, "%s %s", p.bad("HELD"), p.strong(title))
	} else {
		fmt.Fprintf(&screen, "%s %s", p.strong(title), run.Phase)
	}
	fmt.Fprintf(&screen, "%s\n", p.dim(fmt.Sprintf("  run %d, %s, since %s", run.Run, printable(run.Cause), a.since(run.Started))))
	if run.Phase != levels.PhaseHeld && run.Reason != "" {
		fmt.Fprintf(&screen, "  %s\n", printable(run.Reason))
	}
	for _, participant := range run.Participants {
		fmt.Fprintf(&screen, "  %s\n", a.participantLine(participant))
	}
	if run.Phase == levels.PhaseHeld {
		for _, participant := range diagnose.FailedParticipants(run) {
			fmt.Fprintf(&screen, "\n  find the cause:                %s", printable(diagnose.Investigate(participant, status.Registrations)))
		}
		for _, hint := range diagnose.HeldHints(run.Sequence) {
			fmt.Fprintf(&screen, "\n  %s", hint)
		}
		screen.WriteString("\n")
	}

	return screen.String()
}

// levelText names the current level of a run, such as "init level 3".
func levelText(run *levels.RunView) string {
	return fmt.Sprintf("%s level %s", run.Sequence, run.Level)
}

// participantLine formats a participant: mark, name, kind and result.
func (a *app) participantLine(participant levels.Participant) string {
	p := a.paint()
	about := a.participantAbout(participant)
	name := printable(participant.Name)

	return strings.TrimRight(fmt.Sprintf("%s %s %s  %s",
		outcomeMark(p, participant.Outcome), pad(name, 24), p.dim(pad(participant.Kind.String(), 8)), about), " ")
}

func (a *app) participantAbout(participant levels.Participant) string {
	p := a.paint()
	spent := ""
	switch {
	case participant.Started == 0:
	case participant.Ended != 0:
		spent = durationText(participant.Ended.Sub(participant.Started))
	default:
		spent = a.since(participant.Started)
		if participant.Deadline != 0 {
			spent += " of " + durationText(participant.Deadline.Sub(participant.Started))
		}
	}
	reason := printable(participant.Reason)
	if participant.Outcome == levels.OutcomeFailed {
		reason = p.bad(reason)
	}

	return participant.Outcome.String() + optional("  ", p.dim(spent)) + optional("  ", reason)
}

func outcomeMark(p painter, outcome levels.Outcome) string {
	switch outcome {
	case levels.OutcomeDone, levels.OutcomeAlready:
		return p.good("✓")
	case levels.OutcomeFailed:
		return p.bad("✗")
	case levels.OutcomeRunning:
		return p.warn("…")
	case levels.OutcomeSkipped, levels.OutcomePassed:
		return p.warn("–")
	case levels.OutcomeWaiting:
		return p.dim("·")
	default:
		return " "
	}
}

func pad(words string, width int) string {
	return words + strings.Repeat(" ", max(0, width-len([]rune(words))))
}

// statusLines formats the status for scripts: one fact per line, with its kind, its name and
// key=value pairs.
func (a *app) statusLines(status *levels.Status, overview diagnose.Overview) string {
	var lines strings.Builder
	fmt.Fprintf(&lines,
		"cluster %s master=%s master_ready=%s vice=%s term=%d quorate=%s headless=%s election=%s voters=%d voters_heard=%d why=%s\n",
		quoted(status.Cluster), quoted(string(status.Master)), yesNo(status.IsServing()),
		quoted(string(status.Vice)), status.Term, yesNo(status.Quorate), yesNo(status.Headless),
		quoted(status.Election), status.Voters, status.VotersHeard, quoted(status.Why))
	for _, node := range status.Nodes {
		fmt.Fprintf(&lines, "node %s self=%s role=%s state=%s eligible=%s qualified=%s",
			quoted(string(node.Node)), yesNo(node.Self), node.Role, stateText(status, node), yesNo(node.Eligible), yesNo(node.Qualified))
		if node.Self {
			fmt.Fprintf(&lines, " ready=%s level=%s", yesNo(status.Ready), orDash(reachedLevel(status.Reached, status.ReachedAny)))
		} else {
			fmt.Fprintf(&lines, " level=%s", orDash(reachedLevel(node.Reached, node.ReachedAny)))
		}
		fmt.Fprintf(&lines, " why=%s vote=%s alive=%s in_step=%s\n", quoted(nodeWhy(node, status)),
			yesNo(node.Vote), yesNo(node.Alive), yesNo(node.InStep))
	}
	if g := status.Guarantee; g.Kind != "" {
		fmt.Fprintf(&lines, "guarantee %s text=%s\n", quoted(string(g.Kind)), quoted(g.Text))
	}
	lines.WriteString(a.pauseLine(status))
	lines.WriteString(overviewLines(overview))
	lines.WriteString(replicaLines(status.Replication))
	if status.Run != nil {
		lines.WriteString(runLines(status.Run))
	}
	for _, operation := range runningOperations(status) {
		fmt.Fprintf(&lines, "operation %d kind=%s node=%s step=%s\n", operation.ID, operation.Kind,
			quoted(string(operation.Node)), quoted(operation.Step))
	}
	for _, item := range diagnose.Attention(status) {
		fmt.Fprintf(&lines, "attention %s\n", quoted(item.Text))
	}

	return lines.String()
}

func reachedLevel(level levels.Level, counts bool) string {
	if !counts {
		return ""
	}

	return level.String()
}

// quoted formats a value of a plain line: "-" if it is empty, in quotation marks if it is not a
// single word.
func quoted(value string) string {
	if value == "" {
		return "-"
	}
	if value == "-" || strings.ContainsAny(value, " \"'=\\") || strconv.Quote(value) != `"`+value+`"` {
		return strconv.Quote(value)
	}

	return value
}
