package keys

import (
	"context"
	"errors"

	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/levels"
)

const topicRotation = "owed rotation"

// owedRotation is the master's work on the rotation that follows the removal of a node.
type owedRotation struct {
	keyTask

	// isDue means that only the schedule delays the next attempt. failure is that of the last one.
	isDue   bool
	failure error
}

func (f *Feature) unreachableNodes() []levels.NodeID {
	return lists.FilterMap(f.GossipStates(), func(node levels.GossipState) (levels.NodeID, bool) {
		return node.Node, !node.Alive && core.IsListed(f.Config(), node.Node)
	})
}

// followRotation reports an owed rotation on every node. The master performs it when every node answers, because a node that has
// missed it could not return.
func (f *Feature) followRotation(now levels.Instant) {
	r := &f.rotating
	state := f.Register.Committed()
	if !f.isActive() || len(state.OwedRotation.Nodes) == 0 {
		*r = owedRotation{keyTask: r.restarted(now)}
		f.Problems.Clear(topicRotation)

		return
	}
	reason := "the master rotates them when every node has confirmed"
	away := f.unreachableNodes()
	if len(away) > 0 {
		*r = owedRotation{keyTask: r.restarted(now)}
		reason = "it waits for " + problems.Names(away)
	} else if r.failure != nil {
		reason = "the last attempt has failed: " + problems.Text(r.failure)
	}
	f.Problems.Advise(topicRotation, advice.RotationOwed, problems.Names(state.OwedRotation.Nodes), reason)
	r.isDue = len(away) == 0 && state.MayRotate() && f.Election.HasLease() && !f.recording.isRunning
	if now >= r.deadline(r.isDue) {
		f.startRotation(state.Keys)
	}
}

func (f *Feature) startRotation(base agreed.Keys) {
	r := &f.rotating
	keyring := f.keyring()
	r.isRunning = true
	f.Tasks.Run(keyCommandTimeout, func(ctx context.Context) tasks.Result {
		const by = "the removal of a node" // with a requester, security.remote_operations refuses before the first step
		secret, fingerprint := keyring.NewKey()
		err := f.runKeyCommand(peer.WithRequester(ctx, by, ""), &agreed.KeyCommand{New: fingerprint, Base: base}, secret)
		if errors.Is(err, agreed.ErrNoEncryption) {
			_, err = f.Register.Update(ctx, func(state *agreed.State) error {
				state.OwedRotation = agreed.OwedRotation{}

				return nil
			})
		} else if err == nil {
			f.Journal.NoteCommand(by, "keys rotate")
		}

		return func() {
			r.keyTask = r.ended(f.Clock(), true, err)
			r.failure = err
			r.isDone = false // another node may have been removed meanwhile
		}
	})
}
