package operations

import (
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/levels"
)

// replicaWarnings returns the warnings in the states that the master's replicated services report, if the operation moves the master.
func replicaWarnings(status *levels.Status, kind levels.OperationKind) (lines []string) {
	endsRole := slices.Contains([]levels.OperationKind{levels.OperationDisqualify, levels.OperationShutdown}, kind)
	movesMaster := kind == levels.OperationSwitchover || kind == levels.OperationRollingReboot
	if status == nil || !movesMaster && (!endsRole || status.Master != status.Node) {
		return nil
	}
	for _, view := range status.Replication {
		for _, replica := range view.Replicas {
			for part := range strings.SplitSeq(replica.State, "; ") {
				if text, isWarning := strings.CutPrefix(part, levels.PlanWarning); isWarning && replica.Node == status.Master {
					lines = append(lines, levels.PlanWarning+view.Component+": "+text)
				}
			}
		}
	}

	return lines
}
