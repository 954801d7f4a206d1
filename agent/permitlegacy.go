package agent

import (
	"context"
	"fmt"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/clusterops"
)

const (
	// permitTimeout bounds a request for a permit. A new master waits a second before it answers.
	permitTimeout = 2 * time.Second
	// idleTimeout bounds the idle check of a new master.
	idleTimeout = time.Second
	// releaseTimeout bounds the message that a permit is no longer needed, which may be lost.
	releaseTimeout = 2 * time.Second
)

// permitPart holds the requests that wait for an operation permit. The rest of this file lets the master grant permits from its memory,
// which versions 0.1 and 0.2 need. Once the cluster has a state, permit.go replaces that.
type permitPart struct {
	*common
	// step steps the machine of the cluster-wide operations.
	step func(clusterops.Event)
	// waiting are the requests of this node.
	waiting     map[clusterops.RequestID]queuedEvent
	lastRequest clusterops.RequestID
	// peerReplies receive the answers to other nodes.
	peerReplies     map[clusterops.PeerRequestID]chan<- clusterops.PermitReply
	lastPeerRequest clusterops.PeerRequestID
}

func (p *permitPart) nextID() clusterops.RequestID {
	p.lastRequest++

	return p.lastRequest
}

func (p *permitPart) add(next queuedEvent) { p.waiting[next.permitRequestID] = next }

func (p *permitPart) take(id clusterops.RequestID) queuedEvent {
	defer delete(p.waiting, id)

	return p.waiting[id]
}

func (p *permitPart) replyToPeer(action clusterops.ReplyPermit) {
	p.peerReplies[action.PeerRequestID] <- action.Answer // capacity 1, sent once
	delete(p.peerReplies, action.PeerRequestID)
}

func (p *permitPart) sendPermitRequest(action clusterops.RequestPermit) {
	request := permitRequest{Kind: action.Kind, By: action.By}
	p.tasks.Run(permitTimeout, func(ctx context.Context) tasks.Result {
		answered := clusterops.PermitReplied{RequestID: action.RequestID, From: action.To}
		answer, err := callNode[permitResponse](ctx, p.agent, outgoingCall{action.To, methodPermit, request, permitTimeout})
		if err == nil {
			answered.Answer = clusterops.PermitReply{Outcome: answer.Outcome, Permit: answer.Permit, Text: answer.Text}
		}

		return func() { p.step(answered) }
	})
}

// sendPermitRelease reports to the master that a permit is no longer needed. The master sees it by gossip, too.
func (p *permitPart) sendPermitRelease(action clusterops.ReportEnd) {
	message := releaseRequest{Permit: action.Permit, Number: action.Number}
	p.tasks.Run(releaseTimeout, func(ctx context.Context) tasks.Result {
		_, _ = callNode[releaseResponse](ctx, p.agent, outgoingCall{action.To, methodPermitRelease, message, releaseTimeout})

		return nil
	})
}

// sendIdleRequest asks a node whether an operation is in progress there.
func (p *permitPart) sendIdleRequest(action clusterops.QueryIdle) {
	p.tasks.Run(idleTimeout, func(ctx context.Context) tasks.Result {
		// After an error the node counts as not idle.
		answer, _ := callNode[idleResponse](ctx, p.agent, outgoingCall{action.To, methodIdle, idleRequest{Term: action.Term}, idleTimeout})
		replied := clusterops.IdleReplied{From: action.To, Query: action.Query, Idle: answer.Idle, Number: answer.Number}

		return func() { p.step(replied) }
	})
}

// joinWaitingRequest attaches a repeated request to the first one, which waits for a permit.
func (p *permitPart) joinWaitingRequest(r request) bool {
	for id, first := range p.waiting {
		if first.idempotencyKey == r.idempotencyKey {
			first.duplicates = append(first.duplicates, r.response)
			p.waiting[id] = first

			return true
		}
	}

	return false
}

// handlePermitRequest requests an operation permit for another node. A new master first waits until it knows the
// operations in progress.
func (a *Agent) handlePermitRequest(ctx context.Context, from levels.NodeID, request permitRequest) (any, error) {
	given, err := query(ctx, a, func(l *loop, reply chan<- clusterops.PermitReply) {
		if l.clusterOps.machine == nil {
			reply <- clusterops.PermitReply{Outcome: clusterops.PermitNotMaster}

			return
		}
		now, id, by := l.ports.Clock(), l.permits.addPeerRequest(reply), fmt.Sprintf("%s on %s", request.By, from)
		l.sendClusterState(now)
		l.stepClusterOps(now, clusterops.PermitRequested{PeerRequestID: id, From: from, Kind: request.Kind, By: by})
	})

	return permitResponse{Outcome: given.Outcome, Permit: given.Permit, Text: given.Text}, err
}

func (p *permitPart) addPeerRequest(reply chan<- clusterops.PermitReply) clusterops.PeerRequestID {
	p.lastPeerRequest++
	p.peerReplies[p.lastPeerRequest] = reply

	return p.lastPeerRequest
}

// handlePermitRelease ends the permit of another node.
func (a *Agent) handlePermitRelease(ctx context.Context, from levels.NodeID, request releaseRequest) (any, error) {
	released := clusterops.PermitReleased{From: from, Permit: request.Permit, Number: request.Number}

	return releaseResponse{}, a.call(ctx, func(l *loop) { l.stepClusterOps(l.ports.Clock(), released) })
}

// handleIdle reports to a new master whether an operation is in progress here.
func (a *Agent) handleIdle(ctx context.Context, from levels.NodeID, request idleRequest) (any, error) {
	return query(ctx, a, func(l *loop, reply chan<- idleResponse) {
		var answer idleResponse
		if l.clusterOps.machine != nil {
			l.sendClusterState(l.ports.Clock())
			answer.Idle, answer.Number = l.clusterOps.machine.Idle(from, request.Term)
		}
		reply <- answer
	})
}
