package configuring

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/configchange"
	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/internal/upgrade"
	"github.com/cssc-ha/cssc/internal/wire/peerwire"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// The register reaches a node only if messages pass in both directions between it and another one. If it has missed a change of addresses
// or members, they may pass in one or in none. So the master, or every node if there is none, tells such nodes where the installed
// configuration is, and they fetch it.

const (
	// minCatchUpDelay and maxCatchUpDelay bound the delay before a round of requests. It doubles while the targets stay the same.
	minCatchUpDelay = time.Second
	maxCatchUpDelay = 8 * time.Second
	// fileTimeout limits one request.
	fileTimeout = 4 * time.Second

	callCatchUp = "newer configuration"
)

// announceRequest says that the node at Address has installed a generation.
type announceRequest struct {
	Cluster    store.HexID `json:"cluster"`
	Generation uint64      `json:"generation"`
	Address    string      `json:"address"`
}

func configurationOf(r peerwire.FileResponse) agreed.Configuration {
	return agreed.Configuration{Generation: r.Generation, Text: string(r.File), Digest: config.SharedDigest(string(r.File))}
}

// catchUpPart passes committed configurations to and from the nodes that the register does not reach.
type catchUpPart struct {
	*Feature

	// nodes are the targets of the next round, at the time at.
	nodes []levels.NodeID
	at    levels.Instant
	delay time.Duration
}

func (p *catchUpPart) deadline() levels.Instant {
	return timers.If(len(p.nodes) > 0 && !p.Tasks.IsRunning(callCatchUp), p.at)
}

func (p *catchUpPart) follow(now levels.Instant) {
	c := p.Config()
	if c.ClusterOfOne() || p.ports.Files == nil || !p.Peers.CanCallAt() || p.Facts.HasLeft || p.files.cluster == 0 {
		p.nodes = nil

		return
	}
	seen := p.Election.Machine.Summary()
	nodes := p.unreachedNodes(&seen)
	if !slices.Equal(nodes, p.nodes) {
		p.nodes = nodes
		p.delay = minCatchUpDelay
		p.at = now.Add(minCatchUpDelay)
	}
	if now < p.deadline() {
		return
	}
	p.delay = min(2*p.delay, maxCatchUpDelay)
	p.at = now.Add(p.delay * time.Duration(1+len(nodes)/peer.MaxConcurrentCalls))
	own := p.announcement()
	addresses := p.addresses(nodes)
	p.Tasks.Call(tasks.Call{Name: callCatchUp, Timeout: time.Minute}, func(ctx context.Context) error {
		async.MapParallel(addresses, peer.MaxConcurrentCalls, func(address string) error { // the next round repeats what fails
			_, err := p.calls.announce.CallAt(ctx, c.Security.Keyring, address, own)

			return err
		})

		return nil
	})
}

// unreachedNodes returns the listed nodes that this one must tell of its configuration: the silent ones, and those that have loaded other
// settings and lack the commit. The latter may be heard without hearing this node, or without being able to fetch from it.
func (p *catchUpPart) unreachedNodes(seen *election.View) (nodes []levels.NodeID) {
	if seen.Master != "" && !p.Election.HasLease() || p.files.generation() == 0 {
		return nil
	}
	for i := range seen.Peers {
		other := &seen.Peers[i]
		isBehind := other.Hash != p.Config().Hash && !other.OtherCluster && lacksCommit(other, seen.Stamp)
		if node := levels.NodeID(other.Node); (!other.Alive || isBehind) && p.Lists(node) {
			nodes = append(nodes, node)
		}
	}

	return nodes
}

// lacksCommit reports whether a node has yet to learn that the value with this stamp is committed.
func lacksCommit(other *election.PeerView, stamp election.Stamp) bool {
	return !other.Outdated && (!other.Committed || !other.Stamp.IsSameWrite(stamp))
}

func (p *catchUpPart) announcement() announceRequest {
	self, _ := core.FindNode(p.Config(), p.Self())

	return announceRequest{Cluster: store.HexID(p.files.cluster), Generation: p.files.generation(), Address: self.Address}
}

// addresses returns the current and the former addresses of the nodes.
func (p *catchUpPart) addresses(nodes []levels.NodeID) []string {
	var all []string
	for _, node := range p.Config().Nodes {
		if slices.Contains(nodes, node.Name) {
			all = append(append(all, node.Address), p.Register.Stored().Configuration.Addresses[node.Name]...)
		}
	}

	return lists.Union(all)
}

