package pair

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"
)

const (
	// statusInterval is how long a wait lasts before the copy checks the status.
	statusInterval = 200 * time.Millisecond
	// silenceLimit is the time after which the primary and the secondary give up on each other. heartbeat is the
	// longest pause of an idle primary.
	silenceLimit = 2 * time.Second
	heartbeat    = silenceLimit / 4
)

var (
	errNotHere = errors.New("not the primary, or not open")
	errOldTerm = errors.New("there is a newer term")
)

// NodeStatus is the state of the cluster that a copy needs.
type NodeStatus struct {
	// Primary is the address of the master's copy.
	Primary string
	Vice    string
	Term    uint64
}

// Copy is the copy of one node. Safe for concurrent use.
type Copy struct {
	node    string
	cluster Cluster

	mu sync.Mutex
	// changed is closed and replaced after each change of the fields below.
	changed  chan struct{}
	entryLog *entryLog
	term     uint64 // the newest received term

	primary bool // others may follow
	open    bool // clients may put
	// acknowledged is the number of entries of which clients may know.
	acknowledged int
	// second is the node that follows, or "".
	second        string
	secondaryConn *Conn // to second, or nil
	has           int   // entries on its disk, or -1
	standing      standing

	following bool  // this copy is to be the secondary
	inStep    bool  // it has all entries of the primary
	upstream  *Conn // the connection to the primary
}

// Open reads a node's copy from its file, or creates it.
func Open(file, node string, cluster Cluster) (*Copy, error) {
	b, err := openEntryLog(file)
	if err != nil {
		return nil, fmt.Errorf("open the copy: %w", err)
	}

	return &Copy{node: node, cluster: cluster, changed: make(chan struct{}), entryLog: b, term: b.extent().Last}, nil
}

// notifyChanged wakes all waits for a change. The caller holds the lock.
func (c *Copy) notifyChanged() {
	close(c.changed)
	c.changed = make(chan struct{})
}

// wait releases the lock until something changes, ctx ends, or statusInterval is over.
func (c *Copy) wait(ctx context.Context) error {
	changed := c.changed
	c.mu.Unlock()
	defer c.mu.Lock()
	timer := time.NewTimer(statusInterval)
	defer timer.Stop()
	select {
	case <-changed:
	case <-timer.C:
	case <-ctx.Done():
		return context.Cause(ctx)
	}

	return nil
}

// ask releases the lock while it requests the cluster's state.
func (c *Copy) ask(ctx context.Context) (NodeStatus, error) {
	c.mu.Unlock()
	defer c.mu.Lock()

	return c.cluster.Status(ctx)
}

// observeTerm records a term. A newer one ends the primary of an older one. The caller holds the lock.
func (c *Copy) observeTerm(term uint64) {
	if term > c.term {
		c.term = term
		c.stepDown()
	}
}

// stepDown ends the primary, and the transfer from another one. The caller holds the lock.
func (c *Copy) stepDown() {
	c.primary = false
	c.open = false
	if c.upstream != nil {
		c.upstream.interrupt()
	}
	c.dropSecondary()
}

// retire ends the role of this copy. The caller holds the lock.
func (c *Copy) retire() {
	c.following = false
	c.stepDown()
}

// Retire ends the role of this copy, which then only answers requests.
func (c *Copy) Retire() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.retire()
}

// put stores a client's number and returns nil when it is safe. It accepts a repeated number, because a
// client without an answer repeats it.
func (c *Copy) put(ctx context.Context, term uint64, client string, number uint64) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.observeTerm(term)
	if !c.open || term != c.term {
		return fmt.Errorf("%w, in term %d", errNotHere, term)
	}
	if number > c.entryLog.highest[client] {
		if err := c.entryLog.add(Entry{c.term, client, number}); err != nil {
			return err
		}
		c.notifyChanged()
	}

	return c.replicate(ctx, len(c.entryLog.entries))
}

// replicate waits until the first count entries are on all required disks. The caller holds the lock.
func (c *Copy) replicate(ctx context.Context, count int) error {
	term := c.term
	since := time.Now()
	for {
		switch {
		case !c.primary || c.term != term:
			return fmt.Errorf("%w any more", errNotHere)
		case c.isReplicated(count):
			c.acknowledged = max(c.acknowledged, count)

			return nil
		case c.standing == removing:
			since = time.Now()
		case time.Since(since) > silenceLimit:
			c.dropSecondary()
		}
		if err := c.wait(ctx); err != nil {
			return err
		}
	}
}

// TakeOver makes this copy the primary of a term. The cluster has promoted its node, so it has every acknowledged
// entry. The other copies may differ in their last entries, so they leave the in-sync set before they can follow.
func (c *Copy) TakeOver(ctx context.Context, term uint64) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.observeTerm(term)
	if !c.primary && c.term == term { // else the request is repeated
		c.retire()
		c.primary = true
		c.standing = removing
		c.acknowledged = len(c.entryLog.entries)
	}
	for c.term == term && c.standing == removing {
		if err := c.wait(ctx); err != nil {
			return fmt.Errorf("take over in term %d: the in-sync set is not changed: %w", term, err)
		}
	}
	if c.term != term {
		return fmt.Errorf("take over in term %d: %w", term, errOldTerm)
	}

	return nil
}

// AcceptClients starts to accept clients.
func (c *Copy) AcceptClients(term uint64) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.primary || c.term != term {
		return fmt.Errorf("admit clients in term %d: %w", term, errNotHere)
	}
	c.open = true

	return nil
}

// RejectClients ends the service of the primary. There is nothing to hand over, because the next master is in sync.
func (c *Copy) RejectClients() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.open = false
}

// Follow makes this copy the secondary, and returns when it has all entries of the primary.
func (c *Copy) Follow(ctx context.Context) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.following {
		c.retire()
		c.following = true
		c.notifyChanged()
	}
	for !c.inStep {
		if err := c.wait(ctx); err != nil {
			return fmt.Errorf("not in step with the primary: %w", err)
		}
	}

	return nil
}

// runSecondary receives entries while this copy is the secondary, until ctx ends.
func (c *Copy) runSecondary(ctx context.Context) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for ctx.Err() == nil {
		if c.following {
			// The master may be another one each time.
			if now, err := c.ask(ctx); err == nil && now.Vice == c.node {
				c.observeTerm(now.Term)
				_ = c.receive(ctx, now.Primary, now.Term)
			}
		}
		_ = c.wait(ctx)
	}
}
