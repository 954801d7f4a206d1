package diagnose

import (
	"fmt"
	"time"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/decide/takeover"
	"github.com/cssc-ha/cssc/levels"
)

// holderReasons says what the next master waits for under require_stopped. A wait in progress is a problem or an outage instead.
func (e Explainer) holderReasons(status *levels.Status) []Reason {
	h := status.Holder
	if h == nil || h.Node == "" || status.Master != "" && h.Term != status.Term {
		return nil
	}
	text := fmt.Sprintf("no other node starts the master's services until %s has stopped them (require_stopped); ", h.Node) +
		"if it does not answer, "
	wait := e.Duration(time.Duration(h.WatchdogWait) * time.Microsecond)
	switch {
	case h.NeedsOperator():
		text += "an operator must confirm that it is off, with the command that the status names then"
	case h.WatchdogWait == 0:
		text += "the next master powers it off"
	case h.HasFenceDevice:
		text += "the next master powers it off, or waits " + wait + " for its watchdog"
	default:
		text += "the next master waits " + wait + " for its watchdog"
	}
	if obstacle := nextMasterObstacle(status); obstacle != "" {
		return []Reason{bad("failover", levels.ProblemNoFailover, text+"; even then no healthy node would take over: "+obstacle, advice.Doctor)}
	}

	return []Reason{good("failover", text)}
}

// nextMasterObstacle says why no fit node would follow the master after its stop is proven, or is empty. Where the votes never suffice,
// the operator's statement replaces them.
func nextMasterObstacle(status *levels.Status) string {
	switch {
	case status.Master == "" || status.Pause != nil || status.Election == ElectionAway:
		return ""
	case shouldElectSuccessor(status):
		return failoverObstacle(status)
	default:
		return successorsObstacle(status, takeover.Redundancy)
	}
}
