package operations

import (
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/levels"
)

// replicaWarnings returns the warnings in the states that the replicated services report, if the operation moves the master.
func replicaWarnings(status *levels.Status, kind levels.OperationKind) (lines []string) {
	endsRole := slices.Contains([]levels.OperationKind{levels.OperationDisqualify, levels.OperationShutdown}, kind)
	movesMaster := kind == levels.OperationSwitchover || kind == levels.OperationRollingReboot
	if status == nil || !movesMaster && (!endsRole || status.Master != status.Node) {
		return nil
	}
	for _, view := range status.Replication {
		for _, replica := range view.Replicas {
			subject := view.Component
			if replica.Node != status.Master {
				subject += " on " + string(replica.Node)
			}
			for part := range strings.SplitSeq(replica.State, "; ") {
				if text, isWarning := strings.CutPrefix(part, levels.PlanWarning); isWarning && (replica.InSync || replica.Node == status.Master) {
					lines = append(lines, levels.PlanWarning+subject+": "+text)
				}
			}
		}
	}

	return lines
}
