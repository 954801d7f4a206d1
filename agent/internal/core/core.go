// Package core has what the event loop shares with all of its parts: the clocks, the configuration, the machine of the levels with its
// queue, and the writers for journal, disk and status.
package core

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/disk"
	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/publish"
	"github.com/cssc-ha/cssc/agent/internal/resync"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/port"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// QueryTimeout bounds one query of systemd or logind.
const QueryTimeout = resync.QueryTimeout

// Core belongs to the goroutine of the loop, and only the loop assigns its fields. Tasks may use its methods unless they say otherwise, and
// Version, Incarnation, the clocks, Journal and Peers.
type Core struct {
	Version string
	// Incarnation identifies the boot.
	Incarnation string
	// Clock counts CLOCK_BOOTTIME. Leases use LeaseClock.
	Clock      func() levels.Instant
	LeaseClock func() election.Instant
	// OwnAddresses may be nil. It asks the kernel, so the loop does not call it.
	OwnAddresses func() []levels.OwnAddress

	Journal   journal.Writer
	Problems  *problems.Registry
	Tasks     *tasks.Runner
	Disk      *disk.State
	Publisher *publish.Publisher
	Systemd   *publish.Systemd
	Resync    *resync.Schedule
	Peers     *peer.Client

	// Levels may be asked, but only the loop steps it with an event that changes it. View is its state after the last batch.
	Levels *machine.Machine
	View   *levels.View
	// Queue holds the events of the next batch.
	Queue   []Request
	Startup Startup

	// Shared is what the loop publishes for tasks.
	Shared struct {
		Config atomic.Pointer[config.Config]
		Status atomic.Pointer[levels.Status]
		// IsStale reports that Status is out of date.
		IsStale atomic.Bool
		Network atomic.Pointer[port.Peers]
	}
	// Inbox takes requests to the loop. Its capacity limits the cost of a flood. It is never closed.
	Inbox chan Request
	Codec *store.Codec
}

// Startup is how far the agent has started.
type Startup struct {
	// AcceptsRequests reports that the first resync is done.
	AcceptsRequests bool
	// IsRestored reports that the levels come from the saved state of this boot, IsResumed that they have issued their outstanding work
	// again.
	IsRestored, IsResumed bool
}

// MustResume reports whether restored levels have yet to issue their outstanding work again.
func (s Startup) MustResume() bool { return s.IsRestored && !s.IsResumed }

// Config returns the active configuration, or nil before the start.
func (c *Core) Config() *config.Config { return c.Shared.Config.Load() }

// Self returns the name of this node.
func (c *Core) Self() levels.NodeID { return c.Config().Levels.Node }

// Status returns the newest published status, or nil before the first one.
func (c *Core) Status() *levels.Status { return c.Shared.Status.Load() }

// WaitPublished returns when the published status includes the effects of all earlier responses, or when ctx ends. It is for tasks.
func (c *Core) WaitPublished(ctx context.Context) {
	if c.Shared.IsStale.Load() {
		_, _ = tasks.Query(ctx, c.Tasks, c.Publisher.Await)
	}
}

// Network returns the connection to the other nodes, or nil in a cluster of one.
func (c *Core) Network() port.Peers {
	if network := c.Shared.Network.Load(); network != nil {
		return *network
	}

	return nil
}

// GossipStates returns the gossip states of the listed nodes. A cluster of one has none.
func (c *Core) GossipStates() []levels.GossipState {
	if network := c.Network(); network != nil {
		return network.GossipStates()
	}

	return nil
}

// GossipState returns the gossip state of a node, or zero.
func (c *Core) GossipState(node levels.NodeID) levels.GossipState {
	state, _ := lists.Find(c.GossipStates(), func(state levels.GossipState) bool { return state.Node == node })

	return state
}

// LogRun records what this node is about to run for the requester of ctx.
func (c *Core) LogRun(ctx context.Context, what string, fields ...any) {
	c.Journal.Log(journal.RunRequested, append([]any{"what", what, "by", peer.Requester(ctx, c.Self())}, fields...)...)
}

// IsLocal reports whether the node is this one. It returns levels.ErrNoSuchNode if the node table does not list it.
func (c *Core) IsLocal(node levels.NodeID) (bool, error) {
	active := c.Config()
	if active == nil {
		return false, fmt.Errorf("%w: the configuration is not read yet", levels.ErrTryAgain)
	}
	if node == "" || node == active.Levels.Node {
		return true, nil
	}
	names := lists.Map(active.Nodes, func(entry config.Node) string { return string(entry.Name) })
	if slices.Contains(names, string(node)) {
		return false, nil
	}
	suggestion := ""
	if node == active.Witness.Name {
		suggestion = " is the witness, which only votes"
	} else if near := config.Closest(string(node), names); near != "" {
		suggestion = fmt.Sprintf("; did you mean %q?", near)
	}

	return false, fmt.Errorf("%w: %q%s", levels.ErrNoSuchNode, string(node), suggestion)
}

// ErrJustStarted refuses a request that needs the first status.
var ErrJustStarted = fmt.Errorf("%w: the agent has just started", levels.ErrTryAgain)

// ErrNoCluster refuses a request that needs other nodes.
var ErrNoCluster = fmt.Errorf("%w: this node is not a member of a cluster of several nodes", levels.ErrRefused)

// Lists reports whether the configuration files list a node. The node table also has those that only still vote.
func (c *Core) Lists(node levels.NodeID) bool { return IsListed(c.Config(), node) }

// IsListed is Lists for any configuration.
func IsListed(c *config.Config, node levels.NodeID) bool {
	return slices.ContainsFunc(c.Nodes, func(n config.Node) bool { return n.Name == node && !n.Unlisted })
}

// FindNode returns the entry of a node in the node table, or zero and false.
func FindNode(c *config.Config, name levels.NodeID) (config.Node, bool) {
	return lists.Find(c.Nodes, func(node config.Node) bool { return node.Name == name })
}

// NodeNames returns the names of the nodes that meet a condition.
func NodeNames(nodes []config.Node, isWanted func(config.Node) bool) []levels.NodeID {
	return lists.FilterMap(nodes, func(node config.Node) (levels.NodeID, bool) { return node.Name, isWanted(node) })
}
