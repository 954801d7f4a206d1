package configuring

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/configchange"
	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/internal/decide/install"
	"github.com/cssc-ha/cssc/internal/decide/mastership"
	"github.com/cssc-ha/cssc/internal/explain/eventlog"
	"github.com/cssc-ha/cssc/internal/wire/activeconfig"
	"github.com/cssc-ha/cssc/internal/wire/peerwire"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

const (
	// minInstallDelay and maxInstallDelay bound the delay before another attempt to install. It doubles with each failure.
	minInstallDelay = time.Second
	maxInstallDelay = 16 * time.Second
	// commitTimeout bounds the master's wait for the others to learn of a commit, commitInterval is the interval of its checks.
	commitTimeout  = 2 * time.Second
	commitInterval = 25 * time.Millisecond
	// holdTimeout bounds the time for which an elected master waits for its configuration.
	holdTimeout = 30 * time.Second

	topicInstall   = "agreed configuration"
	topicInstalled = "installed configuration"
)

// filePart makes the newest committed configuration the active one of this node.
type filePart struct {
	*Feature

	// installed is the agreed configuration that this node has loaded last. A person may have loaded another text since.
	installed store.AppliedState
	// fetched is a committed configuration that has not come by the register, or nil.
	fetched *installation
	// ownDigest is that of the last text that an operator has applied on this node.
	ownDigest string

	// current is the installation that runs or has failed, since the time at which it was first due.
	current store.AppliedState
	since   levels.Instant
	// err is the result of the last attempt. The next one begins at retryAt, or when triedWith is no longer the active configuration.
	triedWith  *config.Config
	err        error
	retryAt    levels.Instant
	retryDelay time.Duration
	isRunning  bool
	// isDeferred reports that the last attempt has left an edit in place, which is about to become the agreed text.
	isDeferred bool
	// protected is the generation for which protectRole has acted.
	protected uint64
	// awaitsUnits reports that no resync has yet seen the units of the active configuration.
	awaitsUnits bool
	// heldSince is the time since which this node is elected and waits for its configuration, or 0. isOverdue reports that it has
	// waited for holdTimeout.
	heldSince levels.Instant
	isOverdue bool

	// digest caches loadedDigest for digestOf, cluster the ID of the cluster as of the last batch.
	digest   string
	digestOf *config.Config
	cluster  election.ClusterID
}

// loadedDigest identifies the text of the active configuration. It is empty if the agent has no files.
func (p *filePart) loadedDigest() string {
	if c := p.Config(); c != p.digestOf && p.ports.Files != nil {
		p.digest = config.SharedDigest(c.Main)
		p.digestOf = c
	}

	return p.digest
}

// generation returns the number of the installed configuration, or 0 if that belongs to another cluster.
func (p *filePart) generation() uint64 {
	if p.installed.Cluster == 0 || p.cluster == 0 || p.installed.Cluster == p.cluster {
		return p.installed.Generation
	}

	return 0
}

// node collects the facts from which package install decides.
func (p *filePart) node() install.Node {
	active := p.Config()
	stored := p.Register.Stored()
	node := install.Node{
		Name: active.Levels.Node, HasFiles: p.ports.Files != nil, IsAlone: active.ClusterOfOne(),
		Generation: p.generation(), Installed: p.installed.Digest, Loaded: p.loadedDigest(),
		IsRemoved: slices.Contains(stored.Removed, active.Levels.Node), TakesOverByProbe: stored.Probe.IsProven,
		HasMastersState: p.hasMaster() && p.Election.Machine.IsCurrent(),
	}
	if p.isRunning {
		node.Installing = p.current.Digest
	}

	return node
}

func (p *filePart) isBehind(c *agreed.Configuration) bool { return p.node().IsBehind(c) }

// target returns the committed configuration that this node must install, or nil.
func (p *filePart) target() *agreed.Configuration {
	var committed, fetched *agreed.Configuration
	if state := p.Register.Committed(); state != nil {
		committed = &state.Configuration
	}
	if p.fetched != nil && p.fetched.cluster == p.cluster {
		fetched = &p.fetched.Configuration
	}

	return p.node().Target(committed, fetched)
}

func (p *filePart) hasMaster() bool { return p.Election.Master() != "" }

// isOutstanding reports whether a committed configuration is not active yet.
func (p *filePart) isOutstanding() bool { return p.target() != nil }

func (p *filePart) isForbidden(c *agreed.Configuration) bool {
	return !p.Config().Security.RemoteApply && c.Digest != p.ownDigest
}

