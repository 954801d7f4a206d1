// Package configuring gets the configuration of the cluster state, which package applying writes, to every node. Each node installs the
// committed text (files.go, install.go) by a reload (reload.go), and makes the units of systemd follow (activation.go, membersync.go). The
// other files cover texts that were loaded by hand, and nodes that are new or were away.
package configuring

import (
	"context"
	"fmt"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/register"
	"github.com/cssc-ha/cssc/agent/internal/resync"
	"github.com/cssc-ha/cssc/agent/internal/voting"
	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/port"
	"github.com/cssc-ha/cssc/internal/wire/activeconfig"
	"github.com/cssc-ha/cssc/internal/wire/peerwire"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// Ports are what the feature uses of agent.Options.
type Ports struct {
	// Files can be nil.
	Files  port.ConfigFiles
	Store  port.Store
	System port.System
	Load   func() (config.Config, error)
	Digest func() string
}

// Feature has exported methods for tasks, except Load and Stop.
type Feature struct {
	*host.Host

	ports Ports
	// installing and reloading have capacity 1. They hold an entry while a task changes cssc.toml, and while one loads it.
	installing, reloading chan struct{}
	// awaited are the services that the running reload has yet to start.
	awaited []levels.MemberView

	files      filePart
	activation activationPart
	memberSync memberSyncPart
	successor  successorPart
	adoption   adoptionPart
	catchUp    catchUpPart
	rollout    rolloutPart
	released   releasePart
	calls      calls
	// loaded has the configurations before the active one.
	loaded loadedConfigs
	// stopping are the services that a reload is stopping now.
	stopping []string
}

type calls struct {
	rollout   peer.Method[rolloutRequest, rolloutResponse]
	file      peer.Method[peerwire.FileRequest, peerwire.FileResponse]
	announce  peer.Method[announceRequest, struct{}]
	unstopped peer.Method[unstoppedRequest, unstoppedResponse]
}

// New adds the feature.
func New(h *host.Host, ports Ports) *Feature {
	f := &Feature{Host: h, ports: ports, installing: make(chan struct{}, 1), reloading: make(chan struct{}, 1)}
	f.files.Feature = f
	f.activation.Feature = f
	f.memberSync.Feature = f
	f.successor.Feature = f
	f.released.Feature = f
	f.catchUp.Feature = f
	f.rollout.Feature = f
	f.adoption = adoptionPart{Feature: f, writer: h.Register.NewKeeper("adoption of the configuration", register.RetryInterval)}
	f.registerMethods()
	h.Add(host.Hooks{
		Follow: f.files.follow, Deadline: f.files.deadline, Hold: f.files.hold, Describe: f.files.describe, Gossip: f.files.gossip,
	})
	h.Add(host.Hooks{
		Follow: f.dropUnlisted, Hold: f.activation.hold, Resync: f.joinResync, Describe: f.describeAwaited, Gossip: f.activation.gossip,
	})
	h.Add(host.Hooks{Follow: f.adoption.follow, Deadline: f.adoption.deadline})
	h.Add(host.Hooks{Follow: f.catchUp.follow, Deadline: f.catchUp.deadline})
	h.Add(host.Hooks{Follow: f.rollout.noteFailures})
	h.Add(host.Hooks{Follow: f.memberSync.follow, Deadline: f.memberSync.deadline, Describe: f.memberSync.describe})
	h.Add(host.Hooks{Follow: f.successor.follow, Deadline: f.successor.deadline, Hold: f.successor.hold})
	h.Add(host.Hooks{Follow: f.released.follow, Resync: f.released.joinResync})
	h.Add(host.Hooks{Describe: f.describeStopping})
	h.Add(host.Hooks{Hold: f.holdMoved, Describe: f.describeMoved})
	if h.Group == "" {
		h.Add(host.Hooks{Start: func() { f.publishAgreed(0) }, Follow: f.publishAgreed})
	} else {
		group := &groupPart{Feature: f, writer: h.Register.NewKeeper("end of the probe", register.RetryInterval)}
		h.Progress = group.progress
		h.Add(host.Hooks{Follow: group.follow, Deadline: group.deadline, Hold: group.hold, Describe: group.describe})
	}

	return f
}

func (f *Feature) registerMethods() {
	// filePart.isForbidden decides whether a text that arrives this way is installed.
	outside := func(name string) peer.Spec {
		return peer.Spec{Name: name, Access: peer.KeyHolders(), Timeout: fileTimeout}
	}
	f.calls = calls{
		rollout:   peer.Register(f.Peers, peer.Spec{Name: "rollout", Access: peer.Members(), Timeout: rolloutTimeout}, f.ownRollout),
		file:      peer.Register(f.Peers, outside(peerwire.MethodFile), f.handleFile),
		announce:  peer.Register(f.Peers, outside("newer-configuration"), f.handleAnnounce),
		unstopped: peer.Register(f.Peers, peer.Spec{Name: "unstopped", Access: peer.Members(), Timeout: core.QueryTimeout}, f.handleUnstopped),
	}
}

// Load returns the configuration with which the agent starts. If the files are rejected, that is the one that the last agent of this boot
// had, if canResume is set. vote can be nil.
func (f *Feature) Load(vote *election.State, installed store.AppliedState, canResume bool) (c config.Config, isLoaded bool, _ error) {
	c, rejection := f.ports.Load()
	if rejection != nil && installed.Generation > 0 {
		rejection = fmt.Errorf(advice.DiscardFile, rejection)
	}
	before, err := f.ports.Store.LoadConfig()
	if rejection == nil && err == nil && canResume && f.Group == "" {
		rejection = refuseMoveAtRestart(&before, &c, vote)
	}
	f.files.installed = installed
	if rejection != nil {
		f.Journal.Log(journal.ConfigRefused, "error", rejection.Error())
		if err != nil || !canResume {
			return config.Config{}, false, rejection
		}
		f.activation.succeed(before, before)
		f.Problems.Advise("config", advice.ConfigRejected, rejection)

		return before, false, nil
	}
	if err == nil {
		c = voting.WithVoters(c, before, vote)
		f.activation.succeed(before, c)
	}
	f.Problems.Check("config", levels.ProblemStateUnwritable, f.ports.Store.SaveConfig(c))

	return c, true, nil
}

// Stop withdraws a reload that the end of the agent interrupts.
func (f *Feature) Stop() { f.activation.withdrawStaged() }

// Change returns the request that makes a loaded configuration the active one.
func (f *Feature) Change(next *config.Config) core.Request {
	return core.Request{Event: machine.Configured{Config: next.Levels}, Then: func(err error) {
		if err == nil {
			f.loaded = f.loaded.with(f.Config())
			f.ApplyConfig(next)
			f.files.awaitsUnits = true
		}
	}}
}

func (f *Feature) joinResync(query *resync.Query) host.Resync {
	var digest string
	var keptEdits []string
	var guard guardState
	needsGuard := activeconfig.NeedsGuard(f.Config())

	return host.Resync{After: func(ctx context.Context) {
		digest = f.ports.Digest()
		if f.ports.Files != nil {
			keptEdits = f.ports.Files.KeptEdits()
		}
		if needsGuard {
			ctx, cancel := context.WithTimeout(ctx, core.QueryTimeout)
			defer cancel()
			guard.runs, guard.err = f.ports.System.Running(ctx, f.guardUnit())
		}
	}, Apply: func() {
		f.Problems.ApplyDigest(digest, f.Config())
		f.Problems.ApplyKeptEdits(keptEdits)
		if query.Err == nil {
			f.activation.applyPrerequisites(query, guard)
			f.memberSync.noteMembers(query)
			f.files.noteUnits(query.Marker)
		}
	}}
}
