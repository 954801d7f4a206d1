package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/agreed"
	"github.com/cssc-ha/cssc/internal/membership"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// The node on which "cssc apply" runs reads the cluster state, lets every reachable node check the text, and changes the state once.
// Each node then installs the committed text by itself, see files.go.

const (
	// settleTimeout bounds the wait for the end of a shutdown that has just removed a node, settleInterval is the interval of its checks.
	settleTimeout  = 2 * time.Second
	settleInterval = 100 * time.Millisecond
)

// Apply is ApplyConfiguration that returns only the plan.
func (a *Agent) Apply(ctx context.Context, request levels.ApplyRequest) ([]string, error) {
	result, err := a.ApplyConfiguration(ctx, request)
	if err == nil && result.Generation != result.Base {
		a.awaitGeneration(ctx, result.Generation)
	}

	return result.Plan, err
}

// awaitGeneration waits briefly until this node has learned of a commit. The callers of Apply take a status without NeedReload for the end.
func (a *Agent) awaitGeneration(ctx context.Context, generation uint64) {
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	for {
		isKnown, err := query(ctx, a, func(l *loop, reply chan<- bool) {
			reply <- l.agreed.committed != nil && l.agreed.committed.Configuration.Generation >= generation
		})
		if err != nil || isKnown || !sleep(ctx, commitInterval) {
			return
		}
	}
}

// ApplyConfiguration replaces the agreed configuration, or with DryRun only checks it. It returns when a quorum has saved the text, and
// needs no master. The nodes install it afterwards, see Rollout. A dry run adds the warnings of all nodes about resources.
func (a *Agent) ApplyConfiguration(ctx context.Context, request levels.ApplyRequest) (levels.ApplyResult, error) {
	result, err := a.runApply(ctx, request)

	return levels.ApplyResult{Plan: result.Lines(), Base: result.Base, Generation: result.generation}, err
}

// PlanConfiguration is a dry run of ApplyConfiguration that returns the kind of each line.
func (a *Agent) PlanConfiguration(ctx context.Context, request levels.ApplyRequest) (levels.ConfigPlan, error) {
	request.DryRun = true
	result, err := a.runApply(ctx, request)

	return result.ConfigPlan, err
}

// applyOutcome is a plan and the generation that a quorum has saved.
type applyOutcome struct {
	levels.ConfigPlan

	generation uint64
}

func (a *Agent) runApply(ctx context.Context, request levels.ApplyRequest) (applyOutcome, error) {
	text, err := config.Normalize(request.File)
	if err != nil {
		return applyOutcome{}, fmt.Errorf("apply: %w: %s", levels.ErrInvalid, err.Error())
	}
	ctx = withRequester(ctx, request.By, "")
	run := &applyRun{Agent: a, asked: request}
	run.text, _ = config.SplitLocal(a.withActiveLineEnds(text, request.File))
	result, err := run.perform(ctx)
	if err != nil {
		return applyOutcome{}, fmt.Errorf("apply: %w", err)
	}
	if request.DryRun && len(result.Steps) > 0 {
		result.Steps = append(result.Steps, plainSteps(a.resourceWarnings(ctx, &run.next, []byte(run.text))...)...)
	}

	return result, nil
}

// withActiveLineEnds gives a normalized text the Windows line ends of the active file, if it is an edit of that file or the same text.
// Nodes keep a file that has the text already, and on version 0.3 its line ends change the fingerprint.
func (a *Agent) withActiveLineEnds(text string, file []byte) string {
	c := a.config.Load()
	if c == nil || !strings.Contains(c.Main, "\r\n") {
		return text
	}
	saved, _ := config.Decode(file) // Normalize has accepted it
	if config.SharedDigest(text) == config.SharedDigest(c.Main) {
		saved = c.Main
	}
	if !strings.Contains(saved, "\r\n") || len(saved) > config.MaxSize {
		return text
	}

	return saved
}

// applyRun is the state of one apply.
type applyRun struct {
	*Agent

	asked levels.ApplyRequest
	// text is the file without [local].
	text string
	// state is what the plan is made for. now and next are its configuration and the new one on this node.
	state     agreed.State
	now, next config.Config
	view      election.View
	seen      *levels.Status
	// busy are the reachable nodes that publish an operation.
	busy []levels.NodeID
	// members are the reachable nodes, this one first, and away those that install the file when they return. The new file adds
	// the added nodes and no longer lists the removed ones.
	members, away, added, removed []levels.NodeID
	// running are nodes that the file does not list although their services run. Only a dry run accepts them.
	running []levels.NodeID
	// checks are the answers of the members.
	checks []checkResponse
	// trial are the lines of the plan about the changed [[check]] entries and the new addresses.
	trial []levels.ConfigStep
}

func (r *applyRun) self() levels.NodeID { return r.seen.Node }

