package agent

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/store"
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

// appliedFiles is the state of applied files. Its methods are safe for concurrent use.
type appliedFiles struct {
	mutex sync.Mutex
	state store.AppliedState
	// applying has capacity 1. It holds an entry while this node coordinates an apply.
	applying chan struct{}
	// installing is held while cssc.toml is replaced.
	installing sync.Mutex
}

// restartDelay delays a restart of the agent, so that the response to the request is sent first.
const restartDelay = 200 * time.Millisecond

// load reads the state from disk.
func (f *appliedFiles) load(from Store) (err error) {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	f.state, err = from.LoadApplied()

	return err
}

// isPending reports whether an installed file is not loaded yet.
func (f *appliedFiles) isPending() bool {
	f.mutex.Lock()
	defer f.mutex.Unlock()

	return f.state.Pending
}

// generation returns the number of the installed file, or 0 if none was applied in this cluster.
func (f *appliedFiles) generation(cluster election.ClusterID) uint64 {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	if s := f.state; s.Cluster == 0 || cluster == 0 || s.Cluster == cluster {
		return s.Generation
	}

	return 0
}

// newestGeneration returns the highest generation that this node has installed or staged.
func (f *appliedFiles) newestGeneration(cluster election.ClusterID) uint64 {
	newest := f.generation(cluster)
	f.mutex.Lock()
	defer f.mutex.Unlock()
	if staged := f.state.Staged; staged != nil {
		newest = max(newest, staged.Generation)
	}

	return newest
}

// changeApplied changes the state on disk, and then in memory.
func (a *Agent) changeApplied(change func(*store.AppliedState)) error {
	a.applied.mutex.Lock()
	defer a.applied.mutex.Unlock()
	next := a.applied.state
	change(&next)
	if err := a.options.Ports.Store.SaveApplied(next); err != nil {
		return err
	}
	a.applied.state = next

	return nil
}

// sharedFile returns the text of the active cssc.toml without [local].
func sharedFile(c *config.Config) string {
	shared, _ := config.SplitLocal(c.Main)

	return shared
}

// withOwnLocal adds this node's own [local].
func withOwnLocal(c *config.Config, shared string) string {
	_, local := config.SplitLocal(c.Main)

	return config.JoinLocal(shared, local)
}

