package machine

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// obstacles returns Details, or else the texts without a kind.
func (c *TakeoverCandidate) obstacles() []levels.Problem {
	list := slices.Clone(c.Details)
	if len(list) == 0 {
		for _, text := range c.Obstacles {
			list = append(list, levels.NewProblem(levels.ProblemOther, text))
		}
	}
	for i := range list {
		list[i].Node = c.Node
	}

	return list
}

// ClusterSummary describes the cluster at the time of a request for an operation. The request
// carries it, so that the machine does not have to track all nodes.
type ClusterSummary struct {
	// Quorate means that a majority of the voters is alive. VotersHeard of the Voters are alive.
	Quorate             bool `json:"quorate"`
	Voters, VotersHeard int
	// Candidates are the other eligible nodes, in the order of the node table. The target of a
	// switchover is included even if it is not eligible.
	Candidates []TakeoverCandidate `json:"others"`
	// Replicas are the components that have an in-sync set, and the units of this node with callbacks in a named group.
	Replicas []string `json:"replicas,omitempty"`
}

// TakeoverCandidate is a node that might take over a role.
type TakeoverCandidate struct {
	Node levels.NodeID `json:"node"`
	// Obstacles say what keeps the node from taking over now, and what to do about it.
	Obstacles []string `json:"obstacles,omitempty"`
	// Details are the same obstacles with their kinds. They only describe a refusal, so a replay does not need them.
	Details []levels.Problem `json:"details,omitempty"`
}

// checkPreconditions returns an error that names every unmet precondition of the operation.
func (m *Machine) checkPreconditions(ev OperationRequested) error {
	if err := m.validateArguments(ev); err != nil {
		return err
	}
	if text := m.conflictingOperation(ev); text != "" {
		return fmt.Errorf("%w: %s", levels.ErrOperationInProgress, text) // other reasons may change with its end
	}
	obstacles := m.unmetPreconditions(ev)
	if len(obstacles) == 0 {
		return nil
	}
	reasons := levels.ProblemTexts(obstacles)
	for i := range obstacles {
		if node := obstacles[i].Node; node != "" {
			reasons[i] = fmt.Sprintf("%s cannot take over: %s", node, reasons[i])
		} else {
			obstacles[i].Node = m.state.Config.Node
		}
		if len(obstacles) > 1 {
			reasons[i] = fmt.Sprintf("(%d) %s", i+1, reasons[i])
		}
	}

	return &levels.RefusalError{Reason: strings.Join(reasons, "; "), Obstacles: obstacles}
}

func advise(format string, args ...any) levels.Problem {
	return advice.Problem(levels.NewProblem, format, args...)
}

// obstacle returns a list of one problem.
func obstacle(kind levels.ProblemKind, text string) []levels.Problem {
	return []levels.Problem{levels.NewProblem(kind, text)}
}

// conflictingOperation describes the operation in progress, or returns "" if the requested one may
// replace it.
func (m *Machine) conflictingOperation(ev OperationRequested) string {
	running := m.state.Operation
	if running == nil || m.changesLockBesideStart(ev) {
		return ""
	}
	if ev.Kind == levels.OperationShutdown && (running.Kind != levels.OperationShutdown || running.awaitsOthers() || ev.isForced()) {
		return ""
	}

	step, _ := m.currentStep(running)
	remedy := "wait until it ends"
	if run := m.state.Run; run != nil && run.OperationID == running.ID && run.Phase == levels.PhaseHeld {
		remedy = fmt.Sprintf(advice.OperationHeld, run.Reason)
	}

	return fmt.Sprintf("operation %d, %v by %s, for %v, current step: %s; %s",
		running.ID, running.Kind, running.By, m.now.Sub(running.Started), step, remedy)
}

// changesLockBesideStart reports whether the request unlocks a node whose start still waits, perhaps for the master that the lock
// prevents, or applies a lock that the node has missed. Such a request ends at once, and the start continues.
func (m *Machine) changesLockBesideStart(ev OperationRequested) bool {
	running := m.state.Operation
	changesLock := ev.Kind == levels.OperationQualify || ev.Kind == levels.OperationDisqualify && ev.By == levels.ByClusterState

	return changesLock && running != nil && running.Kind == levels.OperationStart && m.state.State == levels.StateJoining
}

// validateArguments checks the arguments, independent of the state.
func (m *Machine) validateArguments(ev OperationRequested) error {
	switch {
	case ev.Kind == levels.OperationUnknown || ev.Kind > levels.OperationStart:
		return fmt.Errorf("%w: unknown operation of a node, want one of %q", levels.ErrInvalid,
			levels.OperationNames()[1:levels.OperationStart+1])
	case ev.Mode > levels.ModeSoftReboot:
		return fmt.Errorf("%w: unknown mode, want one of %q", levels.ErrInvalid, levels.ModeNames()[1:])
	case ev.Mode != levels.ModeNone && ev.Kind != levels.OperationShutdown:
		return fmt.Errorf("%w: only a shutdown has a mode", levels.ErrInvalid)
	case ev.KeepVoting && ev.Kind != levels.OperationShutdown:
		return fmt.Errorf("%w: only a shutdown can keep voting", levels.ErrInvalid)
	case (ev.AwaitsStandbys || ev.AwaitsMaster) && ev.Kind != levels.OperationShutdown:
		return fmt.Errorf("%w: only a shutdown can wait for other nodes", levels.ErrInvalid)
	case ev.CallbacksOnly && ev.Kind != levels.OperationShutdown:
		return fmt.Errorf("%w: only a shutdown can leave the units to systemd", levels.ErrInvalid)
	case ev.To != "" && ev.Kind != levels.OperationSwitchover:
		return fmt.Errorf("%w: only a switchover has a target node", levels.ErrInvalid)
	}

	return nil
}

