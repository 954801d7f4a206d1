package levels

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
)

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
	Node NodeID `json:"node"`
	// Obstacles say what keeps the node from taking over now, and what to do about it.
	Obstacles []string `json:"obstacles,omitempty"`
	// Details are the same obstacles with their kinds. They only describe a refusal, so a replay does not need them.
	Details []Problem `json:"details,omitempty"`
}

// checkPreconditions returns an error that names every unmet precondition of the operation.
func (m *Machine) checkPreconditions(ev OperationRequested) error {
	if err := m.validateArguments(ev); err != nil {
		return err
	}
	if text := m.conflictingOperation(ev); text != "" {
		return fmt.Errorf("%w: %s", ErrOperationInProgress, text) // other reasons may change with its end
	}
	obstacles := m.unmetPreconditions(ev)
	if len(obstacles) == 0 {
		return nil
	}
	reasons := ProblemTexts(obstacles)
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

	return &RefusalError{Reason: strings.Join(reasons, "; "), Obstacles: obstacles}
}

// obstacle returns a list of one problem.
func obstacle(kind ProblemKind, text string) []Problem { return []Problem{NewProblem(kind, text)} }

// conflictingOperation describes the operation in progress, or returns "" if the requested one may
// replace it.
func (m *Machine) conflictingOperation(ev OperationRequested) string {
	running := m.state.Operation
	if running == nil || m.changesLockBesideStart(ev) {
		return ""
	}
	if ev.Kind == OperationShutdown && (running.Kind != OperationShutdown || running.awaitsOthers() || ev.isForced()) {
		return ""
	}

	step, _ := m.currentStep(running)
	remedy := "wait until it ends"
	if run := m.state.Run; run != nil && run.OperationID == running.ID && run.Phase == PhaseHeld {
		remedy = fmt.Sprintf(advice.OperationHeld, run.Reason)
	}

	return fmt.Sprintf("operation %d, %v by %s, for %v, current step: %s; %s",
		running.ID, running.Kind, running.By, m.now.Sub(running.Started), step, remedy)
}

// changesLockBesideStart reports whether the request unlocks a node whose start still waits, perhaps for the master that the lock
// prevents, or applies a lock that the node has missed. Such a request ends at once, and the start continues.
func (m *Machine) changesLockBesideStart(ev OperationRequested) bool {
	running := m.state.Operation
	changesLock := ev.Kind == OperationQualify || ev.Kind == OperationDisqualify && ev.By == ByClusterState

	return changesLock && running != nil && running.Kind == OperationStart && m.state.State == StateJoining
}

// validateArguments checks the arguments, independent of the state.
func (m *Machine) validateArguments(ev OperationRequested) error {
	switch {
	case ev.Kind == OperationUnknown || ev.Kind > OperationStart:
		return fmt.Errorf("%w: unknown operation of a node, want one of %q", ErrInvalid, operationNames()[1:OperationStart+1])
	case ev.Mode > ModeSoftReboot:
		return fmt.Errorf("%w: unknown mode, want one of %q", ErrInvalid, modeNames()[1:])
	case ev.Mode != ModeNone && ev.Kind != OperationShutdown:
		return fmt.Errorf("%w: only a shutdown has a mode", ErrInvalid)
	case ev.KeepVoting && ev.Kind != OperationShutdown:
		return fmt.Errorf("%w: only a shutdown can keep voting", ErrInvalid)
	case (ev.AwaitsStandbys || ev.AwaitsMaster) && ev.Kind != OperationShutdown:
		return fmt.Errorf("%w: only a shutdown can wait for other nodes", ErrInvalid)
	case ev.CallbacksOnly && ev.Kind != OperationShutdown:
		return fmt.Errorf("%w: only a shutdown can leave the units to systemd", ErrInvalid)
	case ev.To != "" && ev.Kind != OperationSwitchover:
		return fmt.Errorf("%w: only a switchover has a target node", ErrInvalid)
	}

	return nil
}

// unmetPreconditions lists what keeps the operation from starting, and what to do about it. Only the
// obstacles of a successor have a node.
func (m *Machine) unmetPreconditions(ev OperationRequested) []Problem {
	switch state := m.state.State; {
	case len(m.pauseReasons(ev)) > 0:
		return m.pauseReasons(ev)
	case ev.Kind != OperationShutdown && ev.Kind != OperationStart:
		return m.unmetRolePreconditions(ev)
	case ev.Kind == OperationStart && state != StateDown:
		return obstacle(ProblemWrongState, fmt.Sprintf("the node is %v; only a node that is down can be started", state))
	case ev.isUrgent() && ev.Mode != ModeNoboot: // it ends the system even after the services have stopped
		return nil
	case ev.Kind == OperationShutdown && state == StateDown:
		return obstacle(ProblemNoChange, "the node is already down")
	case ev.Kind == OperationShutdown && state == StateLeaving && !isCanceledShutdown(ev):
		return obstacle(ProblemNoChange, "the node is already leaving")
	default:
		return nil
	}
}

// ByClusterState is the requester of a lock or an unlock that the cluster has recorded and this node has missed. Such a lock may come
// before init, and then runs no sequence.
const ByClusterState = "cluster state"

