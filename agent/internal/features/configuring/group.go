package configuring

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/configchange"
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/register"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/internal/decide/install"
	"github.com/cssc-ha/cssc/internal/decide/mastership"
	"github.com/cssc-ha/cssc/levels"
)

// A named group agrees on no configuration. It loads its part of the one that is active for the cluster on this node.

// groupHoldTimeout bounds the wait of an elected master for that. The default group may be unable to install the text, and
// package ownership ensures that an older one runs nothing twice.
const groupHoldTimeout = 10 * time.Second

// groupPart belongs to the loop of a named group.
type groupPart struct {
	*Feature

	isRunning bool
	// err is the result of the last reload, which was for the digest tried.
	err     error
	tried   string
	retryAt levels.Instant
	// holdUntil is 0 unless the group awaits a configuration.
	holdUntil levels.Instant
	isHeld    bool
	// protected is the last generation for which the master has extended its lease.
	protected uint64
	writer    *register.Keeper
}

// publishAgreed runs in the loop of the default group.
func (f *Feature) publishAgreed(levels.Instant) {
	c := &f.Register.Stored().Configuration
	if len(f.Config().Groups)+len(c.Groups) == 0 && f.Family.Agreed.Load() == nil {
		return
	}
	next := host.Agreed{Owners: f.files.revertMove(), IsDisputed: c.Generation == 0 && f.isDisputed()}
	if state := f.Register.Committed(); state != nil {
		next.Removed = state.Former
		next.KeysVersion = state.Keys.Version
	}
	if f.files.isBehind(c) && c.Digest != f.files.loadedDigest() {
		next.Generation = c.Generation
		next.Hashes = c.Groups
		next.MovesNodes = f.files.movesNodes(c)
	}
	if !reflect.DeepEqual(f.Family.Agreed.Swap(&next), &next) {
		f.Family.WakeGroups()
	}
}

// isBehind reports whether the cluster has loaded other settings for this group.
func (p *groupPart) isBehind() bool {
	wanted, isListed := p.Wanted()

	return isListed && wanted.Digest != p.Config().Digest
}

func (p *groupPart) mayReload() bool { return !p.isRunning && p.files.mayBegin() && p.isBehind() }

func (p *groupPart) deadline() levels.Instant {
	return min(timers.If(p.mayReload(), p.retryAt), timers.If(p.isHeld, p.holdUntil), p.writer.Deadline(p.hasStaleProof()))
}

// hasStaleProof reports whether this master must do what an apply does for the default group at the end of two_node = "available".
// A migration records its proof before the group has an address.
func (p *groupPart) hasStaleProof() bool {
	return p.Register.Stored().Probe.IsProven && p.Election.HasLease() && !p.Config().IsAvailable() && len(p.Config().Addresses) > 0
}

func (p *groupPart) follow(now levels.Instant) {
	state := cmp.Or(p.Family.Agreed.Load(), &host.Agreed{})
	if p.isBehind() || state.Generation != 0 && state.Hashes[p.Group] != p.Config().Hash {
		p.holdUntil = cmp.Or(p.holdUntil, now.Add(groupHoldTimeout))
	} else {
		p.holdUntil = 0
		p.err = nil
	}
	p.isHeld = now < p.holdUntil
	p.Facts.AwaitsConfiguration = p.isHeld || p.files.awaitsUnits
	if p.Election.HasLease() {
		p.followAsMaster(state)
	}
	if now >= p.writer.Deadline(p.hasStaleProof()) {
		p.writer.Write(func(state *agreed.State) error { return state.SetAvailable(false) })
	}
	if wanted, _ := p.Wanted(); p.mayReload() && (now >= p.retryAt || wanted.Digest != p.tried) {
		p.isRunning = true
		p.tried = wanted.Digest
		p.err = nil
		p.rollout.begin()
		p.Tasks.Run(p.Units.ReloadTimeout(), func(ctx context.Context) tasks.Result {
			_, err := p.reload(ctx)

			return func() {
				p.isRunning = false
				p.err = err
				p.retryAt = p.Clock().Add(maxInstallDelay)
			}
		})
	}
}

func (p *groupPart) followAsMaster(state *host.Agreed) {
	if state.MovesNodes && p.protected != state.Generation {
		p.protected = state.Generation
		p.Restart.ExtendLease()
	}
	for _, node := range state.Removed {
		witness := p.Config().Witness
		if p.Election.HasVote(node) && !p.Lists(node) && (witness.Name != node || !witness.IsListed()) {
			_ = p.Election.RemoveVoters([]levels.NodeID{node})
		}
	}
}

func (p *groupPart) hold() (hold mastership.Hold) {
	if p.isHeld {
		hold = install.Loading.Hold()
	}

	return hold
}

func (p *groupPart) describe(report *host.Report) {
	report.Found.PutIf(p.err != nil, topicInstall, problems.Of(advice.InstallFailed, p.err))
}

// progress is host.Host.Progress.
func (p *groupPart) progress() (levels.RolloutState, string) {
	switch _, isListed := p.Wanted(); {
	case !isListed:
		return levels.RolloutPending, "it stops"
	case p.err != nil:
		return levels.RolloutFailed, p.err.Error()
	case p.isBehind() || p.isRunning:
		return levels.RolloutPending, "it loads the file"
	}
	answer := p.rollout.describe(0, len(p.Queue) > 0)
	isStarting := p.View.State == levels.StateJoining || p.View.State == levels.StateInitializing
	if answer.State == levels.RolloutActive && isStarting && p.Clock() < p.adoption.settledAt {
		return levels.RolloutPending, "it starts"
	}

	return answer.State, answer.Detail
}

// withGroups completes the rollout of the default group.
func (f *Feature) withGroups(ctx context.Context, answer rolloutResponse) rolloutResponse {
	for _, m := range f.Family.Members() {
		if answer.State != levels.RolloutActive {
			break
		}
		own := rolloutResponse{State: levels.RolloutPending, Detail: "it starts or stops"}
		if m.Status() != nil {
			if found, err := tasks.Get(ctx, m.Host.Tasks, func() (r rolloutResponse) {
				r.State, r.Detail = m.Host.Progress()

				return r
			}); err == nil {
				own = found
			}
		} else if m.Err != nil {
			own = rolloutResponse{State: levels.RolloutFailed, Detail: m.Err.Error()}
		}
		if own.State != levels.RolloutActive {
			answer.State = own.State
			answer.Detail = "group " + m.Name + ": " + own.Detail
		}
	}

	return answer
}

// awaitGroups returns when each group has followed a reload, or has failed to.
func (f *Feature) awaitGroups(ctx context.Context) error {
	for f.hasLaggingGroup() {
		if answer := f.withGroups(ctx, rolloutResponse{State: levels.RolloutActive}); answer.State == levels.RolloutFailed {
			return errors.New("reload: " + answer.Detail)
		} else if !async.Sleep(ctx, configchange.PollInterval) {
			return fmt.Errorf("reload: %w: %s", levels.ErrTryAgain, answer.Detail)
		}
	}

	return nil
}

// hasLaggingGroup reports whether a group on this node may have something that the active configuration has taken from it.
func (f *Feature) hasLaggingGroup() bool {
	return slices.ContainsFunc(f.Family.Members(), func(m host.Member) bool {
		wanted, _ := f.Config().OfGroup(m.Name)

		return m.Status() == nil || wanted.Digest != m.Host.Config().Digest || m.Host.Outgoing.Load() != nil
	})
}
