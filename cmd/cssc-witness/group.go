package main

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"os"
	"sync"
	"time"

	"github.com/cssc-ha/cssc/internal/base/async"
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

// group performs what one voter decides. The mutex of its cluster guards it.
type group struct {
	*cluster

	name string
	log  *slog.Logger

	voter       *witness.Voter
	timer       *time.Timer
	connections map[witness.Session]*connection
	lastSession witness.Session
	// usedAt is when it last had a connection.
	usedAt              time.Time
	isSaving, isDropped bool
	// saveError is the text of the last failed save that was logged.
	saveError string
}

type connection struct {
	*link.Conn

	queue chan *witness.Frame
}

// readGroup reads the vote of a group, if it has one.
func (c *cluster) readGroup(ctx context.Context, name string) (*group, error) {
	g := &group{cluster: c, name: name, log: c.log, connections: map[witness.Session]*connection{}, usedAt: time.Now()}
	if name != "" {
		g.log = c.log.With("group", name)
	}
	saved, err := c.dir.loadVote(c.id, name)
	if errors.Is(err, errCopy) || errors.Is(err, errDamaged) {
		g.log.WarnContext(ctx, "the vote is discarded; the witness has none until a master gives it one", "cause", err)
	} else if err != nil {
		return nil, err
	}
	if info, err := os.Stat(c.dir.votePath(c.id, name)); err == nil {
		g.usedAt = info.ModTime()
	}
	g.voter = witness.NewVoter(witness.Options{
		Saved: saved, IsRestored: errors.Is(err, errCopy), Now: c.now(),
		Random: rand.Uint64(), FirstSerial: uint64(max(0, time.Now().UnixNano())),
	})
	g.timer = time.AfterFunc(election.Endless, func() { g.step(g.voter.Tick) })

	return g, nil
}

// step applies one event to the voter, and performs its output.
func (g *group) step(apply func(now election.Instant) *witness.Output) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.isClosed || g.isDropped {
		return
	}
	now := g.now()
	out := apply(now)
	for i := range out.Frames {
		if to := g.connections[out.Frames[i].To]; to != nil {
			async.Offer(to.queue, new(out.Frames[i].Frame))
		}
	}
	if saved := out.Save; saved != nil {
		g.isSaving = true
		g.saving.Go(func() { g.save(saved) })
	}
	for _, note := range out.Notes {
		g.log.Info("voter", "note", note)
	}
	g.timer.Reset(out.Wake.Sub(now))
}

func (g *group) save(saved *witness.Saved) {
	err := g.dir.saveVote(g.id, g.name, saved)
	g.step(func(now election.Instant) *witness.Output {
		g.isSaving = false
		if err == nil {
			g.saveError = ""
		} else if err.Error() != g.saveError {
			g.saveError = err.Error()
			g.log.Error("cannot save the vote, so the witness helps no node to take over", "error", err)
		}

		return g.voter.SaveEnded(now, diskOf(err))
	})
}

// serve reads the frames of a connection that has authenticated by the token, until it ends.
func (g *group) serve(conn *link.Conn, token witness.Token) {
	var writing sync.WaitGroup
	defer writing.Wait()
	defer conn.Close()
	queue := make(chan *witness.Frame, maxQueued)
	defer close(queue)
	session, isCurrent := g.connect(&connection{conn, queue}, token)
	if !isCurrent {
		return
	}
	defer g.disconnect(session)
	writing.Go(func() {
		for frame := range queue {
			if conn.Write(frame) != nil {
				conn.Close()
			}
		}
	})
	node, err := g.read(session, conn)
	if node != "" {
		g.log.Info("node disconnected", "node", node, "cause", err)
	}
}

var errRefused = errors.New("the witness has closed the connection")

func (g *group) read(session witness.Session, conn *link.Conn) (node election.NodeID, _ error) {
	for timeout := helloTimeout; ; {
		frame, err := conn.Read(timeout)
		if err != nil {
			return node, err
		}
		isAccepted := false
		g.step(func(now election.Instant) (out *witness.Output) {
			if g.connections[session] == nil { // its key was replaced
				return g.voter.Tick(now)
			}
			out, isAccepted = g.voter.Receive(now, session, &frame)

			return out
		})
		switch {
		case !isAccepted:
			return node, errRefused
		case frame.Kind == witness.KindRekey:
			g.rekey(*frame.Credential)
		case frame.Kind == witness.KindHello:
			timeout = 2 * frame.Hello.SilenceTimeout()
			if node == "" {
				node = frame.Hello.Node
				g.log.Info("node connected", "node", node, "from", conn.RemoteAddr().String())
			}
		}
	}
}

func (g *group) connect(conn *connection, token witness.Token) (_ witness.Session, isCurrent bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.isClosed || g.isDropped || !bytes.Equal(token.Nodes, g.token.Nodes) {
		return 0, false
	}
	g.lastSession++
	g.connections[g.lastSession] = conn

	return g.lastSession, true
}

func (g *group) disconnect(session witness.Session) {
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.connections, session)
	g.voter.Close(session)
	g.usedAt = time.Now()
}
