package register

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

type valueResponse struct {
	Cluster store.HexID   `json:"cluster,omitempty"`
	Term    election.Term `json:"term"`
	Serial  uint64        `json:"serial"`
	Digest  store.HexID   `json:"digest"`
	Data    []byte        `json:"data,omitempty"`
	// PauseLeft is how long the pause in the value still binds the node.
	PauseLeft time.Duration `json:"pause_left,omitempty"`
}

func newValueResponse(v election.Value) valueResponse {
	return valueResponse{Term: v.Term, Serial: v.Serial, Digest: store.HexID(v.Digest), Data: []byte(v.Data)}
}

func (v valueResponse) value() election.Value {
	return election.Value{Term: v.Term, Serial: v.Serial, Digest: uint64(v.Digest), Data: string(v.Data)}
}

// exchangeRequest asks the master for the newest committed value. With Data, the master first replaces the value of Serial and Digest.
type exchangeRequest struct {
	Serial uint64      `json:"serial,omitempty"`
	Digest store.HexID `json:"digest,omitempty"`
	Data   []byte      `json:"data,omitempty"`
}

type exchangeResponse struct {
	valueResponse

	// OldNodes, instead of a value, names the nodes for which the first write waits.
	OldNodes string `json:"old_nodes,omitempty"`
	// CannotSave names the master if a proposal would fail on its disk.
	CannotSave string `json:"cannot_save,omitempty"`
	// SilentSuccessor says why a proposal would be rejected while the successor of two voters may take over.
	SilentSuccessor string `json:"silent_successor,omitempty"`
	// LaggingTwin names the other one of two nodes if it may take over without this value.
	LaggingTwin string `json:"lagging_twin,omitempty"`
}

// exchange makes one attempt on the master, or on this node if it knows no other master.
func (r *Register) exchange(ctx context.Context, request exchangeRequest) (exchangeResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, exchangeTimeout)
	defer cancel()
	seen, err := r.Election.Seen(ctx)
	if err != nil {
		return exchangeResponse{}, err
	}
	master := levels.NodeID(seen.Master)
	if master == "" || master == r.Self() {
		answer, err := r.exchangeHere(ctx, request)
		if errors.Is(err, election.ErrNotMaster) {
			err = fmt.Errorf("no node can change the cluster state now: %s", seen.Why)
			if !seen.Quorate {
				err = errNoQuorum
			}
		}

		return answer, err
	}
	answer, err := r.master.Call(ctx, master, request)
	if err == nil && answer.OldNodes != "" {
		err = OldNodesError(peer.Clean(answer.OldNodes))
	}
	answer.CannotSave = peer.Clean(answer.CannotSave)

	return answer, err
}

// exchangeHere waits until the register of this node can answer.
func (r *Register) exchangeHere(ctx context.Context, request exchangeRequest) (answer exchangeResponse, _ error) {
	result, err := tasks.Query(ctx, r.Tasks, func(reply chan<- exchangeResult) {
		base := election.Stamp{Serial: request.Serial, Digest: uint64(request.Digest)}
		r.add(waitingExchange{base: base, data: string(request.Data), canceled: ctx.Done(), reply: reply})
	})
	if errors.Is(err, context.DeadlineExceeded) {
		return answer, fmt.Errorf("%w: no majority of the voters has saved the cluster state in time", levels.ErrTryAgain)
	}
	if old, ok := errors.AsType[*election.OldNodesError](result.err); ok {
		return answer, OldNodesError(problems.Names(old.Nodes))
	}
	answer.valueResponse = newValueResponse(result.value)
	if result.cannotSave {
		answer.CannotSave = string(r.Self())
	}
	answer.LaggingTwin = string(result.laggingTwin)
	if result.successor != nil {
		answer.SilentSuccessor = result.successor.Error()
	}

	return answer, errors.Join(err, result.err)
}

func (r *Register) handleExchange(ctx context.Context, _ levels.NodeID, request exchangeRequest) (exchangeResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, exchangeTimeout-exchangeTimeout/8) // so that the reason reaches the other node
	defer cancel()
	answer, err := r.exchangeHere(ctx, request)
	if old, ok := errors.AsType[*upgradeError](err); ok {
		return exchangeResponse{OldNodes: old.nodes}, nil
	}

	return answer, err
}

func (r *Register) handleValue(ctx context.Context, _ levels.NodeID, _ struct{}) (valueResponse, error) {
	return tasks.Get(ctx, r.Tasks, r.ownValue)
}
