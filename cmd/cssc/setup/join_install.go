package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/nodeaddr"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/linux/nodecheck"
	"github.com/cssc-ha/cssc/internal/upgrade"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/keyring"
	"github.com/cssc-ha/cssc/units"
)

// install replaces the files, and starts the agent with them.
func (e *enrollment) install(ctx context.Context) error {
	service := e.before.service
	replace := e.updateFiles
	if !e.isOwnCluster {
		service.IsActive = false
		replace = e.changeCluster
	}
	if err := replace(ctx); err != nil {
		return err
	}
	status, err := e.startAgent(ctx, service)
	if err != nil || status.State != levels.StateDown {
		return err
	}

	return e.Agent.RequestStart(ctx, e.reason())
}

func (e *enrollment) reason() string { return "join " + e.member }

// updateFiles writes the files of a node that stays in its cluster, and lets a running agent load them.
func (e *enrollment) updateFiles(ctx context.Context) error {
	if err := e.writeFiles(); err != nil || !e.before.service.IsActive || len(e.undo) == 0 {
		return err
	}

	return e.Agent.Reload(ctx)
}

// changeCluster stops the agent, and replaces its vote and its files.
func (e *enrollment) changeCluster(ctx context.Context) error {
	if err := e.stopAgent(ctx); err != nil {
		return err
	}
	// After a crash between these steps, neither the former vote meets the new file, nor the new vote the former file.
	for _, step := range []func() error{
		func() error { return e.Machine.resetVote(0) }, e.forgetTerms, e.writeFiles, func() error { return e.Machine.resetVote(e.cluster) },
	} {
		if err := step(); err != nil {
			return err
		}
	}

	return nil
}

// stopAgent stops the services of the node in order, and then the agent.
func (e *enrollment) stopAgent(ctx context.Context) error {
	if e.mustShutDown() {
		if stopped := e.stoppedServices(); stopped != "" {
			e.App.Say("stopping %s", stopped)
		}
		status, err := e.startAgent(ctx, units.AgentServiceState{IsEnabled: true, IsActive: e.before.service.IsActive})
		if err == nil && status.State != levels.StateDown {
			err = e.Agent.Shutdown(ctx, e.reason(), e.flags.Force)
		}
		if err != nil {
			return err
		}
	}
	e.undo = append(e.undo, func() error { return e.Machine.resetVote(0) })

	return e.stopService(ctx)
}

// forgetTerms lets the agent start as after a boot, without the term and the lock of its former cluster. It would ignore a master with
// a lower term.
func (e *enrollment) forgetTerms() error {
	m := e.Machine
	for _, path := range append(m.bootFiles(), filepath.Join(m.StateDir, "state.json")) {
		if err := e.remember(path); err != nil {
			return err
		}
	}
	former, _ := m.store().LoadDurable() // a new state after an error

	return errors.Join(m.store().SaveDurable(&store.DurableState{Qualified: true, Run: former.Run, Boots: former.Boots}), m.forgetBoot())
}

func (e *enrollment) writeFiles() error {
	var err error
	if e.needsKeys {
		err = e.replace(e.config.Security.Keyring, e.keys.Text())
	}
	if err == nil && e.keepsFormerFile() {
		err = e.replace(e.Machine.configFile()+formerSuffix, e.before.text)
	}
	if err == nil && e.text != "" {
		err = e.replace(e.Machine.configFile(), e.text)
	}
	if err != nil || e.isOwnCluster {
		return err
	}
	for _, name := range append(upgrade.CompatFiles(), names.SeenFilesName) { // the agent writes the latter
		if err := e.remember(filepath.Join(e.Machine.ConfigDir, name)); err != nil {
			return err
		}
	}

	return nodecheck.AdoptCompatFiles(e.Machine.ConfigDir, e.compat)
}

// remember notes how to return a file to its present state.
func (e *enrollment) remember(path string) error {
	undo := func() error { return os.RemoveAll(path) }
	if info, err := os.Stat(path); err == nil {
		former, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		undo = func() error { return keyring.ReplaceFile(path, former, info.Mode().Perm()) }
	}
	e.undo = append(e.undo, undo)

	return nil
}