// holdsMaster reports whether this node must not begin to serve, because it stores a configuration that it has not loaded.
func (p *filePart) holdsMaster() bool {
	c := &p.Register.Stored().Configuration

	return p.node().MustLoad(c) && !p.isForbidden(c) || p.awaitsUnits
}

// hold keeps a node that lacks its configuration from starting as master. If that cannot be installed, another node should try.
func (p *filePart) hold() mastership.Hold {
	switch {
	case !p.holdsMaster():
		return mastership.Hold{}
	case !p.hasFailed():
		return install.Loading.Hold()
	default:
		return install.Failed.Hold()
	}
}

// hasFailed reports whether the last attempt to install has failed, or has kept a master waiting for too long.
func (p *filePart) hasFailed() bool { return p.err != nil || p.isOverdue }

// newInstallation returns the work for a configuration of a cluster.
func (p *filePart) newInstallation(c agreed.Configuration, cluster election.ClusterID) *installation {
	after := p.generation()
	if p.installed.Digest == "" {
		after = 0
	}
	stored := p.Register.Stored()
	work := &installation{Configuration: c, cluster: cluster, unedited: append(stored.DigestsAfter(after), config.SharedDigest(""))}
	switch {
	case !stored.HasLost(p.generation(), p.installed.Digest): // else this node has the only copy
		work.unedited = append(work.unedited, p.installed.Digest)
	case stored.Configuration.Digest == c.Digest && p.installed.Digest != "": // else the stored state may only lag behind a fetched file
		work.lost = p.generation()
	}

	return work
}

func (p *filePart) deadline() levels.Instant {
	held := timers.If(p.heldSince != 0 && !p.isOverdue, p.heldSince.Add(holdTimeout))

	return min(held, timers.If(p.mayBegin() && p.isOutstanding(), p.retryAt))
}

func (p *filePart) mayBegin() bool {
	return !p.isRunning && p.Startup.AcceptsRequests && !p.Restart.IsPlanned()
}

// follow begins the installation that is due.
func (p *filePart) follow(now levels.Instant) {
	if p.ports.Files == nil {
		return
	}
	p.cluster = p.Election.Machine.State().Cluster
	defer func() { p.Facts.AwaitsConfiguration = p.holdsMaster() }() // an installation that begins below changes it
	isHeld := p.holdsMaster() && p.Role.IsElected()
	if !isHeld {
		p.heldSince = 0
	} else if p.heldSince == 0 {
		p.heldSince = now
	}
	// Without a quorum no other node can take over, and only a mastership of this one commits the configuration.
	p.isOverdue = p.isOverdue && p.holdsMaster() && p.Roster.Cluster().View.Quorate || isHeld && now >= p.heldSince.Add(holdTimeout)
	p.protectRole(&p.Register.Stored().Configuration)
	c := p.target()
	if c == nil {
		p.err = nil
		p.fetched = nil
	}
	if c == nil || !p.mayBegin() {
		return
	}
	if next := (store.AppliedState{Generation: c.Generation, Cluster: p.cluster, Digest: c.Digest}); next != p.current {
		p.current = next
		p.since = now
		p.err = nil
		p.retryAt = now
		p.retryDelay = minInstallDelay
		p.isDeferred = false
	}
	switch {
	case now < p.retryAt && (p.err == nil || p.triedWith == p.Config()) && (!p.isDeferred || !isHeld):
	case p.movesNodes(c) && now < p.since.Add(commitTimeout) && p.awaitsOthers():
		p.retryAt = now.Add(commitInterval)
	default:
		work := p.newInstallation(*c, p.cluster)
		work.isForbidden = p.isForbidden(c)
		work.master = p.Election.Master()
		work.mayHaveMaster = work.master == "" && now < p.since.Add(p.Config().Mastership.Lease)
		p.begin(work)
	}
}

// protectRole lets the master keep its role while the nodes load new addresses, each at its own time. It acts before the
// commit, because a node may move to another address right after that.
func (p *filePart) protectRole(c *agreed.Configuration) {
	if p.protected == c.Generation || !p.Election.HasLease() || !p.isBehind(c) || c.Digest == p.loadedDigest() {
		return
	}
	p.protected = c.Generation
	if p.movesNodes(c) {
		p.Restart.ExtendLease()
	}
}

// movesNodes reports whether a configuration has another address for a node. The nodes then lose touch until all have loaded it.
func (p *filePart) movesNodes(c *agreed.Configuration) bool {
	active := p.Config()

	return !active.ClusterOfOne() && slices.ContainsFunc(active.Nodes, func(node config.Node) bool {
		return len(c.Addresses[node.Name]) > 0 && c.Addresses[node.Name][0] != node.Address
	})
}

