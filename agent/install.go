package agent

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/internal/agreed"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// ConfigFiles are the configuration files of this node.
type ConfigFiles interface {
	// Check returns the configuration that results from a new text of cssc.toml. It returns an error if the agent could
	// not start with it.
	Check(ctx context.Context, text string) (config.Config, error)
	// Replace replaces cssc.toml atomically.
	Replace(text string) error
	// HasNewKeys reports whether a keyring file has other keys than the agent uses. It returns an error if the agent could
	// not start with the file.
	HasNewKeys(path string) (bool, error)
}

// EditableFiles is an optional extension of ConfigFiles for files that people also edit. Without it, the agent takes
// cssc.toml for the text that it has loaded, and keeps no copy of an edit.
type EditableFiles interface {
	// Read returns the text of cssc.toml.
	Read() (string, error)
	// CheckReplace returns an error if Replace would fail or must not be called. It changes nothing.
	CheckReplace(text string) error
	// KeepEdit saves a text beside cssc.toml, synced, and returns its path. KeptEdits returns those that still exist.
	KeepEdit(text string) (string, error)
	KeptEdits() []string
}

// loadedFiles implements EditableFiles for other ConfigFiles.
type loadedFiles struct{ agent *Agent }

func (f loadedFiles) Read() (string, error)         { return f.agent.config.Load().Main, nil }
func (loadedFiles) CheckReplace(string) error       { return nil }
func (loadedFiles) KeepEdit(string) (string, error) { return "", nil }
func (loadedFiles) KeptEdits() []string             { return nil }

func (a *Agent) editableFiles() EditableFiles {
	if files, ok := a.options.Ports.Files.(EditableFiles); ok {
		return files
	}

	return loadedFiles{a}
}

// sharedFile returns the text of the active cssc.toml without [local].
func sharedFile(c *config.Config) string {
	shared, _ := config.SplitLocal(c.Main)

	return shared
}

// withLocalOf adds the table [local] of a node's file to a shared text.
func withLocalOf(file, shared string) string {
	_, local := config.SplitLocal(file)

	return config.JoinLocal(shared, local)
}

// checkFile checks a shared text together with this node's own settings.
func (a *Agent) checkFile(ctx context.Context, shared string) (config.Config, error) {
	c := a.config.Load()
	if c == nil {
		return config.Config{}, errJustStarted
	}

	return a.checkText(ctx, withLocalOf(c.Main, shared))
}

var errJustStarted = fmt.Errorf("%w: the agent has just started", levels.ErrTryAgain)

// checkText checks a complete text of cssc.toml.
func (a *Agent) checkText(ctx context.Context, text string) (config.Config, error) {
	files := a.options.Ports.Files
	if files == nil {
		return config.Config{}, fmt.Errorf("%w: this agent cannot replace its configuration", levels.ErrRefused)
	}
	next, err := files.Check(ctx, text)
	if ctx.Err() != nil { // the result may lack findings, or blame the file
		return next, fmt.Errorf("%w: the check of the file has not finished: %w", levels.ErrTryAgain, ctx.Err())
	}
	if err == nil {
		if problems := append(config.Verify(next, 0, 0), config.VerifyComponents(next)...); len(problems) > 0 {
			err = &config.InvalidError{Problems: problems}
		}
	}
	if err != nil {
		return next, fmt.Errorf("%w: %s", levels.ErrInvalid, strings.ReplaceAll(err.Error(), "\n", "; "))
	}

	return next, nil
}

// checkKeys refuses a configuration with which this node could no longer talk to the nodes that have not loaded it.
func (a *Agent) checkKeys(now, next *config.Config) error {
	path := next.Security.Keyring
	switch {
	case now.ClusterOfOne() || next.ClusterOfOne():
		return nil
	case (now.Security.Keyring == "") != (path == ""):
		return fmt.Errorf("%w: the file turns encryption on or off, which would split the cluster; "+
			"run \"cssc shutdown --all --noboot\", put the file on every node, and run there: cssc reload; cssc start", levels.ErrRefused)
	case path == "":
		return nil
	}
	differs, err := a.options.Ports.Files.HasNewKeys(path)
	switch {
	case err != nil:
		return fmt.Errorf("%w: %s", levels.ErrInvalid, err.Error())
	case differs:
		return fmt.Errorf("%w: %s has other keys than the cluster uses, which would split it; put the keys in use into that file; "+
			"to change the keys: cssc keys rotate", levels.ErrRefused, path)
	}

	return nil
}

