// Package keys makes the keyring follow the cluster state, and runs the commands that change the keys. On the master, it also makes the
// state follow keyrings that a person has replaced, and rotates the keys after the removal of a node.
package keys

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/internal/port"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// minKeyRetryDelay follows a failed write of the keyring, or a failed attempt to record the keys. It doubles up to maxKeyRetryDelay.
	minKeyRetryDelay = time.Second
	maxKeyRetryDelay = time.Minute

	topicKeyring = "keyring"
	topicKeys    = "change of keys"
)

// keyring returns nil in a cluster of one, and in a named group.
func (f *Feature) keyring() port.Keyring {
	if network := f.Network(); network != nil {
		return network.Keyring()
	}

	return nil
}

// Feature has exported methods for tasks.
type Feature struct {
	*host.Host

	confirm peer.Method[confirmKeysRequest, confirmKeysResponse]

	// waiting are the confirmations without an answer.
	waiting []waitingConfirmation
	// seen is the version of the committed keys, to which following and recording refer.
	seen uint64
	// following changes the keyring, one task at a time, so that it takes the states in their order. recording changes the state.
	following, recording keyTask
	rotating             owedRotation
}

// New adds the feature.
func New(h *host.Host) *Feature {
	f := &Feature{Host: h}
	spec := peer.Spec{Name: "confirm-keys", Access: peer.NeedsFor(needs), Timeout: confirmKeysTimeout / 2}
	f.confirm = peer.Register(h.Peers, spec, f.confirmKeysHere)
	h.Add(host.Hooks{Follow: f.follow, Deadline: f.deadline})

	return f
}

// needs lets the master compare the keyrings, which it does without a requester.
func needs(request confirmKeysRequest, by string) []string {
	if request.Secret == "" && by == "" {
		return nil
	}

	return []string{config.RemoteKeys}
}

// waitingConfirmation asks for the keyring after the committed keys of at least a version.
type waitingConfirmation struct {
	request confirmKeysRequest
	// canceled is closed when the caller no longer waits. reply has capacity 1.
	canceled <-chan struct{}
	reply    chan<- confirmation
}

type confirmation struct {
	confirmKeysResponse

	err error
}

// keyTask is the schedule of a task that is repeated until it succeeds.
type keyTask struct {
	isRunning, isDone bool
	at                levels.Instant
	delay             time.Duration
}

func (t keyTask) deadline(isNeeded bool) levels.Instant {
	return timers.If(isNeeded && !t.isRunning && !t.isDone, t.at)
}

// restarted returns the schedule for other keys.
func (t keyTask) restarted(at levels.Instant) keyTask { return keyTask{isRunning: t.isRunning, at: at} }

// ended returns the schedule after a run. isCurrent is false if the keys have changed meanwhile.
func (t keyTask) ended(now levels.Instant, isCurrent bool, err error) keyTask {
	t.isRunning = false
	if isCurrent {
		t.isDone = err == nil
		t.delay = min(max(2*t.delay, minKeyRetryDelay), maxKeyRetryDelay)
		t.at = now.Add(t.delay)
	}

	return t
}

func (f *Feature) isActive() bool {
	return f.Register.Committed() != nil && f.keyring() != nil && !f.Config().ClusterOfOne()
}

func (f *Feature) deadline() levels.Instant {
	if !f.isActive() {
		return timers.Never
	}

	return min(f.following.deadline(f.Register.Committed().Keys.IsChanging()), f.recording.deadline(f.Election.HasLease()),
		f.rotating.deadline(f.rotating.isDue))
}

func (f *Feature) follow(now levels.Instant) {
	f.followKeys(now)
	f.followRotation(now)
}

func (f *Feature) followKeys(now levels.Instant) {
	f.waiting = slices.DeleteFunc(f.waiting, func(w waitingConfirmation) bool { return tasks.IsClosed(w.canceled) })
	if !f.isActive() || f.Register.Committed().Keys.Version != f.seen {
		f.Problems.Clear(topicKeyring)
		f.Problems.Clear(topicKeys)
	}
	if !f.isActive() {
		f.following = f.following.restarted(now)
		f.recording = f.recording.restarted(now)

		return
	}
	keys := f.Register.Committed().Keys
	if keys.Version != f.seen {
		f.seen = keys.Version
		f.following = f.following.restarted(now)
		f.recording = f.recording.restarted(now)
		if keys.IsChanging() {
			f.recording.at = now.Add(keyCommandTimeout) // its command may still run
		}
	}
	f.changeKeyring(now, keys)
	if now >= f.recording.deadline(f.Election.HasLease()) {
		f.record(keys)
	}
}

// changeKeyring starts a task if the keyring has a step to follow, or a confirmation can be given.
func (f *Feature) changeKeyring(now levels.Instant, keys agreed.Keys) {
	at := slices.IndexFunc(f.waiting, func(w waitingConfirmation) bool { return w.request.Version <= keys.Version })
	if f.following.isRunning || at < 0 && now < f.following.deadline(keys.IsChanging()) {
		return
	}
	var asked waitingConfirmation
	if at >= 0 {
		asked = f.waiting[at]
		f.waiting = slices.Delete(f.waiting, at, at+1)
	}
	f.following.isRunning = true
	keyring := f.keyring()
	f.Tasks.Run(confirmKeysTimeout, func(context.Context) tasks.Result {
		ring, err := keyring.ChangeKeyring(asked.request.Secret, keys.Follow)
		if asked.reply != nil {
			asked.reply <- confirmation{confirmKeysResponse{Version: keys.Version, Keys: ring}, err}
		}

		return func() {
			f.following = f.following.ended(f.Clock(), keys.Version == f.seen, err)
			isStuck := err != nil && keys.IsChanging() && keys.Version == f.seen && !errors.Is(err, levels.ErrUnreachable)
			f.Problems.PutIf(isStuck, topicKeyring, problems.Of(advice.KeysStuck, err))
		}
	})
}

// record starts a task that ends an abandoned command, and writes the keys of the nodes to the state.
func (f *Feature) record(keys agreed.Keys) {
	f.recording.isRunning = true
	f.Tasks.Run(keyCommandTimeout, func(ctx context.Context) tasks.Result {
		err := f.recordKeys(ctx, keys)

		return func() {
			f.recording = f.recording.ended(f.Clock(), keys.Version == f.seen, err)
			f.Problems.PutIf(err != nil && keys.IsChanging() && keys.Version == f.seen, topicKeys, problems.Of(advice.KeysIncomplete, err))
		}
	})
}
