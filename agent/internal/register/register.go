// Package register is the one writer of the cluster state. It has this node's copy, and three ways to change it: Change and Update for
// tasks, a Keeper for what the loop writes until it holds, and Propose for a write that must not outlast a term.
package register

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/internal/voting"
	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

const (
	// fetchTimeout bounds the transfer of the state from another node.
	fetchTimeout = 5 * time.Second
	// firstWriteInterval is the interval at which a master checks whether it has heard every node.
	firstWriteInterval = time.Second
)

// Register holds this node's copy of the cluster state, and the reads and writes that this node serves as master or caretaker.
type Register struct {
	*core.Core

	Election *voting.Election

	committed *agreed.State
	// decoded is the state of the value with decodedStamp.
	decoded      *agreed.State
	decodedStamp election.Stamp
	// waiting are the exchanges without an answer.
	waiting []waitingExchange
	// commands counts the operators' commands that need a caretaker if there is no master.
	commands int
	// fetching are the transfers in progress.
	fetching []transfer
	first    *Keeper
	// proposedAt is when an exchange has last brought a proposal.
	proposedAt levels.Instant

	value  peer.Method[struct{}, valueResponse]
	master peer.Method[exchangeRequest, exchangeResponse]
}

// transfer is a request for the value of a node, which had announced that serial.
type transfer struct {
	from   levels.NodeID
	serial uint64
}

// waitingExchange is a read of the register, after a proposal if data is not empty.
type waitingExchange struct {
	base election.Stamp
	data string
	// canceled is closed when the caller no longer waits. reply has capacity 1.
	canceled <-chan struct{}
	reply    chan<- exchangeResult
}

type exchangeResult struct {
	value election.Value
	// cannotSave reports that the node's last write to its disk has failed.
	cannotSave bool
	// successor is set if a proposal would be rejected for it.
	successor *election.SuccessorError
	// laggingTwin is that of election.Machine.TwinWithoutValue.
	laggingTwin election.NodeID
	err         error
}

// New returns the register of an election.
func New(e *voting.Election) *Register {
	r := &Register{Core: e.Core, Election: e}
	r.first = r.NewKeeper("first cluster state", firstWriteInterval)
	r.value = peer.Register(r.Peers, peer.Spec{Name: "state-copy", Access: peer.Members(), Timeout: fetchTimeout}, r.handleValue)
	// Each node decides by itself whether it installs a configuration that it receives this way.
	r.master = peer.Register(r.Peers, peer.Spec{Name: "state", Access: peer.Members(), Timeout: exchangeTimeout}, r.handleExchange)

	return r
}

// Committed returns the newest state that this process knows to be committed, or nil. Readers must not change it.
func (r *Register) Committed() *agreed.State {
	if !r.Exists() {
		return nil
	}

	return r.committed
}

// IsWaiting reports whether a read or a change waits for the election.
func (r *Register) IsWaiting() bool { return len(r.waiting) > 0 }

// Stored returns the newest state that this node has. It may be outdated, and it may never be committed. Readers must not change it.
func (r *Register) Stored() *agreed.State {
	if value := r.Election.Machine.Value(); r.decoded == nil || !value.IsSameWrite(r.decodedStamp) {
		state, err := agreed.Decode(value)
		r.Problems.Check("cluster state", levels.ProblemStateDamaged, err)
		r.decoded = &state
		r.decodedStamp = value.Stamp
	}

	return r.decoded
}

// Exists reports whether the cluster has a state, as far as this node knows.
func (r *Register) Exists() bool { return r.Election.Machine.Value().Serial != 0 }

// Commit records that the node's value is committed.
func (r *Register) Commit() { r.committed = r.Stored() }

// Fetch gets the value of another node. After a failure the election asks again. A newer value does not wait for the transfer of an earlier
// one, whose response may be lost: a master that moves waits less than fetchTimeout for the others.
func (r *Register) Fetch(from levels.NodeID) {
	source, _ := lists.Find(r.Election.Machine.View().Peers, func(other election.PeerView) bool { return levels.NodeID(other.Node) == from })
	wanted := transfer{from: from, serial: source.Stamp.Serial}
	if slices.Contains(r.fetching, wanted) {
		return
	}
	r.fetching = append(r.fetching, wanted)
	r.Tasks.Run(fetchTimeout, func(ctx context.Context) tasks.Result {
		answer, err := r.value.Call(ctx, from, struct{}{})

		return func() {
			r.fetching = slices.DeleteFunc(r.fetching, func(one transfer) bool { return one == wanted })
			if err == nil {
				_ = r.Election.Step(election.ValueFetched{
					Cluster: election.ClusterID(answer.Cluster), Value: answer.value(), PauseLeft: answer.PauseLeft,
				})
			}
		}
	})
}

func (r *Register) ownValue() valueResponse {
	answer := newValueResponse(r.Election.Machine.Value())
	answer.Cluster = store.HexID(r.Election.Machine.View().Cluster)
	answer.PauseLeft = r.Election.Machine.PauseLeft(r.LeaseClock())

	return answer
}

func (r *Register) add(exchange waitingExchange) {
	r.waiting = append(r.waiting, exchange)
	if exchange.data != "" {
		r.proposedAt = r.Clock()
	}
}

// ProposedAt is when a command or an agent has last tried to write through this node, or 0. Propose does not count.
func (r *Register) ProposedAt() levels.Instant { return r.proposedAt }

// addCommands changes the number of commands that need a caretaker.
func (r *Register) addCommands(count int) {
	r.commands += count
	_ = r.Election.Step(election.CaretakerNeeded{Needed: r.commands > 0})
}

// serve answers the exchanges that the register allows now. A repeated proposal is harmless, and conflicts once it is committed.
func (r *Register) serve() {
	if !r.Exists() { // this node has left its cluster for good
		r.committed = nil
	}
	r.waiting = slices.DeleteFunc(r.waiting, func(w waitingExchange) bool {
		if tasks.IsClosed(w.canceled) {
			return true
		}
		var result exchangeResult
		if w.data == "" {
			_ = r.Election.Step(election.Ticked{}) // a lease that has ended allows no read
		} else if result.err = r.Election.Step(election.Proposed{Base: w.base, Data: w.data}); result.err == nil {
			return false
		}
		if result.err == nil || errors.Is(result.err, election.ErrConflict) {
			result.value, result.err = r.Election.Machine.Read()
		}
		if errors.Is(result.err, election.ErrPending) {
			return false
		}
		result.cannotSave = !r.Disk.CanSaveVote()
		result.successor = r.Election.Machine.SilentSuccessor()
		result.laggingTwin = r.Election.Machine.TwinWithoutValue()
		w.reply <- result

		return true
	})
}

// Deadline is the time of the next Follow.
func (r *Register) Deadline() levels.Instant {
	return r.first.Deadline(r.Election.HasLease() && !r.Exists())
}

// Follow answers what waits, and creates the state as soon as every node can store it.
func (r *Register) Follow(now levels.Instant) {
	r.serve()
	if now < r.Deadline() {
		return
	}
	if _, err := r.Election.Machine.Read(); err != nil || len(r.Election.Machine.View().NotUpgraded) > 0 {
		r.first.Delay()

		return
	}
	r.first.Write(func(state *agreed.State) error {
		if state.Version > 1 {
			return agreed.ErrUnchanged
		}

		return nil
	})
}

// NewWrite returns a write for Propose.
func NewWrite(edit func(*agreed.State) error) *agreed.Write {
	const idLength = 12

	return &agreed.Write{ID: rand.Text()[:idLength], Edit: edit}
}
