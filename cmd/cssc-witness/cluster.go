package main

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/cssc-ha/cssc/internal/atomicfile"
	"github.com/cssc-ha/cssc/internal/witness"
	"github.com/cssc-ha/cssc/internal/witness/link"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

const (
	// helloTimeout is the wait for the first frame of a connection.
	helloTimeout = 5 * time.Second
	// maxQueued limits the frames for a node that reads nothing. Further ones are dropped.
	maxQueued = 32
)

// cluster performs what the voter of one cluster decides.
type cluster struct {
	*server

	id  string
	log *slog.Logger
	// saving has the running save. tokenFile is held while that file is read or written, so that no vote waits for it.
	saving    sync.WaitGroup
	tokenFile sync.Mutex

	mu          sync.Mutex
	token       witness.Token
	voter       *witness.Voter
	timer       *time.Timer
	connections map[witness.Session]*connection
	lastSession witness.Session
	isClosed    bool
	// saveError is the text of the last failed save that was logged.
	saveError string
}

type connection struct {
	*link.Conn

	queue chan *witness.Frame
}

// open reads the files of a cluster.
func (w *server) open(ctx context.Context, id string) (*cluster, error) {
	token, err := w.dir.loadToken(id)
	if err != nil {
		return nil, err
	}
	c := &cluster{
		server: w, id: id, log: w.log.With("cluster", token.Cluster, "id", id), token: token, connections: map[witness.Session]*connection{},
	}
	saved, err := w.dir.loadVote(id)
	if errors.Is(err, errCopy) || errors.Is(err, errDamaged) {
		c.log.WarnContext(ctx, "the vote is discarded; the witness has none until a master gives it one", "cause", err)
	} else if err != nil {
		return nil, err
	}
	_ = atomicfile.Sync(w.dir.path(id)) // completes the save of a killed process; a disk that fails is reported by the next save
	c.voter = witness.NewVoter(witness.Options{
		Saved: saved, IsRestored: errors.Is(err, errCopy), Now: c.now(),
		Random: rand.Uint64(), FirstSerial: uint64(max(0, time.Now().UnixNano())),
	})
	c.timer = time.AfterFunc(election.Endless, func() { c.step(c.voter.Tick) })

	return c, nil
}

func (c *cluster) now() election.Instant { return election.Instant(c.clock.Now()) }

// step applies one event to the voter, and performs its output.
func (c *cluster) step(apply func(now election.Instant) *witness.Output) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.isClosed {
		return
	}
	now := c.now()
	out := apply(now)
	for i := range out.Frames {
		if to := c.connections[out.Frames[i].To]; to != nil && len(to.queue) < maxQueued {
			to.queue <- new(out.Frames[i].Frame)
		}
	}
	if saved := out.Save; saved != nil {
		c.saving.Go(func() { c.save(saved) })
	}
	for _, note := range out.Notes {
		c.log.Info("voter", "note", note)
	}
	c.timer.Reset(out.Wake.Sub(now))
}

func (c *cluster) save(saved *witness.Saved) {
	err := c.dir.saveVote(c.id, saved)
	c.step(func(now election.Instant) *witness.Output {
		if err == nil {
			c.saveError = ""
		} else if err.Error() != c.saveError {
			c.saveError = err.Error()
			c.log.Error("cannot save the vote, so the witness helps no node to take over", "error", err)
		}

		return c.voter.SaveEnded(now, diskOf(err))
	})
}

// serve reads the frames of a connection that has authenticated by the token, until it ends.
func (c *cluster) serve(conn *link.Conn, token witness.Token) {
	var writing sync.WaitGroup
	defer writing.Wait()
	defer conn.Close()
	queue := make(chan *witness.Frame, maxQueued)
	defer close(queue)
	session, isCurrent := c.connect(&connection{conn, queue}, token)
	if !isCurrent {
		return
	}
	defer c.disconnect(session)
	writing.Go(func() {
		for frame := range queue {
			if conn.Write(frame) != nil {
				conn.Close()
			}
		}
	})
	node, err := c.read(session, conn)
	if node != "" {
		c.log.Info("node disconnected", "node", node, "cause", err)
	}
}

var errRefused = errors.New("the witness has closed the connection")

func (c *cluster) read(session witness.Session, conn *link.Conn) (node election.NodeID, _ error) {
	for timeout := helloTimeout; ; {
		frame, err := conn.Read(timeout)
		if err != nil {
			return node, err
		}
		isAccepted := false
		c.step(func(now election.Instant) (out *witness.Output) {
			if c.connections[session] == nil { // its key was replaced
				return c.voter.Tick(now)
			}
			out, isAccepted = c.voter.Receive(now, session, &frame)

			return out
		})
		switch {
		case !isAccepted:
			return node, errRefused
		case frame.Kind == witness.KindRekey:
			c.rekey(*frame.Credential)
		case frame.Kind == witness.KindHello:
			if timeout = 2 * frame.Hello.SilenceTimeout(); node == "" {
				node = frame.Hello.Node
				c.log.Info("node connected", "node", node, "from", conn.RemoteAddr().String())
			}
		}
	}
}

func (c *cluster) connect(conn *connection, token witness.Token) (_ witness.Session, isCurrent bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.isClosed || !bytes.Equal(token.Nodes, c.token.Nodes) {
		return 0, false
	}
	c.lastSession++
	c.connections[c.lastSession] = conn

	return c.lastSession, true
}

func (c *cluster) disconnect(session witness.Session) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.connections, session)
	c.voter.Close(session)
}

// close ends the voter, and returns when it no longer writes.
func (c *cluster) close() {
	c.mu.Lock()
	c.isClosed = true
	c.timer.Stop()
	c.closeConnections()
	c.mu.Unlock()
	c.saving.Wait()
}

func (c *cluster) closeConnections() {
	for session, conn := range c.connections {
		conn.Close()
		delete(c.connections, session)
	}
}
