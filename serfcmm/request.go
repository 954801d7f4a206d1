package serfcmm

import (
	"bytes"
	"context"
	"fmt"
	"net/netip"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
	"github.com/cssc-ha/cssc/serfcmm/wire"
)

const (
	// MaxRequest is the maximum size of a request and of a response in bytes.
	MaxRequest = wire.MaxRPCData

	// requestTimeout limits the wait for a response, on both sides.
	requestTimeout = 10 * time.Second
	// maxOutgoingRequests and maxIncomingRequests limit the open requests of this node and of the others.
	// Each holds up to MaxRequest bytes.
	maxOutgoingRequests = 64
	maxIncomingRequests = 64
	// requestTries limits how often one request is sent. The receiver may reject it for a missing session,
	// and again if this node's clock was set back.
	requestTries = 4
	// maxRefusals limits the rejections that are sent at the same time. Further ones are dropped, and their
	// senders time out. The first requests of another node are all rejected once, since it has no session yet.
	maxRefusals = 4 * maxOutgoingRequests
)

// Call sends a request to a node and waits for its response until ctx ends, at most ten seconds. After
// these errors the request was certainly not delivered:
//
//   - ErrUnknownNode: the node is this one or not in the node table
//   - ErrTooLarge: the request has more than MaxRequest bytes
//   - ErrFull: too many requests are open on one of the two nodes
//   - ErrAway: this node has no network
//   - ErrUnreached: no stream to the node could be opened or written
//
// Otherwise it returns the cause of ctx or context.DeadlineExceeded. Then the node may have received and
// executed the request.
func (n *Node) Call(ctx context.Context, node levels.NodeID, data []byte) ([]byte, error) {
	response, err := n.call(ctx, node, data)
	if err != nil {
		return nil, fmt.Errorf("request to %s: %w", printable(string(node)), err)
	}

	return response, nil
}

