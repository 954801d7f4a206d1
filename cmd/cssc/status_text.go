package main

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/cssc-ha/cssc/internal/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// statusScreen formats the status for a terminal, the most important first.
func (a *app) statusScreen(status *levels.Status) string {
	var screen strings.Builder
	p := a.paint()
	fmt.Fprintf(&screen, "%s  %s\n\n", p.strong(printable(status.Cluster)), a.clusterText(status))
	screen.WriteString(a.nodeGrid(status).render(p, "", a.width()))
	screen.WriteString("\n")
	if status.Run != nil {
		screen.WriteString("\n" + a.runScreen(status))
	}
	for _, operation := range status.Operations {
		if operation.Result == levels.ResultRunning {
			fmt.Fprintf(&screen, "\n%s %s\n", p.strong("operation"), printable(operationText(operation)))
		}
	}
	if list := diagnose.Standing(status); len(list) > 0 {
		fmt.Fprintf(&screen, "\n%s\n", p.warn("needs attention"))
		for _, item := range list {
			fmt.Fprintf(&screen, "  %s %s\n", p.warn("!"), wrapped(printable(item.Text), 4, a.width()))
		}
	}

	return screen.String()
}

// clusterText describes mastership and quorum in one line.
func (a *app) clusterText(status *levels.Status) string {
	p := a.paint()
	if status.Election == diagnose.ElectionAway {
		return p.warn("this node has left the cluster")
	}
	parts := make([]string, 0, 4)
	switch {
	case status.Master == "":
		parts = append(parts, p.bad("no master"))
	case status.MasterReady:
		parts = append(parts, fmt.Sprintf("master %s %s", p.strong(printable(string(status.Master))), p.good("ready")))
	default:
		parts = append(parts, fmt.Sprintf("master %s %s", p.strong(printable(string(status.Master))), p.warn("not ready yet")))
	}
	if status.Vice != "" {
		parts = append(parts, "vice "+p.strong(printable(string(status.Vice))))
	} else {
		parts = append(parts, p.dim("no vice"))
	}
	parts = append(parts, fmt.Sprintf("term %d", status.Term))
	if status.Quorate {
		parts = append(parts, p.good(quorumText(status)))
	} else {
		parts = append(parts, p.bad(quorumText(status)))
	}

	return strings.Join(parts, p.dim(" · "))
}

// quorumText describes the quorum for the cluster line.
func quorumText(status *levels.Status) string {
	switch {
	case status.Quorate && diagnose.HasSeveralVoters(status):
		return fmt.Sprintf("quorum %d of %d", status.VotersHeard, status.Voters)
	case status.Quorate:
		return "quorum"
	case diagnose.HasSeveralVoters(status):
		return fmt.Sprintf("no quorum, %d of %d voters", status.VotersHeard, status.Voters)
	default:
		return "no quorum"
	}
}

func (a *app) nodeGrid(status *levels.Status) *grid {
	p := a.paint()
	g := &grid{header: []string{"  NODE", "ROLE", "STATE", "LEVEL", "WHY"}}
	for _, node := range status.Nodes {
		mark, level, why := "  ", otherReached(node), nodeWhy(node, status)
		state := presence(p, node)
		switch {
		case node.Self:
			mark = stateMark(p, status) + " "
			level = reachedText(status)
		case status.Election == diagnose.ElectionAway:
			state = p.dim("unknown")
		case diagnose.IsSilent(node) && node.Heard != 0:
			why = "no messages for " + a.since(node.Heard)
		}
		g.add(mark+p.strong(printable(string(node.Node))), roleText(p, node), state, level,
			printable(why))
	}

	return g
}

// presence returns the state of a node, or "silent" if it sends no messages.
func presence(p painter, node levels.NodeView) string {
	if diagnose.IsSilent(node) {
		return p.bad("silent")
	}

	return stateText(p, node.State)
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
	case status.Run != nil && status.Run.Phase == levels.PhaseHeld:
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
		return node.Role.String()
	default:
		return node.Role.String()
	}
}

func stateText(p painter, state levels.NodeState) string {
	switch state {
	case levels.StateUp:
		return p.good(state.String())
	case levels.StateDown, levels.StateLeaving, levels.StateShuttingDown,
		levels.StateJoining, levels.StateInitializing:
		return p.warn(state.String())
	default:
		return state.String()
	}
}

// reachedText returns the progress of the run or of init on this node.
func reachedText(status *levels.Status) string {
	switch {
	case status.Run != nil:
		return status.Run.Sequence.String() + " " + status.Run.Level.String() + " of " + topText(status.Run.Top)
	case status.Ready:
		return "init complete"
	case status.ReachedAny:
		return "init " + status.Reached.String()
	default:
		return ""
	}
}

func topText(top levels.Level) string { return strconv.Itoa(int(top)) }

// nodeWhy explains briefly why a node is not fully up or has no role. Only this node knows its run.
func nodeWhy(node levels.NodeView, status *levels.Status) string {
	run := status.Run
	switch {
	case !node.Self:
		return node.Why
	case run != nil && run.Phase == levels.PhaseHeld && len(diagnose.FailedParticipants(run)) > 0:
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
	title := fmt.Sprintf("%s level %s", run.Sequence, run.Level)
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
	words := []string{participant.Outcome.String()}
	if spent != "" {
		words = append(words, p.dim(spent))
	}
	if reason != "" {
		words = append(words, reason)
	}

	return strings.Join(words, "  ")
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
func (a *app) statusLines(status *levels.Status) string {
	var lines strings.Builder
	fmt.Fprintf(&lines, "cluster %s master=%s master_ready=%s vice=%s term=%d quorate=%s headless=%s election=%s voters=%d voters_heard=%d why=%s\n",
		quoted(status.Cluster), quoted(string(status.Master)), yesNo(status.MasterReady),
		quoted(string(status.Vice)), status.Term, yesNo(status.Quorate), yesNo(status.Headless),
		quoted(status.Election), status.Voters, status.VotersHeard, quoted(status.Why))
	for _, node := range status.Nodes {
		fmt.Fprintf(&lines, "node %s self=%s role=%s state=%s eligible=%s qualified=%s",
			quoted(string(node.Node)), yesNo(node.Self), node.Role, node.State, yesNo(node.Eligible), yesNo(node.Qualified))
		if node.Self {
			fmt.Fprintf(&lines, " ready=%s level=%s", yesNo(status.Ready), reachedLevel(status.Reached, status.ReachedAny))
		} else {
			fmt.Fprintf(&lines, " level=%s", reachedLevel(node.Reached, node.ReachedAny))
		}
		fmt.Fprintf(&lines, " why=%s vote=%s alive=%s in_step=%s\n", quoted(nodeWhy(node, status)),
			yesNo(node.Vote), yesNo(node.Alive), yesNo(node.InStep))
	}
	if status.Run != nil {
		lines.WriteString(runLines(status.Run))
	}
	for _, operation := range status.Operations {
		if operation.Result == levels.ResultRunning {
			fmt.Fprintf(&lines, "operation %d kind=%s node=%s step=%s\n", operation.ID, operation.Kind,
				quoted(string(operation.Node)), quoted(operation.Step))
		}
	}
	for _, item := range diagnose.Attention(status) {
		fmt.Fprintf(&lines, "attention %s\n", quoted(item.Text))
	}

	return lines.String()
}

func reachedLevel(level levels.Level, counts bool) string {
	if !counts {
		return "-"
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