// unmetPreconditions lists what keeps the operation from starting, and what to do about it. Only the
// obstacles of a successor have a node.
func (m *Machine) unmetPreconditions(ev OperationRequested) []levels.Problem {
	switch state := m.state.State; {
	case len(m.pauseReasons(ev)) > 0:
		return m.pauseReasons(ev)
	case ev.Kind != levels.OperationShutdown && ev.Kind != levels.OperationStart:
		return m.unmetRolePreconditions(ev)
	case ev.Kind == levels.OperationStart && state != levels.StateDown:
		return obstacle(levels.ProblemWrongState, fmt.Sprintf("the node is %v; only a node that is down can be started", state))
	case ev.isUrgent() && ev.Mode != levels.ModeNoboot: // it ends the system even after the services have stopped
		return nil
	case ev.Kind == levels.OperationShutdown && state == levels.StateDown:
		return obstacle(levels.ProblemNoChange, "the node is already down")
	case ev.Kind == levels.OperationShutdown && state == levels.StateLeaving && !isCanceledShutdown(ev):
		return obstacle(levels.ProblemNoChange, "the node is already leaving")
	default:
		return nil
	}
}

// unmetRolePreconditions does the same for lock, unlock and switchover.
func (m *Machine) unmetRolePreconditions(ev OperationRequested) []levels.Problem {
	var reasons []levels.Problem
	early := ev.Kind == levels.OperationQualify && (m.state.State == levels.StateJoining || m.state.State == levels.StateInitializing) ||
		ev.Kind == levels.OperationDisqualify && ev.By == levels.ByClusterState && m.state.State == levels.StateJoining
	switch {
	case m.state.State == levels.StateDown:
		reasons = append(reasons, advise(advice.StartFirst))
	case m.state.State != levels.StateUp && !early:
		reasons = append(reasons, levels.NewProblem(levels.ProblemWrongState, fmt.Sprintf("the node is %v; wait until it is up", m.state.State)))
	}
	if !m.state.Config.Eligible {
		return append(reasons, levels.NewProblem(levels.ProblemNotEligible, "the node is not eligible by its configuration"))
	}
	reasons = append(reasons, m.heldReasons(ev.Kind)...)
	switch ev.Kind {
	case levels.OperationQualify:
		if backoff := m.memory.Backoff(m.node()); m.state.Qualified && (backoff == nil || !backoff.IsRecent) {
			reasons = append(reasons, levels.NewProblem(levels.ProblemNoChange, "the node is not locked"))
		}
	case levels.OperationDisqualify:
		reasons = append(reasons, m.lockReasons(ev)...)
	case levels.OperationSwitchover:
		reasons = slices.Concat(reasons, m.switchReasons(ev), m.recovery().obsoleteMoveReasons(ev))
	case levels.OperationUnknown, levels.OperationShutdown, levels.OperationStart, levels.OperationClusterShutdown,
		levels.OperationRollingReboot:
	}

	return reasons
}

// heldReasons names a held run that the operation would have to wait for.
func (m *Machine) heldReasons(kind levels.OperationKind) []levels.Problem {
	run := m.state.Run
	if run == nil || run.Phase != levels.PhaseHeld {
		return nil
	}
	first := levels.Qualify
	switch {
	case kind == levels.OperationSwitchover, kind == levels.OperationDisqualify && m.state.Role.Leads():
		first = levels.Demote
	case kind == levels.OperationDisqualify:
		first = levels.Disqualify
	}
	if kind != levels.OperationSwitchover && (first.Outranks(run.Sequence) || run.Sequence == levels.Init) {
		return nil // the operation cancels the run, or does not depend on it
	}

	return []levels.Problem{advise(advice.EndHoldFirst, run.Sequence, run.level(), run.Reason)}
}

func (m *Machine) lockReasons(ev OperationRequested) []levels.Problem {
	switch {
	case !m.state.Qualified:
		return obstacle(levels.ProblemNoChange, "the node is already locked")
	case !m.isMaster() || ev.Force:
		return nil
	}
	var reasons []levels.Problem
	if !m.hasTakeoverTarget(ev) {
		reasons = obstacle(levels.ProblemNoSuccessor, "this node is master, and no other node can take over"+
			m.noTakeoverReason(ev)+"; unlock or repair a node, or use --force and accept that there is no master")
		reasons[0].Forceable = true
	}

	return append(reasons, quorumReason(ev.ClusterSummary)...)
}

