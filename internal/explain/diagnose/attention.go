package diagnose

import (
	"slices"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/levels"
)

// Attention returns everything that needs an operator. The result is never nil.
func Attention(status *levels.Status) []levels.Problem {
	list := []levels.Problem{}
	if run := status.Run; IsHeld(status) {
		held := advise(advice.Held, run.Sequence, run.Level)
		if failed := FailedParticipants(run); len(failed) == 1 && failed[0].Kind == levels.KindMember {
			held.Unit = failed[0].Name
		}
		list = append(list, InGroup(status.Group, held.WithNode(status.Node)))
	}

	return append(list, Standing(status)...)
}

// Standing is Attention without a held run, which a screen shows separately.
func Standing(status *levels.Status) []levels.Problem {
	var list []levels.Problem
	if len(status.LostTargets) > 0 {
		list = append(list, advise(advice.TargetStopped, targetText(status.LostTargets)).WithNode(status.Node))
	}
	list = slices.Concat(list, pauseProblems(status), stoppedProblems(status), clusterProblems(status), busProblems(status),
		ownProblems(status))
	for i := range list {
		list[i] = InGroup(status.Group, excuseIdle(status, list[i]))
	}

	return append(list, setAsideProblems(status)...)
}

// Local is Attention without the problems of master, quorum and other nodes.
func Local(status *levels.Status) []levels.Problem {
	alone := *status
	alone.Nodes = nil
	alone.Headless = false
	alone.Quorate = true
	alone.Why = ""
	alone.Outage = ""
	alone.Clusters = nil
	alone.Replication = nil
	alone.Pause = nil

	return slices.DeleteFunc(Attention(&alone), func(p levels.Problem) bool {
		return (IsOfHooksOrRoutes(p) || p.Kind == levels.ProblemMemberFailed && p.Node != "") && p.Node != status.Node
	})
}

// IsOfHooksOrRoutes reports whether a problem is a failed hook or route. Every node shows those of all nodes.
func IsOfHooksOrRoutes(p levels.Problem) bool {
	return p.Kind == levels.ProblemHookFailed || p.Kind == levels.ProblemUnitWarning && p.Unit == names.RoutesUnit
}

// ownProblems returns the Problems of the status with the kinds that its agent has given them.
func ownProblems(status *levels.Status) []levels.Problem {
	var list []levels.Problem
	for _, text := range status.Problems {
		isSame := func(p levels.Problem) bool {
			return p.Text == text || p.Text == InGroup(status.Group, levels.Problem{Kind: p.Kind, Text: text}).Text
		}
		if at := slices.IndexFunc(status.Diagnosis, isSame); at >= 0 {
			list = append(list, status.Diagnosis[at])

			continue
		}
		list = append(list, levels.NewProblem(levels.ProblemOther, text).WithNode(status.Node))
	}

	return list
}

// targetText names up to three targets and counts the rest.
func targetText(targets []levels.Target) string {
	const most = 3
	if len(targets) == 1 {
		return "level " + targets[0].String()
	}

	return "levels " + JoinFirst(lists.Map(targets, levels.Target.String), most)
}

func advise(format string, args ...any) levels.Problem {
	return advice.Problem(levels.NewProblem, format, args...)
}
