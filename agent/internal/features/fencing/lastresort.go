package fencing

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/agent/internal/voting"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/decide/mastership"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// lastResortPart delays the role for a lease after a last resort. That asks no voter, so a node that answers may have been elected at the
// same moment. The one with the lower term gives up at the first renewal of the other.
type lastResortPart struct {
	*Feature

	// startAt ends the delay. It is timers.Never until the election, and 0 without a delay.
	startAt levels.Instant
}

func (p *lastResortPart) follow(now levels.Instant) {
	switch {
	case p.startAt == timers.Never && p.Election.Master() != "":
		p.startAt = now.Add(p.Config().Mastership.Lease)
	case now >= p.startAt:
		p.startAt = 0
	}
}

func (p *lastResortPart) deadline() levels.Instant { return timers.IfSet(p.startAt) }

func (p *lastResortPart) hold() mastership.Hold {
	if p.startAt == 0 {
		return mastership.Hold{}
	}

	return mastership.Hold{Blocks: mastership.Start, Wait: "first lets the other nodes learn of that"}
}

// RequireNoOtherMaster refuses the last resort. The election does not hear the master of a separate cluster, or one behind a cut link. So
// each node that gossip calls master is asked, directly and through the others: gossip itself outlives a machine by some seconds.
func (f *Feature) RequireNoOtherMaster(ctx context.Context) error {
	var routes []route
	if err := f.Tasks.Try(ctx, func() error {
		_ = f.Election.Step(election.Ticked{})
		routes = f.routesToMasters()

		return cmp.Or(voting.ToLevelsError(f.Election.Machine.RequireNoOtherMaster()), f.requireAloneWithWitness())
	}); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, peer.RequestTimeout)
	defer cancel()
	serves := async.MapParallel(routes, election.MaxVoters, func(way route) bool {
		answer, err := f.askOn(ctx, way)

		return err == nil && !answer.HasStopped
	})
	if at := slices.Index(serves, true); at >= 0 {
		return fmt.Errorf("%w: %s answers as a master; if it cannot serve, switch it off first", levels.ErrRefused, routes[at].to)
	}

	return nil
}

// requireAloneWithWitness covers a master that only the witness reaches. The witness does not say which nodes are connected, only that
// several are.
func (f *Feature) requireAloneWithWitness() error {
	isReached := func(node config.Node) bool { return node.Name != f.Self() && f.Roster.IsHeard(node.Name) }
	if !f.Facts.WitnessHasCandidate || f.Election.HasLease() || slices.ContainsFunc(f.Config().Nodes, isReached) {
		return nil
	}

	return fmt.Errorf("%w: the witness still reaches another node, which may be the master; repair the network, or switch that node off",
		levels.ErrRefused)
}

func (f *Feature) routesToMasters() (routes []route) {
	for _, other := range f.GossipStates() {
		if other.Alive && other.Node != f.Self() && other.Membership.IsMaster {
			routes = append(routes, f.holder.routesTo(other.Node, f.Election.Machine.State().Record.Voters)...)
		}
	}

	return routes
}

// TryLastResort takes the next step of the last resort. It returns nil once this node starts the role, and else what is in the way.
// hasFounded is the state of one command, which founds the cluster only once.
func (f *Feature) TryLastResort(ctx context.Context, hasFounded *bool) error {
	return f.Tasks.Try(ctx, func() error {
		if at := slices.IndexFunc(f.holder.plan.Waits, f.holder.isRelayed); at >= 0 {
			return fmt.Errorf("%s answers another node that its services may still run; switch it off", f.holder.plan.Waits[at].Node)
		}
		if isMaster := f.Election.HasLease(); isMaster || !*hasFounded {
			before := f.lastResort.startAt
			if !isMaster {
				f.lastResort.startAt = timers.Never
			}
			if err := f.Election.Step(election.FencingConfirmed{IsLastResort: true, Leap: voting.Leap(), Time: time.Now()}); err != nil {
				f.lastResort.startAt = before

				return err
			}
			*hasFounded = *hasFounded || !isMaster
		}
		if !f.Election.HasLease() || !f.Role.HasAccepted(levels.Term(f.Election.Machine.Lease().Term)) {
			return cmp.Or(f.Election.Machine.RequireNoOtherMaster(), election.ErrNotMaster)
		}

		return nil
	})
}
