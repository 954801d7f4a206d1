package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/clusterops"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// "cssc apply" replaces cssc.toml on every node. The master coordinates, one apply at a time:
//
//	stage    every listed node that is alive checks the file with its own conf.d and saves it
//	decide   the master installs the file in its /etc/cssc, which makes it the newest generation
//	install  the others do the same; the rest request the file from the master later (fetchfile.go)
//
// An apply that fails before the master decides changes no configuration.

const (
	stageTimeout   = 3 * time.Second
	installTimeout = 2 * time.Second
	// applyTimeout limits the request of another node to the master, which includes all steps.
	applyTimeout = 9 * time.Second
	// maxConcurrentStages is the maximum number of open requests to nodes.
	maxConcurrentStages = 32
	stageTries          = 3
	// leftTimeout limits the wait until the master knows that a node has left.
	leftTimeout = 2 * time.Second
)

// applyRequest asks the master to coordinate an apply. File is normalized and has no [local].
type applyRequest struct {
	File   []byte `json:"file"`
	By     string `json:"by"`
	Reason string `json:"reason,omitempty"`
	DryRun bool   `json:"dry_run,omitempty"`
}

type applyResponse struct {
	Plan []string `json:"plan"`
}

// stageRequest asks a node to check a file and, without DryRun, to save it.
type stageRequest struct {
	Generation uint64 `json:"generation"`
	File       []byte `json:"file"`
	DryRun     bool   `json:"dry_run,omitempty"`
}

type stageResponse struct {
	// Newest is the highest generation that the node knew. The file is saved only if the requested one is higher.
	Newest      uint64 `json:"newest"`
	Fingerprint string `json:"fingerprint"`
}

// installRequest makes a node install the staged file.
type installRequest struct {
	Generation uint64      `json:"generation"`
	Cluster    store.HexID `json:"cluster"`
}

type installResponse struct{}

// Apply replaces the configuration of every node, or with DryRun only checks it. It returns the changes and steps when
// the master has decided. The nodes load the file afterwards. A dry run adds the warnings of all nodes about resources.
func (a *Agent) Apply(ctx context.Context, request levels.ApplyRequest) ([]string, error) {
	text, err := config.Normalize(request.File)
	if err != nil {
		return nil, fmt.Errorf("apply: %w: %s", levels.ErrInvalid, err.Error())
	}
	shared, _ := config.SplitLocal(text)
	peerRequest := applyRequest{File: []byte(shared), By: request.By, Reason: request.Reason, DryRun: request.DryRun}
	plan, err := a.applyOnMaster(ctx, peerRequest)
	if err == nil && request.DryRun && len(plan) > 0 {
		plan = append(plan, a.resourceWarnings(ctx, peerRequest.File)...)
	}
	_ = a.callAndWait(ctx, func(*loop) { a.stale.Store(true) }) // the next status must show the installed file

	return plan, err
}

// applyOnMaster coordinates an apply, or asks the master to.
func (a *Agent) applyOnMaster(ctx context.Context, peerRequest applyRequest) ([]string, error) {
	c := a.config.Load()
	a.WaitPublished(ctx)
	status := a.Status()
	switch {
	case c == nil || status == nil:
		return nil, fmt.Errorf("apply: %w: the agent has just started", levels.ErrTryAgain)
	case c.ClusterOfOne() || status.Role == levels.RoleMaster:
		plan, err := a.coordinateApply(ctx, peerRequest)

		return plan, asApplyError(err)
	case status.Master == "":
		return nil, fmt.Errorf("apply: %w: no master is known, and only a master can replace the configuration; see: cssc explain",
			levels.ErrRefused)
	}
	answer, err := callNode[applyResponse](ctx, a, outgoingCall{status.Master, methodApply, peerRequest, applyTimeout})
	if isUnknownRequest(err) {
		err = oldNode(status.Master)
	}

	return cleanPlan(answer.Plan), asApplyError(err)
}

func asApplyError(err error) error {
	if err == nil || strings.HasPrefix(err.Error(), "apply") {
		return err
	}

	return fmt.Errorf("apply: %w", err)
}

// oldNode returns the error for a node whose release has no apply.
func oldNode(node levels.NodeID) error {
	return fmt.Errorf("%w: %s runs an older release, which cannot take a file from another node: upgrade it first, "+
		"or copy the file to every node and run there: cssc reload", levels.ErrRefused, node)
}

// mayApply returns an error if other nodes may not replace the configuration of this one.
func (a *Agent) mayApply() error {
	if c := a.config.Load(); !c.Security.RemoteApply {
		return fmt.Errorf("%w: other nodes may not replace its configuration; add \"apply\" to security.remote_operations there",
			levels.ErrRefused)
	}

	return nil
}

