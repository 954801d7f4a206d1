package agent

import (
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// setConfig makes a configuration visible, and passes it to the ports that depend on it.
func (l *loop) setConfig(next *config.Config) {
	l.logIgnoredKeys(next)
	l.Shared.Config.Store(next)
	l.Disk.SetLease(next.Mastership.CeaseAfter, next.ClusterOfOne())
	if l.ports.Endpoints != nil {
		l.ports.Endpoints.Listen(next.Endpoints.Listen)
	}
}

// logIgnoredKeys names the keys of [compat] at the start, and when a reload changes them. The groups have the same files.
func (l *loop) logIgnoredKeys(next *config.Config) {
	active := l.Config()
	isKnown := active != nil && slices.Equal(active.IgnoredKeys, next.IgnoredKeys)
	if l.Group == "" && len(next.IgnoredKeys) > 0 && !isKnown {
		l.Journal.Log(journal.KeysIgnored, "keys", strings.Join(next.IgnoredKeys, " "))
	}
}

// applyConfig makes a configuration the active one of a running agent.
func (l *loop) applyConfig(loaded *config.Config) {
	next := new(l.Election.KeepVoters(*loaded)) // a copy: after a restart, tasks already read the loaded one
	l.setConfig(next)
	l.Problems.Check("config", levels.ProblemStateUnwritable, l.ports.Store.SaveConfig(*next))
	l.Resync.Request()
	l.Problems.Check("peers", levels.ProblemConfigRejected, problems.Wrap(l.gossip.peers.Reconfigure(*next), "the new node table"))
	_ = l.stepElection(election.Configured{Config: next.Election()})
	for _, hooks := range l.Hooks {
		if hooks.Configured != nil {
			hooks.Configured()
		}
	}
	l.Journal.Log(journal.ConfigReloaded, "hash", next.Hash, "files", len(next.Files))
	for _, warning := range next.Warnings {
		l.Journal.Log(journal.Problem, "problem", warning.String())
	}
}
