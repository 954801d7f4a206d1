package configuring

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/register"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/internal/upgrade/compatfiles"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// compatInterval is the time between two attempts while this node's compat files are not the agreed ones.
	compatInterval = 5 * time.Second
	topicCompat    = "agreed compat files"
	// compatIDPrefix marks an agreement whose author knows compat-0.6.toml. It is part of the ID, which an earlier release replaces.
	compatIDPrefix = "0.7-"
)

// compatResponse has the compat files that a node has loaded.
type compatResponse struct {
	Files compatfiles.Texts `json:"files,omitempty"`
	// IsForbidden means that other nodes may not change them.
	IsForbidden bool `json:"forbidden,omitempty"`
}

func (f *Feature) handleCompat(context.Context, levels.NodeID, struct{}) (compatResponse, error) {
	c := f.Config()

	return compatResponse{Files: c.CompatFiles, IsForbidden: !c.Security.RemoteApply}, nil
}

// oldBehaviorPart makes the cluster agree on the compat files as it does on cssc.toml. A node installs each agreement once. Files that
// it loads afterwards are an edit: they become the agreed ones when all reachable nodes have loaded them, and are reported until then.
type oldBehaviorPart struct {
	*Feature

	keeper *register.Keeper
	isDue  bool
	// installed is the ID of the agreement that this node is known to have installed.
	installed string
	// problem is what the last attempt has found, for the agreement triedID and the configuration triedWith.
	problem   levels.Problem
	triedID   string
	triedWith *config.Config
}

func (p *oldBehaviorPart) deadline() levels.Instant { return p.keeper.Deadline(p.isDue) }

func (p *oldBehaviorPart) follow(now levels.Instant) {
	p.isDue = false
	c, state := p.Config(), p.Register.Committed()
	if p.ports.Files == nil || state == nil {
		return
	}
	wanted := state.Compat
	if wanted.ID != p.triedID || c != p.triedWith {
		p.triedID, p.triedWith, p.problem = wanted.ID, c, levels.Problem{}
		p.keeper.Allow()
	}
	isNew := wanted.ID != "" && wanted.ID != p.installed
	isCurrent := c.ClusterOfOne() || p.files.hasMaster() && p.Election.Machine.IsCurrent()
	mayBegin := isCurrent && p.files.mayBegin() && !p.files.isOutstanding()
	if p.isDue = mayBegin && (isNew || !maps.Equal(c.CompatFiles, wanted.Files)); now < p.deadline() {
		return
	}
	attempt := &compatAttempt{Feature: p.Feature, own: c.CompatFiles, wanted: wanted, mustInstall: isNew}
	attempt.others, attempt.mayAsk = p.reachableNodes(now)
	p.keeper.Timeout = p.Units.ReloadTimeout()
	p.keeper.Run(attempt.run, func() {
		if attempt.isInstalled {
			p.installed = wanted.ID
			p.keeper.Allow()
		}
		if wanted.ID == p.triedID && c == p.triedWith && attempt.problem.Text != p.problem.Text {
			p.problem = attempt.problem
			p.Publisher.NoteChange(true)
		}
	})
}

// compatAttempt is one attempt to make a node's compat files and the agreed ones equal.
type compatAttempt struct {
	*Feature

	own                 compatfiles.Texts
	wanted              agreed.Compat
	others              []levels.NodeID
	mustInstall, mayAsk bool

	isInstalled bool
	problem     levels.Problem
}

func (a *compatAttempt) run(ctx context.Context) {
	if !a.mustInstall {
		if a.mayAsk && a.adoptCompat(ctx, a.own, a.wanted, a.others) {
			a.problem = problems.Of(advice.CompatDiffers, strings.Join(compatfiles.Differing(a.own, a.wanted.Files), " and "), names.ConfigDir)
		}

		return
	}
	err := a.installCompat(ctx, a.wanted)
	if a.isInstalled = err == nil; a.isInstalled {
		return
	}
	a.problem = levels.NewProblem(levels.ProblemConfigDiffers, "the agreed compat files cannot be installed in "+names.ConfigDir+": "+
		strings.ReplaceAll(err.Error(), "\n", " ")+"; the agent tries again")
	if a.mayAsk && !errors.Is(err, levels.ErrTryAgain) { // where the agent may not write the files, operators change them on every node
		a.adoptCompat(ctx, a.own, a.wanted, a.others)
	}
}