// perform makes the plan, and without DryRun the change.
func (r *applyRun) perform(ctx context.Context) (result applyOutcome, err error) {
	if err := cmp.Or(r.observe(ctx), r.checkHere(ctx)); err != nil {
		return result, err
	}
	release, err := r.allowCaretaker(ctx)
	if err != nil {
		return result, err
	}
	defer release()
	old, err := r.read(ctx)
	if err != nil {
		return result, err
	}
	r.now = r.agreedConfig(ctx, &r.state)
	result.Base, result.generation = r.state.Configuration.Generation, r.state.Configuration.Generation
	if r.asked.Base != nil {
		if err := r.state.CheckBase(*r.asked.Base); err != nil {
			return result, err
		}
	}
	if err := cmp.Or(r.checkIdle(&r.state), r.sortNodes(), r.checkOldNodes(old), checkResourceRoles(&r.now, &r.next)); err != nil {
		return result, err
	}
	if err := cmp.Or(r.checkPause(ctx), r.checkMajority()); err != nil {
		return result, err
	}
	if err := r.checkMembers(ctx); err != nil {
		return result, err
	}
	tried, err := r.tryChecks(ctx)
	if err != nil {
		return result, err
	}
	probed, err := r.probeAddresses(ctx)
	if r.trial = append(levels.ConfigSteps(levels.ConfigStepTrial, tried...), plainSteps(probed...)...); err != nil {
		return result, err
	}
	if result.Steps = r.plan(); r.asked.DryRun || len(result.Steps) == 0 {
		return result, nil
	}
	if len(old) > 0 {
		if err := r.removeOldNodes(ctx, old); err != nil {
			return result, err
		}
	}
	result.generation, err = r.write(ctx)

	return result, err
}

// observe reads what this node knows of the others.
func (r *applyRun) observe(ctx context.Context) error {
	r.WaitPublished(ctx)
	if r.seen = r.Status(); r.seen == nil {
		return errJustStarted
	}

	return r.callAndWait(ctx, func(l *loop) {
		r.view, r.busy = l.election.machine.View(), nil
		for _, node := range l.gossip.peers.GossipStates() {
			if node.Alive && node.Operation != levels.OperationUnknown {
				r.busy = append(r.busy, node.Node)
			}
		}
	})
}

// checkHere parses the file on this node.
func (r *applyRun) checkHere(ctx context.Context) (err error) {
	if r.seen == nil {
		return errJustStarted
	}
	if listed := config.NodeNames(r.text); len(listed) > 0 && !r.config.Load().ClusterOfOne() {
		if master := r.seen.Master; master != "" && !slices.Contains(listed, master) {
			return fmt.Errorf("%w: the file does not list %s, which is the master; first run: cssc switchover", levels.ErrRefused, master)
		}
		if !slices.Contains(listed, r.self()) {
			return fmt.Errorf("%w: the file does not list %s, which is this node; run the command on one of: %s",
				levels.ErrRefused, r.self(), names(listed))
		}
	}
	r.logCheck(ctx, r.text)
	if r.next, err = r.checkFile(ctx, r.text); err != nil {
		return fmt.Errorf("%s: %w", r.self(), err)
	}

	return nil
}

// read reads the cluster state. During an upgrade there is none; it then returns the nodes for which the cluster waits.
func (r *applyRun) read(ctx context.Context) (old []levels.NodeID, err error) {
	for end := time.Now().Add(settleTimeout); ; {
		r.state, err = r.readAgreed(ctx)
		if upgrade, ok := errors.AsType[*upgradeError](err); ok {
			for name := range strings.SplitSeq(upgrade.nodes, ", ") {
				old = append(old, levels.NodeID(name))
			}

			return old, r.observe(ctx)
		}
		if err = cmp.Or(err, r.observe(ctx)); err != nil {
			return nil, err
		}
		isRemoved := func(node levels.NodeView) bool { return node.Alive && !node.Self && !isListed(r.next, node.Node) }
		isSettled := r.checkIdle(&r.state) == nil && (r.asked.DryRun || !slices.ContainsFunc(r.seen.Nodes, isRemoved))
		if isSettled || time.Now().After(end) || !sleep(ctx, settleInterval) {
			return nil, nil
		}
	}
}

// checkIdle refuses while an operation is in progress. Only a master deletes an operation from the state, so without one
// the operation must not prevent a repair, unless its owner still shows it.
func (r *applyRun) checkIdle(state *agreed.State) error {
	operation := state.Operation
	isAlive := slices.ContainsFunc(r.seen.Nodes, func(node levels.NodeView) bool { return node.Node == operation.Owner && node.MayAnswer() })
	isOver := r.view.Master == "" && !slices.Contains(r.busy, operation.Owner) || !isAlive && !isListed(r.next, operation.Owner)
	if operation.Owner == "" || isOver {
		return nil
	}

	return fmt.Errorf("%w: %s on %s; wait for its end, see: cssc status", levels.ErrOperationInProgress, operation.Kind, operation.Owner)
}