// handleAnnounce fetches a newer configuration of this node's cluster. A node that has a master takes it only from that one, and only while
// the register has not delivered it: the renewals of a master that has moved arrive, but requests go to its old address.
func (f *Feature) handleAnnounce(ctx context.Context, from levels.NodeID, request announceRequest) (struct{}, error) {
	var own peerwire.FileRequest
	var isWanted bool
	if err := f.Tasks.Do(ctx, func() {
		own = peerwire.FileRequest{Cluster: store.HexID(f.files.cluster), Generation: f.files.generation()}
		if fetched := f.files.fetched; fetched != nil {
			own.Generation = max(own.Generation, fetched.Generation)
		}
		mayFetch := !f.files.hasMaster() || from == f.Election.Master() && !f.Election.Machine.IsCurrent()
		isWanted = mayFetch && own.Cluster != 0 && own.Cluster == request.Cluster && own.Generation < request.Generation
	}); err != nil || !isWanted {
		return struct{}{}, err
	}

	return struct{}{}, f.fetchFile(ctx, request.Address, own)
}

// fetchFile asks the node at an address for a newer configuration, and passes that on to the loop.
func (f *Feature) fetchFile(ctx context.Context, address string, request peerwire.FileRequest) error {
	answer, err := f.calls.file.CallAt(ctx, f.Config().Security.Keyring, address, request)
	if err != nil || answer.Cluster != request.Cluster {
		return err
	}

	return f.Tasks.Enter(ctx, func() { f.files.noteFetched(answer) })
}

// handleFile returns the installed configuration, which is a committed one. A new member gets the active text instead, since it
// needs the node table by which this node admits it.
func (f *Feature) handleFile(ctx context.Context, from levels.NodeID, request peerwire.FileRequest) (peerwire.FileResponse, error) {
	var answer peerwire.FileResponse
	var outdatedBy election.NodeID
	if err := f.Tasks.Do(ctx, func() {
		c := f.Config()
		outdatedBy = f.Election.Machine.State().OutdatedBy
		answer = peerwire.FileResponse{Generation: f.files.generation(), Cluster: store.HexID(f.Election.Machine.Summary().Cluster), Hash: c.Hash}
		switch text, isKnown := f.files.installedText(); {
		case request.Joining:
			answer.Compat = compatTexts(c)
			answer.File = []byte(configchange.SharedFile(c))
			if f.files.installed.Digest != f.files.loadedDigest() {
				answer.Generation = 0
			}
		case isKnown && answer.Cluster == request.Cluster && answer.Generation > request.Generation:
			answer.File = []byte(text)
		}
	}); err != nil {
		return peerwire.FileResponse{}, err
	}
	if outdatedBy != "" { // a join, also that of a member, would install keys that the cluster no longer accepts
		return peerwire.FileResponse{}, fmt.Errorf("%w: the cluster has continued without %s, and has other keys; join with the token of %s",
			levels.ErrRefused, f.Config().Levels.Node, outdatedBy)
	}
	if request.Joining {
		if err := checkJoiner(f.Status(), from); err != nil {
			return peerwire.FileResponse{}, err
		}
	}

	return answer, nil
}

// compatTexts has an entry for each compat file, which is empty unless the file has a setting with an effect. A joining node of 0.7
// would write a default text for a missing entry, and so turn on the switches of [compat].
func compatTexts(c *config.Config) map[string]string {
	texts := map[string]string{}
	for _, name := range upgrade.CompatFiles() {
		texts[name] = ""
	}
	for _, path := range c.CompatSettings {
		name := filepath.Base(path)
		texts[name] = c.CompatFiles[name]
	}

	return texts
}

func checkJoiner(status *levels.Status, joiner levels.NodeID) error {
	if status == nil {
		return core.ErrJustStarted
	}
	switch node, isListed := lists.Find(status.Nodes, func(n levels.NodeView) bool { return n.Node == joiner }); {
	case !isListed:
		return levels.Refuse(levels.NewProblem(levels.ProblemNotListed, fmt.Sprintf(advice.JoinerUnlisted,
			string(joiner), shell.Quote(string(joiner)))))
	case node.Alive && !node.OtherCluster:
		return fmt.Errorf("%w: a machine that is called %s is a member already; "+
			"this machine needs a name of its own: its host name, or [local] node", levels.ErrRefused, joiner)
	}

	return nil
}
