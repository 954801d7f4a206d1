package agent

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

const (
	// fileInterval is the interval of requests for a newer file, and urgentFileInterval that of a new master and of a node
	// without a master. The latter begins after masterlessDelay.
	fileInterval       = 30 * time.Second
	urgentFileInterval = 5 * time.Second
	masterlessDelay    = 5 * time.Second
	// fileTimeout limits one request.
	fileTimeout = 4 * time.Second
)

// fileRequest asks for the active file if it is newer than Generation.
type fileRequest struct {
	Generation uint64      `json:"generation"`
	Cluster    store.HexID `json:"cluster"`
	// Joining means that the sender is not a member yet. It gets the file in any case.
	Joining bool `json:"joining,omitempty"`
}

type fileResponse struct {
	Generation uint64      `json:"generation"`
	Cluster    store.HexID `json:"cluster"`
	// File is empty if the sender has it already.
	File []byte `json:"file,omitempty"`
	Hash string `json:"hash,omitempty"`
}

// handleFile returns the active file. An installed one that is not loaded yet does not count: the response would have its
// generation with the text of the one before, and the other node would keep that.
func (a *Agent) handleFile(ctx context.Context, from levels.NodeID, request fileRequest) (any, error) {
	var c *config.Config
	var answer fileResponse
	if err := a.callAndWait(ctx, func(l *loop) {
		cluster := l.election.machine.View().Cluster
		c, answer.Generation, answer.Cluster = l.config.Load(), l.files.activeGeneration(cluster), store.HexID(cluster)
	}); err != nil {
		return nil, err
	}
	if request.Joining {
		status := a.Status()
		listed := status != nil && slices.ContainsFunc(status.Nodes, func(n levels.NodeView) bool { return n.Node == from })
		alive := status != nil && slices.ContainsFunc(status.Nodes, func(n levels.NodeView) bool { return n.Node == from && n.Alive })
		switch {
		case !listed:
			return nil, fmt.Errorf("%w: no node %q is in the node table; add it to the file, run \"cssc apply FILE\" on a member, then join again",
				levels.ErrRefused, string(from))
		case alive:
			return nil, fmt.Errorf("%w: a machine that is called %s is a member already; "+
				"this machine needs a name of its own: its host name, or [local] node", levels.ErrRefused, from)
		}
		answer.File, answer.Hash = []byte(sharedFile(c)), c.Hash

		return answer, nil
	}
	if answer.Cluster == request.Cluster && answer.Generation > request.Generation {
		answer.File, answer.Hash = []byte(sharedFile(c)), c.Hash
	}

	return answer, nil
}

// requestFile requests a newer file from another node, regularly and after each change of the master.
func (l *loop) requestFile(now levels.Instant) {
	c, seen := l.config.Load(), l.election.machine.View()
	master := levels.NodeID(seen.Master)
	if master != l.files.master || master != "" {
		l.files.sinceMaster = now
	}
	if master != l.files.master {
		l.files.master, l.files.askAt, l.files.asked = master, now, 0
	}
	switch {
	case l.tasks.IsRunning(callFile) || now < l.files.askAt:
		return
	case c.ClusterOfOne() || !l.startup.acceptsRequests || l.gossip.left || l.restart.requested,
		l.ports.Files == nil || !c.Security.RemoteApply:
		l.files.askAt = now.Add(fileInterval)

		return
	case master == "" && now < l.files.sinceMaster.Add(masterlessDelay):
		l.files.askAt = l.files.sinceMaster.Add(masterlessDelay)

		return
	}
	request := fileRequest{Cluster: store.HexID(seen.Cluster), Generation: l.files.applied.generation(seen.Cluster)}
	ask, isUrgent := l.files.nextSource(c, request)
	l.files.askAt = now.Add(fileInterval + time.Duration(len(c.Nodes))*20*time.Millisecond)
	if isUrgent {
		l.files.askAt = now.Add(urgentFileInterval)
	}
	l.tasks.Call(tasks.Call{Name: callFile, Timeout: fileTimeout + requestTimeout}, func(ctx context.Context) error {
		answer, err := ask(ctx, l.agent)
		if err != nil || len(answer.File) == 0 {
			return nil //nolint:nilerr // an older release, or a node that is off
		}

		return l.agent.takeFile(ctx, answer)
	})
}

type fileSource func(context.Context, *Agent) (fileResponse, error)

// nextSource returns the function that asks the next node for a newer file, and whether another one should be asked soon.
// It is the master. The master itself asks one listed node after the other, since it may have been off when a file was
// applied. Without a master it is the same, but by address, because other addresses may have changed meanwhile.
func (f *filePart) nextSource(c *config.Config, request fileRequest) (ask fileSource, isUrgent bool) {
	target := f.master
	if f.master == "" || f.master == c.Levels.Node {
		others := slices.DeleteFunc(slices.Clone(c.Nodes), func(n config.Node) bool { return n.Name == c.Levels.Node })
		next := others[f.asked%len(others)]
		f.asked++
		if f.master == "" {
			return func(ctx context.Context, a *Agent) (fileResponse, error) {
				return a.requestFileFromAddress(ctx, next.Address, request)
			}, true
		}
		target, isUrgent = next.Name, f.asked < len(others)
	}

	return func(ctx context.Context, a *Agent) (fileResponse, error) {
		return callNode[fileResponse](ctx, a, outgoingCall{target, methodFile, request, fileTimeout})
	}, isUrgent
}