// handleApply coordinates an apply that another node has requested.
func (a *Agent) handleApply(ctx context.Context, from levels.NodeID, request applyRequest) (any, error) {
	if err := a.mayApply(); err != nil {
		return nil, err
	}
	request.By = fmt.Sprintf("%s on %s", clean(request.By), from)
	plan, err := a.coordinateApply(ctx, request)

	return applyResponse{Plan: plan}, err
}

// handleStage checks a file for the master, and saves it.
func (a *Agent) handleStage(ctx context.Context, from levels.NodeID, request stageRequest) (any, error) {
	if err := a.mayApply(); err != nil {
		return nil, err
	}
	var master levels.NodeID
	var cluster election.ClusterID
	if err := a.callAndWait(ctx, func(l *loop) {
		seen := l.election.machine.View()
		master, cluster = levels.NodeID(seen.Master), seen.Cluster
	}); err != nil {
		return nil, err
	}
	if master != from {
		return nil, fmt.Errorf("%w: %s is not its master, %s is; does it belong to another cluster? see there: cssc explain",
			levels.ErrRefused, from, dashed(master))
	}

	return a.stage(ctx, cluster, request)
}

func dashed(node levels.NodeID) string {
	if node == "" {
		return "nobody"
	}

	return string(node)
}

// stage checks the file and saves it.
func (a *Agent) stage(ctx context.Context, cluster election.ClusterID, request stageRequest) (stageResponse, error) {
	next, err := a.checkFile(ctx, string(request.File))
	if err != nil {
		return stageResponse{}, err
	}
	answer := stageResponse{Newest: a.applied.newestGeneration(cluster), Fingerprint: next.Fingerprint}
	if request.DryRun || answer.Newest >= request.Generation {
		return answer, nil
	}

	return answer, a.changeApplied(func(s *store.AppliedState) {
		s.Staged = &store.StagedFile{Generation: request.Generation, Text: string(request.File)}
	})
}

// handleInstall installs the staged file.
func (a *Agent) handleInstall(_ context.Context, from levels.NodeID, request installRequest) (any, error) {
	a.applied.mutex.Lock()
	state := a.applied.state
	a.applied.mutex.Unlock()
	switch {
	case state.Generation == request.Generation && state.Cluster == election.ClusterID(request.Cluster):
		return installResponse{}, nil // a repeated request
	case state.Staged == nil || state.Staged.Generation != request.Generation:
		return nil, fmt.Errorf("%w: generation %d of %s was not staged here", levels.ErrRefused, request.Generation, from)
	}

	return installResponse{}, a.installFile(state.Staged.Text, request.Generation, election.ClusterID(request.Cluster))
}

// applyRun is the state of one apply on its coordinator.
type applyRun struct {
	*Agent

	asked applyRequest
	// now and next are the configurations of the coordinator.
	now, next config.Config
	view      election.View
	// members are the other nodes that install the file, and away those that do so when they return. The new file adds
	// the added nodes and no longer lists the removed ones.
	members, away, added, removed []levels.NodeID
	// running are nodes that the file does not list although their services run. Only a dry run accepts them.
	running []levels.NodeID
}

// coordinateApply performs all steps of an apply. With DryRun it stops before the decision.
func (a *Agent) coordinateApply(ctx context.Context, request applyRequest) ([]string, error) {
	select {
	case a.applied.applying <- struct{}{}:
		defer func() { <-a.applied.applying }()
	default:
		return nil, fmt.Errorf("%w: another apply runs; see its result with \"cssc nodes\", then apply again", levels.ErrOperationInProgress)
	}
	run := &applyRun{Agent: a, asked: request, now: *a.config.Load()}
	var err error
	self := run.now.Levels.Node
	if run.next, err = a.checkFile(ctx, string(request.File)); err != nil {
		if listed := config.NodeNames(string(request.File)); len(listed) > 0 && !slices.Contains(listed, self) && !run.now.ClusterOfOne() {
			return nil, fmt.Errorf("%w: the file does not list %s, which is the master; first run: cssc switchover", levels.ErrRefused, self)
		}

		return nil, fmt.Errorf("%s: %w", self, err)
	}
	if err := checkResourceRoles(&run.now, &run.next); err != nil {
		return nil, err
	}
	if err := run.begin(ctx); err != nil {
		return nil, err
	}
	defer run.end(ctx)
	if !request.DryRun {
		run.awaitLeft(ctx)
	}
	if err := run.sortNodes(); err != nil {
		return nil, err
	}
	plan := run.plan()
	generation, err := run.stageAll(ctx)
	if err != nil || request.DryRun || len(plan) == 0 {
		return plan, err
	}

	deciding, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*installTimeout) // not canceled by the client
	defer cancel()

	return plan, run.decide(deciding, generation)
}

