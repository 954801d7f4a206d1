package agent

import (
	"errors"
	"fmt"
	"reflect"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// start restores the saved state of this boot, or starts with a new one. It sends nothing and starts nothing.
func (l *loop) start() error {
	durable, err := l.ports.Store.LoadDurable()
	if err := l.tolerateDamage("state", err); err != nil {
		return err
	}
	l.Disk.Open(*durable)
	boot, err := l.ports.Store.LoadBoot()
	if err := l.tolerateDamage("boot", err); err != nil {
		return err
	}
	vote, err := l.ports.Store.LoadVote()
	if err := l.tolerateDamage("vote", err); err != nil {
		return err
	}
	installed, err := l.ports.Store.LoadApplied()
	if err := l.tolerateDamage("configuration", err); err != nil {
		return err
	}
	c, isLoaded, err := l.features.configuring.Load(vote, installed, boot.Machine != nil)
	if err != nil {
		return fmt.Errorf("start the agent: %w", err)
	}
	l.setConfig(&c)
	l.Levels = l.restoreMachine(boot, c)
	l.View = l.Levels.View()
	if l.Startup.IsRestored && isLoaded && !reflect.DeepEqual(c.Levels, l.Levels.Save().Config) { // changed while no agent ran
		l.Post(l.features.configuring.Change(&c))
	}

	return l.startParts(c, vote)
}

func (l *loop) startParts(c config.Config, vote *election.State) error {
	l.Disk.SnapshotOrRetry(l.Clock())
	l.Disk.NoteVote(vote)
	if err := l.connect(c, vote); err != nil {
		return fmt.Errorf("start the agent: %w", err)
	}
	l.Facts.HasLeft = l.Role.StartElection(vote, l.features.inquiring.Start)
	l.Role.OpenFiles()
	l.Role.UpdateFiles()
	for _, hooks := range l.Hooks {
		if hooks.Start != nil {
			hooks.Start()
		}
	}
	l.Resync.Reset(0)
	l.timers.WakeAt(l.Clock())

	return nil
}

// tolerateDamage reports a damaged file as a problem and returns any other error.
func (l *loop) tolerateDamage(topic string, err error) error {
	damaged, ok := errors.AsType[*store.DamagedError](err)
	if !ok {
		return problems.Wrap(err, "start the agent")
	}
	l.Journal.Log(journal.StateDamaged, "file", damaged.File, "kept_as", damaged.Aside, "error", damaged.Error())
	l.Problems.Set("damaged "+topic, levels.ProblemStateDamaged,
		damaged.Error()+"; see what happened to the disk, then remove the file; this notice goes with the next start of the agent")

	return nil
}

// restoreMachine creates the machine from the snapshot and the events after it, or a new one.
func (l *loop) restoreMachine(boot *store.BootState, c config.Config) *machine.Machine {
	if boot.Machine != nil {
		m, err := l.Disk.Replay(boot, c.Levels)
		if err == nil {
			l.Startup.IsRestored = true
			l.Journal.Log(journal.AgentResumed, "version", l.Version, "events", len(boot.Events), "torn", boot.Torn)

			return m
		}
		l.Journal.Log(journal.StateDamaged, "file", "the boot state", "error", err.Error())
		l.Problems.Set("damaged boot", levels.ProblemStateDamaged,
			fmt.Sprintf("the saved state of this boot was not used: %v; the node begins its init again", err))
	}
	l.Journal.Log(journal.AgentStarted, "version", l.Version, "node", c.Levels.Node, "cluster", c.Levels.Cluster)

	return l.Disk.NewMachine(c.Levels, l.options.FirstTag)
}

// reportReady tells systemd that clients can reach the agent. Their first request finds a published status.
func (l *loop) reportReady(levels.Instant) {
	if l.isConnected && !l.isReady {
		l.isReady = true
		l.Systemd.Notify("READY=1")
		l.Disk.Flush()
	}
}