func (n *Node) call(ctx context.Context, node levels.NodeID, data []byte) ([]byte, error) {
	s := n.session.Load()
	switch {
	case node == n.options.Self || !n.table.Load().lists(node):
		return nil, ErrUnknownNode
	case len(data) > MaxRequest:
		return nil, fmt.Errorf("%w: %d bytes, limit %d", ErrTooLarge, len(data), MaxRequest)
	case s == nil:
		return nil, ErrAway
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	rpc := wire.RPC{Kind: wire.RPCRequest, To: election.NodeID(node), Data: data}
	replies, err := n.openRequests.begin(node, &rpc)
	if err != nil {
		return nil, err
	}
	defer n.openRequests.end(rpc.ID)
	sent := n.sendAsync(s, rpc)
	for try := 1; ; {
		select {
		case err := <-sent:
			if err != nil {
				return nil, err
			}
			sent = nil
		case reply := <-replies:
			switch {
			case reply.Kind == wire.RPCResponse:
				return reply.Data, nil
			case reply.Kind == wire.RPCRetry && reply.Session == rpc.Session: // a copy, from another network
				continue
			case reply.Kind == wire.RPCBusy || try == requestTries:
				return nil, fmt.Errorf("%w on that node", ErrFull)
			}
			try++
			rpc.Session = reply.Session
			sent = n.sendAsync(s, rpc)
		case <-ctx.Done():
			return nil, fmt.Errorf("no response: %w", context.Cause(ctx))
		}
	}
}

// sendAsync sends a message in the background, because memberlist may block for twice streamTimeout.
func (n *Node) sendAsync(s *session, rpc wire.RPC) <-chan error {
	sent := make(chan error, 1)
	go func() { sent <- n.sendStream(s, rpc) }()

	return sent
}

// sendStream sends a message to the receiver's address in the node table. It may block for twice streamTimeout.
func (n *Node) sendStream(s *session, rpc wire.RPC) error {
	rpc.Origin = n.options.Origin
	rpc.From = election.NodeID(n.options.Self)
	address, known := n.table.Load().addresses[levels.NodeID(rpc.To)]
	if !known {
		return fmt.Errorf("%w: its address is unknown", ErrUnreached)
	}
	text, err := wire.AppendRPC(make([]byte, 0, len(rpc.Data)+512), &rpc)
	if err != nil {
		return err
	}
	if err := s.serf.Memberlist().SendReliable(memberOf(rpcPrefix+rpc.To, address), text); err != nil {
		return fmt.Errorf("%w: %w", ErrUnreached, err)
	}

	return nil
}

func memberOf(name election.NodeID, address netip.AddrPort) *memberlist.Node {
	return &memberlist.Node{Name: string(name), Addr: address.Addr().AsSlice(), Port: address.Port()}
}

// Request is a request of another node. It is safe for concurrent use.
type Request struct {
	From levels.NodeID
	Data []byte
	// Outside reports that the request came through AskAt. From is then only a claim.
	Outside bool

	reply   func([]byte) error // set for a request of AskAt
	node    *Node
	session *session
	id      uint64
}

// Respond sends the response and may block for twice streamTimeout. With ErrTooLarge the request stays
// open. ErrAnswered means that it was already answered or has expired. ErrUnreached means that the response
// could not be delivered.
func (r *Request) Respond(data []byte) error {
	if len(data) > MaxRequest {
		return fmt.Errorf("response to %s: %w: %d bytes, limit %d", r.From, ErrTooLarge, len(data), MaxRequest)
	}
	if r.reply != nil {
		return r.reply(data)
	}
	if !r.node.openRequests.close(r) {
		return fmt.Errorf("response to %s: %w", r.From, ErrAnswered)
	}
	rpc := wire.RPC{Kind: wire.RPCResponse, To: election.NodeID(r.From), ID: r.id, Data: data}
	if err := r.node.sendStream(r.session, rpc); err != nil {
		return fmt.Errorf("response to %s: %w", r.From, err)
	}

	return nil
}

// Requests returns the requests of other nodes. If too many are open, new ones are rejected. A request
// expires after ten seconds.
func (n *Node) Requests() <-chan *Request { return n.asked }

// receiveRequest handles an RPC message from a stream. It must not block.
func (n *Node) receiveRequest(s *session, text []byte) {
	rpc, err := wire.DecodeRPC(text)
	if err != nil {
		n.counters.malformed.Add(1)
		n.problems.setTransient("malformed", fmt.Sprintf("a peer request or response could not be decoded: %v", err))

		return
	}
	from := levels.NodeID(rpc.From)
	if !n.checkSender(from, rpc.Origin) {
		return
	}
	if rpc.To != election.NodeID(n.options.Self) {
		n.counters.misdirected.Add(1)

		return
	}
	rpc.Data = bytes.Clone(rpc.Data)
	if rpc.Kind != wire.RPCRequest {
		n.openRequests.reply(from, &rpc)

		return
	}
	request := &Request{From: from, Data: rpc.Data, node: n, session: s, id: rpc.ID}
	refusal, taken := n.openRequests.accept(request, rpc.Session)
	switch {
	case taken:
		if async.Offer(n.asked, request) {
			return
		}
		n.openRequests.close(request) // the owner does not read the channel, and the requests in it have expired
		refusal = wire.RPC{Kind: wire.RPCBusy, To: rpc.From, ID: rpc.ID}
	case refusal.Kind == 0: // a repeated request
		return
	}
	if refusal.Kind == wire.RPCBusy {
		n.counters.requestsRejected.Add(1)
	}
	n.rejectRequest(s, refusal)
}

// rejectRequest sends a rejection in the background. If too many are being sent, it is dropped and the
// sender waits for its time limit.
func (n *Node) rejectRequest(s *session, refusal wire.RPC) {
	if async.Offer(n.refusals, struct{}{}) {
		go func() {
			_ = n.sendStream(s, refusal) // if it is lost, the sender reaches its time limit
			<-n.refusals
		}()
	}
}