func (e *enrollment) replace(path, text string) error {
	err := e.remember(path)
	if err == nil {
		err = keyring.ReplaceFile(path, []byte(text), 0o600)
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}

	return nil
}

// awaitMembership waits for the first message of a member, and then for the verdict.
func (e *enrollment) awaitMembership(ctx context.Context) (*levels.Status, error) {
	self, _ := OwnEntry(&e.config)
	// Gossip also works by TCP alone, so Alive says too little.
	isHeard := func(node levels.NodeView) bool { return node.Heard != 0 && !node.OtherCluster }
	hasContact := func(status *levels.Status) bool {
		return status.Master != "" || slices.ContainsFunc(status.Nodes, isHeard)
	}
	status, err := e.awaitStatus(ctx, contactTimeout, "a UDP message from a member", "no member answers", hasContact)
	if status != nil && errors.Is(err, errNotReached) {
		_, port := nodeaddr.Split(self.Address)

		return nil, e.rollBack(ctx, cli.Fail(cli.Unreachable,
			fmt.Errorf("%s answers by TCP, but no UDP message of a member has arrived at %s", e.member, self.Address), firewallHint(port)))
	}
	if err != nil {
		return nil, err
	}

	return e.AwaitVerdict(ctx)
}

// rollBack returns a machine that was in no cluster to its former state, and returns the cause with a hint on the result. A machine
// that has left a cluster does not return, because it may have been a second master.
func (e *enrollment) rollBack(ctx context.Context, cause error) error {
	if e.isOwnCluster || len(e.undo) == 0 || errors.Is(ctx.Err(), context.Canceled) {
		return cause
	}
	code, hints := cli.Classify(cause)
	if e.leavesCluster() {
		return cli.Fail(code, cause, append(hints, "this node has left its former cluster; to continue, run the same command again")...)
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), JoinTimeout)
	defer cancel()
	if status, err := e.Agent.Status(ctx); err == nil && status.Master != "" && len(status.Nodes) > 1 { // it may have a vote or a role
		return cli.Fail(code, cause, append(hints, "this node has found its master; to continue, run the same command again")...)
	}
	result := "the join is undone; run the command again when that is corrected"
	if err := e.restore(ctx); err != nil {
		result = "the join could not be undone: " + err.Error()
	}

	return cli.Fail(code, cause, append(hints, result)...)
}

func (e *enrollment) restore(ctx context.Context) error {
	m := e.Machine
	before := e.before
	if err := e.stopService(ctx); err != nil {
		return err
	}
	for _, undo := range e.undo {
		if err := undo(); err != nil {
			return err
		}
	}
	// A machine in no cluster has none of these. They would keep its services from starting after a removal of cssc.
	conditions, _ := filepath.Glob(filepath.Join(m.ConfigDir, "../systemd/system/*.d", units.MemberDropIn)) // the pattern is valid
	err := errors.Join(lists.Map(conditions, os.Remove)...)
	if !before.hasRun { // else the history of the machine stays
		err = cmp.Or(err, emptyDirectory(m.RunDir))
		if !before.hasState {
			err = cmp.Or(err, emptyDirectory(m.StateDir))
		}
	}
	if !before.service.IsEnabled {
		err = cmp.Or(err, m.Service.Disable(ctx))
	}
	if err != nil || before.status == nil {
		return err
	}
	status, err := e.startAgent(ctx, units.AgentServiceState{IsEnabled: true})
	if err != nil || status.State != levels.StateDown || before.status.State == levels.StateDown {
		return err
	}

	return e.Agent.RequestStart(ctx, e.reason())
}

// emptyDirectory keeps the directory itself, which units of cssc have as their RuntimeDirectory= or StateDirectory=.
func emptyDirectory(dir string) error {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, entry := range entries {
		err = errors.Join(err, os.RemoveAll(filepath.Join(dir, entry.Name())))
	}

	return err
}
