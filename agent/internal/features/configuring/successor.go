package configuring

import (
	"context"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/resync"
	"github.com/cssc-ha/cssc/agent/internal/roster"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/internal/decide/mastership"
	"github.com/cssc-ha/cssc/levels"
)

// successorPart is the wait of handover.go on a node that is elected, whose promote would start the services at once. It asks each node
// that has another configuration or an unknown one, so it need not remember which change has moved a service.
type successorPart struct {
	*Feature

	// clearedTerm and clearedConfig are those for which no other node runs a service of the master.
	clearedTerm   levels.Term
	clearedConfig *config.Config
	awaited       awaitedStop
	isAsking      bool
	at            levels.Instant
}

func (s *successorPart) isWaiting() bool {
	return s.Role.IsElected() && (s.clearedTerm != s.Role.Decision().Term || s.clearedConfig != s.Config())
}

func (s *successorPart) hold() (hold mastership.Hold) {
	if s.isWaiting() {
		hold = mastership.Hold{Blocks: mastership.Start, Wait: "first asks the other nodes what they run"}
		if s.awaited.unit != "" {
			hold.Wait = "first lets " + string(s.awaited.node) + " stop " + s.awaited.unit + ", which runs there by another configuration"
		}
	}

	return hold
}

func (s *successorPart) deadline() levels.Instant {
	return timers.If(s.isWaiting() && !s.isAsking, s.at)
}

func (s *successorPart) follow(now levels.Instant) {
	if now < s.deadline() {
		return
	}
	c := s.Config()
	term := s.Role.Decision().Term
	cluster := s.Roster.Cluster()
	// An elected node hears all that run, so it need not wait until gossip has given up the former master.
	behind := cluster.Others(func(n *roster.Node) bool { return n.Answers() && n.ConfigHash != c.Hash })
	if len(behind) == 0 {
		s.clearedTerm = term
		s.clearedConfig = c

		return
	}
	question := s.newQuestion(cluster, behind, levels.RoleMaster)
	s.isAsking = true
	s.Tasks.Run(resync.Timeout, func(ctx context.Context) tasks.Result {
		found, err := s.findUnstopped(ctx, question)

		return func() {
			s.isAsking = false
			s.awaited = found
			if err != nil || found.unit != "" {
				s.at = s.Clock().Add(askInterval)

				return
			}
			s.clearedTerm = term
			s.clearedConfig = c
		}
	})
}
