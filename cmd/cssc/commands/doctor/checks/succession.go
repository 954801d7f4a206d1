package checks

import (
	"fmt"

	"github.com/cssc-ha/cssc/internal/advice"
	"github.com/cssc-ha/cssc/internal/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// checkLossOfTwo is checkLoss for two voters with fence devices or a probe. words is the start of the text.
func checkLossOfTwo(f Facts, node levels.NodeView, words string) Result {
	a := f.Agent.Value
	switch s, obstacle := a.Succession, diagnose.SuccessionObstacle(&a.Status); {
	case node.Node != a.Master:
		return pass("%s%s continues alone", words, a.Master)
	case !s.Ready || obstacle != "":
		return warn(words+"no node takes over automatically: "+obstacle, fmt.Sprintf(advice.WhenSureOff, node.Node))
	case weakness(f, s.Successor) != "":
		return warn(words+string(s.Successor)+" takes over, but it "+weakness(f, s.Successor), "cssc explain "+string(s.Successor))
	case s.ByProbe:
		return pass("%s%s takes over when nobody answers for the master's address", words, s.Successor)
	default:
		return pass("%s%s powers it off and takes over", words, s.Successor)
	}
}
