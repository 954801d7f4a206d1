package alert

import (
	"slices"

	"github.com/cssc-ha/cssc/levels"
)

// Each group has its own machines, which report its master and its problems. Those of the default group also report the nodes, the
// problems that the groups share, and a group that does not run.

// isShared reports whether one cause gives all groups a problem of this kind.
func isShared(kind levels.ProblemKind) bool {
	return slices.Contains([]levels.ProblemKind{
		levels.ProblemNoQuorum, levels.ProblemNoVote, levels.ProblemLocked, levels.ProblemNotJoined, levels.ProblemUnlistedVoter,
		levels.ProblemOtherCluster, levels.ProblemNodeTooOld, levels.ProblemConfigDiffers, levels.ProblemPaused, levels.ProblemWitnessToken,
		levels.ProblemNoWitness, levels.ProblemUnitsOutdated, levels.ProblemConfigRejected, levels.ProblemConfigNotInstalled,
		levels.ProblemCannotVote, levels.ProblemDiskSlow, levels.ProblemStateUnwritable, levels.ProblemSystemdFailed,
		levels.ProblemLogindFailed, levels.ProblemLogindDelayShort, levels.ProblemShutdownCanceled, levels.ProblemCheckerFailed,
		levels.ProblemNetworkFailed, levels.ProblemNetworkSilent, levels.ProblemPortClosed, levels.ProblemStateLags,
		levels.ProblemAddressUnresolved, levels.ProblemKeysDiffer, levels.ProblemKeysIncomplete, levels.ProblemPeerRejected,
		levels.ProblemNotListed,
	}, kind)
}

// isLeftToCluster reports whether the default group shows the same condition as this named group.
func (o Observation) isLeftToCluster(about subject) bool {
	if o.Status.Group == "" || o.Cluster == nil {
		return false
	}

	return slices.ContainsFunc(o.Cluster.Diagnosis, func(problem levels.Problem) bool {
		if about.Kind == levels.ProblemNoFailover && problem.Kind == about.Kind {
			return slices.ContainsFunc(o.Cluster.Nodes, func(node levels.NodeView) bool { return !node.Alive || node.Eligible && !node.Qualified })
		}
		shown, _ := problemSubject(o.Cluster, problem)

		return shown == about && isShared(about.Kind)
	})
}

// findAbsentGroups returns the groups that cannot report, because they do not run on this node.
func findAbsentGroups(status *levels.Status) (found []finding) {
	for _, group := range status.Groups {
		for _, problem := range group.Diagnosis {
			if problem.Kind == levels.ProblemGroupFailed {
				found = append(found, finding{subject: subject{Kind: problem.Kind, Unit: group.Name, IsLocal: true}, notice: Notice{
					Event: ProblemBegan, Text: inGroup(group.Name, problem.Text), Node: status.Node, Group: group.Name,
					Kind: problem.Kind, Severity: problem.Severity,
				}})
			}
		}
	}

	return found
}

// inGroup returns a plain line that names its group, unless that is the default one.
func inGroup(group, text string) string {
	if group != "" {
		text = "group " + group + ": " + text
	}

	return plainLine(text)
}
