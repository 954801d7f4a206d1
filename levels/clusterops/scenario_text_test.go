package clusterops

import (
	"fmt"
	"strings"

	"github.com/cssc-ha/cssc/levels"
)

// actionText returns one line for an action.
func actionText(action Action) string {
	switch a := action.(type) {
	case BeginOperation:
		return strings.TrimSuffix(fmt.Sprintf("begin %d, without a permit: %s", a.RequestID, a.Why), ", without a permit: ")
	case RejectOperation:
		return fmt.Sprintf("reject %d: %v", a.RequestID, a.Err)
	case AcquirePermit:
		return fmt.Sprintf("acquire a permit: request %d, %v by %s", a.RequestID, a.Request.Kind, a.Request.By)
	case StartItem:
		text := fmt.Sprintf("start item %d on %s: %v", a.ID, a.Node, a.Request.Kind)
		if a.Request.Mode != levels.ModeNone {
			text += fmt.Sprintf(" (%v)", a.Request.Mode)
		}
		if a.Request.To != "" {
			text += " to " + string(a.Request.To)
		}
		if a.Request.KeepVoting {
			text += ", keep voting"
		}
		if a.Request.AwaitsStandbys {
			text += ", wait after the demote"
		}
		if a.Request.AwaitsMaster {
			text += ", wait after the clients"
		}
		if a.Request.Force {
			text += ", force"
		}

		return text + ", " + a.Request.Reason
	case RunUnit:
		return fmt.Sprintf("item %d: run %s on %s as %s, begun: %t", a.ID, a.Unit, a.Node, a.Key, a.HasBegun)
	case QueryReturn:
		return fmt.Sprintf("item %d: ask whether %s serves, with the checks %v", a.ID, a.Node, a.Checks)
	case PersistPlan:
		if a.Plan == nil {
			return "persist nothing"
		}
		var states []string
		for _, item := range a.Plan.Items {
			states = append(states, fmt.Sprintf("%s %v", item.Node, item.State))
		}

		return "persist " + strings.Join(states, ", ")
	case ReportStarted:
		return fmt.Sprintf("report start of operation %d: %v by %s, %s", a.Operation.ID, a.Operation.Kind, a.Operation.By, a.Operation.Step)
	case ReportFinished:
		text := fmt.Sprintf("report end of operation %d: %v %v", a.Operation.ID, a.Operation.Kind, a.Operation.Result)
		if a.Operation.Error != "" {
			text += ": " + a.Operation.Error
		}

		return text
	case Log:
		return "log: " + a.Text
	default:
		return fmt.Sprintf("%T %+v", action, action)
	}
}
