package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/agent/lease"
	"github.com/cssc-ha/cssc/internal/witness"
	"github.com/cssc-ha/cssc/internal/witness/link"
)

const (
	// maxHandshakes limits the connections that have not authenticated yet. A further one ends the oldest.
	maxHandshakes = 256
	// scanInterval is the time within which the witness notices that a cluster was removed.
	scanInterval = 2 * time.Second
	// acceptDelay follows a failed accept, as when the process has too many open files.
	acceptDelay = 100 * time.Millisecond
	// complaintInterval is the least time between two log lines about rejected connections.
	complaintInterval = 10 * time.Second
)

// server accepts the connections of all clusters.
type server struct {
	dir     stateDir
	log     *slog.Logger
	clock   lease.Clock
	running sync.WaitGroup

	mu          sync.Mutex
	clusters    map[string]*cluster
	handshakes  []net.Conn
	complaintAt time.Time
}

// serve runs the witness until ctx ends.
func serve(ctx context.Context, s settings, logTo io.Writer) error {
	listener, err := (&net.ListenConfig{KeepAlive: -1}).Listen(ctx, "tcp", s.listen)
	if err != nil {
		return fmt.Errorf("%w; stop the program that has the port, or name another one: --listen :PORT", err)
	}
	defer func() { _ = listener.Close() }()
	dir, err := openDir(s.dir, true)
	if err != nil {
		return withAdvice(err, s.dir)
	}
	lock, err := dir.lock()
	if errors.Is(err, unix.EAGAIN) {
		return fmt.Errorf("another cssc-witness uses %s; stop it, or name another directory: --state DIR", s.dir)
	} else if err != nil {
		return withAdvice(err, s.dir)
	}
	defer func() { _ = lock.Close() }()
	w := &server{dir: dir, log: slog.New(slog.NewTextHandler(logTo, nil)), clusters: map[string]*cluster{}}
	w.run(ctx, listener)

	return nil
}

func (w *server) run(ctx context.Context, listener net.Listener) {
	defer w.running.Wait()
	ids, _ := w.dir.ids() // each connection tries again
	for _, id := range ids {
		w.find(ctx, id)
	}
	w.log.InfoContext(ctx, "listening", "address", listener.Addr().String(), "clusters", len(w.clusters), "version", version)
	context.AfterFunc(ctx, func() { _ = listener.Close() })
	w.running.Go(func() { w.watchDir(ctx) })
	for ctx.Err() == nil {
		raw, err := listener.Accept()
		if err == nil {
			w.beginHandshake(raw)
			w.running.Go(func() { w.handle(ctx, raw) })
		} else if ctx.Err() == nil {
			w.complain(ctx, "cannot accept a connection", "error", err)
			<-time.After(acceptDelay)
		}
	}
}

func (w *server) beginHandshake(raw net.Conn) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.handshakes = append(w.handshakes, raw); len(w.handshakes) > maxHandshakes {
		_ = w.handshakes[0].Close()
		w.handshakes = slices.Delete(w.handshakes, 0, 1)
	}
}

func (w *server) handle(ctx context.Context, raw net.Conn) {
	var c *cluster
	conn, token, err := link.Accept(ctx, raw, func(id string) (witness.Token, bool) {
		if c = w.find(ctx, id); c == nil {
			return witness.Token{}, false
		}

		return c.currentToken(), true
	})
	w.mu.Lock()
	w.handshakes = slices.DeleteFunc(w.handshakes, func(other net.Conn) bool { return other == raw })
	w.mu.Unlock()
	switch {
	case err == nil:
		if g, err := c.findGroup(ctx, conn.Group()); err == nil {
			g.serve(conn, token)
		} else {
			conn.Close()
			w.complain(ctx, "cannot vote in a group", "cluster", token.Cluster, "id", token.ID, "group", conn.Group(), "error", err)
		}
	case c != nil:
		w.complain(ctx, "connection not authenticated; if the key is wrong, run on a node: cssc witness token",
			"cluster", token.Cluster, "id", token.ID, "from", raw.RemoteAddr().String(), "error", err)
	case !errors.Is(err, io.EOF): // a test of the port
		w.complain(ctx, "connection for no known cluster; to add one, run on a node: cssc witness token", "from", raw.RemoteAddr().String())
	}
}

// complain limits the lines that any host can cause.
func (w *server) complain(ctx context.Context, text string, args ...any) {
	w.mu.Lock()
	isDue := !time.Now().Before(w.complaintAt)
	if isDue {
		w.complaintAt = time.Now().Add(complaintInterval)
	}
	w.mu.Unlock()
	if isDue && ctx.Err() == nil {
		w.log.WarnContext(ctx, text, args...) //nolint:sloglint // the callers have constant texts
	}
}

// find returns the cluster with the ID, or nil. It reads the token again, which "cssc-witness add" may have replaced.
func (w *server) find(ctx context.Context, id string) *cluster {
	w.mu.Lock()
	c := w.clusters[id]
	err := error(nil)
	if c == nil && ctx.Err() == nil {
		if c, err = w.open(ctx, id); err == nil {
			w.clusters[id] = c
		}
	}
	w.mu.Unlock()
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		w.complain(ctx, "cannot read the files of a cluster", "id", id, "error", err)
	}
	if c != nil {
		c.reloadToken()
	}

	return c
}

// watchDir closes the clusters that were removed, and all of them when ctx ends.
func (w *server) watchDir(ctx context.Context) {
	ticks := time.Tick(scanInterval)
	for isOver := false; !isOver; {
		select {
		case <-ticks:
		case <-ctx.Done():
			isOver = true
		}
		w.mu.Lock()
		known := maps.Clone(w.clusters)
		w.mu.Unlock()
		ids, err := w.dir.ids()
		for id, c := range known {
			if isOver || err == nil && !slices.Contains(ids, id) {
				c.close() // first, so that no two voters have the same file
				w.mu.Lock()
				delete(w.clusters, id)
				w.mu.Unlock()
			}
		}
	}
}
