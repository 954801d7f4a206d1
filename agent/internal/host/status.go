package host

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

type statusResponse struct {
	// Status is the document of GetStatus.
	Status json.RawMessage `json:"status"`
}

// ServeStatus lets the nodes read each other's status.
func (h *Host) ServeStatus() {
	spec := peer.Spec{Name: "status", Access: peer.Members(), Timeout: peer.RequestTimeout, SkipsAbsent: true}
	h.status = peer.Register(h.Peers, spec, h.handleStatus)
}

// NodeStatus returns the document of GetStatus of a node. An empty name means this node. It is for tasks.
func (h *Host) NodeStatus(ctx context.Context, node levels.NodeID) (string, error) {
	here, err := h.IsLocal(node)
	switch {
	case err != nil:
		return "", fmt.Errorf("status of a node: %w", err)
	case here:
		document, err := h.statusDocument(ctx)

		return string(document), err
	}
	answer, err := h.status.Call(ctx, node, struct{}{})
	if err != nil {
		return "", fmt.Errorf("status of %s: %w", node, err)
	}

	return strings.ToValidUTF8(string(answer.Status), "?"), nil // D-Bus accepts only valid UTF-8
}

// handleStatus returns the status. If it is too long, the problems of other nodes are left out. If that is not enough, the
// longest lists are replaced by a problem.
func (h *Host) handleStatus(ctx context.Context, _ levels.NodeID, _ struct{}) (statusResponse, error) {
	document, err := h.statusDocument(ctx)
	if err != nil || len(document) <= peer.ResponseLimit {
		return statusResponse{Status: document}, err
	}
	short := h.withClocks(h.Status())
	keepLocalProblems(short)
	document, err = json.Marshal(short.Document())
	leaveOut := func(what string) {
		notice := problems.Of(advice.StatusShortened, what)
		short.Problems = append(slices.Clone(short.Problems), notice.Text)
		short.Diagnosis = append(short.Diagnosis, notice.WithNode(short.Node))
		document, err = json.Marshal(short.Document())
	}
	if len(document) > peer.ResponseLimit {
		short.Registrations = nil
		short.Members = nil
		short.Pending = nil
		short.Services = nil
		leaveOut("registrations, members and invocations")
	}
	if len(document) > peer.ResponseLimit {
		short.Nodes = slices.DeleteFunc(short.Nodes, func(n levels.NodeView) bool { return !n.Self && !n.Vote && !n.Role.Leads() })
		short.Replication = nil
		short.SetAside = nil
		leaveOut("replicas and nodes without a vote")
	}

	return statusResponse{Status: document}, err
}

// keepLocalProblems removes from a copy of the status the problems that grow with the number of nodes. Their texts stay in Why.
func keepLocalProblems(status *levels.Status) {
	status.Diagnosis = diagnose.Local(status)
	status.Nodes = slices.Clone(status.Nodes)
	for i := range status.Nodes {
		if !status.Nodes[i].Self {
			status.Nodes[i].Problem = levels.Problem{}
		}
	}
}

// statusDocument returns the document of GetStatus with the clocks and addresses of this node.
func (h *Host) statusDocument(ctx context.Context) ([]byte, error) {
	h.WaitPublished(ctx)
	status := h.Status()
	if status == nil {
		return nil, core.ErrJustStarted
	}
	status = h.withClocks(status)
	if h.OwnAddresses != nil {
		status.OwnAddresses = h.OwnAddresses()
	}

	return json.Marshal(status.Document())
}

func (h *Host) withClocks(status *levels.Status) *levels.Status {
	timed := *status
	timed.Clock = &levels.ClockView{CalendarUSec: time.Now().UnixMicro(), Lease: int64(h.LeaseClock())}
	timed.Clock.Boot = h.Clock()

	return &timed
}
