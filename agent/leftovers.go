package agent

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/agent/clusterview"
	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/levels"
)

// leftoverAlarmDelay is how long units may take to stop after the end of a lost lease before all nodes report them.
const leftoverAlarmDelay = 2 * time.Second

// leftoverPart holds what may still run of a mastership that this node has given up. Until systemd has stopped it, the
// node counts as serving: it renews its lease, so that no other node starts. If the lease is lost, it keeps the record for the
// guard, objects to candidates, and is no candidate itself.
type leftoverPart struct {
	// unknown reports that this node was the master, and that no saved state says what runs. No role is taken before
	// systemd has said it.
	unknown bool
	// interrupted reports that the agent has restarted during a role change of the master, and has lost the results of earlier
	// stops.
	interrupted bool
	// firstStart reports that the node has no trace of a mastership. What runs was started without cssc, and is not killed.
	firstStart bool
	// units may still run, because a demote has not stopped them; running are those that systemd could not stop either.
	// Both are sorted.
	units, running []string
	// mounted reports that systemd unmounts something of the mastership only after the agent has stopped, in a shutdown.
	mounted bool
	// lostTerm is the newest mastership whose demote has outlasted its lease.
	lostTerm levels.Term
	// elsewhere names another live node and its leftovers, by gossip. This node is no candidate and hands over to no node meanwhile.
	elsewhere string
	// retryAt is the time of the next attempt to stop them.
	retryAt levels.Instant
	// isStopping reports that the result of an attempt is outstanding.
	isStopping bool
	// cancel ends the attempt in progress. It is nil if there is none, or if its result is outdated.
	cancel context.CancelFunc
	// release is the successor in a request for a release that waits for their end; nil if none waits.
	release *levels.NodeID
}

// remain reports whether something may still run.
func (p *leftoverPart) remain() bool { return p.unknown || len(p.units) > 0 }

// follow records the units that a demote of the master has not stopped. They stay on record until the node serves as master
// again, because a promote that fails early is undone only up to its level.
func (p *leftoverPart) follow(action levels.Action, role levels.Role) {
	switch action := action.(type) {
	case levels.ReportSequenceStarted:
		if role == levels.RoleMaster && action.Sequence != levels.Demote {
			p.running, p.release, p.firstStart = nil, nil, false
			p.interrupted, p.unknown = p.interrupted || p.unknown, false
			p.endAttempt()
		}
	case levels.ReportMasterReady:
		p.units, p.interrupted, p.mounted = nil, false, false
	case levels.ReportSequenceFinished:
		if action.Record.Sequence == levels.Demote && action.Record.From == levels.RoleMaster {
			p.add(action.Record.Unstopped())
			if p.interrupted && role != levels.RoleMaster {
				p.interrupted, p.unknown = false, true
			}
		}
	default:
	}
}

// add records more units. The next attempt covers all of them.
func (p *leftoverPart) add(units []string) {
	p.units, p.retryAt = sortedUnion(p.units, units), 0
	p.endAttempt()
}

func sortedUnion(a, b []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}

func (p *leftoverPart) endAttempt() {
	if p.cancel != nil {
		p.cancel()
		p.cancel = nil
	}
}

// leftoversDone is the result of one attempt to stop the leftovers.
type leftoversDone struct {
	// units need another attempt. running are those that are not known to have stopped.
	units, running []string
}

// leftoversAfter returns what a stop of the units has left.
func leftoversAfter(units []string, members []levels.Member, err error) leftoversDone {
	running := slices.Clone(units)
	for _, member := range members {
		running = slices.DeleteFunc(running, func(unit string) bool { return unit == member.Unit })
		if member.Outcome == levels.OutcomeFailed { // also what a member has started
			running = append(running, member.Unit)
		}
	}
	slices.Sort(running)
	if err == nil {
		return leftoversDone{units: running, running: running}
	}
	if len(running) == 0 { // a socket, for example, has stopped, and its service has not
		running = units
	}

	return leftoversDone{units: sortedUnion(units, running), running: running}
}

// endLeftovers stops the leftovers. It tries again until systemd reports that none of them runs.
func (l *loop) endLeftovers(now levels.Instant) {
	part := &l.leftovers
	isDemoting := l.isDemoteOverdue()
	if isDemoting && l.view.Run.Term != part.lostTerm && l.units.members != nil {
		part.lostTerm = l.view.Run.Term
		part.add(l.units.masterMembers())
	}
	if now < part.retryAt || !l.canEndLeftovers() {
		return
	}
	order, limit := levels.StopUnits{Units: part.units, Keep: l.units.targetsOf(l.view.Role), Kill: true}, resyncTimeout
	if l.view.Role != levels.RoleVice && l.machine.MayRunUnitsOf(levels.RoleVice) { // a switchover retains them
		order.Keep = append(order.Keep, l.units.targetsOf(levels.RoleVice)...)
	}
	if part.unknown {
		order.Units = sortedUnion(part.units, l.units.masterMembers())
	}
	if part.firstStart || l.units.leftToSystemd { // the time limits of systemd apply
		order.Kill, limit = false, l.units.taskTimeout()
	}
	if isDemoting { // they are being killed already, so the task only waits
		order.Keep, order.Kill, limit = nil, false, leftoverAlarmDelay
	}
	driver, log, unknown := l.ports.Units, l.journal, part.unknown
	attempt, cancel := context.WithTimeout(l.tasks.Context(), limit)
	part.isStopping, part.cancel = true, cancel
	l.tasks.Run(limit, func(ctx context.Context) tasks.Result {
		if len(order.Units) == 0 {
			return func() { l.handleLeftovers(leftoversDone{}) }
		}
		members, err := driver.Stop(attempt, order)
		if unknown {
			logFoundRunning(log, members, order.Kill)
		}

		return func() { l.handleLeftovers(leftoversAfter(order.Units, members, err)) }
	})
}

