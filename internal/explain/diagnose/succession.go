package diagnose

import (
	"cmp"
	"fmt"

	"github.com/cssc-ha/cssc/internal/decide/takeover"
	"github.com/cssc-ha/cssc/levels"
)

// SuccessionObstacle says why the successor of two voters would not take over, or is empty. The election does not know the
// cause of a hold.
func SuccessionObstacle(status *levels.Status) string {
	s := status.Succession
	switch hold := Hold(status, FindNode(status.Nodes, s.Successor)); {
	case s.Ready:
		return cmp.Or(hold.Text, successorsObstacle(status, takeover.Loss))
	case hold.Kind == "" || hold.Kind == levels.ProblemNotInSync:
		return s.Why
	default:
		return s.Why + "; " + hold.Text
	}
}

// successionReason says whether two voters with fence devices or a probe can fail over now. Without a master, Status.Why has the answer.
func successionReason(status *levels.Status) []Reason {
	s := status.Succession
	if s == nil || status.Master == "" || !ShouldSurviveMasterLoss(status) {
		return nil
	}
	if obstacle := failoverObstacle(status); obstacle != "" {
		text := fmt.Sprintf("%s would not take over from %s: %s", s.Successor, s.Master, obstacle)

		return []Reason{bad("failover", levels.ProblemNoFailover, text)}
	}
	if s.ByProbe {
		text := fmt.Sprintf("if %s becomes unreachable and nobody answers for its address, %s takes over", s.Master, s.Successor)

		return []Reason{good("failover", text)}
	}

	return []Reason{good("failover", fmt.Sprintf("if %s becomes unreachable, %s powers it off and takes over", s.Master, s.Successor))}
}
