package operations

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/clusterops"
)

// Until the cluster has a state, the master grants permits from its memory. Versions 0.1 and 0.2 need that.

const (
	// permitTimeout bounds a request for a permit. A new master waits a second before it answers.
	permitTimeout = 2 * time.Second
	// idleTimeout bounds the idle check of a new master.
	idleTimeout = time.Second
	// releaseTimeout bounds the message that a permit is no longer needed, which may be lost.
	releaseTimeout = 2 * time.Second
)

type oldPermits struct {
	*Feature

	// peerReplies receive the answers to other nodes.
	peerReplies     map[clusterops.PeerRequestID]chan<- clusterops.PermitReply
	lastPeerRequest clusterops.PeerRequestID

	permit  peer.Method[permitRequest, permitResponse]
	release peer.Method[releaseRequest, struct{}]
	idle    peer.Method[idleRequest, idleResponse]
}

func (p *oldPermits) register(f *Feature) {
	p.Feature, p.peerReplies = f, map[clusterops.PeerRequestID]chan<- clusterops.PermitReply{}
	p.permit = peer.Register(f.Peers, peer.Spec{Name: "turn", Access: peer.Members(), Timeout: permitTimeout}, f.handlePermitRequest)
	p.release = peer.Register(f.Peers, peer.Spec{Name: "turn-over", Access: peer.Members(), Timeout: releaseTimeout}, f.handlePermitRelease)
	p.idle = peer.Register(f.Peers, peer.Spec{Name: "idle", Access: peer.Members(), Timeout: idleTimeout}, f.handleIdle)
}

func (p *oldPermits) replyToPeer(action clusterops.ReplyPermit) {
	p.peerReplies[action.PeerRequestID] <- action.Answer // capacity 1, sent once
	delete(p.peerReplies, action.PeerRequestID)
}

func (p *oldPermits) sendPermitRequest(action clusterops.RequestPermit) {
	request := permitRequest{Kind: action.Kind, By: action.By}
	p.Tasks.Run(permitTimeout, func(ctx context.Context) tasks.Result {
		answered := clusterops.PermitReplied{RequestID: action.RequestID, From: action.To}
		answer, err := p.permit.Call(ctx, action.To, request)
		if err == nil {
			answered.Answer = clusterops.PermitReply{Outcome: answer.Outcome, Permit: answer.Permit, Text: answer.Text}
		}

		return func() { p.step(answered) }
	})
}

// sendPermitRelease reports to the master that a permit is no longer needed. The master sees it by gossip, too.
func (p *oldPermits) sendPermitRelease(action clusterops.ReportEnd) {
	message := releaseRequest{Permit: action.Permit, Number: action.Number}
	p.Tasks.Run(releaseTimeout, func(ctx context.Context) tasks.Result {
		_, _ = p.release.Call(ctx, action.To, message)

		return nil
	})
}

// sendIdleRequest asks a node whether an operation is in progress there.
func (p *oldPermits) sendIdleRequest(action clusterops.QueryIdle) {
	p.Tasks.Run(idleTimeout, func(ctx context.Context) tasks.Result {
		// After an error the node counts as not idle.
		answer, _ := p.idle.Call(ctx, action.To, idleRequest{Term: action.Term})
		replied := clusterops.IdleReplied{From: action.To, Query: action.Query, Idle: answer.Idle, Number: answer.Number}

		return func() { p.step(replied) }
	})
}

// handlePermitRequest requests an operation permit for another node. A new master first waits until it knows the
// operations in progress.
func (f *Feature) handlePermitRequest(ctx context.Context, from levels.NodeID, request permitRequest) (permitResponse, error) {
	given, err := tasks.Query(ctx, f.Tasks, func(reply chan<- clusterops.PermitReply) {
		if f.clusterOps.machine == nil {
			reply <- clusterops.PermitReply{Outcome: clusterops.PermitNotMaster}

			return
		}
		f.old.lastPeerRequest++
		f.old.peerReplies[f.old.lastPeerRequest] = reply
		now, id, by := f.Clock(), f.old.lastPeerRequest, fmt.Sprintf("%s on %s", request.By, from)
		f.sendClusterState(now)
		f.stepClusterOps(now, clusterops.PermitRequested{PeerRequestID: id, From: from, Kind: request.Kind, By: by})
	})

	return permitResponse{Outcome: given.Outcome, Permit: given.Permit, Text: given.Text}, err
}

// handlePermitRelease ends the permit of another node.
func (f *Feature) handlePermitRelease(ctx context.Context, from levels.NodeID, request releaseRequest) (struct{}, error) {
	released := clusterops.PermitReleased{From: from, Permit: request.Permit, Number: request.Number}

	return struct{}{}, f.Tasks.Enter(ctx, func() { f.stepClusterOps(f.Clock(), released) })
}

// handleIdle reports to a new master whether an operation is in progress here.
func (f *Feature) handleIdle(ctx context.Context, from levels.NodeID, request idleRequest) (idleResponse, error) {
	return tasks.Query(ctx, f.Tasks, func(reply chan<- idleResponse) {
		var answer idleResponse
		if f.clusterOps.machine != nil {
			f.sendClusterState(f.Clock())
			answer.Idle, answer.Number = f.clusterOps.machine.Idle(from, request.Term)
		}
		reply <- answer
	})
}

// permitRequest asks the master for an operation permit.
type permitRequest struct {
	Kind levels.OperationKind `json:"kind"`
	// By is the user or program that requested the operation.
	By string `json:"by"`
}

type permitResponse struct {
	Outcome clusterops.PermitStatus `json:"outcome"`
	Permit  clusterops.PermitID     `json:"turn"`
	// Text names the operation that has the permit.
	Text string `json:"text,omitempty"`
}

// releaseRequest reports to the master that a permit, or an operation without one, has ended.
type releaseRequest struct {
	Permit clusterops.PermitID `json:"turn"`
	Number levels.OperationID  `json:"number"`
}

// idleRequest asks for operations in progress, which a new master must know.
type idleRequest struct {
	// Term is that of the mastership.
	Term levels.Term `json:"term"`
}

type idleResponse struct {
	// Idle means that no operation is in progress.
	Idle bool `json:"idle"`
	// Number is the newest operation that has ended.
	Number levels.OperationID `json:"number,omitempty"`
}

// isOldShutdownOfAll reports whether a master of version 0.6 has refused a second shutdown of all. It ends this node for the first.
func isOldShutdownOfAll(err error) bool {
	return errors.Is(err, levels.ErrOperationInProgress) && strings.Contains(err.Error(), levels.OperationClusterShutdown.String()+" by ")
}