// begin takes the operation permit, so that no operation runs during the apply.
func (r *applyRun) begin(ctx context.Context) error {
	var refused error
	if err := r.callAndWait(ctx, func(l *loop) {
		r.view = l.election.machine.View()
		if l.clusterOps.machine == nil {
			return
		}
		now := l.ports.Clock()
		l.sendClusterState(now)
		refused = l.stepClusterOps(now, clusterops.ApplyRequested{By: r.asked.By}).Err
	}); err != nil {
		return err
	}

	return refused
}

func (r *applyRun) end(ctx context.Context) {
	ending, cancel := context.WithTimeout(context.WithoutCancel(ctx), installTimeout)
	defer cancel()
	_ = r.callAndWait(ending, func(l *loop) { l.stepClusterOps(l.ports.Clock(), clusterops.ApplyEnded{}) })
}

// awaitLeft waits until unlisted nodes that have just left are no longer alive in the status.
func (r *applyRun) awaitLeft(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, leftTimeout)
	defer cancel()
	ticker := time.NewTicker(leftTimeout / 20)
	defer ticker.Stop()
	for r.hasRunningUnlisted() {
		select {
		case <-ticker.C:
			r.WaitPublished(ctx)
		case <-ctx.Done():
			return
		}
	}
}

func (r *applyRun) hasRunningUnlisted() bool {
	return slices.ContainsFunc(r.Status().Nodes, func(view levels.NodeView) bool {
		return view.Alive && !view.Self && !isListed(r.next, view.Node)
	})
}

// isListed reports whether the configuration files list the node.
func isListed(c config.Config, name levels.NodeID) bool {
	return slices.ContainsFunc(c.Nodes, func(n config.Node) bool { return n.Name == name && !n.Unlisted })
}

// sortNodes finds out what the file changes for each node.
func (r *applyRun) sortNodes() error {
	if len(r.next.Nodes) == 0 && len(r.now.Nodes) > 1 {
		return fmt.Errorf("%w: the file lists no node, and the cluster has %d; to leave a cluster, run: cssc shutdown --noboot",
			levels.ErrRefused, len(r.now.Nodes))
	}
	for _, view := range r.Status().Nodes {
		switch {
		case view.Self:
		case !isListed(r.next, view.Node) && view.Alive && r.asked.DryRun:
			r.running = append(r.running, view.Node)
		case !isListed(r.next, view.Node) && view.Alive:
			return fmt.Errorf("%w: the file does not list %s, which runs: stop its services first: cssc shutdown %s --noboot",
				levels.ErrRefused, view.Node, view.Node)
		case !isListed(r.next, view.Node):
			r.removed = append(r.removed, view.Node)
		case view.Alive:
			r.members = append(r.members, view.Node)
		default:
			r.away = append(r.away, view.Node)
		}
	}
	for _, node := range r.next.Nodes {
		if node.Name != r.next.Levels.Node && !slices.Contains(r.members, node.Name) && !slices.Contains(r.away, node.Name) {
			r.added = append(r.added, node.Name)
		}
	}

	return nil
}

// generationsPerTerm is the distance between the first generations of two terms. So a generation is higher than all before,
// also when only a node that is off still knows them, because the others have lost their state.
const generationsPerTerm = 1000

// stageAll makes every member check and save the file under a generation that is new to all of them.
func (r *applyRun) stageAll(ctx context.Context) (generation uint64, err error) {
	generation = max(r.applied.newestGeneration(r.view.Cluster), uint64(r.view.Term)*generationsPerTerm) + 1
	for range stageTries {
		request := stageRequest{Generation: generation, File: r.asked.File, DryRun: r.asked.DryRun}
		own, err := r.stage(ctx, r.view.Cluster, request)
		if err != nil {
			return 0, fmt.Errorf("%s: %w", r.now.Levels.Node, err)
		}
		newest, err := r.stageMembers(ctx, request)
		if err != nil {
			return 0, err
		}
		if newest = max(newest, own.Newest); newest < generation || r.asked.DryRun {
			return generation, nil
		}
		generation = newest + 1
	}

	return 0, fmt.Errorf("%w: another file was applied meanwhile", levels.ErrTryAgain)
}

