package agent

import (
	"context"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/internal/agreed"
	"github.com/cssc-ha/cssc/internal/shell"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// The register reaches a node only if that node hears another one. A node that was off while addresses or members changed may not. So
// the master, or every node if there is none, tells silent nodes where the installed configuration is, and they fetch it.

const (
	// minCatchUpDelay and maxCatchUpDelay bound the delay before a round of requests. It doubles while the same nodes are silent.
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

// fileRequest asks for the installed configuration if it is newer than Generation.
type fileRequest struct {
	Generation uint64      `json:"generation"`
	Cluster    store.HexID `json:"cluster"`
	// Joining means that the sender is not a member yet. It gets the active file in any case.
	Joining bool `json:"joining,omitempty"`
}

type fileResponse struct {
	Generation uint64      `json:"generation"`
	Cluster    store.HexID `json:"cluster"`
	// File is empty if the sender has it already.
	File []byte `json:"file,omitempty"`
	Hash string `json:"hash,omitempty"`
	// Mode has the permissions of cssc.toml. Earlier releases do not send it.
	Mode fs.FileMode `json:"mode,omitempty"`
}

func (r fileResponse) configuration() agreed.Configuration {
	return agreed.Configuration{Generation: r.Generation, Text: string(r.File), Digest: config.SharedDigest(string(r.File))}
}

// catchUpPart passes committed configurations to and from the nodes that the register does not reach.
type catchUpPart struct {
	*common
	election *electionPart
	agreed   *agreedPart
	files    *filePart
	gossip   *gossipPart

	// nodes are the targets of the next round, at the time at.
	nodes []levels.NodeID
	at    levels.Instant
	delay time.Duration
	// askedMaster is the master under which this node has asked for a file of version 0.2.
	askedMaster election.NodeID
}

func (p *catchUpPart) deadline() levels.Instant {
	return timers.If(len(p.nodes) > 0 && !p.tasks.IsRunning(callCatchUp), p.at)
}

func (p *catchUpPart) follow(now levels.Instant) {
	c := p.config.Load()
	if c.ClusterOfOne() || p.ports.Files == nil || p.ports.AskAt == nil || p.gossip.left || p.files.cluster == 0 {
		p.nodes = nil

		return
	}
	seen, isUpgrade := p.election.machine.View(), !p.agreed.exists()
	nodes := p.silentNodes(&seen)
	if isUpgrade {
		nodes = p.oldSources(&seen)
	}
	if !slices.Equal(nodes, p.nodes) {
		p.nodes, p.delay, p.at = nodes, minCatchUpDelay, now.Add(minCatchUpDelay)
	}
	if now < p.deadline() {
		return
	}
	p.delay = min(2*p.delay, maxCatchUpDelay)
	p.at, p.askedMaster = now.Add(p.delay*time.Duration(1+len(nodes)/maxConcurrentCalls)), seen.Master
	own, addresses := p.announcement(), p.addresses(nodes)
	p.tasks.Call(tasks.Call{Name: callCatchUp, Timeout: time.Minute}, func(ctx context.Context) error {
		mapParallel(addresses, maxConcurrentCalls, func(address string) (err error) { // the next round repeats what fails
			if isUpgrade {
				return p.agent.fetchFile(ctx, address, fileRequest{Cluster: own.Cluster, Generation: own.Generation})
			}
			_, err = askAddress[struct{}](ctx, p.agent, addressCall{c.Security.Keyring, address, methodAnnounce, own})

			return err
		})

		return nil
	})
}

// silentNodes returns the listed nodes that this one must tell of its configuration.
func (p *catchUpPart) silentNodes(seen *election.View) []levels.NodeID {
	if seen.Master != "" && !p.election.hasLease() || p.files.generation() == 0 {
		return nil
	}
	var silent []levels.NodeID
	for _, peer := range seen.Peers {
		if node := levels.NodeID(peer.Node); !peer.Alive && isListed(*p.config.Load(), node) {
			silent = append(silent, node)
		}
	}

	return silent
}

// oldSources returns the nodes that may have a newer file during an upgrade. Nodes of version 0.2 pass a file on only on request.
func (p *catchUpPart) oldSources(seen *election.View) []levels.NodeID {
	c := p.config.Load()
	var sources []levels.NodeID
	for _, peer := range seen.Peers {
		mayHaveFile := peer.Alive && (peer.Node == seen.Master || p.election.hasLease())
		if c.Security.RemoteApply && (seen.Master == "" || mayHaveFile && (seen.Master != p.askedMaster || peer.Hash != c.Hash)) {
			sources = append(sources, levels.NodeID(peer.Node))
		}
	}

	return sources
}

func (p *catchUpPart) announcement() announceRequest {
	c := p.config.Load()
	own := announceRequest{Cluster: store.HexID(p.files.cluster), Generation: p.files.generation()}
	for _, node := range c.Nodes {
		if node.Name == c.Levels.Node {
			own.Address = node.Address
		}
	}

	return own
}

// addresses returns the current and the former addresses of the nodes.
func (p *catchUpPart) addresses(nodes []levels.NodeID) []string {
	var all []string
	for _, node := range p.config.Load().Nodes {
		if slices.Contains(nodes, node.Name) {
			all = append(append(all, node.Address), p.agreed.stored().Configuration.Addresses[node.Name]...)
		}
	}

	return slices.Compact(slices.Sorted(slices.Values(all)))
}

// handleAnnounce fetches a newer configuration of this node's cluster, unless a master delivers it.
func (a *Agent) handleAnnounce(ctx context.Context, _ levels.NodeID, request announceRequest) (any, error) {
	var own fileRequest
	var isWanted bool
	if err := a.callAndWait(ctx, func(l *loop) {
		own = fileRequest{Cluster: store.HexID(l.files.cluster), Generation: l.files.generation()}
		if fetched := l.files.fetched; fetched != nil {
			own.Generation = max(own.Generation, fetched.Generation)
		}
		isWanted = !l.files.hasMaster() && own.Cluster != 0 && own.Cluster == request.Cluster && own.Generation < request.Generation
	}); err != nil || !isWanted {
		return struct{}{}, err
	}

	return struct{}{}, a.fetchFile(ctx, request.Address, own)
}

// fetchFile asks the node at an address for a newer configuration, and passes that on to the loop.
func (a *Agent) fetchFile(ctx context.Context, address string, request fileRequest) error {
	answer, err := askAddress[fileResponse](ctx, a, addressCall{a.config.Load().Security.Keyring, address, methodFile, request})
	if err != nil || answer.Cluster != request.Cluster {
		return err
	}

	return a.call(ctx, func(l *loop) { l.files.noteFetched(answer) })
}

// handleFile returns the installed configuration, which is a committed one. A new member gets the active text instead, since it
// needs the node table by which this node admits it.
func (a *Agent) handleFile(ctx context.Context, from levels.NodeID, request fileRequest) (any, error) {
	var answer fileResponse
	if err := a.callAndWait(ctx, func(l *loop) {
		c := l.config.Load()
		answer = fileResponse{Generation: l.files.generation(), Cluster: store.HexID(l.election.machine.View().Cluster), Hash: c.Hash}
		switch text, isKnown := l.files.installedText(); {
		case request.Joining:
			if answer.File = []byte(sharedFile(c)); l.files.installed.Digest != l.files.loadedDigest() {
				answer.Generation = 0
			}
		case isKnown && answer.Cluster == request.Cluster && answer.Generation > request.Generation:
			answer.File = []byte(text)
		}
	}); err != nil {
		return nil, err
	}
	if files, ok := a.options.Ports.Files.(privateFiles); ok {
		answer.Mode = files.Mode()
	}
	if request.Joining {
		if err := checkJoiner(a.Status(), from); err != nil {
			return nil, err
		}
	}

	return answer, nil
}

func checkJoiner(status *levels.Status, joiner levels.NodeID) error {
	if status == nil {
		return errJustStarted
	}
	switch at := slices.IndexFunc(status.Nodes, func(n levels.NodeView) bool { return n.Node == joiner }); {
	case at < 0:
		return levels.Refuse(levels.NewProblem(levels.ProblemNotListed, fmt.Sprintf(
			"no node %q is in the node table; run on a member: cssc node add %s=ADDRESS; then join again",
			string(joiner), shell.Quote(string(joiner)))))
	case status.Nodes[at].Alive && !status.Nodes[at].OtherCluster:
		return fmt.Errorf("%w: a machine that is called %s is a member already; "+
			"this machine needs a name of its own: its host name, or [local] node", levels.ErrRefused, joiner)
	}

	return nil
}

// addressCall is a request that is encrypted with the keys of a keyring file.
type addressCall struct {
	keyring, address, method string
	body                     any
}

// askAddress sends a request to the node at an address, which need not list this one.
func askAddress[A any](ctx context.Context, a *Agent, call addressCall) (none A, _ error) {
	if a.options.Ports.AskAt == nil {
		return none, fmt.Errorf("%w: this agent has no network", levels.ErrRefused)
	}
	ctx, cancel := context.WithTimeout(ctx, fileTimeout)
	defer cancel()
	request, err := encodeRequest(ctx, call.method, call.body)
	if err != nil {
		return none, err
	}
	data, err := a.options.Ports.AskAt(ctx, call.keyring, call.address, a.config.Load().Levels.Node, request)
	if err != nil {
		return none, err
	}

	return decodeResponse[A](levels.NodeID(call.address), data)
}