// reachableNodes returns the other nodes that are there. mayAsk is false during an upgrade, in which the files differ for a good
// reason, and while a silent node may still be reachable.
func (f *Feature) reachableNodes(now levels.Instant) (others []levels.NodeID, mayAsk bool) {
	states := f.GossipStates()
	own := slices.IndexFunc(states, func(node levels.GossipState) bool { return node.Node == f.Self() })
	mayAsk = true
	for i, node := range states {
		switch {
		case i == own:
		case node.Alive || f.Roster.IsHeard(node.Node):
			others = append(others, node.Node)
			mayAsk = mayAsk && own >= 0 && node.Version == states[own].Version
		case now < f.adoption.settledAt:
			mayAsk = false
		}
	}

	return others, mayAsk
}

// installCompat writes and loads the files of an agreement, unless this node has done that before.
func (f *Feature) installCompat(ctx context.Context, wanted agreed.Compat) error {
	if !async.Send(ctx.Done(), f.installing, struct{}{}) {
		return fmt.Errorf("%w: another configuration is being installed", levels.ErrTryAgain)
	}
	defer func() { <-f.installing }()
	c, texts := f.Config(), compatfiles.Complete(wanted.Files)
	if !strings.HasPrefix(wanted.ID, compatIDPrefix) { // or a node that joins a cluster of 0.6 would lose that release's behavior
		texts[names.Compat06Name] = c.CompatFiles[names.Compat06Name]
	}
	switch onDisk := f.ports.Digest(); {
	case f.ports.Files.CompatMark() == wanted.ID, len(compatfiles.Differing(c.CompatFiles, texts)) == 0:
	case !c.Security.RemoteApply:
		return peer.ErrApplyForbidden
	case onDisk != "" && onDisk != c.Digest: // the reload would load an edit that nobody has asked for
		return fmt.Errorf(advice.EditNotLoaded, levels.ErrTryAgain, names.ConfigDir)
	default:
		err := f.ports.Files.WriteCompat(texts)
		if err == nil {
			_, err = f.reload(ctx)
		}
		if err != nil {
			_ = f.ports.Files.WriteCompat(compatfiles.Complete(c.CompatFiles)) // the agent must be able to start

			return err
		}
	}
	_ = f.ports.Files.SetCompatMark(wanted.ID) // without it, the next agent undoes an edit

	return nil
}

// adoptCompat makes this node's files the agreed ones, or reports that another node has loaded others.
func (f *Feature) adoptCompat(ctx context.Context, own compatfiles.Texts, base agreed.Compat, others []levels.NodeID) (differs bool) {
	var loaded []compatfiles.Texts
	isComplete := true
	for _, result := range f.calls.compat.All(ctx, others, struct{}{}) {
		if result.Err == nil {
			loaded = append(loaded, result.Answer.Files)
		}
		isComplete = isComplete && result.Err == nil
	}
	if !base.MayAdopt(own, loaded) {
		return true
	}
	if isComplete {
		_, _ = f.Register.Update(ctx, func(next *agreed.State) error { // the next attempt repeats it
			if next.Compat.ID != base.ID {
				return agreed.ErrUnchanged
			}
			next.Compat = newCompat(own)

			return nil
		})
	}

	return false
}

func newCompat(files compatfiles.Texts) agreed.Compat {
	return agreed.Compat{ID: compatIDPrefix + rand.Text(), Files: files}
}

func (p *oldBehaviorPart) describe(report *host.Report) {
	report.Found.PutIf(p.problem.Text != "", topicCompat, p.problem)
}
