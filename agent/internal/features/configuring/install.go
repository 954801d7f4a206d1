package configuring

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/configchange"
	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// withLocalOf adds the table [local] of a node's file to a shared text.
func withLocalOf(file, shared string) string {
	_, local := config.SplitLocal(file)

	return config.JoinLocal(shared, local)
}

var errNoFiles = fmt.Errorf("%w: this agent cannot replace its configuration", levels.ErrRefused)

// CheckFile checks a shared text together with this node's own settings.
func (f *Feature) CheckFile(ctx context.Context, shared string) (config.Config, error) {
	c := f.Config()
	if c == nil {
		return config.Config{}, core.ErrJustStarted
	}

	return f.checkText(ctx, withLocalOf(c.Main, shared))
}

// checkText checks a complete text of cssc.toml.
func (f *Feature) checkText(ctx context.Context, text string) (config.Config, error) {
	files := f.ports.Files
	if files == nil {
		return config.Config{}, errNoFiles
	}
	next, err := files.Check(ctx, text)
	if ctx.Err() != nil { // the result may lack findings, or blame the file
		return next, fmt.Errorf("%w: the check of the file has not finished: %w", levels.ErrTryAgain, ctx.Err())
	}
	if err == nil {
		if found := append(config.Verify(next, 0, 0), config.VerifyComponents(next)...); len(found) > 0 {
			err = &config.InvalidError{Problems: found}
		}
	}
	if err != nil {
		return next, fmt.Errorf("%w: %s", levels.ErrInvalid, strings.ReplaceAll(err.Error(), "\n", "; "))
	}

	return next, nil
}

// checkKeys refuses a configuration with which this node could no longer talk to the nodes that have not loaded it.
func (f *Feature) checkKeys(now, next *config.Config) error {
	path := next.Security.Keyring
	switch {
	case now.ClusterOfOne() || next.ClusterOfOne():
		return nil
	case (now.Security.Keyring == "") != (path == ""):
		return fmt.Errorf(advice.EncryptionChanges, levels.ErrRefused)
	case path == "":
		return nil
	}
	differs, err := f.ports.Files.HasNewKeys(path)
	switch {
	case err != nil:
		return fmt.Errorf("%w: %s", levels.ErrInvalid, err.Error())
	case differs:
		return fmt.Errorf(advice.KeyringDiffers, levels.ErrRefused, path)
	}

	return nil
}

// installation is the work to make a committed configuration the active one of this node.
type installation struct {
	agreed.Configuration

	cluster election.ClusterID
	// unedited are the digests of the texts that this node may have installed itself.
	unedited []string
	// lost is the generation that this node has installed, if the cluster has continued without it, and otherwise 0.
	lost uint64
	// master is the master that this node follows, or "".
	master levels.NodeID
	// mayHaveMaster means that this node follows none, but has not waited long enough to have heard one.
	mayHaveMaster bool
	// isJoin means that an operator has requested it on this node, which is not in touch with that cluster.
	isJoin bool
	// isForbidden means that other nodes may not change the configuration of this one.
	isForbidden bool
}

func (i *installation) record() store.AppliedState {
	return store.AppliedState{Generation: i.Generation, Cluster: i.cluster, Digest: i.Digest}
}

// preparedFile is an installation that has passed its checks.
type preparedFile struct {
	step agreed.FileStep
	// onDisk is the text of cssc.toml now, text the one afterwards.
	onDisk, text string
	next         config.Config
	// isActive reports that file and active configuration need no change.
	isActive bool
}

func (p *preparedFile) replaces() bool {
	return p.step == agreed.FileReplace || p.step == agreed.FileKeepEdit
}

// prepare checks all that an installation needs, and changes nothing.
func (f *Feature) prepare(ctx context.Context, work *installation) (p preparedFile, err error) {
	c := f.Config()
	files := f.ports.Files
	if files == nil {
		return p, errNoFiles
	}
	if p.onDisk, err = files.Read(); err != nil {
		return p, fmt.Errorf("%w: %s", levels.ErrRefused, err.Error())
	}
	file := agreed.File{OnDisk: config.SharedDigest(p.onDisk), Loaded: config.SharedDigest(c.Main), Unedited: work.unedited}
	isLoaded := file.Loaded == work.Digest
	switch p.step = work.Step(file); {
	case isLoaded && (work.IsAdopted && p.step != agreed.FileReplace || work.isForbidden):
		return preparedFile{step: agreed.FileLeave, next: *c, isActive: true}, nil
	case work.isForbidden:
		return p, peer.ErrApplyForbidden
	case p.step == agreed.FileLoad:
		p.text = p.onDisk
	case p.step == agreed.FileReplace && p.onDisk != "":
		p.text = withLocalOf(p.onDisk, work.Text) // an edit of [local] stays
	default:
		p.text = withLocalOf(c.Main, work.Text)
	}
	if p.next, err = f.checkText(ctx, p.text); err != nil {
		return p, err
	}
	p.isActive = isLoaded && !p.replaces() && p.next.Hash == c.Hash && maps.Equal(p.next.Settings, c.Settings) &&
		maps.Equal(configchange.GroupHashes(&p.next), configchange.GroupHashes(c))
	if len(p.next.Nodes) == 0 && !c.ClusterOfOne() {
		return p, fmt.Errorf("%w: the file lists no node, so this node would run all services alone", levels.ErrRefused)
	}
	if !work.isJoin {
		if err := f.checkKeys(c, &p.next); err != nil {
			return p, err
		}
	}
	if p.replaces() {
		if err := files.CheckReplace(p.text); err != nil {
			return p, fmt.Errorf("%w: %s", levels.ErrRefused, err.Error())
		}
	}

	return p, nil
}