// logFoundRunning reports the master's units that a new agent has found running and has stopped.
func logFoundRunning(log journal.Writer, members []levels.Member, wereKilled bool) {
	var units []string
	for _, member := range members {
		if member.Outcome == levels.OutcomeDone {
			units = append(units, member.Unit)
		}
	}
	switch {
	case len(units) == 0:
	case wereKilled:
		log.Log(journal.MembersKilled, "reason", "they are left from a mastership before this start of the agent", "units", fmt.Sprint(units))
	default:
		log.Log(journal.StrayStopped, "reason", "they ran before the agent started; the master starts them again", "units", fmt.Sprint(units))
	}
}

// canEndLeftovers reports whether there are leftovers, and no attempt to stop them that has not ended. A master may still
// stop its units in order.
func (l *loop) canEndLeftovers() bool {
	return l.leftovers.remain() && !l.leftovers.isStopping && l.units.members != nil &&
		(l.view.Role != levels.RoleMaster || l.isDemoteOverdue())
}

// isDemoteOverdue reports whether the master still demotes after the end of its lease, so that another node may be master.
func (l *loop) isDemoteOverdue() bool {
	return l.view.Role == levels.RoleMaster && l.view.Run != nil && l.view.Run.Sequence == levels.Demote && l.role.decision.Lost &&
		l.election.machine.Lease().Term == 0 && !l.units.leftToSystemd
}

// handleLeftovers applies the result of an attempt, and answers a release that waits for it.
func (l *loop) handleLeftovers(result leftoversDone) {
	part := &l.leftovers
	part.isStopping = false
	if part.cancel == nil {
		return
	}
	part.endAttempt()
	part.retryAt = l.ports.Clock().Add(resyncBusy)
	part.unknown, part.units, part.running = false, result.units, result.running
	to := part.release
	if to == nil {
		return
	}
	l.sendRole() // a decision that has waited for the result precedes the response
	part.release = nil
	if !part.remain() {
		l.releaseRole(*to)

		return
	}
	isLastToLeave := l.config.Load().ClusterOfOne() && l.view.State == levels.StateShuttingDown
	isBlocked := l.election.machine.Lease().Term != 0 && !isLastToLeave
	if isBlocked {
		part.release = to
	}
	l.push(levels.RoleReleased{Err: strings.Join(part.running, ", ") + " still runs", Blocked: isBlocked})
}

// awaitSystemd keeps the mastership while systemd stops its units, in a shutdown that bypassed the agent. The sequences
// go on meanwhile, because systemd waits for them.
func (l *loop) awaitSystemd() {
	part, all := &l.leftovers, l.units.masterMembers()
	isMount := func(unit string) bool { return strings.HasSuffix(unit, ".mount") }
	part.add(all)
	part.unknown, part.mounted = false, slices.ContainsFunc(part.units, isMount)
	part.units = slices.DeleteFunc(part.units, isMount)
	l.push(levels.RoleReleased{Err: "systemd has not stopped its units yet"})
}

// waitsForSystemd reports whether the agent must not stop yet, because systemd still stops the units of its mastership.
func (l *loop) waitsForSystemd() bool {
	return (l.units.leftToSystemd || l.leave.isSystemEnding) && l.leftovers.remain()
}

// blocksSuccessor reports whether this node must stay in the election, because another node would start beside its leftovers.
func (l *loop) blocksSuccessor() bool {
	if !l.leftovers.remain() && !l.leftovers.mounted || l.config.Load().ClusterOfOne() {
		return false
	}
	master := levels.NodeID(l.election.machine.View().Master)

	return master == "" || master == l.view.Node
}

// reportLeftovers raises the alarm for what this node and others could not stop, on every node.
func (l *loop) reportLeftovers(view *levels.View, gossip []levels.GossipState) {
	running := map[levels.NodeID]string{}
	l.leftovers.elsewhere = ""
	for i := range gossip {
		if state := &gossip[i]; state.StillServing && state.Alive && state.Node != view.Node {
			running[state.Node] = state.Problem
			l.leftovers.elsewhere = string(state.Node) + " " + state.Problem
		}
	}
	if len(l.leftovers.running) > 0 {
		running[view.Node] = clusterview.DescribeLeftovers(l.leftovers.running).Text
	}
	for _, node := range l.config.Load().Nodes {
		topic, problem := "leftovers of "+string(node.Name), running[node.Name]
		if problem == "" {
			l.problems.Clear(topic)

			continue
		}
		if !l.problems.Has(topic) {
			l.journal.Log(journal.StillServing, "node", node.Name, "problem", problem)
		}
		effect := "its mastership has ended"
		if view.Master == node.Name || view.Master == "" && node.Name != view.Node {
			effect = "no other node takes over until that has stopped"
		}
		text := fmt.Sprintf("%[1]s %[2]s, which only a master may run, and %[3]s; "+
			"on %[1]s, end what keeps it from stopping, or reboot", node.Name, problem, effect)
		l.problems.Put(topic, levels.NewProblem(levels.ProblemLeftoverUnits, text).WithNode(node.Name))
	}
}