// installation is the work to make a committed configuration the active one of this node.
type installation struct {
	agreed.Configuration

	cluster election.ClusterID
	// unedited are the digests of the texts that this node may have installed itself.
	unedited []string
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
func (a *Agent) prepare(ctx context.Context, work *installation) (p preparedFile, err error) {
	c, files := a.config.Load(), a.editableFiles()
	if p.onDisk, err = files.Read(); err != nil {
		return p, fmt.Errorf("%w: %s", levels.ErrRefused, err.Error())
	}
	file := agreed.File{OnDisk: config.SharedDigest(p.onDisk), Loaded: config.SharedDigest(c.Main), Unedited: work.unedited}
	isLoaded := file.Loaded == work.Digest
	switch p.step = work.Step(file); {
	case isLoaded && (work.IsAdopted && p.step != agreed.FileReplace || work.isForbidden):
		return preparedFile{step: agreed.FileLeave, next: *c, isActive: true}, nil
	case work.isForbidden:
		return p, errApplyForbidden
	case p.step == agreed.FileLoad:
		p.text = p.onDisk
	case p.step == agreed.FileReplace && p.onDisk != "":
		p.text = withLocalOf(p.onDisk, work.Text) // an edit of [local] stays
	default:
		p.text = withLocalOf(c.Main, work.Text)
	}
	if p.next, err = a.checkText(ctx, p.text); err != nil {
		return p, err
	}
	p.isActive = isLoaded && !p.replaces() && p.next.Hash == c.Hash && maps.Equal(p.next.Settings, c.Settings)
	if len(p.next.Nodes) == 0 && !c.ClusterOfOne() {
		return p, fmt.Errorf("%w: the file lists no node, so this node would run all services alone", levels.ErrRefused)
	}
	if !work.isJoin {
		if err := a.checkKeys(c, &p.next); err != nil {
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

// errRestarting means that the agent restarts to load the file. Its next process completes the installation.
var errRestarting = errors.New("the agent restarts")

// errDeferred means that the installation has not begun, and that a later attempt must follow.
var errDeferred = errors.New("the master has loaded the same edit")

// sharesEditWithMaster reports whether this node has loaded an edit that the master may have loaded on top of the agreed text. People
// or their tools are then changing all files, and the edit is the newer text.
func (a *Agent) sharesEditWithMaster(ctx context.Context, work *installation) bool {
	c := a.config.Load()
	loaded := config.SharedDigest(c.Main)
	if work.master == c.Levels.Node || loaded == work.Digest || slices.Contains(work.unedited, loaded) {
		return false
	}
	if work.master == "" {
		return work.mayHaveMaster
	}
	answer, err := callNode[rolloutResponse](ctx, a, outgoingCall{work.master, methodRollout, rolloutRequest{}, rolloutTimeout})

	return err != nil && !isUnknownRequest(err) || err == nil && answer.Digest == loaded && answer.Generation >= work.Generation
}

// install replaces cssc.toml, loads it, and then records the generation. An agent that has crashed in between loads the file at its
// start, and repeats the steps that are left. onLoaded runs in the loop when the configuration is active.
func (a *Agent) install(ctx context.Context, work *installation, onLoaded loopCall) error {
	select {
	case a.installing <- struct{}{}:
		defer func() { <-a.installing }()
	case <-ctx.Done():
		return fmt.Errorf("%w: another configuration is being installed", levels.ErrTryAgain)
	}
	if a.sharesEditWithMaster(ctx, work) {
		return errDeferred
	}
	p, err := a.prepare(ctx, work)
	if err == nil && p.replaces() {
		err = a.replaceFile(work, &p)
	}
	if err != nil {
		return err
	}
	if !p.isActive {
		if restarts, err := a.reload(ctx); err != nil {
			return err
		} else if restarts {
			return errRestarting
		}
	}
	if err := a.callAndWait(ctx, onLoaded); err != nil {
		return err
	}

	return a.options.Ports.Store.SaveApplied(work.record())
}

func (a *Agent) replaceFile(work *installation, p *preparedFile) error {
	if p.step == agreed.FileKeepEdit {
		path, err := a.editableFiles().KeepEdit(p.onDisk)
		if err != nil {
			return fmt.Errorf("%w: the edited cssc.toml cannot be copied: %s", levels.ErrRefused, err.Error())
		}
		if path != "" {
			a.journal.Log(journal.ConfigEditSaved, "file", path, "generation", work.Generation)
		}
	}
	if err := a.options.Ports.Files.Replace(p.text); err != nil {
		return fmt.Errorf("%w: cssc.toml cannot be replaced: %s", levels.ErrRefused, err.Error())
	}

	return nil
}
