package main

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"sync"

	"github.com/cssc-ha/cssc/internal/base/atomicfile"
	"github.com/cssc-ha/cssc/internal/witness"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// maxGroups limits the voters and files of a cluster's named groups. The witness never learns that one was removed, and it may return.
const maxGroups = 128

var errTooManyGroups = errors.New("more groups are connected than a cluster can have; run on a node: cssc witness replace NAME=ADDRESS")

// cluster has one token, and a voter for each group.
type cluster struct {
	*server

	id  string
	log *slog.Logger
	// saving has the running saves. tokenFile is held while that file is read or written, and adding while a group is added, so that no vote
	// waits for either.
	saving            sync.WaitGroup
	tokenFile, adding sync.Mutex

	mu       sync.Mutex
	token    witness.Token
	groups   map[string]*group
	isClosed bool
}

// open reads the files of a cluster.
func (w *server) open(ctx context.Context, id string) (*cluster, error) {
	token, err := w.dir.loadToken(id)
	if err != nil {
		return nil, err
	}
	c := &cluster{server: w, id: id, log: w.log.With("cluster", token.Cluster, "id", id), token: token, groups: map[string]*group{}}
	_ = atomicfile.Sync(w.dir.path(id)) // completes the save of a killed process; a disk that fails is reported by the next save
	if c.groups[""], err = c.readGroup(ctx, ""); err != nil {
		return nil, err
	}
	for _, name := range w.dir.groups(id) {
		if g, err := c.readGroup(ctx, name); err == nil { // else its next connection reports the error
			c.groups[name] = g
		}
	}

	return c, nil
}

func (c *cluster) now() election.Instant { return election.Instant(c.clock.Now()) }

// findGroup returns the group of an authenticated connection, and adds it if it is new.
func (c *cluster) findGroup(ctx context.Context, name string) (*group, error) {
	if g := c.knownGroup(name); g != nil {
		return g, nil
	}
	c.adding.Lock()
	defer c.adding.Unlock()
	if g := c.knownGroup(name); g != nil {
		return g, nil
	}
	g, err := c.readGroup(ctx, name)
	if err != nil {
		return nil, err
	}
	dropped, err := c.add(g)
	if err != nil {
		g.timer.Stop()

		return nil, err
	}
	if dropped != nil { // a lost vote is safe: the witness is a new voter if that group returns
		err := os.Remove(c.dir.votePath(c.id, dropped.name))
		dropped.log.InfoContext(ctx, "the vote of the longest unused group is deleted to make room", "error", err)
	}

	return g, nil
}

func (c *cluster) knownGroup(name string) *group {
	c.mu.Lock()
	defer c.mu.Unlock()

	return c.groups[name]
}

// add lists a group. At the limit, it drops the one that has been unused for the longest time.
func (c *cluster) add(g *group) (dropped *group, _ error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.isClosed {
		return nil, errRefused
	}
	if len(c.groups) > maxGroups {
		for name, other := range c.groups {
			if name != "" && len(other.connections) == 0 && !other.isSaving && (dropped == nil || other.usedAt.Before(dropped.usedAt)) {
				dropped = other
			}
		}
		if dropped == nil {
			return nil, errTooManyGroups
		}
		dropped.isDropped = true
		dropped.timer.Stop()
		delete(c.groups, dropped.name)
	}
	c.groups[g.name] = g

	return dropped, nil
}

// close ends the voters, and returns when they no longer write.
func (c *cluster) close() {
	c.adding.Lock()
	defer c.adding.Unlock()
	c.mu.Lock()
	c.isClosed = true
	for _, g := range c.groups {
		g.timer.Stop()
	}
	c.closeConnections()
	c.mu.Unlock()
	c.saving.Wait()
}

func (c *cluster) closeConnections() {
	for _, g := range c.groups {
		for session, conn := range g.connections {
			conn.Close()
			delete(g.connections, session)
		}
	}
}
