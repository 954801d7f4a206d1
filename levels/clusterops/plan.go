package clusterops

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// Plan is a cluster-wide operation: its items, their order and their progress. The coordinator
// saves it before the first StartItem.
type Plan struct {
	ID     levels.OperationID   `json:"id"`
	Kind   levels.OperationKind `json:"kind"`
	Mode   levels.Mode          `json:"mode"`
	Force  bool                 `json:"force"`
	By     string               `json:"by"`
	Reason string               `json:"reason"`
	// Incarnation is the coordinator's boot in which the operation began, at Started.
	Incarnation string         `json:"incarnation"`
	Started     levels.Instant `json:"started"`
	// Items has the order of execution. The items of one group run in parallel.
	Items []PlanItem `json:"items"`
	// Absent are the nodes that were not alive at the start and are left out.
	Absent []levels.NodeID `json:"away"`
	// Unit is that of the request. FollowsCheck and Checks are those of the Survey.
	Unit         string                     `json:"unit,omitempty"`
	FollowsCheck bool                       `json:"follows_check,omitempty"`
	Checks       map[levels.NodeID][]string `json:"checks,omitempty"`
	// CanceledBy, unless empty, has asked a rolling reboot to end before its next node.
	CanceledBy string `json:"canceled_by,omitempty"`
}

// PlanItem is one action on one node.
type PlanItem struct {
	Node   levels.NodeID `json:"node"`
	Action ItemAction    `json:"do"`
	Group  int           `json:"group"`
	// Role is the role of the node when the plan was made.
	Role levels.Role `json:"role"`
	// KeepVoting keeps the stopped node a voter until the master has stopped.
	KeepVoting bool `json:"linger"`
	// DemoteOnly ends the item of the master when its services have stopped. The last item continues that shutdown.
	DemoteOnly bool `json:"demote_only,omitempty"`
	// ClientsOnly ends the item of a standby when its clients of the master have stopped. Its next item continues that shutdown.
	ClientsOnly bool      `json:"clients_only,omitempty"`
	State       ItemState `json:"state"`
	// Incarnation is the node's boot at the start of the item. OperationBefore is the boot that
	// gossip showed then, which may be the previous one.
	Incarnation     string `json:"incarnation"`
	OperationBefore string `json:"shown,omitempty"`
	// Ordered reports that a StartItem was sent, also before a restart of the agent.
	Ordered bool `json:"ordered"`
	// HasBegun reports that the node has accepted one.
	HasBegun bool   `json:"begun,omitempty"`
	Reason   string `json:"reason"`
	// Failures is levels.OperationView.Failures of the node's shutdown.
	Failures string `json:"failures,omitempty"`

	// The fields below are not saved. Since is the start of the current state, RetryAt the time of
	// the next StartItem. LostAt is the time since which the node is lost, LeftAt since which it is
	// down. Stopping reports that its shutdown was seen.
	Since, RetryAt, LostAt, LeftAt levels.Instant     `json:"-"`
	Stopping                       bool               `json:"-"`
	Attempts                       int                `json:"-"`
	RequestID                      ItemRequestID      `json:"-"`
	Number                         levels.OperationID `json:"-"`
	// EndError is the reported failure of the item's operation, EndedWell its reported success.
	EndError  string `json:"-"`
	EndedWell bool   `json:"-"`
	// FailingSince is the first failure of the node of an ItemAwait. ServesSince is the first of its good answers in a row, or 0.
	FailingSince, ServesSince levels.Instant `json:"-"`
}

// ItemAction is the action of an item. The zero value is ItemShutdown.
type ItemAction uint8

// Actions of an item.
const (
	ItemShutdown ItemAction = iota
	ItemReboot
	ItemSwitchover
	ItemLock
	ItemRun // Plan.Unit
	ItemUnlock
	ItemAwait // until the node serves
)

// ItemState is the progress of an item. The zero value is StateWaiting.
type ItemState uint8

// States of an item.
const (
	StateWaiting  ItemState = iota // for the previous group or a precondition
	StateOrdered                   // the StartItem was sent and has no reply yet
	StateAccepted                  // the operation is in progress on the node
	StateDone
	StateSkipped // the node had already left or was away
	StateFailed
)

func (p *Plan) clone() *Plan {
	if p == nil {
		return nil
	}
	copied := *p
	copied.Items = slices.Clone(p.Items)
	copied.Absent = slices.Clone(p.Absent)
	copied.Checks = maps.Clone(p.Checks)

	return &copied
}

// isFinal reports whether the item has ended.
func (p *PlanItem) isFinal() bool { return p.State >= StateDone }