// requestFileFromAddress requests the file from the node at an address, with the keys of this node.
func (a *Agent) requestFileFromAddress(ctx context.Context, address string, request fileRequest) (fileResponse, error) {
	c := a.config.Load()

	return a.requestFileAsUnlisted(ctx, c.Security.Keyring, address, request)
}

func (a *Agent) requestFileAsUnlisted(ctx context.Context, keyring, address string, request fileRequest) (fileResponse, error) {
	if a.options.Ports.AskAt == nil {
		return fileResponse{}, fmt.Errorf("%w: this agent has no network", levels.ErrRefused)
	}
	ctx, cancel := context.WithTimeout(ctx, fileTimeout)
	defer cancel()
	text, err := encodeRequest(methodFile, request)
	if err != nil {
		return fileResponse{}, err
	}
	data, err := a.options.Ports.AskAt(ctx, keyring, address, a.config.Load().Levels.Node, text)
	if err != nil {
		return fileResponse{}, err
	}

	return decodeResponse[fileResponse](levels.NodeID(address), data)
}

// takeFile checks and installs a newer file of another node.
func (a *Agent) takeFile(ctx context.Context, answer fileResponse) error {
	if _, err := a.checkFile(ctx, string(answer.File)); err != nil {
		return fmt.Errorf("the cluster has a newer configuration (generation %d), which this node cannot use: %w", answer.Generation, err)
	}

	return a.installFile(string(answer.File), answer.Generation, election.ClusterID(answer.Cluster))
}

// Join installs the configuration of another cluster, named by the address of a member, and restarts the agent. It
// returns the steps. It refuses while services of this node run.
func (a *Agent) Join(ctx context.Context, request levels.JoinRequest) ([]string, error) {
	c, status := a.config.Load(), a.Status()
	if c == nil || status == nil {
		return nil, fmt.Errorf("join: %w: the agent has just started", levels.ErrTryAgain)
	}
	var record election.Record
	if err := a.callAndWait(ctx, func(l *loop) { record = l.election.machine.View().Record }); err != nil {
		return nil, err
	}
	switch {
	case !c.ClusterOfOne() && status.Master != "":
		return nil, fmt.Errorf("join: %w: this node is a member of the cluster whose master is %s", levels.ErrRefused, status.Master)
	case !c.ClusterOfOne() && len(record.Voters) > 0:
		return nil, fmt.Errorf("join: %w: this node belongs to a cluster with the voters %s; when that is over: cssc voter forget",
			levels.ErrRefused, record)
	}
	answer, err := a.requestFileAsUnlisted(ctx, request.Keyring, request.Address, fileRequest{Joining: true})
	if err != nil {
		return nil, fmt.Errorf("join: %w", err)
	}
	next, err := a.checkFile(ctx, string(answer.File))
	switch {
	case err != nil:
		return nil, fmt.Errorf("join: the file of that cluster: %w", err)
	case next.ClusterOfOne():
		return nil, fmt.Errorf("join: %w: that node is alone; list this one in its file and run \"cssc apply FILE\" there", levels.ErrRefused)
	case next.Hash != answer.Hash:
		return nil, fmt.Errorf("join: %w: the settings differ although the file is the same: make /etc/cssc/conf.d as it is there",
			levels.ErrRefused)
	}
	steps := []string{
		fmt.Sprintf("take the configuration of cluster %s from %s", orDefault(next.Levels.Cluster), request.Address),
		"restart the agent with it",
		fmt.Sprintf("%s joins, runs init, and gets a vote when the file gives it one", next.Levels.Node),
	}
	isDown := status.State == levels.StateDown
	if c.ClusterOfOne() && !isDown {
		steps = slices.Insert(steps, 0, "stop the services that this node runs alone, in order")
	}
	switch {
	case request.DryRun:
		return steps, nil
	case c.ClusterOfOne() && !isDown:
		return nil, fmt.Errorf("join: %w: its services run as those of a cluster of one; stop them first: cssc shutdown --noboot",
			levels.ErrRefused)
	}

	return steps, a.join(ctx, request, answer)
}

func orDefault(name string) string {
	if name == "" {
		return "(without a name)"
	}

	return name
}

// join deletes what this node has stored of an earlier membership, and installs the file.
func (a *Agent) join(ctx context.Context, request levels.JoinRequest, answer fileResponse) error {
	var refused error
	forget := forgetRequest()
	if err := a.callAndWait(ctx, func(l *loop) {
		refused = l.stepElection(forget)
		l.journal.Log(journal.Election, "topic", "join",
			"text", fmt.Sprintf("join the cluster of %s, requested by %s", request.Address, request.By), "error", errorText(refused))
	}); err != nil {
		return err
	}
	if refused != nil {
		return fmt.Errorf("join: %w", toLevelsError(refused))
	}
	err := a.changeApplied(func(s *store.AppliedState) { *s = store.AppliedState{} })
	if err == nil {
		err = a.installFile(string(answer.File), answer.Generation, election.ClusterID(answer.Cluster))
	}
	if err != nil {
		return fmt.Errorf("join: %w", err)
	}

	return nil // followFiles loads the file, which restarts the agent
}

// isUnknownRequest reports whether the node runs a release that does not know the request.
func isUnknownRequest(err error) bool {
	return slices.ContainsFunc(levels.ObstaclesOf(err), func(p levels.Problem) bool { return p.Kind == levels.ProblemUnknownRequest })
}
