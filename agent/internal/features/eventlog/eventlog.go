// Package eventlog keeps this node's part of "cssc log", and returns that of any node.
package eventlog

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/plaintext"
	"github.com/cssc-ha/cssc/internal/explain/eventlog"
	"github.com/cssc-ha/cssc/internal/port"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

const (
	// maxUnwritten bounds the entries that wait for a disk that fails or hangs. The oldest are dropped.
	maxUnwritten = 500
	maxText      = 400
)

// Feature is safe for concurrent use.
type Feature struct {
	*host.Host

	store  port.Store
	method peer.Method[peer.ListRequest, logResponse]

	observer   eventlog.Observer
	limiter    eventlog.Limiter
	seenStatus *levels.Status
	// unwritten has the oldest entry first. isWriting reports that a task uses the store.
	unwritten []string
	isWriting bool
}

type logResponse struct {
	// Entries has the newest first.
	Entries []json.RawMessage `json:"entries"`
}

// New adds the feature.
func New(h *host.Host, saved port.Store) *Feature {
	f := &Feature{Host: h, store: saved}
	spec := peer.Spec{Name: "log", Access: peer.Members(), Timeout: peer.RequestTimeout, SkipsAbsent: true}
	f.method = peer.Register(h.Peers, spec, f.handle)
	h.Add(host.Hooks{Start: f.noteStart, Perform: f.noteAction, Follow: f.follow, Deadline: f.observer.Deadline})

	return f
}

// noteStart finds out how the last boot has ended, before anything is added to the file.
func (f *Feature) noteStart() {
	at := time.Now()
	isSameBoot := f.Startup.IsRestored
	f.isWriting = true
	f.Tasks.Go(func(ctx context.Context) {
		documents, _ := f.store.LogDocuments() // a reader gets the error
		earlier := make([]levels.LogEntry, len(documents))
		for i, document := range documents {
			_ = json.Unmarshal([]byte(document), &earlier[i])
		}
		entry := eventlog.OfStart(f.Self(), isSameBoot, earlier)
		entry.Time = at
		f.Tasks.Send(ctx, func() {
			later := f.unwritten
			f.unwritten = nil
			f.add(entry)
			f.unwritten = append(f.unwritten, later...)
			f.isWriting = false
			f.write()
		})
	})
}

func (f *Feature) noteAction(_ levels.Instant, action machine.Action) {
	if entry, exists := eventlog.OfAction(f.Self(), action); exists {
		f.Journal.Note(entry)
	}
}

func (f *Feature) follow(now levels.Instant) {
	entries := f.Journal.Notes.Take()
	if status := f.Status(); status != nil && (status != f.seenStatus || now >= f.observer.Deadline()) {
		f.seenStatus = status
		entries = append(entries, f.observer.Step(eventlog.Observation{
			Now: f.Clock(), Calendar: time.Now(), Status: status, IsUnplanned: f.Role.Decision().Unplanned, Lease: f.Config().Mastership.Lease,
			Gossip: f.GossipStates(),
		})...)
	}
	for _, entry := range entries {
		if entry.Kind == levels.LogConfiguration && f.isAdopted(entry.Generation) {
			at := entry.Time
			entry = eventlog.OfAdoption(entry.Generation)
			entry.Time = at
		}
		f.add(entry)
	}
	if len(entries) > 0 {
		f.write()
	}
}

func (f *Feature) isAdopted(generation uint64) bool {
	agreed := &f.Register.Stored().Configuration

	return agreed.IsAdopted && agreed.Generation == generation
}

func (f *Feature) add(entry levels.LogEntry) {
	entry.Text = plaintext.Shorten(entry.Text, maxText, plaintext.Ellipsis)
	entry.SeenBy = []levels.NodeID{f.Self()}
	if !f.limiter.Admit(f.Clock(), &entry) {
		return
	}
	if document, err := json.Marshal(entry); err == nil {
		f.unwritten = append(f.unwritten[max(0, len(f.unwritten)+1-maxUnwritten):], string(document))
	}
}

// write passes the unwritten entries to a task. After a failure they wait for the next entry; the vote reports such a disk.
func (f *Feature) write() {
	if f.isWriting || len(f.unwritten) == 0 {
		return
	}
	documents := slices.Clone(f.unwritten)
	f.isWriting = true
	f.Tasks.Go(func(ctx context.Context) {
		err := f.store.AppendLog(documents)
		f.Tasks.Send(ctx, func() {
			f.isWriting = false
			if err == nil {
				f.unwritten = slices.DeleteFunc(f.unwritten, func(document string) bool { return slices.Contains(documents, document) })
				f.write()
			}
		})
	})
}

// NodeLog is agent.Agent.NodeLog.
func (f *Feature) NodeLog(ctx context.Context, node levels.NodeID, limit int) ([]string, error) {
	if _, err := f.IsLocal(node); err != nil {
		return nil, fmt.Errorf("log of a node: %w", err)
	}
	node = cmp.Or(node, f.Self())
	answer, err := f.method.Call(ctx, node, peer.ListRequest{Limit: limit})
	if err != nil {
		return nil, fmt.Errorf("log of %s: %w", node, err)
	}

	return peer.Documents(answer.Entries), nil
}

// handle returns the newest entries that fit into a response.
func (f *Feature) handle(ctx context.Context, _ levels.NodeID, request peer.ListRequest) (logResponse, error) {
	unwritten, err := tasks.Get(ctx, f.Tasks, func() []string {
		f.follow(f.Clock())

		return slices.Clone(f.unwritten)
	})
	if err != nil {
		return logResponse{}, err
	}
	written, err := f.store.LogDocuments()
	if err != nil {
		return logResponse{}, err
	}
	slices.Reverse(unwritten)
	written = slices.DeleteFunc(written, func(document string) bool { return slices.Contains(unwritten, document) })
	documents := slices.Concat(unwritten, written)
	if request.Limit > 0 {
		documents = lists.Head(documents, request.Limit)
	}

	return logResponse{peer.Fitting(documents, `{"entries":[]}`)}, nil
}
