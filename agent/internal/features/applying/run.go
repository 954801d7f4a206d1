package applying

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/configchange"
	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/register"
	"github.com/cssc-ha/cssc/agent/internal/roster"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/textfile"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/levels"
)

// The node on which "cssc apply" runs reads the cluster state, lets every reachable node check the text, and changes the state once.
// Each node then installs the committed text by itself, see package configuring.

// settleTimeout bounds the wait for the end of a shutdown that has just removed a node.
const settleTimeout = 2 * time.Second

// Apply is agent.Agent.Apply.
func (f *Feature) Apply(ctx context.Context, request levels.ApplyRequest) ([]string, error) {
	result, err := f.ApplyConfiguration(ctx, request)
	if err == nil && result.Generation != result.Base {
		f.installer.AwaitGeneration(ctx, result.Generation)
	}

	return result.Plan, err
}

// ApplyConfiguration is agent.Agent.ApplyConfiguration.
func (f *Feature) ApplyConfiguration(ctx context.Context, request levels.ApplyRequest) (levels.ApplyResult, error) {
	result, err := f.runApply(ctx, request)

	return levels.ApplyResult{Plan: result.Lines(), Base: result.Base, Generation: result.generation}, err
}

// PlanConfiguration is agent.Agent.PlanConfiguration.
func (f *Feature) PlanConfiguration(ctx context.Context, request levels.ApplyRequest) (levels.ConfigPlan, error) {
	request.DryRun = true
	result, err := f.runApply(ctx, request)

	return result.ConfigPlan, err
}

// outcome is a plan and the generation that a quorum has saved.
type outcome struct {
	levels.ConfigPlan

	generation uint64
}

func (f *Feature) runApply(ctx context.Context, request levels.ApplyRequest) (outcome, error) {
	text, err := config.Normalize(request.File)
	if err != nil {
		return outcome{}, fmt.Errorf("apply: %w: %s", levels.ErrInvalid, err.Error())
	}
	ctx = peer.WithRequester(ctx, request.By, "")
	if !request.DryRun {
		f.Facts.Applies.Add(1)
		defer f.Facts.Applies.Add(-1)
	}
	r := &run{Feature: f, asked: request, wasMoving: f.Facts.IsMoving.Load()}
	r.text, _ = config.SplitLocal(f.withActiveLineEnds(text, request.File))
	result, err := r.perform(ctx)
	if err != nil {
		return outcome{}, fmt.Errorf("apply: %w", err)
	}
	if request.DryRun && len(result.Steps) > 0 {
		result.Steps = append(result.Steps, plainSteps(f.resourceWarnings(ctx, &r.next, []byte(r.text))...)...)
	}

	return result, nil
}

// withActiveLineEnds gives a normalized text the Windows line ends of the active file, if it is an edit of that file or the same text.
func (f *Feature) withActiveLineEnds(text string, file []byte) string {
	c := f.Config()
	if c == nil || !strings.Contains(c.Main, "\r\n") {
		return text
	}
	saved := textfile.Decode(file)
	if config.SharedDigest(text) == config.SharedDigest(c.Main) {
		saved = c.Main
	}
	if !strings.Contains(saved, "\r\n") || len(saved) > config.MaxSize {
		return text
	}

	return saved
}

// run is the state of one apply.
type run struct {
	*Feature

	asked levels.ApplyRequest
	// wasMoving reports that it has begun within a migration.
	wasMoving bool
	// text is the file without [local].
	text string
	// state is what the plan is made for. now and next are its configuration and the new one on this node.
	state     agreed.State
	now, next config.Config
	cluster   *roster.Cluster
	seen      *levels.Status
	// members are the reachable nodes, this one first, and away those that install the file when they return. The new file adds
	// the added nodes and no longer lists the removed ones.
	members, away, added, removed []levels.NodeID
	// running are nodes that the file does not list although their services run. Only a dry run accepts them.
	running []levels.NodeID
	// checks are the answers of the members.
	checks []checkResponse
	// trial are the lines of the plan about missing names, the changed [[check]] entries and the new addresses.
	trial []levels.ConfigStep
}

// checkMove refuses the first addresses once the old tool of a migration may have returned. An apply outlasts its command.
func (r *run) checkMove() error {
	hasTurnedBack := r.wasMoving && !r.Facts.IsMoving.Load() || r.Facts.HasOldServices.Load()
	if hasTurnedBack && len(r.now.Merged().Addresses) == 0 && len(r.next.Merged().Addresses) > 0 {
		return fmt.Errorf(advice.MoveTurnedBack, levels.ErrRefused)
	}

	return nil
}