// endsNode reports whether the node goes down in this item. Each node has one such item.
func (p *PlanItem) endsNode() bool {
	return (p.Action == ItemShutdown || p.Action == ItemReboot) && !p.DemoteOnly && !p.ClientsOnly
}

// demotion returns the item that stops the master's services, or a zero one.
func (p *Plan) demotion() PlanItem {
	item, _ := lists.Find(p.Items, func(i PlanItem) bool { return i.DemoteOnly })
	return item
}

// group returns the bounds of the first unfinished group. They are equal if all have finished.
func (p *Plan) group() (from, to int) {
	from = slices.IndexFunc(p.Items, func(i PlanItem) bool { return !i.isFinal() })
	if from < 0 {
		return 0, 0
	}
	number := p.Items[from].Group
	for from > 0 && p.Items[from-1].Group == number {
		from--
	}
	to = from
	for to < len(p.Items) && p.Items[to].Group == number {
		to++
	}

	return from, to
}

// isUrgent reports whether a request is a forced shutdown of all nodes. Nothing refuses that, because the power may be about to fail.
func isUrgent(r machine.OperationRequested) bool {
	return r.Force && r.Kind == levels.OperationClusterShutdown
}

// handleClusterRequest begins or rejects a cluster-wide operation.
func (m *Machine) handleClusterRequest(ev ClusterOperationRequested) {
	r := ev.Request
	if r.Cancels {
		m.cancelRolling(r)

		return
	}
	plan, err := m.newPlan(r, cmp.Or(ev.Survey, &Survey{}))
	switch {
	case err != nil:
		m.result.Err = fmt.Errorf("%v: %w", r.Kind, err)
	case r.DryRun:
		m.result.Plan = m.describePlan(plan)
	case m.plan != nil && m.continuesOnFailure() && m.plan.Mode == plan.Mode: // all nodes may ask at once
		m.result.Number = m.plan.ID
	default:
		plan.ID = ev.Number
		plan.Incarnation = m.incarnation
		plan.Started = m.now
		m.begin(plan)
	}
}

func (m *Machine) begin(plan *Plan) {
	if m.plan != nil {
		m.finish(levels.ResultCanceled, fmt.Sprintf("replaced by operation %d, %v by %s", plan.ID, plan.Kind, plan.By))
	}
	m.plan = plan
	m.planChecked = true
	m.dirty = true
	m.result.Number = plan.ID
	m.emit(ReportStarted{Operation: m.planView()})
}

// newPlan checks the preconditions of a cluster-wide operation and returns its plan.
func (m *Machine) newPlan(r machine.OperationRequested, survey *Survey) (*Plan, error) {
	switch {
	case !r.Kind.OfCluster():
		return nil, fmt.Errorf("%w: it is not a cluster-wide operation", levels.ErrInvalid)
	case r.Mode > levels.ModeSoftReboot,
		r.Mode != levels.ModeNone && r.Mode != levels.ModeSoftReboot && r.Kind == levels.OperationRollingReboot:
		return nil, fmt.Errorf("%w: mode %v", levels.ErrInvalid, r.Mode)
	case isUrgent(r):
	case m.plan != nil:
		return nil, m.busyError()
	case !m.cluster.IsMaster:
		return nil, fmt.Errorf("%w: only the master runs it; the master is %s", levels.ErrRefused, m.masterName())
	}
	plan := &Plan{Kind: r.Kind, Mode: r.Mode, Force: r.Force, By: r.By, Reason: r.Reason}
	if r.Kind == levels.OperationClusterShutdown {
		plan.Mode = cmp.Or(plan.Mode, levels.ModeReboot)
		if m.cluster.IsMaster {
			m.draftShutdown(plan)
		} else {
			m.draftWithoutMaster(plan)
		}

		return plan, nil
	}
	if why := append(m.rollingObstacles(r.Force, survey.FollowsCheck), survey.Obstacles...); len(why) > 0 {
		return nil, &levels.RefusalError{Reason: strings.Join(levels.ProblemTexts(why), "; "), Obstacles: why}
	}
	plan.Unit = r.Unit
	plan.Checks = survey.Checks
	plan.FollowsCheck = survey.FollowsCheck
	m.draftRolling(plan)

	return plan, nil
}

// draftWithoutMaster stops this node last, so that it can tell what has become of the others. They keep voting, because a group may still
// have a master.
func (m *Machine) draftWithoutMaster(plan *Plan) {
	others, vice := m.others(plan)
	if vice != nil {
		others = append(others, *vice)
	}
	for _, node := range others {
		plan.Items = append(plan.Items, PlanItem{Node: node.Node, Role: node.Role, KeepVoting: true})
	}
	plan.Items = append(plan.Items, PlanItem{Node: m.config.Self, Group: 1, Role: m.cluster.node(m.config.Self).Role})
}

