// Package history returns the finished runs of any node.
package history

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/internal/port"
	"github.com/cssc-ha/cssc/levels"
)

// Feature is safe for concurrent use.
type Feature struct {
	*host.Host

	store  port.Store
	method peer.Method[peer.ListRequest, historyResponse]
}

// New adds the feature.
func New(h *host.Host, saved port.Store) *Feature {
	f := &Feature{Host: h, store: saved}
	spec := peer.Spec{Name: "history", Access: peer.Members(), Timeout: peer.RequestTimeout, SkipsAbsent: true}
	f.method = peer.Register(h.Peers, spec, f.handleHistory)

	return f
}

type historyResponse struct {
	// Records are the newest runs that fit, newest first.
	Records []json.RawMessage `json:"records"`
}

// NodeHistory is agent.Agent.NodeHistory.
func (f *Feature) NodeHistory(ctx context.Context, node levels.NodeID, limit int) ([]string, error) {
	here, err := f.IsLocal(node)
	switch {
	case err != nil:
		return nil, fmt.Errorf("history of a node: %w", err)
	case here:
		return f.read(ctx, limit)
	}
	answer, err := f.method.Call(ctx, node, peer.ListRequest{Limit: limit})
	if err != nil {
		return nil, fmt.Errorf("history of %s: %w", node, err)
	}

	return peer.Documents(answer.Records), nil
}

// read first waits for the runs that have just ended, unless their disk hangs.
func (f *Feature) read(ctx context.Context, limit int) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	for {
		written, err := tasks.Get(ctx, f.Tasks, f.Disk.HistoryWritten)
		if err != nil || written == nil || ctx.Err() != nil {
			return f.store.HistoryDocuments(limit)
		}
		tasks.WaitFor(ctx, written)
	}
}

// handleHistory returns the newest runs that fit into a response.
func (f *Feature) handleHistory(ctx context.Context, _ levels.NodeID, request peer.ListRequest) (historyResponse, error) {
	records, err := f.read(ctx, max(0, request.Limit))
	if err != nil {
		return historyResponse{}, err
	}

	return historyResponse{peer.Fitting(records, `{"records":[]}`)}, nil
}
