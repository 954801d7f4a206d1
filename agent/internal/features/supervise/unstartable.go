package supervise

import (
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/resync"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/plaintext"
	"github.com/cssc-ha/cssc/internal/decide/mastership"
	"github.com/cssc-ha/cssc/levels"
)

// unstartablePart tells the other nodes of attached units that have no usable file. A level skips them, so unlike a [[service]] they
// are no fault, and bar no takeover.
type unstartablePart struct {
	*feature

	units []string
}

func (p *unstartablePart) joinResync(query *resync.Query) host.Resync {
	return host.Resync{Apply: func() {
		if query.Err != nil {
			return
		}
		p.units = lists.FilterMap(query.Unstartable, func(found levels.Problem) (string, bool) {
			isListed := slices.ContainsFunc(query.Missing, func(missing levels.Member) bool { return missing.Unit == found.Unit })

			return found.Unit, found.Kind == levels.ProblemUnitUnstartable && !isListed
		})
		slices.Sort(p.units)
	}}
}

func (p *unstartablePart) hold() mastership.Hold {
	if len(p.units) == 0 || !p.Config().Levels.Eligible {
		return mastership.Hold{}
	}
	text := plaintext.Excerpt("cannot start "+strings.Join(p.units, ", "), levels.MaxGossipProblem-len(plaintext.Ellipsis))

	return mastership.Hold{Problem: levels.NewProblem(levels.ProblemUnitUnstartable, text)}
}

func (*unstartablePart) describe(report *host.Report) {
	for i := range report.Nodes {
		if node := &report.Nodes[i]; !node.Self && node.Alive && node.ReportedProblem().Kind == levels.ProblemUnitUnstartable {
			report.Found.Put("unstartable on "+string(node.Node), problems.Of(advice.PeerUnstartable, node.Node, node.Trouble).WithNode(node.Node))
		}
	}
}
