// Package render reads and formats what several families of commands show: runs, nodes, services, events and the log.
package render

import (
	"fmt"
	"strings"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// ParticipantNames joins the first few names, and counts the others.
func ParticipantNames(participants []levels.Participant) string {
	const maxNames = 6
	names := lists.Map(participants, func(participant levels.Participant) string { return cli.Printable(participant.Name) })

	return diagnose.JoinFirst(names, maxNames)
}

// RunMark returns the symbol for the outcome of a run.
func RunMark(p cli.Painter, outcome string) string {
	switch outcome {
	case "completed":
		return p.Good("✓")
	case "failed":
		return p.Bad("✗")
	default:
		return p.Warn("–")
	}
}

// OutcomeCell formats an outcome for a table, with its mark on a terminal.
func OutcomeCell(a *cli.App, outcome levels.Outcome) string {
	if a.TerminalOut {
		return OutcomeMark(a.Paint(), outcome) + " " + outcome.String()
	}

	return outcome.String()
}

// AwaitedByNode says what keeps a node from being settled, or is empty.
func AwaitedByNode(status *levels.Status) string {
	switch {
	case status.Run != nil:
		running := lists.Filter(status.Run.Participants, func(p levels.Participant) bool { return p.Outcome == levels.OutcomeRunning })

		return LevelText(status.Run) + " on " + string(status.Node) + cli.Optional(": ", ParticipantNames(running))
	case status.State == levels.StateJoining && status.Master == "":
		return "the election" + cli.Optional(": ", status.Why)
	case status.Syncing:
		return "the start of missing units"
	default:
		return ""
	}
}

// RunLines formats a run for the plain status: the lines "run", "participant" and "resume".
func RunLines(run *levels.RunView) string {
	var lines strings.Builder
	fmt.Fprintf(&lines, "run %d sequence=%s level=%s phase=%s cause=%s reason=%s\n",
		run.Run, run.Sequence, run.Level, run.Phase, cli.Quoted(run.Cause), cli.Quoted(run.Reason))
	for _, participant := range run.Participants {
		fmt.Fprintf(&lines, "participant %s kind=%s position=%s outcome=%s reason=%s\n", cli.Quoted(participant.Name),
			participant.Kind, participant.Position, participant.Outcome, cli.Quoted(participant.Reason))
	}
	if run.Phase == levels.PhaseHeld {
		for _, verb := range []string{"retry", "skip", "abort"} {
			fmt.Fprintf(&lines, "resume %q\n", "cssc sequence "+verb+" "+run.Sequence.String())
		}
	}

	return lines.String()
}

// RunScreen formats the run in progress with its participants and, if it is held, the commands that
// help.
func RunScreen(a *cli.App, status *levels.Status) string {
	run := status.Run
	var screen strings.Builder
	p := a.Paint()
	title := LevelText(run)
	if run.Phase == levels.PhaseHeld {
		fmt.Fprintf(&screen, "%s %s", p.Bad("HELD"), p.Strong(title))
	} else {
		fmt.Fprintf(&screen, "%s %s", p.Strong(title), run.Phase)
	}
	fmt.Fprintf(&screen, "%s\n", p.Dim(fmt.Sprintf("  run %d, %s, since %s", run.Run, cli.Printable(run.Cause), a.Since(run.Started))))
	if run.Phase != levels.PhaseHeld && run.Reason != "" {
		fmt.Fprintf(&screen, "  %s\n", cli.Printable(run.Reason))
	}
	for _, participant := range run.Participants {
		fmt.Fprintf(&screen, "  %s\n", ParticipantLine(a, participant))
	}
	if run.Phase == levels.PhaseHeld {
		for _, participant := range diagnose.FailedParticipants(run) {
			fmt.Fprintf(&screen, "\n  find the cause:                %s", cli.Printable(diagnose.Investigate(participant, status.Registrations)))
		}
		for _, hint := range diagnose.HeldHints(run.Sequence) {
			fmt.Fprintf(&screen, "\n  %s", hint)
		}
		screen.WriteString("\n")
	}

	return screen.String()
}

// LevelText names the current level of a run, such as "init level 3".
func LevelText(run *levels.RunView) string {
	return fmt.Sprintf("%s level %s", run.Sequence, run.Level)
}

// ParticipantLine formats a participant: mark, name, kind and result.
func ParticipantLine(a *cli.App, participant levels.Participant) string {
	p := a.Paint()
	about := participantAbout(a, participant)

	return strings.TrimRight(fmt.Sprintf("%s %-24s %s  %s",
		OutcomeMark(p, participant.Outcome), cli.Printable(participant.Name), p.Dim(fmt.Sprintf("%-8s", participant.Kind)), about), " ")
}

func participantAbout(a *cli.App, participant levels.Participant) string {
	p := a.Paint()
	spent := ""
	switch {
	case participant.Started == 0:
	case participant.Ended != 0:
		spent = cli.DurationText(participant.Ended.Sub(participant.Started))
	default:
		spent = a.Since(participant.Started)
		if participant.Deadline != 0 {
			spent += " of " + cli.DurationText(participant.Deadline.Sub(participant.Started))
		}
	}
	reason := cli.Printable(participant.Reason)
	if participant.Outcome == levels.OutcomeFailed {
		reason = p.Bad(reason)
	}

	return participant.Outcome.String() + cli.Optional("  ", p.Dim(spent)) + cli.Optional("  ", reason)
}

// OutcomeMark returns the symbol for the outcome of a participant.
func OutcomeMark(p cli.Painter, outcome levels.Outcome) string {
	switch outcome {
	case levels.OutcomeDone, levels.OutcomeAlready:
		return p.Good("✓")
	case levels.OutcomeFailed:
		return p.Bad("✗")
	case levels.OutcomeRunning:
		return p.Warn("…")
	case levels.OutcomeSkipped, levels.OutcomePassed:
		return p.Warn("–")
	case levels.OutcomeWaiting:
		return p.Dim("·")
	default:
		return " "
	}
}
