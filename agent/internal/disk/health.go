package disk

import "github.com/cssc-ha/cssc/levels"

// VoteProblem tells the other nodes that this one cannot save a vote, or is too slow to. It is zero without a problem.
func (*State) VoteProblem() levels.Problem { return levels.Problem{} }
