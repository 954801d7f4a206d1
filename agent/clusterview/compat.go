package clusterview

import (
	"github.com/cssc-ha/cssc/internal/takeover"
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
