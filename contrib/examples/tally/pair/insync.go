package pair

import (
	"context"
	"time"
)

// Cluster is what a copy needs of its node's agent. The methods may block until their context ends.
type Cluster interface {
	Status(ctx context.Context) (NodeStatus, error)
	// Add lets the cluster promote the node. Even a call that fails may have done so.
	Add(ctx context.Context, term uint64, node string) error
	// RemoveOthers returns nil when the cluster can promote no other node than this one, which is the master of the term.
	RemoveOthers(ctx context.Context, term uint64) error
}

// standing says how far the secondary is on its way into the in-sync set, or out of it.
type standing uint8

const (
	alone    standing = iota // no other node is in the set, so the primary acknowledges by itself
	awaited                  // the primary waits for the secondary, which may lack earlier entries
	adding                   // the secondary has every acknowledged entry, and may be in the set
	inSync                   // it is in the set
	removing                 // a node may be in the set and is gone, so the primary acknowledges nothing
)

// isReplicated reports whether every node that may be promoted has the first count entries. The caller holds the lock.
func (c *Copy) isReplicated(count int) bool {
	return c.standing == alone || c.standing != removing && c.has >= count
}

// dropSecondary continues without a secondary. The caller holds the lock.
func (c *Copy) dropSecondary() {
	if c.secondaryConn != nil {
		_ = c.secondaryConn.Close()
	}
	c.second = ""
	c.secondaryConn = nil
	c.has = -1
	if c.standing != alone {
		c.standing = removing
	}
	c.notifyChanged()
}

// keepSet changes the in-sync set while this copy is the primary, one call at a time, until ctx ends.
func (c *Copy) keepSet(ctx context.Context) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for ctx.Err() == nil {
		if !c.primary || !c.advanceSet(ctx) {
			_ = c.wait(ctx)
		}
	}
}

// advanceSet takes the next step, and reports whether there was one. The caller holds the lock.
func (c *Copy) advanceSet(ctx context.Context) bool {
	term := c.term
	second := c.second
	switch {
	case c.standing == alone && c.has >= 0 && len(c.entryLog.entries)-c.has <= batch: // else clients would wait for a long copy
		c.standing = awaited
	case c.standing == awaited && c.has >= c.acknowledged:
		c.standing = adding
	case c.standing == adding:
		if c.unlocked(ctx, func() error { return c.cluster.Add(ctx, term, second) }) && c.standing == adding {
			c.standing = inSync
		}
	case c.standing == removing:
		if c.unlocked(ctx, func() error { return c.cluster.RemoveOthers(ctx, term) }) && c.term == term {
			c.standing = alone
		}
	default:
		return false
	}
	c.notifyChanged()

	return true
}

// unlocked releases the lock during a call, and reports its success. After a failure it pauses.
func (c *Copy) unlocked(ctx context.Context, call func() error) bool {
	c.mu.Unlock()
	defer c.mu.Lock()
	if call() == nil {
		return true
	}
	select {
	case <-ctx.Done():
	case <-time.After(statusInterval):
	}

	return false
}
