package dbusapi

import (
	"context"
	"log/slog"
	"time"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/internal/base/async"
)

// sendQueue holds the messages for the bus in order. Any goroutine may add messages; one sends
// them. If the bus does not read, the queue is full and put returns false at once.
type sendQueue struct {
	// messages has room for maxOutgoing and is never closed. Each is a *dbus.Message or an encodedMessage. A nil ends run.
	messages chan any
	// replies holds a token for each reply in messages. Its capacity is maxReplies, and it is never
	// closed.
	replies chan struct{}
	// ended is closed when run has returned.
	ended chan struct{}
}

func newSendQueue() *sendQueue {
	return &sendQueue{messages: make(chan any, maxOutgoing), replies: make(chan struct{}, maxReplies), ended: make(chan struct{})}
}

// put queues a message. It returns false if there is no room.
func (s *sendQueue) put(message any) bool { return async.Offer(s.messages, message) }

// reply queues a reply and waits for room until the sender ends. A dropped reply could block its caller forever: dbus-broker
// limits neither the open calls of a connection nor their duration.
func (s *sendQueue) reply(message any) {
	if async.Send(s.ended, s.replies, struct{}{}) {
		async.Send(s.ended, s.messages, message)
	}
}

// run sends messages until ctx ends. Waiting messages are combined into one write. After a write
// error it returns; the error also ends the connection.
func (s *sendQueue) run(ctx context.Context, to *framedConn, log *slog.Logger) {
	defer close(s.ended)
	for {
		select {
		case <-ctx.Done():
			return
		case message := <-s.messages:
			last := s.encodeBatch(ctx, to, message, log)
			if err := to.flush(); err != nil {
				log.DebugContext(ctx, "message bus is not accepting data", "error", err)

				return
			}
			if last {
				return
			}
		}
	}
}

// encodeBatch encodes a message and those that wait behind it. It returns true if it found the nil
// message.
func (s *sendQueue) encodeBatch(ctx context.Context, to *framedConn, message any, log *slog.Logger) bool {
	for message != nil {
		s.encodeMessage(ctx, to, message, log)
		if to.out.Len() >= writeAtOnce {
			return false
		}
		select {
		case message = <-s.messages:
		default:
			return false
		}
	}

	return true
}

// encodeMessage encodes one message. A failure is an internal error: it is logged, and the caller
// times out.
func (s *sendQueue) encodeMessage(ctx context.Context, to *framedConn, message any, log *slog.Logger) {
	if err := to.encode(message); err != nil {
		log.ErrorContext(ctx, "message cannot be encoded", "error", err)
	}
	if !isSignal(message) {
		<-s.replies
	}
}

// flush waits until all queued messages are sent, at most for flushTimeout. No message may be
// queued afterwards.
func (s *sendQueue) flush() {
	if !s.put(nil) {
		return
	}
	select {
	case <-s.ended:
	case <-time.After(flushTimeout):
	}
}

func isSignal(message any) bool {
	if encoded, ok := message.(encodedMessage); ok {
		return dbus.Type(encoded[1]) == dbus.TypeSignal
	}

	return message.(*dbus.Message).Type == dbus.TypeSignal
}
