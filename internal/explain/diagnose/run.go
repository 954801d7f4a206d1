package diagnose

import (
	"fmt"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/levels"
)

// IsHeld reports whether a run is in progress and held.
func IsHeld(status *levels.Status) bool {
	return status.Run != nil && status.Run.Phase == levels.PhaseHeld
}

// FailedParticipants returns the failed participants of a run.
func FailedParticipants(run *levels.RunView) []levels.Participant {
	return lists.Filter(run.Participants, func(p levels.Participant) bool { return p.Outcome == levels.OutcomeFailed })
}

// HeldHints returns the commands for a held run.
func HeldHints(sequence levels.Sequence) []string {
	return []string{fmt.Sprintf(advice.RetryRun, sequence), fmt.Sprintf(advice.SkipRun, sequence), fmt.Sprintf(advice.AbortRun, sequence)}
}

// Investigate returns the command that shows why a participant failed.
func Investigate(participant levels.Participant, registrations []levels.Registration) string {
	if participant.Kind == levels.KindMember {
		return "journalctl -b -u " + shell.Quote(participant.Name)
	}
	for _, registration := range registrations {
		if registration.Component == participant.Name && registration.Unit != "" {
			return "journalctl -b -u " + shell.Quote(registration.Unit)
		}
	}

	return "the journal of the service that registered " + participant.Name
}

// runReasons describes the run in progress and what it waits for.
func runReasons(status *levels.Status) []Reason {
	run := status.Run
	switch {
	case run == nil && status.State == levels.StateJoining:
		return []Reason{bad("run", levels.ProblemNoMaster, "init starts when there is a master")}
	case run == nil:
		return nil
	case run.Phase == levels.PhaseHeld:
		do := []string{}
		for _, participant := range FailedParticipants(run) {
			do = append(do, "find the cause: "+Investigate(participant, status.Registrations))
		}

		return []Reason{bad("run", levels.ProblemHeld,
			fmt.Sprintf("%s is held at level %s: %s", run.Sequence, run.Level, run.Reason), append(do, HeldHints(run.Sequence)...)...)}
	case run.Reason != "":
		return []Reason{good("run", fmt.Sprintf("%s %s at level %s: %s", run.Sequence, run.Phase, run.Level, run.Reason))}
	default:
		var open []string
		for _, participant := range run.Participants {
			if participant.Outcome == levels.OutcomeRunning {
				open = append(open, participant.Name)
			}
		}
		text := fmt.Sprintf("%s is %s at level %s", run.Sequence, run.Phase, run.Level)
		if len(open) > 0 {
			text += ", waiting for " + strings.Join(open, ", ")
		}

		return []Reason{good("run", text)}
	}
}
