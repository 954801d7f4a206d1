package pair

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"
)

// Run serves connections, and follows the primary while this copy is the secondary, until ctx ends. It closes
// the listener.
func (c *Copy) Run(ctx context.Context, listener net.Listener) error {
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	running.Go(func() { c.runSecondary(ctx) })
	running.Go(func() { c.keepSet(ctx) })
	context.AfterFunc(ctx, func() { _ = listener.Close() })
	for {
		conn, err := listener.Accept()
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			return err
		}
		running.Go(func() { c.answer(ctx, newConn(conn)) })
	}
}

// answer serves one connection.
func (c *Copy) answer(ctx context.Context, k *Conn) {
	defer func() { _ = k.Close() }()
	defer context.AfterFunc(ctx, func() { _ = k.Close() })()
	for {
		var m, reply message
		if k.in.Decode(&m) != nil {
			return
		}
		var err error
		switch m.Do {
		case "put":
			err = c.put(ctx, m.Term, m.Who, m.Number)
		case "copy", "follow":
			if err = c.send(ctx, k, m); err == nil {
				return
			}
		default:
			err = fmt.Errorf("%q is not one of put, copy and follow", m.Do)
		}
		if err != nil {
			reply.No = err.Error()
		}
		if k.out.Encode(reply) != nil {
			return
		}
	}
}

// send sends entries to another copy: all present ones, and to a follower also each new one. An error rejects
// the request.
func (c *Copy) send(ctx context.Context, k *Conn, m message) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.observeTerm(m.Term)
	if m.Do == "follow" {
		if !c.primary || m.Term != c.term {
			return fmt.Errorf("%w, in term %d", errNotHere, m.Term)
		}
		c.dropSecondary()
		if c.standing == removing { // the newest follower is the vice; a member must not clear its copy
			return errors.New("the last secondary leaves the in-sync set first")
		}
		c.second = m.Who
		c.secondaryConn = k
		go c.listen(k)
	}
	next := m.Extent.Count
	anew := !c.entryLog.agrees(m.Extent)
	if anew {
		next = 0
	}
	for next <= len(c.entryLog.entries) {
		out := message{Term: c.term, Extent: c.entryLog.extent(), Anew: anew}
		out.Add = c.entryLog.entries[next:min(next+batch, out.Extent.Count)]
		next = next + len(out.Add)
		anew = false
		c.mu.Unlock()
		err := k.out.Encode(out)
		c.mu.Lock()
		for sent := time.Now(); err == nil && c.secondaryConn == k && next == len(c.entryLog.entries) && time.Since(sent) < heartbeat; {
			err = c.wait(ctx)
		}
		if err != nil || m.Do == "follow" && c.secondaryConn != k || m.Do == "copy" && next == out.Extent.Count {
			return nil
		}
	}

	return nil
}

// listen records what the secondary has stored, until another one replaces it.
func (c *Copy) listen(k *Conn) {
	for {
		var m message
		err := k.in.Decode(&m)
		c.mu.Lock()
		switch {
		case c.secondaryConn != k:
		case err != nil, m.Do == "leave":
			c.observeTerm(m.Term)
			c.dropSecondary()
		default:
			c.has = m.Extent.Count
			c.notifyChanged()
		}
		over := c.secondaryConn != k
		c.mu.Unlock()
		if over {
			return
		}
	}
}

// receive follows the primary of a term. The caller holds the lock, which is released during waits.
func (c *Copy) receive(ctx context.Context, address string, term uint64) error {
	c.mu.Unlock()
	k, err := Dial(ctx, address)
	c.mu.Lock()
	if err != nil {
		return err
	}
	c.upstream = k
	defer context.AfterFunc(ctx, k.interrupt)()
	defer func() {
		_ = k.Close()
		if c.upstream == k {
			c.upstream = nil
			c.inStep = false
		}
	}()
	err = k.out.Encode(message{Do: "follow", Term: term, Who: c.node, Extent: c.entryLog.extent()})
	for err == nil && ctx.Err() == nil { // next undoes an interruption
		var in message
		in, err = c.next(k)
		if c.term != term || !c.following {
			return errors.Join(errOldTerm, k.out.Encode(message{Do: "leave", Term: c.term}))
		}
		if err == nil {
			err = c.take(in)
		}
		if err == nil {
			err = k.out.Encode(message{Extent: c.entryLog.extent()})
			c.inStep = c.inStep || len(c.entryLog.entries) >= in.Extent.Count
			c.notifyChanged()
		}
	}

	return err
}

// next releases the lock until a message of the primary has arrived.
func (c *Copy) next(k *Conn) (in message, err error) {
	err = k.SetReadDeadline(time.Now().Add(silenceLimit))
	c.mu.Unlock()
	defer c.mu.Lock()

	err = errors.Join(err, k.in.Decode(&in))

	return in, err
}

// take stores the received entries on the disk. The caller holds the lock.
func (c *Copy) take(in message) error {
	if in.No != "" {
		return errors.New(in.No)
	}
	if in.Anew {
		if err := c.entryLog.clear(); err != nil {
			return err
		}
	}

	return c.entryLog.add(in.Add...)
}