// awaitsOthers reports whether a node may need this one to learn of the commit.
func (p *filePart) awaitsOthers() bool {
	seen := p.Election.Machine.View()

	return (seen.Master == "" || p.Election.HasLease()) && slices.ContainsFunc(seen.Peers, func(other election.PeerView) bool {
		return other.Alive && lacksCommit(&other, seen.Stamp)
	})
}

func (p *filePart) begin(work *installation) {
	p.isRunning = true
	p.rollout.begin()
	p.Tasks.Run(p.Units.ReloadTimeout(), func(ctx context.Context) tasks.Result {
		err := p.install(ctx, work, func() { p.noteInstalled(work) })

		return func() { p.end(work, err) }
	})
}

// noteInstalled records that a configuration is active.
func (p *filePart) noteInstalled(work *installation) {
	p.installed = work.record()
	p.err = nil
	p.Journal.Log(journal.ConfigApplied, "generation", work.Generation, "by", work.By, "reason", work.Reason,
		"changes", strings.Join(work.Changes, "; "))
	p.Journal.Note(eventlog.OfConfiguration(work.Generation, work.By, work.Reason, work.Changes))
	p.Publisher.NoteChange(true)
}

func (p *filePart) end(work *installation, err error) {
	p.isRunning = false
	p.triedWith = p.Config()
	p.isDeferred = errors.Is(err, errDeferred)
	if p.installed == work.record() {
		p.Disk.NoteWrite(topicInstalled, err, p.saveAgain)
	} else if !errors.Is(err, errRestarting) {
		p.err = err
		p.retryAt = p.Clock().Add(p.retryDelay)
		p.retryDelay = min(2*p.retryDelay, maxInstallDelay)
	}
	if p.isDeferred {
		p.err = nil
	}
}

// saveAgain repeats the last step of an installation. One that runs meanwhile may be of a newer generation, and goes first.
func (p *filePart) saveAgain() {
	p.Tasks.Go(func(ctx context.Context) {
		if !async.Send(ctx.Done(), p.installing, struct{}{}) {
			return
		}
		defer func() { <-p.installing }()
		installed, err := tasks.Get(ctx, p.Tasks, func() store.AppliedState { return p.installed })
		if err == nil {
			err = p.ports.Store.SaveApplied(installed)
		}
		p.Tasks.Send(ctx, func() { p.Disk.NoteWrite(topicInstalled, err, p.saveAgain) })
	})
}

// noteUnits records that a resync has read the members of the configuration with that marker.
func (p *filePart) noteUnits(marker string) {
	if p.awaitsUnits && marker == activeconfig.Marker(p.Config()) {
		p.awaitsUnits = false
	}
}

// noteFetched records a committed configuration of another node.
func (p *filePart) noteFetched(answer peerwire.FileResponse) {
	if len(answer.File) > 0 && (p.fetched == nil || p.fetched.Generation < answer.Generation) {
		p.fetched = &installation{Configuration: configurationOf(answer), cluster: election.ClusterID(answer.Cluster)}
	}
}

// installedText returns the text of the installed configuration, if this node still has it.
func (p *filePart) installedText() (text string, isKnown bool) {
	if p.generation() == 0 {
		return "", false
	}
	for _, c := range p.Register.Stored().Configurations() {
		if c.Digest == p.installed.Digest {
			return c.Text, true
		}
	}

	return configchange.SharedFile(p.Config()), p.installed.Digest == "" || p.installed.Digest == p.loadedDigest()
}

// dropUnlisted removes unlisted nodes that have no vote.
func (f *Feature) dropUnlisted(levels.Instant) {
	c := f.Config()
	isGone := func(node config.Node) bool { return node.Unlisted && !f.Election.HasVote(node.Name) }
	if slices.ContainsFunc(c.NodesAndWitness(), isGone) {
		next := *c
		if c.Witness.Unlisted { // ApplyConfig keeps it while it votes
			next.Witness = config.Witness{}
		}
		next.Nodes = lists.Without(c.Nodes, isGone)
		f.ApplyConfig(&next)
	}
}

// AwaitGeneration waits briefly until this node has learned of a commit. The callers of Apply take a status without NeedReload for the end.
func (f *Feature) AwaitGeneration(ctx context.Context, generation uint64) {
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	for {
		isKnown, err := tasks.Get(ctx, f.Tasks, func() bool {
			return f.Register.Committed() != nil && f.Register.Committed().Configuration.Generation >= generation
		})
		if err != nil || isKnown || !async.Sleep(ctx, commitInterval) {
			return
		}
	}
}
