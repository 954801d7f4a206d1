package serfcmm

import (
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"sync"
	"time"

	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
	"github.com/cssc-ha/cssc/serfcmm/wire"
)

// requestTable contains the open requests and the sessions. It is safe for concurrent use.
type requestTable struct {
	mutex sync.Mutex
	// next is the number of the next request. It starts at the current time, so that numbers rise across
	// restarts.
	next uint64
	// outgoing are the requests of this node without a response, by number.
	outgoing map[uint64]outgoingRequest
	// peerSessions are the sessions that other nodes have assigned to this one.
	peerSessions map[levels.NodeID]uint64
	// requesters are the sessions that this node has assigned to others.
	requesters map[levels.NodeID]*requester
	// incoming are the requests of other nodes without a response, with the timers that expire them.
	incoming map[*Request]*time.Timer
	// random returns a new session number, never zero.
	random func() uint64
}

type outgoingRequest struct {
	node levels.NodeID
	// replies has capacity requestTries, one for each attempt.
	replies chan wire.RPC
}

// requester records the requests of one session: the highest number, and a bit mask of the 64 numbers up to
// it. Bit 0 of seen is the highest number.
type requester struct {
	session, highest, seen uint64
}

// isNew reports whether the number is new. low means that it is below the window, so that this is unknown.
func (r *requester) isNew(id uint64) (isNew, low bool) {
	switch back := r.highest - id; {
	case id > r.highest:
		return true, false
	case back >= 64:
		return false, true
	default:
		return r.seen&(1<<back) == 0, false
	}
}

func (r *requester) markSeen(id uint64) {
	if id > r.highest {
		r.seen <<= min(id-r.highest, 64)
		r.highest = id
	}
	r.seen |= 1 << (r.highest - id)
}

func newRequestTable(random func() uint64) *requestTable {
	return &requestTable{
		next: uint64(max(1, time.Now().UnixNano())), random: random, outgoing: map[uint64]outgoingRequest{},
		peerSessions: map[levels.NodeID]uint64{}, requesters: map[levels.NodeID]*requester{}, incoming: map[*Request]*time.Timer{},
	}
}

// begin assigns a number to a request of this node. The caller must call end.
func (r *requestTable) begin(node levels.NodeID, rpc *wire.RPC) (<-chan wire.RPC, error) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if len(r.outgoing) >= maxOutgoingRequests {
		return nil, fmt.Errorf("%w on this node", ErrFull)
	}
	r.next++
	rpc.ID = r.next
	rpc.Session = r.peerSessions[node]
	replies := make(chan wire.RPC, requestTries)
	r.outgoing[rpc.ID] = outgoingRequest{node: node, replies: replies}

	return replies, nil
}

func (r *requestTable) end(id uint64) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	delete(r.outgoing, id)
}

// reply passes a reply to the waiting caller, or drops it.
func (r *requestTable) reply(from levels.NodeID, rpc *wire.RPC) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	waiting, known := r.outgoing[rpc.ID]
	if !known || waiting.node != from {
		return
	}
	if rpc.Kind == wire.RPCRetry {
		r.peerSessions[from] = rpc.Session
	}
	async.Offer(waiting.replies, *rpc)
}

// accept opens a request or returns the rejection to send. For a repeated request it returns neither.
func (r *requestTable) accept(request *Request, session uint64) (refusal wire.RPC, accepted bool) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	from := r.requesters[request.From]
	if from == nil {
		from = &requester{session: r.random()}
		r.requesters[request.From] = from
	}
	refusal = wire.RPC{To: election.NodeID(request.From), ID: request.id}
	isNew, low := from.isNew(request.id)
	again := session != from.session
	if !again && low { // the sender's clock was set back, or the request was delayed
		*from = requester{session: r.random()}
		again = true
	}
	switch {
	case r.isOpen(request), !again && !isNew:
		return wire.RPC{}, false
	case again:
		refusal.Kind = wire.RPCRetry
		refusal.Session = from.session

		return refusal, false
	}
	from.markSeen(request.id)
	if len(r.incoming) >= maxIncomingRequests {
		refusal.Kind = wire.RPCBusy

		return refusal, false
	}
	r.incoming[request] = time.AfterFunc(requestTimeout, func() { r.close(request) })

	return wire.RPC{}, true
}

func (r *requestTable) isOpen(request *Request) bool {
	for one := range r.incoming {
		if one.From == request.From && one.id == request.id {
			return true
		}
	}

	return false
}

// close closes a request and reports whether it was open.
func (r *requestTable) close(request *Request) bool {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	timer, open := r.incoming[request]
	if open {
		timer.Stop()
		delete(r.incoming, request)
	}

	return open
}

// newSessionID returns an unpredictable number that is not zero.
func newSessionID() uint64 {
	var bytes [8]byte
	_, _ = rand.Read(bytes[:]) // it never fails

	return binary.BigEndian.Uint64(bytes[:]) | 1
}
