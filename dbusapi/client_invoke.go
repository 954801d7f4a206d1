package dbusapi

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/internal/base/plaintext"
	"github.com/cssc-ha/cssc/levels"
)

// openInvocation is an invocation without an answer. The client's lock guards it.
type openInvocation struct {
	key    registrationKey
	link   *clientLink
	owner  string
	cancel context.CancelFunc
	// promotesPrimary marks a call that names promote, although it may belong to init.
	promotesPrimary bool
	// answering reports whether Done is sending the answer.
	answering bool
}

// handlerQueue holds handler calls in order. The agent bounds its length, because each registration
// has at most one open invocation. Safe for concurrent use; put never blocks.
type handlerQueue struct {
	mu     sync.Mutex
	more   *sync.Cond
	queue  []func()
	closed bool
}

func newHandlerQueue() *handlerQueue {
	d := &handlerQueue{}
	d.more = sync.NewCond(&d.mu)

	return d
}

func (h *handlerQueue) put(deliver func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.queue = append(h.queue, deliver)
	h.more.Signal()
}

func (h *handlerQueue) close() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.closed = true
	h.more.Signal()
}

func (h *handlerQueue) run() {
	for {
		h.mu.Lock()
		for len(h.queue) == 0 && !h.closed {
			h.more.Wait()
		}
		if h.closed {
			h.mu.Unlock()

			return
		}
		next := h.queue[0]
		h.queue = h.queue[1:]
		h.mu.Unlock()
		next()
	}
}

// closedTags holds the newest tags that were answered or canceled. A list of open invocations that
// was requested earlier may still contain them. The client's lock guards it.
type closedTags struct {
	tags  map[levels.Tag]bool
	order []levels.Tag // oldest first
}

func newClosedTags() *closedTags { return &closedTags{tags: map[levels.Tag]bool{}} }

func (a *closedTags) add(tag levels.Tag) {
	if a.tags[tag] {
		return
	}
	a.tags[tag] = true
	a.order = append(a.order, tag)
	if len(a.order) > maxClosedTags {
		delete(a.tags, a.order[0])
		a.order = a.order[1:]
	}
}

// parseCallback reads the body of a Callback signal and checks its types.
func parseCallback(body []any) (Invocation, bool) {
	var row invocationRow
	// In the signal the registration precedes the component; in invocationRow it follows.
	err := dbus.Store(body, &row.Tag, &row.Registration, &row.Component, &row.Sequence, &row.Level, &row.Flags, &row.Info)
	if err != nil || dbus.SignatureOf(body...).String() != callbackSignature { // Store converts other types
		return Invocation{}, false
	}

	return newInvocation(row, row.entry)
}

// entry returns an entry of Info; true is 1.
func (r *invocationRow) entry(key string) (text string, number uint64) {
	switch value := r.Info[key].Value().(type) {
	case string:
		text = value
	case uint64:
		number = value
	case bool:
		if value {
			number = 1
		}
	}

	return text, number
}

// newInvocation returns the invocation of a row; entry returns the entries of its Info.
func newInvocation(row invocationRow, entry func(key string) (text string, number uint64)) (Invocation, bool) {
	sequence, err := levels.ParseRegistrationSequence(row.Sequence)
	if err != nil {
		return Invocation{}, false
	}
	text := func(key string) string { value, _ := entry(key); return value }
	number := func(key string) uint64 { _, value := entry(key); return value }
	state, _ := levels.ParseNodeState(text("state"))
	role, _ := levels.ParseRole(text("role"))

	return Invocation{
		Tag:       levels.Tag(row.Tag),
		Component: row.Component,
		Sequence:  sequence,
		Level:     levels.Level(row.Level),
		Noboot:    row.Flags&FlagNoboot != 0,
		Failover:  row.Flags&FlagFailover != 0,
		Initial:   row.Flags&FlagInitial != 0,
		CatchUp:   row.Flags&FlagCatchUp != 0,
		Peer: levels.PeerChange{
			Node: levels.NodeID(text("peer")), Address: text("peer-address"), Event: levels.PeerEvent(text("peer-event")),
		},
		Resume:      number("resume") == 1,
		Owed:        number("owed") == 1,
		Cookie:      number("cookie"),
		isOfPrimary: number("primary") == 1,
		Info: levels.Info{
			Node: levels.NodeID(text("node")), Cluster: text("cluster"), State: state, Role: role,
			Term: levels.Term(number("term")), Master: levels.NodeID(text("master")), Vice: levels.NodeID(text("vice")),
		},
	}, true
}