func (m *Machine) switchReasons(ev OperationRequested) []levels.Problem {
	switch {
	case !m.isMaster() && m.state.Master == "":
		return []levels.Problem{advise(advice.NoMasterToSwitch, m.state.Role)}
	case !m.isMaster() && m.state.Role == levels.RoleMaster:
		return obstacle(levels.ProblemNotMaster,
			fmt.Sprintf("this node is giving up the master role; run the command on the master %s", m.state.Master))
	case !m.isMaster():
		return obstacle(levels.ProblemNotMaster, fmt.Sprintf("this node is %v; run the command on the master %s", m.state.Role, m.state.Master))
	case ev.To == m.state.Config.Node:
		return obstacle(levels.ProblemNoChange, fmt.Sprintf("%s is already master", ev.To))
	}
	var reasons []levels.Problem
	to := cmp.Or(ev.To, m.takeoverTarget(ev))
	if summary := ev.ClusterSummary; to == "" && summary != nil && len(summary.Candidates) == 1 {
		to = summary.Candidates[0].Node // its obstacles come with the commands that help
	}
	switch candidate, known := ev.ClusterSummary.other(to); {
	case to == "", ev.ClusterSummary == nil && ev.To != "" && !m.hasOtherVice():
		reasons = obstacle(levels.ProblemNoSuccessor, "no other node can take over"+m.noTakeoverReason(ev)+"; unlock, repair or add a node")
	case ev.ClusterSummary == nil:
	case !known:
		reasons = []levels.Problem{advise(advice.UnknownNode, to)}
	default:
		reasons = candidate.obstacles()
	}

	return append(reasons, quorumReason(ev.ClusterSummary)...)
}

func quorumReason(summary *ClusterSummary) []levels.Problem {
	if summary == nil || summary.Quorate {
		return nil
	}

	return obstacle(levels.ProblemNoQuorum, fmt.Sprintf("only %d of %d voters are reachable, so no other node can be elected; "+
		"start the missing nodes or repair the network", summary.VotersHeard, summary.Voters))
}

func (c *ClusterSummary) other(node levels.NodeID) (TakeoverCandidate, bool) {
	if c == nil {
		return TakeoverCandidate{}, false
	}

	return lists.Find(c.Candidates, func(o TakeoverCandidate) bool { return o.Node == node })
}

// takeoverTarget returns the vice if it can take over, or else the first node that can.
func (m *Machine) takeoverTarget(ev OperationRequested) levels.NodeID {
	if m.state.IsPaused {
		return ""
	}
	if ev.ClusterSummary == nil {
		return m.state.Vice
	}
	if vice, found := ev.ClusterSummary.other(m.state.Vice); found && len(vice.Obstacles) == 0 {
		return m.state.Vice
	}
	first, _ := lists.Find(ev.ClusterSummary.Candidates, func(c TakeoverCandidate) bool { return len(c.Obstacles) == 0 })

	return first.Node
}

// hasTakeoverTarget reports whether another node can take over the role of this node.
func (m *Machine) hasTakeoverTarget(ev OperationRequested) bool {
	if m.state.IsPaused {
		return false
	}
	if ev.ClusterSummary == nil {
		return m.hasOtherVice() || m.state.Vice == m.state.Config.Node
	}

	return slices.ContainsFunc(ev.ClusterSummary.Candidates, func(o TakeoverCandidate) bool {
		return len(o.Obstacles) == 0 && (o.Node != m.state.Master || m.state.Vice != m.state.Config.Node)
	})
}

// noTakeoverReason returns the first obstacle of each node, for at most five nodes.
func (m *Machine) noTakeoverReason(ev OperationRequested) string {
	if m.state.IsPaused {
		return " (the cluster is paused)"
	}
	if ev.ClusterSummary == nil || len(ev.ClusterSummary.Candidates) == 0 {
		return ""
	}
	var list []string
	for _, candidate := range ev.ClusterSummary.Candidates {
		if len(candidate.Obstacles) > 0 && len(list) < 5 {
			list = append(list, fmt.Sprintf("%s: %s", candidate.Node, advice.Fact(candidate.Obstacles[0]))) // the caller gives its own advice
		}
	}

	return " (" + strings.Join(list, "; ") + ")"
}

// isMaster reports whether this node is master and no other node has replaced it.
func (m *Machine) isMaster() bool {
	return m.state.Role == levels.RoleMaster && (!m.state.MasterKnown || m.state.Master == m.state.Config.Node)
}

// hasOtherVice reports whether another node is vice.
func (m *Machine) hasOtherVice() bool {
	return m.state.Vice != "" && m.state.Vice != m.state.Config.Node
}

// IsPaused reports the last PauseObserved.
func (m *Machine) IsPaused() bool { return m.state.IsPaused }

// pauseReasons returns the obstacle of a pause. A lock that the cluster has recorded was decided before it.
func (m *Machine) pauseReasons(ev OperationRequested) []levels.Problem {
	if !m.state.IsPaused || !ev.Kind.MovesRoles() || ev.By == levels.ByClusterState {
		return nil
	}

	return []levels.Problem{advise(advice.ResumeFirst)}
}
