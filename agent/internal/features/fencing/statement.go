package fencing

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/internal/voting"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/decide/holder"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// confirmOffRequest passes "cssc failover --fenced" to the master.
type confirmOffRequest struct {
	Nodes  []election.NodeID `json:"nodes"`
	By     string            `json:"by"`
	Reason string            `json:"reason,omitempty"`
}

type confirmOffResponse struct {
	// WasWaiting is false if the master waits for no node. It has then ignored the request.
	WasWaiting bool `json:"was_waiting"`
}

func (f *Feature) handleConfirmOff(ctx context.Context, from levels.NodeID, request confirmOffRequest) (confirmOffResponse, error) {
	if from != f.Self() {
		request.By = peer.Clean(request.By) + " on " + string(from)
		request.Reason = peer.Clean(request.Reason)
	}
	var answer confirmOffResponse
	var refusal error
	if err := f.Tasks.Do(ctx, func() { answer.WasWaiting, refusal = f.holder.confirmOff(request) }); err != nil {
		return confirmOffResponse{}, err
	}

	return answer, refusal
}

// endWaitForStop passes an operator's statement to a master that waits for a proof. isHandled is false if there is none.
func (f *Feature) endWaitForStop(ctx context.Context, request confirmOffRequest) (isHandled bool, _ error) {
	master, err := tasks.Get(ctx, f.Tasks, func() levels.NodeID {
		master := f.Election.Master()
		isLost := master != f.Self() && slices.Contains(request.Nodes, election.NodeID(master)) && !f.Roster.IsHeard(master)
		if !f.holder.isInUse() || isLost { // a lost master stays known during a long promise
			master = ""
		}

		return master
	})
	if err != nil || master == "" || len(request.Nodes) == 0 {
		return err != nil, err
	}
	answer, err := f.declareOff.Call(ctx, master, request)
	if master != f.Self() {
		err = problems.Wrap(err, "ask the master "+string(master))
	}

	return answer.WasWaiting || err != nil, err
}

// confirmOff applies the statement to the named nodes for which this master waits.
func (p *holderPart) confirmOff(request confirmOffRequest) (wasWaiting bool, _ error) {
	if len(p.plan.Waits) == 0 {
		return false, nil
	}
	off := lists.Without(request.Nodes, func(node election.NodeID) bool {
		return !slices.Contains(waitNodes(p.plan.Waits), levels.NodeID(node))
	})
	if len(off) == 0 {
		return true, fmt.Errorf(advice.WaitsForOthers,
			levels.ErrRefused, problems.Names(waitNodes(p.plan.Waits)), confirmOffCommand(p.plan.Waits))
	}
	for _, wait := range p.plan.Waits {
		if slices.Contains(off, wait.Node) && p.isRelayed(wait) {
			return true, fmt.Errorf("%w: %s still answers another node, so it is not off; stop its services, or switch it off first",
				levels.ErrRefused, wait.Node)
		}
	}
	if e := p.Election.Machine; e.IsPaused() && !e.IsAnswered() { // the statement must also name the nodes that the quorum lacks
		off = request.Nodes
	}
	err := p.Election.Step(election.FencingConfirmed{Nodes: off})
	p.Election.LogRequest(fmt.Sprintf("failover from %s (%s)", problems.Names(off), request.Reason), request.By, err)

	return true, voting.ToLevelsError(err)
}

func waitNodes(waits []holder.Wait) []levels.NodeID {
	return lists.Map(waits, func(wait holder.Wait) levels.NodeID { return levels.NodeID(wait.Node) })
}

func confirmOffCommand(waits []holder.Wait) string {
	return advice.Failover(strings.ReplaceAll(problems.Names(waitNodes(waits)), " ", ""), false)
}

// Failover is agent.Agent.Failover.
func (f *Feature) Failover(ctx context.Context, request levels.FailoverRequest) error {
	event := election.FencingConfirmed{Leap: voting.Leap(), Time: time.Now(), AcceptsDataLoss: request.AcceptsDataLoss}
	if request.AcceptsDataLoss {
		request.By += ", who accepts a loss of data"
	}
	for node := range strings.FieldsFuncSeq(string(request.Fenced), func(r rune) bool { return r == ',' }) {
		event.Nodes = append(event.Nodes, election.NodeID(strings.TrimSpace(node)))
	}
	if !request.Force {
		if err := f.requireNoPower(ctx, event.Nodes); err != nil {
			return err
		}
	}
	if isHandled, err := f.endWaitForStop(ctx, confirmOffRequest{Nodes: event.Nodes, By: request.By, Reason: request.Reason}); isHandled {
		return err
	}

	return f.Election.Request(ctx, event, fmt.Sprintf("failover from %s (%s)", request.Fenced, request.Reason), request.By)
}

// requireNoPower refuses a statement that a fence device contradicts. A node that answers is left to the election, and a device that
// does not answer leaves the decision to the operator.
func (f *Feature) requireNoPower(ctx context.Context, nodes []election.NodeID) error {
	states := async.MapParallel(nodes, election.MaxVoters, func(id election.NodeID) levels.FenceState {
		node := levels.NodeID(id)
		ask, err := tasks.Get(ctx, f.Tasks, func() func(context.Context) levels.FenceState {
			if node == f.Self() || f.Roster.IsHeard(node) || !f.fence.hasDevice(node) {
				return nil
			}

			return f.fence.askPower(node)
		})
		if err != nil || ask == nil {
			return ""
		}
		state := ask(ctx)
		if state == "" {
			f.Journal.Log(journal.Election, "topic", "operator", "text",
				fmt.Sprintf("no fence device of %s has answered within %v, so only the operator says that it is off", node, powerQueryTimeout))
		}

		return state
	})
	if at := slices.Index(states, levels.FenceOn); at >= 0 {
		return fmt.Errorf("%w: the fence device of %s reports that it has power, so it may be serving; switch it off, and repeat the command; "+
			"only if nothing of the master's role can run there, add --force", levels.ErrRefused, nodes[at])
	}

	return nil
}
