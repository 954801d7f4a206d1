package endpoints

import (
	"fmt"
	"strings"

	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// checkResult is the result of a health check.
type checkResult struct {
	good bool
	// why is a line of text for operators. It names the master if this node is not master.
	why string
}

func passing(format string, args ...any) checkResult {
	return checkResult{good: true, why: fmt.Sprintf(format, args...)}
}

func failing(format string, args ...any) checkResult {
	return checkResult{why: fmt.Sprintf(format, args...)}
}

// check returns the result of a health check other than /live for the published status. leased is the
// result of the lease check for /master and is valid only now.
func check(path string, s *levels.Status, leased bool) checkResult {
	switch {
	case s == nil:
		return failing("the agent is starting")
	case path == pathMaster:
		return checkMaster(s, leased)
	case path == pathVice:
		return whileServing(s, checkVice(s))
	case path == pathReplica:
		return checkReplica(s)
	case path == pathReady:
		return whileServing(s, checkNode(s))
	default:
		return checkNode(s)
	}
}

// whileServing turns a good result into a bad one unless the services of the master can be used.
func whileServing(s *levels.Status, result checkResult) checkResult {
	switch {
	case !result.good, s.IsServing():
		return result
	case s.Outage != "":
		return failing("%s is %s, and %s", s.Node, s.Role, diagnose.OutageText(s))
	case s.Master == "":
		return checkResult{why: result.why}
	default:
		return failing("%s, and not ready for service", result.why)
	}
}

// checkMaster requires the lease, the role and ready services. During promote and demote the
// master's services are not ready.
func checkMaster(s *levels.Status, leased bool) checkResult {
	switch failed := s.Impairment(); {
	case s.Role != levels.RoleMaster:
		return failing("%s is %s: %s", s.Node, s.Role, masterText(s))
	case !leased:
		return failing("%s was master of term %d, and its lease has expired", s.Node, s.Term)
	case !s.MasterReady:
		return failing("%s is master of term %d and not ready for service: %s", s.Node, s.Term, runningText(s))
	case failed != "":
		return failing("%s is master of term %d and not ready for service: %s", s.Node, s.Term, failed)
	default:
		return passing("%s is master of term %d", s.Node, s.Term)
	}
}

// checkVice requires the role, a known master and ready services.
func checkVice(s *levels.Status) checkResult {
	switch failed := s.Impairment(); {
	case s.Role != levels.RoleVice:
		return failing("%s is %s: %s", s.Node, s.Role, masterText(s))
	case s.Master == "":
		return failing("%s is vice: %s", s.Node, masterText(s))
	case !s.Ready || s.State != levels.StateUp || isChangingRole(s):
		return failing("%s is vice and not ready for service: %s", s.Node, runningText(s))
	case failed != "":
		return failing("%s is vice and not ready for service: %s", s.Node, failed)
	case len(s.OwnCopies(levels.FreshnessStale)) > 0:
		return checkReplica(s)
	default:
		return passing("%s is vice: %s", s.Node, masterText(s))
	}
}

// checkReplica requires a standby whose copies are all current. It needs no master, so readers outlast a short change of that.
func checkReplica(s *levels.Status) checkResult {
	switch stale, current := s.OwnCopies(levels.FreshnessStale), s.OwnCopies(levels.FreshnessCurrent); {
	case len(stale) > 0:
		return failing("%s is %s, and too old for the readers of %s", s.Node, s.Role, strings.Join(stale, ", "))
	case len(current) == 0:
		return failing("%s is %s, and no service reports a standby here", s.Node, s.Role)
	case s.State != levels.StateUp:
		return failing("%s is %s: %s", s.Node, s.State, runningText(s))
	default:
		return passing("%s is %s, with a current copy of %s", s.Node, s.Role, strings.Join(current, ", "))
	}
}

// checkNode requires a complete init whose members run, and no shutdown. The roles and their services do not matter.
func checkNode(s *levels.Status) checkResult {
	if !s.Ready || s.State != levels.StateUp {
		return failing("%s is %s: %s", s.Node, s.State, runningText(s))
	}

	if failed := s.ImpairmentOf(isOfEveryNode); failed != "" {
		return failing("%s is not ready for service: %s", s.Node, failed)
	}

	return passing("%s is up, %s: %s", s.Node, s.Role, masterText(s))
}

func isOfEveryNode(target levels.Target) bool {
	return target.Group == levels.Init.String() || target == levels.ReadyTarget()
}

// isChangingRole reports whether promote or demote runs.
func isChangingRole(s *levels.Status) bool {
	return s.Run != nil && (s.Run.Sequence == levels.Promote || s.Run.Sequence == levels.Demote)
}

func runningText(s *levels.Status) string {
	switch {
	case s.Run != nil && s.Run.Reason != "":
		return fmt.Sprintf("%s level %s %s: %s", s.Run.Sequence, s.Run.Level, s.Run.Phase, s.Run.Reason)
	case s.Run != nil:
		return fmt.Sprintf("%s level %s %s", s.Run.Sequence, s.Run.Level, s.Run.Phase)
	case s.Why != "":
		return s.Why
	default:
		return "its state is " + s.State.String()
	}
}

func masterText(s *levels.Status) string {
	switch {
	case s.Master != "":
		return fmt.Sprintf("the master is %s, term %d", s.Master, s.Term)
	case s.Why != "":
		return "no master is known, " + s.Why
	default:
		return "no master is known"
	}
}