// others returns the alive nodes except this one and the vice. It adds the others to plan.Absent.
func (m *Machine) others(plan *Plan) (others []Node, vice *Node) {
	for _, node := range m.cluster.Nodes {
		switch {
		case node.Node == m.config.Self, node.IsWitness:
		case !node.Alive:
			plan.Absent = append(plan.Absent, node.Node)
		case node.Role == levels.RoleVice:
			vice = &node
		default:
			others = append(others, node)
		}
	}

	return others, vice
}

// draftShutdown stops the master last, because the services of the other nodes may need it to stop. Replicas would then miss its last
// writes, so with them the standbys first stop only its clients, and the rest after its services.
// The master needs a majority until it has left, so enough voters keep voting. If the nodes reboot, all wait for the master, so that
// none returns early and gets a role. They also wait in a forced shutdown, because the node of a UPS cuts the power when it halts.
func (m *Machine) draftShutdown(plan *Plan) {
	others, vice := m.others(plan)
	returns := plan.Mode.Returns()
	var leaving []levels.NodeID
	add := func(node Node, group int) {
		keepVoting := returns || plan.Force
		if node.Vote && !keepVoting {
			keepVoting = m.cluster.quorumLossReason(m.config.Hold, append(leaving, node.Node)...) != ""
		}
		if !keepVoting {
			leaving = append(leaving, node.Node)
		}
		plan.Items = append(plan.Items, PlanItem{Node: node.Node, Group: group, Role: node.Role, KeepVoting: keepVoting})
	}
	own := m.cluster.node(m.config.Self).Role
	for _, node := range others {
		if !node.Eligible || !m.cluster.HasReplicas {
			add(node, 1)
		}
	}
	if m.cluster.HasReplicas {
		plan.Items = append(plan.Items, PlanItem{Node: m.config.Self, Group: 2, Role: own, DemoteOnly: true})
	}
	for _, node := range others {
		if node.Eligible && m.cluster.HasReplicas {
			add(node, 3)
		}
	}
	if vice != nil {
		add(*vice, 4)
	}
	clients := lists.FilterMap(plan.Items, func(i PlanItem) (PlanItem, bool) {
		// A node that knows of a forced shutdown completes it even if the master is lost before its turn.
		isTold := plan.Force && !i.DemoteOnly && (m.cluster.HasReplicas || i.Group > plan.Items[0].Group)

		return PlanItem{Node: i.Node, Role: i.Role, KeepVoting: i.KeepVoting, ClientsOnly: true}, i.Group > 2 && m.cluster.HasReplicas || isTold
	})
	plan.Items = append(append(clients, plan.Items...), PlanItem{Node: m.config.Self, Group: 5, Role: own})
}

// describePlan returns one line for each group of the plan.
func (m *Machine) describePlan(plan *Plan) []string {
	var lines []string
	for from := 0; from < len(plan.Items); {
		to := from
		for to < len(plan.Items) && plan.Items[to].Group == plan.Items[from].Group {
			to++
		}
		if plan.Items[from].Action != ItemAwait || plan.Unit != "" { // otherwise the line of the reboot covers it
			lines = append(lines, m.outlineGroup(plan, plan.Items[from:to]))
		}
		from = to
	}
	if len(plan.Absent) > 0 {
		lines = append(lines, "away, left out: "+join(plan.Absent))
	}

	return lines
}

func (m *Machine) outlineGroup(plan *Plan, items []PlanItem) string {
	names := lists.Map(items, func(i PlanItem) string { return fmt.Sprintf("%s (%v)", i.Node, i.Role) })
	staying := lists.FilterMap(items, func(i PlanItem) (levels.NodeID, bool) { return i.Node, i.KeepVoting })
	line := strings.Join(names, ", ")
	switch first := &items[0]; {
	case first.Action != ItemShutdown:
		return line + ": " + plan.outlineRolling(first)
	case first.DemoteOnly:
		return line + ": stop the services of the master, and keep the role"
	case first.ClientsOnly && !m.cluster.HasReplicas:
		return line + ": wait for its turn, or for the loss of the master"
	case first.ClientsOnly:
		return line + ": stop the clients of the master, and keep the replicas"
	}
	line += ": shutdown (" + plan.Mode.String() + ")"
	if len(items) > 1 {
		line += ", in parallel"
	}
	if len(staying) > 0 && m.cluster.IsMaster {
		line += fmt.Sprintf("; voting until %s has stopped: %s", m.config.Self, join(staying))
	}

	return line
}