// queueInvocation queues an invocation for its handler, once for each tag. The caller must hold the
// lock.
func (c *Client) queueInvocation(link *clientLink, call Invocation) {
	key := call.key()
	r := c.registrationOf(&call)
	if r == nil || c.closedTags.tags[call.Tag] {
		return
	}
	if open, isOpen := c.openInvocations[call.Tag]; isOpen {
		open.link = link
		open.owner = link.owner

		return
	}
	for tag, older := range c.openInvocations {
		if key.replaces(older.key) && !older.answering {
			c.discardInvocation(tag, older) // the agent accepts only an answer to the newest one
		}
	}
	ctx, cancel := context.WithCancel(context.Background())
	c.openInvocations[call.Tag] = &openInvocation{
		key: key, link: link, owner: link.owner, cancel: cancel, promotesPrimary: call.isOfPrimary && call.Sequence == levels.Promote,
	}
	c.handlerQueue.put(func() {
		if ctx.Err() == nil {
			r.handler(ctx, call)
		}
	})
}

// replaces reports whether a call for k makes an open call for older void. No SequenceCanceled arrives for a promote that has
// timed out, or was canceled while the bus was down. Its work could otherwise make the component primary after its demote.
func (k registrationKey) replaces(older registrationKey) bool {
	was := older.position.Sequence
	is := k.position.Sequence
	stops := (was == levels.Init || was == levels.Promote) && (is == levels.Demote || is == levels.Shut)
	resumes := was == levels.Demote && is == levels.Promote

	return k == older || k.component == older.component && (stops || resumes)
}

// discardInvocation closes an invocation that the agent no longer waits for. The caller must hold
// the lock.
func (c *Client) discardInvocation(tag levels.Tag, call *openInvocation) {
	call.cancel()
	delete(c.openInvocations, tag)
	c.closedTags.add(tag)
}

// takeCanceled closes the open invocations of a canceled sequence. The caller must hold the lock.
func (c *Client) takeCanceled(body []any) {
	var text string
	var last int32
	var info map[string]dbus.Variant
	if dbus.Store(body, &text, &last, &info) != nil {
		return
	}
	sequence, err := levels.ParseRegistrationSequence(text)
	if err != nil {
		return
	}
	for tag, call := range c.openInvocations {
		isCanceled := call.key.position.Sequence == sequence || call.promotesPrimary && sequence == levels.Init
		if isCanceled && !call.answering {
			c.discardInvocation(tag, call)
		}
	}
	if canceled := c.canceled; canceled != nil {
		c.handlerQueue.put(func() { canceled(sequence, levels.Level(last)) })
	}
}

// Done answers an invocation. failure is nil for success. Done waits for a restarting agent until
// ctx ends, and repeats the answer if the reply is lost.
//
// It returns levels.ErrNoSuchInvocation if the invocation was canceled, if its time limit has
// ended, or if the bus was restarted. After a restart of the bus the agent invokes the component
// again. Answer a canceled invocation too, when its work has ended: the agent otherwise
// takes the program for hung.
func (c *Client) Done(ctx context.Context, tag levels.Tag, failure error) error {
	status := StatusDone
	message := ""
	if failure != nil {
		status = StatusError
		message = failureText(failure.Error())
	}
	c.mu.Lock()
	call := c.openInvocations[tag]
	if call != nil {
		call.answering = true
	}
	c.mu.Unlock()
	err := c.answer(ctx, call, []any{uint64(tag), status, message})
	c.mu.Lock()
	if !isTransient(err) {
		if call != nil {
			call.cancel()
		}
		delete(c.openInvocations, tag)
		c.closedTags.add(tag)
	} else if call != nil {
		call.answering = false
	}
	c.mu.Unlock()
	if err != nil {
		return fmt.Errorf("done with invocation %d: %w", tag, err)
	}

	return nil
}

// answer repeats Done until the agent has received it.
func (c *Client) answer(ctx context.Context, call *openInvocation, arguments []any) error {
	lost := false

	return c.retry(ctx, func() error {
		link, err := c.current()
		if err == nil {
			if call != nil && c.replaced(call, link) {
				return fmt.Errorf("%w: the message bus was restarted", levels.ErrNoSuchInvocation)
			}
			err = link.manager(ctx, "Done", arguments)
		}
		if lost && errors.Is(err, levels.ErrNoSuchInvocation) {
			return nil // an earlier attempt succeeded, but its reply was lost
		}
		lost = lost || errors.Is(err, ErrTimeout) || errors.Is(err, ErrNoBus)

		return err
	})
}

// replaced reports whether an invocation arrived on another connection.
func (c *Client) replaced(call *openInvocation, link *clientLink) bool {
	c.mu.Lock()
	defer c.mu.Unlock()

	return call.link != link
}

// shorten cuts valid UTF-8 to at most limit bytes, without splitting a character.
func shorten(text string, limit int) string {
	return plaintext.Shorten(text, limit, plaintext.Ellipsis)
}
