package clusterview

import (
	"strings"

	"github.com/cssc-ha/cssc/internal/decide/takeover"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// These functions keep the Go API of versions 0.2 to 0.4.

// TakeoverObstacles explains why a node cannot take over a role now, even by force; nil if it can.
//
// Deprecated: Use dbusapi.Client.ListObstacles, which knows the other nodes and the purpose.
func TakeoverObstacles(node *levels.NodeView, seen *election.View) []levels.Problem {
	return takeover.Cluster{}.Obstacles(*node, takeover.Evidence{Election: seen}).For(takeover.Forced).Problems()
}

// Obstacles returns the texts of TakeoverObstacles.
//
// Deprecated: Use dbusapi.Client.ListObstacles, which also has their kinds.
func Obstacles(node *levels.NodeView, seen *election.View) []string {
	return levels.ProblemTexts(TakeoverObstacles(node, seen))
}

// LeftoverProblem returns the text of DescribeLeftovers.
//
// Deprecated: Use DescribeLeftovers, which also has the kind.
func LeftoverProblem(units []string) string { return DescribeLeftovers(units).Text }

// LocalProblem returns the text of DescribeLocal.
//
// Deprecated: Use DescribeLocal, which also has the kind.
func LocalProblem(view *levels.View, until func(*levels.PromoteBackoff) string, strays []string) string {
	return DescribeLocal(view, until, strays).Text
}

// Outage is NextOutage for the texts alone.
//
// Deprecated: Use NextOutage, which also has the cause.
func Outage(status *levels.Status, before, reported string, isReported bool) string {
	node, _, _ := strings.Cut(before, ":")

	return NextOutage(status, levels.Outage{Node: levels.NodeID(node), Text: before}, levels.Outage{Text: reported}, isReported).Text
}

// ShortReason shortens the reason of a failed sequence, as in "naming failed: no disk".
//
// Deprecated: Use BriefReason, which does not depend on the wording.
func ShortReason(reason string) string {
	who, what, found := strings.Cut(reason, " failed at ")
	_, why, because := strings.Cut(what, ": ")
	if !found || !because {
		return reason
	}
	_, name, _ := strings.Cut(who, " ")

	return name + " failed: " + why
}
