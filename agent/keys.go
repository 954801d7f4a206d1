package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/internal/agreed"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// minKeyRetryDelay follows a failed write of the keyring, or a failed attempt to record the keys. It doubles up to maxKeyRetryDelay.
	minKeyRetryDelay = time.Second
	maxKeyRetryDelay = time.Minute

	topicKeyring = "keyring"
	topicKeys    = "change of keys"
)

// KeyringPeers is an optional extension of Peers. With it, the keys follow the cluster state, and Peers.Keys only lists them.
type KeyringPeers interface {
	// NewKey returns a random key.
	NewKey() (secret, fingerprint string)
	// ChangeKeyring changes the keys of this node, and returns when they are on disk and in use. plan gets their fingerprints, the
	// encrypting key first, and that of secret, which may be empty. It returns the fingerprints of the next keyring, and so does
	// ChangeKeyring. Without a network the error is levels.ErrUnreachable.
	ChangeKeyring(secret string, plan func(keys []string, offered string) []string) ([]string, error)
	// RefuseKeyCommands sets whether this node refuses the changes that nodes of earlier releases send. It returns at once.
	RefuseKeyCommands(refuses bool)
}

// keyring returns nil in a cluster of one, and if the peers lack the extension.
func (a *Agent) keyring() KeyringPeers {
	peers := a.sharedPeers.Load()
	if peers == nil {
		return nil
	}
	keyring, _ := (*peers).(KeyringPeers)

	return keyring
}

// keyPart makes the keyring follow the agreed state. On the master, it also makes the state follow keyrings that a person has replaced.
type keyPart struct {
	*common

	election *electionPart
	agreed   *agreedPart

	// waiting are the confirmations without an answer.
	waiting []waitingConfirmation
	// seen is the version of the committed keys, to which following and recording refer.
	seen uint64
	// following changes the keyring, one task at a time, so that it takes the states in their order. recording changes the state.
	following, recording keyTask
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
		t.isDone, t.delay = err == nil, min(max(2*t.delay, minKeyRetryDelay), maxKeyRetryDelay)
		t.at = now.Add(t.delay)
	}

	return t
}

func (p *keyPart) add(waiting waitingConfirmation) { p.waiting = append(p.waiting, waiting) }

func (p *keyPart) isActive() bool {
	return p.agreed.committed != nil && p.agent.keyring() != nil && !p.config.Load().ClusterOfOne()
}

func (p *keyPart) deadline() levels.Instant {
	if !p.isActive() {
		return timers.Never
	}

	return min(p.following.deadline(p.agreed.committed.Keys.IsChanging()), p.recording.deadline(p.election.hasLease()))
}

func (p *keyPart) follow(now levels.Instant) {
	if keyring := p.agent.keyring(); keyring != nil {
		keyring.RefuseKeyCommands(p.agreed.exists() || !p.config.Load().Security.Allows(config.RemoteKeys))
	}
	p.waiting = slices.DeleteFunc(p.waiting, func(w waitingConfirmation) bool {
		select {
		case <-w.canceled:
			return true
		default:
			return false
		}
	})
	if !p.isActive() || p.agreed.committed.Keys.Version != p.seen {
		p.problems.Clear(topicKeyring)
		p.problems.Clear(topicKeys)
	}
	if !p.isActive() {
		p.following, p.recording = p.following.restarted(now), p.recording.restarted(now)

		return
	}
	keys := p.agreed.committed.Keys
	if keys.Version != p.seen {
		p.seen, p.following, p.recording = keys.Version, p.following.restarted(now), p.recording.restarted(now)
		if keys.IsChanging() {
			p.recording.at = now.Add(keyCommandTimeout) // its command may still run
		}
	}
	p.changeKeyring(now, keys)
	if now >= p.recording.deadline(p.election.hasLease()) {
		p.record(keys)
	}
}

// changeKeyring starts a task if the keyring has a step to follow, or a confirmation can be given.
func (p *keyPart) changeKeyring(now levels.Instant, keys agreed.Keys) {
	at := slices.IndexFunc(p.waiting, func(w waitingConfirmation) bool { return w.request.Version <= keys.Version })
	if p.following.isRunning || at < 0 && now < p.following.deadline(keys.IsChanging()) {
		return
	}
	var asked waitingConfirmation
	if at >= 0 {
		asked = p.waiting[at]
		p.waiting = slices.Delete(p.waiting, at, at+1)
	}
	p.following.isRunning = true
	keyring := p.agent.keyring()
	p.tasks.Run(confirmKeysTimeout, func(context.Context) tasks.Result {
		ring, err := keyring.ChangeKeyring(asked.request.Secret, keys.Follow)
		if asked.reply != nil {
			asked.reply <- confirmation{confirmKeysResponse{Version: keys.Version, Keys: ring}, err}
		}

		return func() {
			p.following = p.following.ended(p.ports.Clock(), keys.Version == p.seen, err)
			isStuck := err != nil && keys.IsChanging() && keys.Version == p.seen && !errors.Is(err, levels.ErrUnreachable)
			p.problems.SetIf(isStuck, topicKeyring, levels.ProblemKeysIncomplete,
				fmt.Sprintf("this node cannot follow a change of the keys: %v", err), "cssc keys list")
		}
	})
}

// record starts a task that ends an abandoned command, and writes the keys of the nodes to the state.
func (p *keyPart) record(keys agreed.Keys) {
	p.recording.isRunning = true
	p.tasks.Run(keyCommandTimeout, func(ctx context.Context) tasks.Result {
		err := p.agent.recordKeys(ctx, keys)

		return func() {
			p.recording = p.recording.ended(p.ports.Clock(), keys.Version == p.seen, err)
			p.problems.SetIf(err != nil && keys.IsChanging() && keys.Version == p.seen, topicKeys, levels.ProblemKeysIncomplete,
				fmt.Sprintf("a change of the keys is incomplete: %v; it ends when every node has confirmed", err), "cssc keys list")
		}
	})
}