// unmetRolePreconditions does the same for lock, unlock and switchover.
func (m *Machine) unmetRolePreconditions(ev OperationRequested) []Problem {
	var reasons []Problem
	early := ev.Kind == OperationQualify && (m.state.State == StateJoining || m.state.State == StateInitializing) ||
		ev.Kind == OperationDisqualify && ev.By == ByClusterState && m.state.State == StateJoining
	switch {
	case m.state.State == StateDown:
		reasons = append(reasons, advise(advice.StartFirst))
	case m.state.State != StateUp && !early:
		reasons = append(reasons, NewProblem(ProblemWrongState, fmt.Sprintf("the node is %v; wait until it is up", m.state.State)))
	}
	if !m.state.Config.Eligible {
		return append(reasons, NewProblem(ProblemNotEligible, "the node is not eligible by its configuration"))
	}
	reasons = append(reasons, m.heldReasons(ev.Kind)...)
	switch ev.Kind {
	case OperationQualify:
		if backoff := m.recovery().backoff(); m.state.Qualified && (backoff == nil || !backoff.IsRecent) {
			reasons = append(reasons, NewProblem(ProblemNoChange, "the node is not locked"))
		}
	case OperationDisqualify:
		reasons = append(reasons, m.lockReasons(ev)...)
	case OperationSwitchover:
		reasons = slices.Concat(reasons, m.switchReasons(ev), m.recovery().obsoleteMoveReasons(ev))
	case OperationUnknown, OperationShutdown, OperationStart, OperationClusterShutdown, OperationRollingReboot:
	}

	return reasons
}

// heldReasons names a held run that the operation would have to wait for.
func (m *Machine) heldReasons(kind OperationKind) []Problem {
	run := m.state.Run
	if run == nil || run.Phase != PhaseHeld {
		return nil
	}
	first := Qualify
	switch {
	case kind == OperationSwitchover, kind == OperationDisqualify && m.state.Role.Leads():
		first = Demote
	case kind == OperationDisqualify:
		first = Disqualify
	}
	if kind != OperationSwitchover && (first.Outranks(run.Sequence) || run.Sequence == Init) {
		return nil // the operation cancels the run, or does not depend on it
	}

	return []Problem{advise(advice.EndHoldFirst, run.Sequence, run.level(), run.Reason)}
}

func (m *Machine) lockReasons(ev OperationRequested) []Problem {
	switch {
	case !m.state.Qualified:
		return obstacle(ProblemNoChange, "the node is already locked")
	case !m.isMaster() || ev.Force:
		return nil
	}
	var reasons []Problem
	if !m.hasTakeoverTarget(ev) {
		reasons = obstacle(ProblemNoSuccessor, "this node is master, and no other node can take over"+
			m.noTakeoverReason(ev)+"; unlock or repair a node, or use --force and accept that there is no master")
		reasons[0].Forceable = true
	}

	return append(reasons, quorumReason(ev.ClusterSummary)...)
}

func (m *Machine) switchReasons(ev OperationRequested) []Problem {
	switch {
	case !m.isMaster() && m.state.Master == "":
		return []Problem{advise(advice.NoMasterToSwitch, m.state.Role)}
	case !m.isMaster() && m.state.Role == RoleMaster:
		return obstacle(ProblemNotMaster, fmt.Sprintf("this node is giving up the master role; run the command on the master %s", m.state.Master))
	case !m.isMaster():
		return obstacle(ProblemNotMaster, fmt.Sprintf("this node is %v; run the command on the master %s", m.state.Role, m.state.Master))
	case ev.To == m.state.Config.Node:
		return obstacle(ProblemNoChange, fmt.Sprintf("%s is already master", ev.To))
	}
	var reasons []Problem
	to := cmp.Or(ev.To, m.takeoverTarget(ev))
	if summary := ev.ClusterSummary; to == "" && summary != nil && len(summary.Candidates) == 1 {
		to = summary.Candidates[0].Node // its obstacles come with the commands that help
	}
	switch candidate, known := ev.ClusterSummary.other(to); {
	case to == "", ev.ClusterSummary == nil && ev.To != "" && !m.hasOtherVice():
		reasons = obstacle(ProblemNoSuccessor, "no other node can take over"+m.noTakeoverReason(ev)+"; unlock, repair or add a node")
	case ev.ClusterSummary == nil:
	case !known:
		reasons = []Problem{advise(advice.UnknownNode, to)}
	default:
		reasons = candidate.obstacles()
	}

	return append(reasons, quorumReason(ev.ClusterSummary)...)
}

func quorumReason(summary *ClusterSummary) []Problem {
	if summary == nil || summary.Quorate {
		return nil
	}

	return obstacle(ProblemNoQuorum, fmt.Sprintf("only %d of %d voters are reachable, so no other node can be elected; "+
		"start the missing nodes or repair the network", summary.VotersHeard, summary.Voters))
}

func (c *ClusterSummary) other(node NodeID) (TakeoverCandidate, bool) {
	if c == nil {
		return TakeoverCandidate{}, false
	}

	return lists.Find(c.Candidates, func(o TakeoverCandidate) bool { return o.Node == node })
}

// takeoverTarget returns the vice if it can take over, or else the first node that can.
func (m *Machine) takeoverTarget(ev OperationRequested) NodeID {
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
	return m.state.Role == RoleMaster && (!m.state.MasterKnown || m.state.Master == m.state.Config.Node)
}

// hasOtherVice reports whether another node is vice.
func (m *Machine) hasOtherVice() bool {
	return m.state.Vice != "" && m.state.Vice != m.state.Config.Node
}

// IsPaused reports the last PauseObserved.
func (m *Machine) IsPaused() bool { return m.state.IsPaused }

// pauseReasons returns the obstacle of a pause. A lock that the cluster has recorded was decided before it.
func (m *Machine) pauseReasons(ev OperationRequested) []Problem {
	if !m.state.IsPaused || !ev.Kind.MovesRoles() || ev.By == ByClusterState {
		return nil
	}

	return []Problem{advise(advice.ResumeFirst)}
}