// checkFile checks the text of an applied file together with this node's own settings.
func (a *Agent) checkFile(ctx context.Context, shared string) (config.Config, error) {
	files, c := a.options.Ports.Files, a.config.Load()
	if files == nil || c == nil {
		return config.Config{}, fmt.Errorf("%w: this agent cannot replace its configuration", levels.ErrRefused)
	}
	next, err := files.Check(ctx, withOwnLocal(c, shared))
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

// installFile replaces cssc.toml and returns when that is on disk; the loop then loads the file. After a crash before
// that, this node requests the file again. If a newer file has come meanwhile, that one stays.
func (a *Agent) installFile(shared string, generation uint64, cluster election.ClusterID) error {
	a.applied.installing.Lock()
	defer a.applied.installing.Unlock()
	if generation < a.applied.generation(cluster) {
		return nil
	}
	if err := a.options.Ports.Files.Replace(withOwnLocal(a.config.Load(), shared)); err != nil {
		return fmt.Errorf("%w: the configuration file cannot be replaced: %s", levels.ErrRefused, err.Error())
	}

	return a.changeApplied(func(s *store.AppliedState) {
		*s = store.AppliedState{Generation: generation, Cluster: cluster, Pending: true}
	})
}

// loadInstalled loads an installed file. It tries again until that succeeds.
func (l *loop) loadInstalled(now levels.Instant) {
	l.files.applied.mutex.Lock()
	installed := l.files.applied.state
	l.files.applied.mutex.Unlock()
	if !installed.Pending || l.tasks.IsRunning(callLoadFile) || now < l.files.loadAt || !l.startup.acceptsRequests || l.restart.requested {
		return
	}
	l.files.loadAt = now.Add(loadFilePause)
	l.tasks.Call(tasks.Call{Name: callLoadFile, Timeout: l.units.reloadTimeout()}, func(ctx context.Context) error {
		restarts, err := l.agent.reload(ctx)
		if err != nil || restarts { // the next process loads it again
			return err
		}

		return l.agent.changeApplied(func(s *store.AppliedState) {
			// Another file that was installed meanwhile is still to be loaded.
			s.Pending = s.Generation != installed.Generation || s.Cluster != installed.Cluster
		})
	})
}

// loadFilePause is the delay before another attempt to load an installed file.
const loadFilePause = 2 * time.Second

// needsRestart reports whether the agent must restart to load the next configuration.
func needsRestart(now, next *config.Config) bool {
	return now.ClusterOfOne() && !next.ClusterOfOne() ||
		!next.ClusterOfOne() && (now.Security.Keyring != next.Security.Keyring || now.Security.Insecure != next.Security.Insecure)
}

// restart schedules a restart of the agent. Its role and services stay.
func (a *Agent) restart(ctx context.Context) error {
	return a.callAndWait(ctx, func(l *loop) {
		if l.restart.at == 0 {
			l.restart.at = l.ports.Clock().Add(restartDelay)
		}
	})
}

// filePart loads applied configuration files and asks other nodes for newer ones.
type filePart struct {
	applied *appliedFiles
	loadAt  levels.Instant
	// loadedGeneration is the newest generation that the agent has loaded.
	loadedGeneration uint64
	// askAt is the time of the next request to another node, and asked the number of nodes asked in turn since the last
	// change of the master.
	askAt levels.Instant
	asked int
	// master is the master that was known last, and sinceMaster the time.
	master      levels.NodeID
	sinceMaster levels.Instant
}

// askSoon makes a node that has started or returned ask at once, or if it finds no master, after masterlessDelay.
func (f *filePart) askSoon(now levels.Instant) { f.askAt, f.sinceMaster = now, now }

// followFiles loads, requests and removes what the applied files require.
func (l *loop) followFiles(now levels.Instant) {
	l.loadInstalled(now)
	l.requestFile(now)
	l.dropUnlisted()
	if l.restart.at != 0 && now >= l.restart.at && !l.restart.requested {
		l.journal.Log(journal.Election, "topic", "restart", "text", "the agent restarts to take up its configuration; services and roles stay")
		l.restart.requestGrant()
	}
}

// activeGeneration is the generation of the loaded file. It ignores an installed file that is not loaded yet.
func (f *filePart) activeGeneration(cluster election.ClusterID) uint64 {
	newest := f.applied.generation(cluster)
	f.applied.mutex.Lock()
	defer f.applied.mutex.Unlock()
	if !f.applied.state.Pending {
		f.loadedGeneration = newest
	}

	return f.loadedGeneration
}

// filesDue is the time at which followFiles acts next.
func (l *loop) filesDue() levels.Instant {
	due := l.files.askAt
	if l.restart.at != 0 && !l.restart.requested {
		due = min(due, l.restart.at)
	}
	l.files.applied.mutex.Lock()
	defer l.files.applied.mutex.Unlock()
	if l.files.applied.state.Pending && !l.tasks.IsRunning(callLoadFile) && l.startup.acceptsRequests {
		due = min(due, l.files.loadAt)
	}

	return due
}

// dropUnlisted removes unlisted nodes that have no vote.
func (l *loop) dropUnlisted() {
	c := l.config.Load()
	for _, node := range c.Nodes {
		if node.Unlisted && !l.election.hasVote(node.Name) {
			next := *c
			next.Nodes = nil
			for _, other := range c.Nodes {
				if !other.Unlisted {
					next.Nodes = append(next.Nodes, other)
				}
			}
			l.applyConfig(&next)

			return
		}
	}
}

// hasVote reports whether the voter record lists the node.
func (e *electionPart) hasVote(node levels.NodeID) bool {
	for _, voter := range e.machine.View().Record.Voters {
		if voter.Node == election.NodeID(node) {
			return true
		}
	}

	return false
}
