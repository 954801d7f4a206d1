package configuring

import (
	"context"
	"slices"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/resync"
	"github.com/cssc-ha/cssc/agent/internal/roster"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/decide/mastership"
	"github.com/cssc-ha/cssc/levels"
)

// successorPart continues the wait of handover.go on a node that is elected during it. Its promote would start the services at once.
type successorPart struct {
	*Feature

	// moved are the services that a change has given to the master, until the other nodes have loaded it or say that they have stopped them.
	moved    []string
	isAsking bool
	at       levels.Instant
}

// noteChange is called before next becomes the active configuration.
func (s *successorPart) noteChange(next *config.Config) {
	s.moved = lists.Filter(unitsOf(next, levels.RoleMaster), func(unit string) bool {
		return slices.Contains(s.moved, unit) || !hasSameRoles(s.Config(), next, unit)
	})
}

func (s *successorPart) isWaiting() bool { return len(s.moved) > 0 && s.View.Role != levels.RoleMaster }

func (s *successorPart) hold() (hold mastership.Hold) {
	if s.isWaiting() {
		hold = mastership.Hold{Blocks: mastership.Start, Wait: "first lets the other nodes stop " + s.moved[0]}
	}

	return hold
}

func (s *successorPart) deadline() levels.Instant {
	return timers.If(s.isWaiting() && !s.isAsking && s.Role.IsElected(), s.at)
}

func (s *successorPart) follow(now levels.Instant) {
	if len(s.moved) == 0 {
		return
	}
	cluster := s.Roster.Cluster()
	if len(cluster.Others(func(n *roster.Node) bool { return n.MayAnswer() && !n.InStep })) == 0 {
		s.moved = nil
	}
	if now < s.deadline() {
		return
	}
	// An elected node hears all that run, so it need not wait until gossip has given up the former master.
	behind := cluster.Others(func(n *roster.Node) bool { return n.Answers() && !n.InStep })
	question := s.newQuestion(cluster, behind, s.moved)
	s.isAsking = true
	s.Tasks.Run(resync.Timeout, func(ctx context.Context) tasks.Result {
		found, err := s.findUnstopped(ctx, question)

		return func() {
			s.isAsking = false
			s.at = s.Clock().Add(askInterval)
			if err == nil && found.unit == "" && s.Config() == question.loaded[0] {
				s.moved = nil
			}
		}
	})
}
