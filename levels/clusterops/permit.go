package clusterops

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// handleOperationRequest begins an operation that needs no permit, and requests a permit for every
// other one.
func (m *Machine) handleOperationRequest(ev OperationRequested) {
	r := ev.Request
	exemption := permitExemption(r)
	switch {
	case exemption != "":
		if others := m.inProgressText(); others != "" {
			exemption += "; in progress: " + others
		}
		m.emit(BeginOperation{RequestID: ev.RequestID, Why: exemption})
	case r.Kind == levels.OperationStart, r.By == levels.ByClusterState:
		m.emit(BeginOperation{RequestID: ev.RequestID})
	case r.By == levels.ByFailedMember && m.isRolling(): // clients cannot wait for its end, and the change of master ends it
		m.emit(BeginOperation{RequestID: ev.RequestID})
	case ev.Coordinator != "" && ev.Coordinator != m.config.Self && ev.Coordinator != m.cluster.Master && m.cluster.Master != "":
		// An agent that has just restarted knows no master yet. It obeys, because the coordinator checks its own lease.
		m.reject(ev.RequestID, fmt.Errorf("%v: %w: %s is not the master, which is %s; only the master may coordinate it",
			r.Kind, levels.ErrRefused, ev.Coordinator, m.masterName()))
	case ev.Coordinator != "" && (ev.Coordinator != m.config.Self || m.cluster.IsMaster):
		m.emit(BeginOperation{RequestID: ev.RequestID})
	case ev.Coordinator == "" && m.plan != nil:
		m.reject(ev.RequestID, fmt.Errorf("%v: %w", r.Kind, m.busyError()))
	default:
		m.emit(AcquirePermit{RequestID: ev.RequestID, Request: r})
	}
}

// busyError refuses a request while this node coordinates a plan. A rolling reboot may be waiting for what that request would bring.
func (m *Machine) busyError() error {
	remedy := "wait until it ends"
	if m.plan.Kind == levels.OperationRollingReboot {
		remedy += "; " + advice.GiveUpRolling
	}

	return fmt.Errorf("%w: %s; %s", levels.ErrOperationInProgress, m.planText(), remedy)
}

func (m *Machine) isRolling() bool {
	return m.plan != nil && m.plan.Kind == levels.OperationRollingReboot ||
		slices.ContainsFunc(m.cluster.Nodes, func(n Node) bool { return n.Alive && n.Operation == levels.OperationRollingReboot })
}

// permitExemption explains why an operation needs no permit. It is empty if it needs one.
func permitExemption(r machine.OperationRequested) string {
	switch {
	case r.Kind != levels.OperationShutdown:
		return ""
	case r.CallbacksOnly:
		return "systemd is already stopping all units"
	case r.By == "logind" || r.By == "signal":
		return "requested by " + r.By + ", which does not wait"
	case r.Force:
		return "the shutdown is forced"
	default:
		return ""
	}
}

// inProgressText describes the cluster-wide operation, or else one that gossip shows of another node. It is empty if there is none.
func (m *Machine) inProgressText() string {
	if m.plan != nil {
		return m.planText()
	}
	for i := range m.cluster.Nodes {
		node := &m.cluster.Nodes[i]
		if node.Node == m.config.Self || !node.isCurrent() || node.Operation == levels.OperationUnknown {
			continue
		}
		text := fmt.Sprintf("%v of %s, for %v", node.Operation, node.Node, m.now.Sub(m.observed[node.Node].since).Round(time.Second))
		if node.Step != "" {
			text += ", at " + node.Step
		}

		return text
	}

	return ""
}

// masterName returns the master for a message.
func (m *Machine) masterName() levels.NodeID { return cmp.Or(m.cluster.Master, "unknown") }

func (m *Machine) reject(id RequestID, err error) { m.emit(RejectOperation{RequestID: id, Err: err}) }

// MayBeginWithoutPermit reports whether an operation begins although no permit can be had. A shutdown may be needed to repair the
// cluster, an unlock to get a master.
func MayBeginWithoutPermit(kind levels.OperationKind) bool {
	return kind == levels.OperationShutdown || kind == levels.OperationClusterShutdown || kind == levels.OperationQualify
}