// perform makes the plan, and without DryRun the change.
func (r *run) perform(ctx context.Context) (result outcome, err error) {
	if err := r.observe(ctx); err != nil {
		return result, err
	}
	if err := r.checkHere(ctx); err != nil {
		return result, err
	}
	release, err := r.Register.AllowCaretaker(ctx)
	if err != nil {
		return result, err
	}
	defer release()
	old, err := r.read(ctx)
	if err != nil {
		return result, err
	}
	r.now = r.installer.AgreedConfig(ctx, &r.state)
	result.Base = r.state.Configuration.Generation
	result.generation = r.state.Configuration.Generation
	if r.asked.Base != nil {
		if err := r.state.CheckBase(*r.asked.Base); err != nil {
			return result, err
		}
	}
	err = cmp.Or(r.checkIdle(&r.state), r.sortNodes(), r.checkWitness(), r.checkOldNodes(old), checkResourceRoles(&r.now, &r.next))
	if err != nil {
		return result, err
	}
	if err := cmp.Or(r.checkPause(ctx), r.removal().Check(r.seen), r.checkGroups(ctx)); err != nil {
		return result, err
	}
	if err := r.checkMembers(ctx); err != nil {
		return result, err
	}
	if err := r.checkOutsideWork(); err != nil {
		return result, err
	}
	named, err := r.reviewNames()
	if err != nil {
		return result, err
	}
	tried, err := r.tryChecks(ctx)
	if err != nil {
		return result, err
	}
	probed, err := r.probeAddresses(ctx)
	r.trial = slices.Concat(named, tried, probed)
	if err != nil {
		return result, err
	}
	if result.Steps = append(r.plan(), r.rotationSteps()...); r.asked.DryRun || len(result.Steps) == 0 {
		return result, nil
	}
	if err := r.checkMove(); err != nil {
		return result, err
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
func (r *run) observe(ctx context.Context) (err error) {
	r.WaitPublished(ctx)
	if r.seen = r.Status(); r.seen == nil {
		return core.ErrJustStarted
	}
	r.cluster, err = r.Roster.Fetch(ctx)

	return err
}

// checkHere makes the checks that need no other node, and parses the file.
func (r *run) checkHere(ctx context.Context) (err error) {
	if err := r.checkPausedMaster(); err != nil {
		return err
	}
	if listed := config.NodeNames(r.text); len(listed) > 0 && !r.Config().ClusterOfOne() {
		if master := r.seen.Master; master != "" && !slices.Contains(listed, master) {
			return fmt.Errorf(advice.MasterUnlisted, levels.ErrRefused, master)
		}
		if !slices.Contains(listed, r.Self()) {
			return fmt.Errorf("%w: the file does not list %s, which is this node; run the command on one of: %s",
				levels.ErrRefused, r.Self(), problems.Names(listed))
		}
	}
	r.logCheck(ctx, r.text)
	r.next, err = r.installer.CheckFile(ctx, r.text)

	return problems.Wrap(err, string(r.Self()))
}

// read reads the cluster state. If there is none yet, it returns the nodes for which the first write waits.
func (r *run) read(ctx context.Context) (old []levels.NodeID, err error) {
	for end := time.Now().Add(settleTimeout); ; {
		r.state, err = r.Register.Read(ctx)
		if old = register.OldNodes(err); len(old) > 0 {
			return old, r.observe(ctx)
		}
		if err = cmp.Or(err, r.observe(ctx)); err != nil {
			return nil, err
		}
		isRemoved := func(node *roster.Node) bool { return node.Answers() && !core.IsListed(&r.next, node.Node) }
		isSettled := r.checkIdle(&r.state) == nil && (r.asked.DryRun || len(r.cluster.Others(isRemoved)) == 0)
		if isSettled || time.Now().After(end) || !async.Sleep(ctx, configchange.PollInterval) {
			return nil, nil
		}
	}
}

// write changes the cluster state, and returns the new generation.
func (r *run) write(ctx context.Context) (uint64, error) {
	active := r.Config()
	first := agreed.Replacement{Next: configchange.Adopted(active)}
	change := agreed.Replacement{Next: configchange.DescribeFile(r.text, &r.next), Base: r.state.Configuration.Generation, Removed: r.removed}
	change.Next.By = fmt.Sprintf("%s on %s", peer.Clean(r.asked.By), r.Self())
	change.Next.Reason = peer.Clean(r.asked.Reason)
	change.Next.Changes = config.Changes(r.now, r.next)
	for _, answer := range r.checks {
		change.MinGeneration = max(change.MinGeneration, answer.Generation)
	}
	first.MinGeneration = change.MinGeneration
	if active.IsAvailable() && len(r.members) < len(active.Nodes) && r.state.Probe.IsProven {
		change.MinGeneration = max(change.MinGeneration, change.Base+1) // the absent node may have a change that nobody has acknowledged
	}
	if err := r.installer.Expect(ctx, change.Next.Digest, r.members); err != nil {
		return 0, err
	}
	state, err := r.Register.ChangeForGood(ctx, func(state *agreed.State) error {
		if err := r.checkIdle(state); err != nil {
			return err
		}
		if err := state.SetAvailable(r.next.IsAvailable()); err != nil {
			return err
		}
		if r.next.IsAvailable() && r.Facts.HasProbeWorked.Load() { // a master that is lost before the first test needs a successor too
			state.Probe.IsProven = true
		}
		if state.Configuration.Generation == 0 && first.Next.Digest != change.Next.Digest && len(active.Main) <= config.MaxSize {
			_ = state.Replace(first) // so that a rollback finds the text before the first apply
		}

		state.Released = r.released()
		state.Dormant = configchange.DormantAfter(state, &r.next, r.cluster.Election.Record.Voters)
		state.Removed = slices.DeleteFunc(state.Removed, func(node levels.NodeID) bool { return node == r.next.Witness.Name })
		state.OweRotation(r.lockedOut())

		return state.Replace(change)
	})
	if err != nil {
		return 0, err
	}

	return generationOf(&state, &change.Next), nil
}

// generationOf returns the generation that a written configuration has got. The state may already hold a later one.
func generationOf(state *agreed.State, written *agreed.Configuration) uint64 {
	for _, c := range state.Configurations() {
		if c.Digest == written.Digest && c.At.Equal(written.At) {
			return c.Generation
		}
	}

	return state.Configuration.Generation
}