// Preview finds out what the installation of a shared text would do, and changes nothing.
func (f *Feature) Preview(ctx context.Context, shared string) (preview configchange.Preview, _ error) {
	c := agreed.Configuration{Text: shared, Digest: config.SharedDigest(shared)}
	var work *installation
	if err := f.Tasks.Do(ctx, func() {
		work = f.files.newInstallation(c, f.files.cluster)
		preview.Generation = f.files.generation()
	}); err != nil {
		return configchange.Preview{}, err
	}
	p, err := f.prepare(ctx, work)
	if err != nil {
		return configchange.Preview{}, err
	}
	preview.Next = p.next
	preview.IsActive = p.isActive
	preview.GroupLags = f.hasLaggingGroup()
	if p.step == agreed.FileKeepEdit {
		preview.Edit = config.SharedDigest(p.onDisk)
	}

	return preview, f.checkOwners(&p.next)
}

// errRestarting means that the agent restarts to load the file. Its next process completes the installation.
var errRestarting = errors.New("the agent restarts")

// errDeferred means that the installation has not begun, and that a later attempt must follow.
var errDeferred = errors.New("the master has loaded the same edit")

// sharesEditWithMaster reports whether this node has loaded an edit that the master may have loaded on top of the agreed text. People
// or their tools are then changing all files, and the edit is the newer text.
func (f *Feature) sharesEditWithMaster(ctx context.Context, work *installation) bool {
	c := f.Config()
	loaded := config.SharedDigest(c.Main)
	if work.master == c.Levels.Node || loaded == work.Digest || slices.Contains(work.unedited, loaded) {
		return false
	}
	if work.master == "" {
		return work.mayHaveMaster
	}
	answer, err := f.calls.rollout.Call(ctx, work.master, rolloutRequest{})
	if err != nil {
		return !work.mayMoveMaster(c)
	}

	return answer.Digest == loaded && answer.Generation >= work.Generation
}

// mayMoveMaster reports whether the active configuration may have a former address of the master, at which it never answers again. A
// text that has not come by the register has no list of addresses.
func (i *installation) mayMoveMaster(active *config.Config) bool {
	return len(i.Addresses) == 0 || slices.ContainsFunc(active.Nodes, func(node config.Node) bool {
		return node.Name == i.master && slices.Index(i.Addresses[node.Name], node.Address) > 0
	})
}

// install replaces cssc.toml, loads it, and then records the generation. An agent that has crashed in between loads the file at its
// start, and repeats the steps that are left. onLoaded runs in the loop when the configuration is active.
func (f *Feature) install(ctx context.Context, work *installation, onLoaded func()) error {
	if !async.Send(ctx.Done(), f.installing, struct{}{}) {
		return fmt.Errorf("%w: another configuration is being installed", levels.ErrTryAgain)
	}
	defer func() { <-f.installing }()
	if f.sharesEditWithMaster(ctx, work) {
		return errDeferred
	}
	p, err := f.prepare(ctx, work)
	if err == nil && p.replaces() {
		err = f.replaceFile(work, &p)
	}
	if err != nil {
		return err
	}
	if !p.isActive {
		if restarts, err := f.reload(ctx); err != nil {
			return err
		} else if restarts {
			return errRestarting
		}
	}
	if err := f.Tasks.Do(ctx, onLoaded); err != nil {
		return err
	}

	return f.ports.Store.SaveApplied(work.record())
}

func (f *Feature) replaceFile(work *installation, p *preparedFile) error {
	if p.step == agreed.FileKeepEdit {
		if err := f.keepCopy(work, p.onDisk); err != nil {
			return fmt.Errorf("%w: cssc.toml cannot be copied: %s", levels.ErrRefused, err.Error())
		}
	}
	if err := f.ports.Files.Replace(p.text); err != nil {
		return fmt.Errorf("%w: cssc.toml cannot be replaced: %s", levels.ErrRefused, err.Error())
	}

	return nil
}

// keepCopy saves a text that no other node has.
func (f *Feature) keepCopy(work *installation, text string) error {
	keep := f.ports.Files.KeepEdit
	message := journal.ConfigEditSaved
	generation := work.Generation
	if work.lost != 0 {
		keep = f.ports.Files.KeepLost
		message = journal.ConfigChangeLost
		generation = work.lost
	}
	path, err := keep(text)
	if err == nil && path != "" {
		f.Journal.Log(message, "file", path, "generation", generation)
	}

	return err
}