// sortNodes finds out what the file changes for each node.
func (r *applyRun) sortNodes() error {
	if len(r.next.Nodes) == 0 && len(r.now.Nodes) > 1 {
		return fmt.Errorf("%w: the file lists no node, and the cluster has %d; to leave a cluster, run: cssc shutdown --noboot",
			levels.ErrRefused, len(r.now.Nodes))
	}
	r.members = []levels.NodeID{r.self()}
	for _, view := range r.seen.Nodes {
		switch listed := isListed(r.next, view.Node); {
		case view.Self:
		case !listed && view.Alive && r.asked.DryRun:
			r.running = append(r.running, view.Node)
		case !listed && view.Alive:
			return fmt.Errorf("%w: the file does not list %s, which runs: stop its services first: cssc shutdown %s --noboot",
				levels.ErrRefused, view.Node, view.Node)
		case !listed:
			r.removed = append(r.removed, view.Node)
		case view.Alive:
			r.members = append(r.members, view.Node)
		default:
			r.away = append(r.away, view.Node)
		}
	}
	known := slices.Concat(r.members, r.away, r.running, r.removed)
	for _, node := range r.next.Nodes {
		if !slices.Contains(known, node.Name) {
			r.added = append(r.added, node.Name)
		}
	}
	for _, voter := range r.view.Record.Voters { // after a boot, the node table lacks voters that the files do not list
		if node := levels.NodeID(voter.Node); node != "" && !slices.Contains(known, node) && !isListed(r.next, node) {
			r.removed = append(r.removed, node)
		}
	}

	return nil
}

// checkMajority refuses a plan that would stop a voter that the others need.
func (r *applyRun) checkMajority() error {
	return membership.Removal{Leaving: r.running, Voters: listedVoters(&r.next), Force: r.asked.Force}.Check(r.seen)
}

// checkOldNodes refuses while the upgrade waits for a node that the file does not remove.
func (r *applyRun) checkOldNodes(old []levels.NodeID) error {
	if slices.ContainsFunc(old, func(node levels.NodeID) bool { return !slices.Contains(r.removed, node) }) {
		return fmt.Errorf("%w: %w, or copy the file to every node and run there: cssc reload", levels.ErrRefused, oldNodesError(names(old)))
	}

	return nil
}

// write changes the cluster state, and returns the new generation.
func (r *applyRun) write(ctx context.Context) (uint64, error) {
	active := r.config.Load()
	first := agreed.Replacement{Next: adopted(active)}
	change := agreed.Replacement{Next: describeFile(r.text, &r.next), Base: r.state.Configuration.Generation, Removed: r.removed}
	change.Next.By, change.Next.Reason = fmt.Sprintf("%s on %s", clean(r.asked.By), r.self()), clean(r.asked.Reason)
	change.Next.Changes = config.Changes(r.now, r.next)
	for _, answer := range r.checks {
		change.MinGeneration = max(change.MinGeneration, answer.Generation)
	}
	first.MinGeneration = change.MinGeneration
	if err := r.callAndWait(ctx, func(l *loop) {
		l.files.noteOwnApply(change.Next.Digest)
		l.rollout.expect(r.members)
	}); err != nil {
		return 0, err
	}
	state, err := r.changeAgreed(ctx, func(state *agreed.State) error {
		if err := r.checkIdle(state); err != nil {
			return err
		}
		if state.Configuration.Generation == 0 && first.Next.Digest != change.Next.Digest && len(active.Main) <= config.MaxSize {
			_ = state.Replace(first) // so that a rollback finds the text before the first apply
		}

		return state.Replace(change)
	})
	if err != nil {
		return 0, err
	}
	// The state may already hold a later configuration.
	for _, c := range state.Configurations() {
		if c.Digest == change.Next.Digest && c.At.Equal(change.Next.At) {
			return c.Generation, nil
		}
	}

	return state.Configuration.Generation, nil
}

// removeRequest asks the master to take the votes of nodes that were never upgraded, so that the cluster can have a state.
type removeRequest struct {
	Nodes []levels.NodeID `json:"nodes"`
}

func (r *applyRun) removeOldNodes(ctx context.Context, old []levels.NodeID) (err error) {
	switch master := levels.NodeID(r.view.Master); master {
	case "", r.self():
		err = r.removeVoters(ctx, old)
	default:
		_, err = callNode[struct{}](ctx, r.Agent, outgoingCall{master, methodRemove, removeRequest{old}, requestTimeout})
	}

	return err
}

func (a *Agent) handleRemove(ctx context.Context, _ levels.NodeID, request removeRequest) (any, error) {
	return struct{}{}, a.removeVoters(ctx, request.Nodes)
}

func (a *Agent) removeVoters(ctx context.Context, nodes []levels.NodeID) error {
	var refused error
	err := a.callAndWait(ctx, func(l *loop) {
		if slices.ContainsFunc(nodes, l.election.hasHeard) {
			refused = fmt.Errorf("%w: the master still hears %s; stop the agent there", levels.ErrRefused, names(nodes))
		} else {
			refused = toLevelsError(l.election.removeVoters(nodes))
		}
	})

	return cmp.Or(err, refused)
}

// refuseOldApply answers the requests of an apply on a node of version 0.2.
func (*Agent) refuseOldApply(_ context.Context, from levels.NodeID, _ []byte) (any, error) {
	return nil, fmt.Errorf("%w: %w, or copy the file to every node and run there: cssc reload", levels.ErrRefused, oldNodesError(string(from)))
}
