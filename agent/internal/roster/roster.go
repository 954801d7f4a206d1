package roster

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/agent/clusterview"
	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/liveness"
	"github.com/cssc-ha/cssc/agent/internal/register"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/internal/voting"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// refreshInterval is the longest time for which Follow relies on gossip to announce its changes.
const refreshInterval = time.Second

// Roster collects the sources of the records. It belongs to the event loop.
type Roster struct {
	*core.Core

	// DescribeWitness is that of clusterview.Input.
	DescribeWitness func(*levels.NodeView)

	election *voting.Election
	register *register.Register
	// reason returns why this node has no role. annotate adds what the features know.
	reason   func() levels.Problem
	annotate func(*Cluster)

	tracker liveness.Tracker
	// version counts the changes of gossip.
	version uint64
	// leftAt is the time at which gossip first reported a node as left. stillServing has the problems of the other live nodes that cannot
	// stop the units of a mastership. Follow has updated both at followedAt, for the versions in followed.
	leftAt       map[levels.NodeID]election.Instant
	stillServing map[levels.NodeID]string
	followedAt   levels.Instant
	followed     [2]uint64
}

// New returns a roster that knows nothing yet.
func New(r *register.Register, reason func() levels.Problem, annotate func(*Cluster)) *Roster {
	return &Roster{Core: r.Core, election: r.Election, register: r, reason: reason, annotate: annotate}
}

// NoteGossip records that gossip has changed.
func (r *Roster) NoteGossip() { r.version++ }

// GossipVersion changes with gossip.
func (r *Roster) GossipVersion() uint64 { return r.version }

// Follow takes from gossip what decisions need between two calls of Cluster. The loop calls it before each batch.
func (r *Roster) Follow(now levels.Instant) {
	versions := [2]uint64{r.version, r.election.Machine.Value().Serial}
	if versions == r.followed && now.Sub(r.followedAt) < refreshInterval {
		return
	}
	gossip := r.gossip()
	r.followed = versions
	r.followedAt = now
	r.leftAt = r.leftTimes(gossip)
	r.stillServing = map[levels.NodeID]string{}
	for i := range gossip {
		if state := &gossip[i]; state.StillServing && state.Alive && state.Node != r.Self() {
			r.stillServing[state.Node] = state.Problem
		}
	}
}

func (r *Roster) gossip() []levels.GossipState {
	gossip := r.GossipStates()
	for i := range gossip {
		if state := &gossip[i]; state.Incarnation == "" && !state.Alive { // it has left before this agent started
			state.Left = state.Left || slices.Contains(r.register.Stored().Left, state.Node)
		}
	}

	return gossip
}

func (r *Roster) leftTimes(gossip []levels.GossipState) map[levels.NodeID]election.Instant {
	times := map[levels.NodeID]election.Instant{}
	for i := range gossip {
		if state := &gossip[i]; state.Left {
			times[state.Node] = cmp.Or(r.leftAt[state.Node], r.LeaseClock())
		}
	}

	return times
}

// Left returns the nodes that have left the cluster, sorted.
func (r *Roster) Left() []levels.NodeID {
	if len(r.leftAt) == 0 { // each batch asks, and an iterator allocates
		return nil
	}

	return slices.Sorted(maps.Keys(r.leftAt))
}

// StillServing returns the other live nodes that cannot stop the units of a mastership, with their problems. Callers must not change it.
func (r *Roster) StillServing() map[levels.NodeID]string { return r.stillServing }

// IsHeard reports whether a message of the node has arrived within the last lease, which proves that it has power.
func (r *Roster) IsHeard(node levels.NodeID) bool {
	return slices.ContainsFunc(r.election.Machine.Summary().Peers, func(other election.PeerView) bool {
		return levels.NodeID(other.Node) == node && other.LastMessageAt != 0 &&
			r.LeaseClock().Sub(other.LastMessageAt) < r.Config().Mastership.Lease
	})
}

// Unheard returns the nodes whose messages the election misses. Followers send each other none.
func (r *Roster) Unheard() []levels.NodeID {
	return lists.FilterMap(r.election.Machine.Summary().Peers, func(other election.PeerView) (levels.NodeID, bool) {
		return levels.NodeID(other.Node), !other.Alive
	})
}

// Cluster returns the records. It changes nothing.
func (r *Roster) Cluster() *Cluster {
	c := Build(r.input(r.View))
	r.annotate(c)

	return c
}

// Shown returns the cluster for the status of a view. It changes nothing.
func (r *Roster) Shown(view *levels.View) clusterview.View { return clusterview.New(r.input(view)) }

func (r *Roster) input(view *levels.View) clusterview.Input {
	c := r.Config()
	seen := r.election.Machine.View()
	gossip := r.gossip()
	var pausedMaster levels.NodeID
	if r.election.Machine.IsPaused() {
		pausedMaster = r.register.Stored().Pause.Master
	}

	return clusterview.Input{
		Config: c, Version: r.Version, Self: view, Election: &seen, GossipStates: gossip, LeftAt: r.leftTimes(gossip),
		Problem: r.reason(), PausedMaster: pausedMaster, Now: r.Clock(), LeaseNow: r.LeaseClock(),
		Verdict: r.Verdict, ReportedAt: r.tracker.ReportedAt, DescribeWitness: r.DescribeWitness,
	}
}

// Verdict returns whether a node answers this one or the master.
func (r *Roster) Verdict(node levels.NodeID) liveness.Verdict {
	return r.tracker.Verdict(r.election.Now, r.Config(), election.NodeID(node))
}

// MastersVerdict returns whether a node answers another one, the master.
func (r *Roster) MastersVerdict(master, node levels.NodeID) liveness.Verdict {
	return r.tracker.MastersVerdict(r.election.Now, r.Config(), election.NodeID(master), election.NodeID(node))
}

// Fetch is Cluster for tasks.
func (r *Roster) Fetch(ctx context.Context) (*Cluster, error) {
	return tasks.Get(ctx, r.Tasks, r.Cluster)
}

// CheckPresence returns levels.ErrUnreachable if a listed node is known not to answer. It is for tasks.
func (r *Roster) CheckPresence(ctx context.Context, name levels.NodeID) error {
	c, err := r.Fetch(ctx)
	if err != nil {
		return err
	}
	if node := c.Find(name); node.Witness {
		return fmt.Errorf(advice.WitnessHasNoAgent, levels.ErrRefused, name)
	} else if !node.MayAnswer() {
		return fmt.Errorf("%w: %s", levels.ErrUnreachable, node.Shown.Why)
	}

	return nil
}

// NoteSent completes a message of the election. It reports whether the status has changed.
func (r *Roster) NoteSent(message *election.Message) bool {
	return r.notify(r.tracker.NoteSent(r.election.Now, r.Config(), message))
}

// NoteReceived records a message after the election has applied it. It reports whether the status has changed.
func (r *Roster) NoteReceived(message *election.Message, master levels.NodeID) bool {
	return r.notify(r.tracker.NoteReceived(r.election.Now, r.Config(), message, election.NodeID(master)))
}

func (r *Roster) notify(hasChanged bool) bool {
	if hasChanged {
		r.Publisher.NoteGossip()
	}

	return hasChanged
}

// ReportedOutage returns why the services of another node, the master, cannot be used. isKnown is false if it has not said.
func (r *Roster) ReportedOutage(master levels.NodeID) (outage levels.Outage, isKnown bool) {
	return r.tracker.Outage(election.NodeID(master))
}

// ReportOutage sets what the renewals of this node say about its services.
func (r *Roster) ReportOutage(outage levels.Outage) { r.tracker.SetOutage(outage) }
