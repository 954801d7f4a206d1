package agent

import (
	"errors"
	"fmt"
	"reflect"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/levels"
)

// startupPart holds how far the agent has started.
type startupPart struct {
	// connected reports that the agent has its bus name, clientsResumed that systemd knows that it is ready.
	connected, clientsResumed bool
	// acceptsRequests reports that the first resync is done.
	acceptsRequests bool
	// restored reports that the machine comes from the saved state of this boot, resumed that it has issued its
	// outstanding work again.
	restored, resumed bool
}

// start restores the saved state of this boot, or starts with a new one. It sends nothing and starts nothing.
func (l *loop) start() error {
	durable, err := l.ports.Store.LoadDurable()
	if err := l.tolerateDamage("state", err); err != nil {
		return err
	}
	l.disk.durable = *durable
	boot, err := l.ports.Store.LoadBoot()
	if err := l.tolerateDamage("boot", err); err != nil {
		return err
	}
	vote, err := l.ports.Store.LoadVote()
	if err := l.tolerateDamage("vote", err); err != nil {
		return err
	}
	if err := l.tolerateDamage("configuration", l.files.applied.load(l.ports.Store)); err != nil {
		return err
	}
	c, configErr := l.agent.options.Load()
	if configErr != nil {
		l.journal.Log(journal.ConfigRefused, "error", configErr.Error())
		c, err = l.ports.Store.LoadConfig() // that with which the node came up
		if err != nil || boot.Machine == nil {
			return fmt.Errorf("start the agent: %w", configErr)
		}
		l.activation.succeed(l.ports.Store, c, c)
		l.problems.Set("config", levels.ProblemConfigRejected,
			"the configuration cannot be read, the node goes on with the one before: "+configErr.Error(), "cssc verify")
	} else {
		if before, err := l.ports.Store.LoadConfig(); err == nil {
			c = withVoters(c, before, vote)
			l.activation.succeed(l.ports.Store, before, c)
		}
		l.problems.Check("config", levels.ProblemStateUnwritable, l.ports.Store.SaveConfig(c))
	}
	l.setConfig(&c)
	l.restoreMachine(boot, c)
	l.disk.machine = l.machine
	now := l.ports.Clock()
	l.view = l.machine.View()
	if l.startup.restored && configErr == nil && !reflect.DeepEqual(c.Levels, l.machine.Save().Config) {
		l.pushConfigured(&c)
	}
	if err := l.disk.snapshot(); err != nil {
		l.disk.logIncomplete, l.disk.retryAt = true, now.Add(retryPause)
		l.disk.runProblem(err)
	}
	l.gossip.left = l.hasLeft()
	if err := l.startElection(c, vote); err != nil {
		return err
	}
	l.roleFiles.open(l.startup.restored)
	l.updateRoleFiles()
	l.startClusterOps(c)
	l.resync.at, l.watchdogAt = now, now
	l.timer.set(l.ports.Clock())

	return nil
}

// pushConfigured sends the machine a configuration that changed while the agent did not run.
func (l *loop) pushConfigured(c *config.Config) {
	l.queue = append(l.queue, queuedEvent{request: request{event: levels.Configured{Config: c.Levels}, config: c}})
}

// tolerateDamage reports a damaged file as a problem and returns any other error.
func (l *loop) tolerateDamage(topic string, err error) error {
	damaged, ok := errors.AsType[*store.DamagedError](err)
	if !ok && err != nil {
		return fmt.Errorf("start the agent: %w", err)
	}
	if ok {
		l.journal.Log(journal.StateDamaged, "file", damaged.File, "kept_as", damaged.Aside, "error", damaged.Error())
		l.problems.Set("damaged "+topic, levels.ProblemStateDamaged,
			damaged.Error()+"; see what happened to the disk, then remove the file; this notice goes with the next start of the agent")
	}

	return nil
}

// restoreMachine creates the machine from the snapshot and the events after it, or a new one.
func (l *loop) restoreMachine(boot *store.BootState, c config.Config) {
	if boot.Machine != nil {
		err := l.replay(boot, c)
		if err == nil {
			l.startup.restored = true
			l.journal.Log(journal.AgentResumed, "version", l.agent.options.Version, "events", len(boot.Events), "torn", boot.Torn)

			return
		}
		l.journal.Log(journal.StateDamaged, "file", "the boot state", "error", err.Error())
		l.problems.Set("damaged boot", levels.ProblemStateDamaged,
			fmt.Sprintf("the saved state of this boot was not used: %v; the node begins its init again", err))
	}
	l.disk.serial = 0
	l.machine = levels.New(levels.Options{
		Config: c.Levels, FirstTag: l.agent.options.FirstTag, FirstRun: l.disk.durable.Run + 1, Qualified: l.disk.durable.Qualified,
	})
	l.disk.durable.Boots++
	l.disk.unsaved = true // written after READY=1
	l.journal.Log(journal.AgentStarted, "version", l.agent.options.Version, "node", c.Levels.Node, "cluster", c.Levels.Cluster)
}

// replay steps the saved events again and ignores their actions. An event that breaks an invariant did so before;
// then the saved state is not used.
func (l *loop) replay(boot *store.BootState, c config.Config) (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("replay: internal error: %v", cause)
		}
	}()
	machine, err := levels.Restore(c.Levels, *boot.Machine)
	if err != nil {
		return err
	}
	var finished []levels.RunRecord
	qualified := machine.View().Qualified
	for _, event := range boot.Events {
		for _, action := range machine.Step(event.Now, event.Event).Actions {
			switch action := action.(type) {
			case levels.ReportSequenceFinished:
				finished = append(finished, action.Record)
			case levels.PersistQualified:
				qualified = action.Qualified
			}
		}
	}
	if err := machine.Check(); err != nil {
		return err
	}
	l.machine, l.disk.serial = machine, boot.Serial+uint64(len(boot.Events))
	l.repair(finished, qualified)

	return nil
}

// repair completes the durable state and the history, which a killed agent may not have written.
func (l *loop) repair(finished []levels.RunRecord, qualified bool) {
	view := l.machine.View()
	before := l.disk.durable
	l.disk.durable.Qualified = qualified
	l.disk.durable.Term = max(l.disk.durable.Term, view.Term)
	if len(finished) > 0 {
		l.disk.durable.Run = max(l.disk.durable.Run, finished[len(finished)-1].Run)
		kept, err := l.ports.Store.History(1)
		l.problems.Check("history", levels.ProblemStateUnwritable, err)
		for _, record := range finished {
			if len(kept) == 0 || kept[0].Run < record.Run {
				l.disk.appendHistory(record)
			}
		}
	}
	l.disk.unsaved = l.disk.unsaved || l.disk.durable != before
}

// resumeClients reports to systemd that clients can reach the agent. Their first request finds a published status.
func (l *loop) resumeClients() {
	l.systemd.notify("READY=1")
	if l.disk.unsaved {
		l.disk.saveDurable()
	}
}