func (r *applyRun) stageMembers(ctx context.Context, request stageRequest) (newest uint64, err error) {
	staged := map[levels.NodeID]bool{r.now.Levels.Node: true}
	var mutex sync.Mutex
	var problems []error
	forEachNode(r.members, func(node levels.NodeID) {
		answer, err := callNode[stageResponse](ctx, r.Agent, outgoingCall{node, methodStage, request, stageTimeout})
		mutex.Lock()
		defer mutex.Unlock()
		differing := config.Differences(r.next.Fingerprint, answer.Fingerprint)
		switch {
		case isUnknownRequest(err):
			problems = append(problems, oldNode(node))
		case errors.Is(err, context.DeadlineExceeded), errors.Is(err, levels.ErrUnreachable):
			problems = append(problems, fmt.Errorf("%w: %s does not answer; see: cssc explain %s; "+
				"if it is off, wait until \"cssc nodes\" shows it as silent", levels.ErrTryAgain, node, node))
		case err != nil:
			problems = append(problems, err)
		case len(differing) > 0:
			problems = append(problems, fmt.Errorf("%w: %s would have another %s: make /etc/cssc/conf.d the same there",
				levels.ErrRefused, node, strings.Join(differing, ", ")))
		default:
			staged[node], newest = true, max(newest, answer.Newest)
		}
	})
	if len(problems) > 0 {
		return 0, firstOf(problems)
	}
	sum, all := 0, 0
	for _, voter := range r.view.Record.Voters {
		all += voter.Votes
		if staged[levels.NodeID(voter.Node)] {
			sum += voter.Votes
		}
	}
	if all > 0 && 2*sum <= all {
		return 0, fmt.Errorf("%w: only %d of %d votes are there, which is no majority", levels.ErrRefused, sum, all)
	}

	return newest, nil
}

// firstOf joins the texts of all errors, sorted. The result wraps the first of them.
func firstOf(problems []error) error {
	slices.SortFunc(problems, func(a, b error) int { return strings.Compare(a.Error(), b.Error()) })
	if len(problems) == 1 {
		return problems[0]
	}
	var rest []string
	for _, problem := range problems[1:] {
		rest = append(rest, problem.Error())
	}

	return fmt.Errorf("%w; %s", problems[0], strings.Join(rest, "; "))
}

// forEachNode calls a function for each node, for several at a time.
func forEachNode(nodes []levels.NodeID, with func(levels.NodeID)) {
	slots, work := make(chan struct{}, maxConcurrentStages), sync.WaitGroup{}
	for _, node := range nodes {
		slots <- struct{}{}
		work.Go(func() {
			defer func() { <-slots }()
			with(node)
		})
	}
	work.Wait()
}

// decide installs the file on this node, and then on the others.
func (r *applyRun) decide(ctx context.Context, generation uint64) error {
	var refused error
	if err := r.callAndWait(ctx, func(l *loop) {
		if l.clusterOps.machine != nil && !l.isMaster() {
			refused = fmt.Errorf("%w: %s is not the master any more", levels.ErrTryAgain, r.now.Levels.Node)

			return
		}
		l.files.loadAt = l.ports.Clock().Add(installTimeout + time.Second)          // after the others, whose addresses may change
		_ = l.stepElection(election.Configured{Config: l.config.Load().Election()}) // keeps the vice while hashes differ
		if removed := r.removedVoters(l.election.machine.View()); len(removed) > 0 {
			refused = toLevelsError(l.stepElection(election.RemovalRequested{Nodes: removed}))
		}
	}); err != nil {
		return err
	}
	if refused != nil {
		return refused
	}
	if err := r.installFile(string(r.asked.File), generation, r.view.Cluster); err != nil {
		return err
	}
	r.journal.Log(journal.ConfigApplied, "generation", generation, "by", r.asked.By, "reason", r.asked.Reason,
		"changes", strings.Join(config.Changes(r.now, r.next), "; "))
	request := installRequest{Generation: generation, Cluster: store.HexID(r.view.Cluster)}
	forEachNode(r.members, func(node levels.NodeID) { // a node that misses it requests the file later
		_, _ = callNode[installResponse](ctx, r.Agent, outgoingCall{node, methodInstall, request, installTimeout})
	})

	return r.callAndWait(ctx, func(l *loop) { l.files.loadAt = 0 })
}

// removedVoters returns the removed nodes that have a vote.
func (r *applyRun) removedVoters(view election.View) []election.NodeID {
	var voters []election.NodeID
	for _, voter := range view.Record.Voters {
		if slices.Contains(r.removed, levels.NodeID(voter.Node)) {
			voters = append(voters, voter.Node)
		}
	}

	return voters
}
