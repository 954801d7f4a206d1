package fencing

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/agent/clusterview"
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/decide/holder"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

const (
	topicHolder = "holder"
	// maxDescribedWaits limits the nodes that a problem describes. Its command names all.
	maxDescribedWaits = 3
)

// isHeldTooLong reports whether this node is elected, and has waited for longer than a handover takes.
func (p *holderPart) isHeldTooLong() bool {
	return p.isOverdue && !p.situation.IsServing && !p.plan.MayStart
}

// report raises the problem of this node.
func (p *holderPart) report(found *problems.Registry) {
	s := &p.situation
	switch {
	case s.Self.Term != 0 && p.isConfigured() && p.oldNodes() != nil:
		found.Set(topicHolder, levels.ProblemHolderUnrecorded,
			"require_stopped is not in effect, so the next master would not wait: upgrade and start "+problems.Names(p.oldNodes()))
	case p.isOverdue && len(p.plan.Waits) > 0:
		found.Put(topicHolder, p.waitProblem())
	case p.isOverdue && s.IsRequired:
		effect := "require_stopped is not in effect yet"
		if p.isHeldTooLong() {
			effect = fmt.Sprintf("%s is elected, and starts nothing", s.Self.Node)
		}
		found.Advise(topicHolder, advice.HolderUnrecorded, effect, p.unrecordedReason())
	}
}

func (p *holderPart) unrecordedReason() string {
	switch {
	case p.plan.Next != p.situation.Stored && !p.plan.MustWrite:
		return "the guard has not armed the watchdog"
	case p.obstacle != nil && !errors.Is(p.obstacle, election.ErrPending):
		return "it cannot be recorded as the last active node: " + p.obstacle.Error()
	default:
		return "a majority of the voters has not saved that this node runs the master's services"
	}
}

// waitProblem says for which nodes this master waits, what will end that, and what an operator can do.
func (p *holderPart) waitProblem() levels.Problem {
	waits := p.plan.Waits
	text := fmt.Sprintf("%s is elected, and starts nothing until the master's services have stopped on %s (require_stopped)",
		p.situation.Self.Node, problems.Names(waitNodes(waits)))
	facts := lists.Map(lists.Head(waits, maxDescribedWaits), p.describeWait)
	text += ": " + strings.Join(facts, "; ")
	silent := p.silentWaits(waits)
	if len(silent) == 0 {
		return levels.NewProblem(levels.ProblemAwaitsStop, text)
	}
	condition, command := p.statement(silent)

	return problems.Of(advice.AwaitsStop, text, condition, command)
}

func (p *holderPart) describeWait(wait holder.Wait) string {
	text := string(wait.Node)
	switch {
	case wait.IsReplaced:
		text += fmt.Sprintf(" was replaced or reinstalled since it served in term %d", wait.Term)
	case wait.StillRuns && p.isAlive(wait):
		text += advice.MayStillRun
	case p.isAlive(wait):
		text += " is running, but has not answered yet"
	case !p.Lists(levels.NodeID(wait.Node)):
		text += " is no longer in the configuration, so it cannot answer"
	default:
		text += " does not answer"
	}
	if !wait.HasEntry() {
		text += ", and no record shows whether it was master"
	}
	switch {
	case wait.IsReplaced || !p.fence.hasDevice(levels.NodeID(wait.Node)) || p.Election.Machine.IsPaused():
	case !wait.HasEntry() && p.isAlive(wait):
	case p.attempts.lastErr != nil:
		text += ", and its power-off has failed and is repeated (" + peer.Clean(p.attempts.lastErr.Error()) + ")"
	default:
		text += ", and it is being powered off"
	}
	if wait.Watchdog > 0 {
		text += fmt.Sprintf(", and the wait for its watchdog takes %v", wait.Watchdog.Round(time.Second))
	}

	return text
}

// silentWaits returns the waits that an operator's statement can end.
func (p *holderPart) silentWaits(waits []holder.Wait) []holder.Wait {
	return lists.Without(waits, p.isAlive)
}

// isAlive reports whether the machine for which this master waits is known to have power.
func (p *holderPart) isAlive(wait holder.Wait) bool {
	return !wait.IsReplaced && p.Roster.IsHeard(levels.NodeID(wait.Node)) || p.isRelayed(wait)
}

// statement returns the command that ends the waits, and its condition. In a pause without a quorum it must name every silent node.
func (p *holderPart) statement(silent []holder.Wait) (condition, command string) {
	if e := p.Election.Machine; e.IsPaused() && !e.IsAnswered() {
		for _, node := range e.SilentNodes() {
			if !slices.Contains(waitNodes(silent), levels.NodeID(node)) {
				silent = append(silent, holder.Wait{Node: node})
			}
		}
	}

	return offCondition(silent), confirmOffCommand(silent)
}

func offCondition(silent []holder.Wait) string {
	switch {
	case len(silent) > 1:
		return "only if " + problems.Names(waitNodes(silent)) + " are off"
	case silent[0].IsReplaced:
		return "only if " + fmt.Sprintf(advice.WasReplaced, silent[0].Node)
	default:
		return "only if " + string(silent[0].Node) + " is off"
	}
}

// peerProblem is the wait as the other nodes show it beside this one. It is zero if there is none.
func (p *holderPart) peerProblem() levels.Problem {
	switch {
	case !p.isHeldTooLong():
		return levels.Problem{}
	case len(p.plan.Waits) == 0:
		return levels.NewProblem(levels.ProblemAwaitsStop, "waits until it is recorded as the last active node")
	default:
		return clusterview.DescribeWaitForStop(problems.Names(waitNodes(p.plan.Waits)))
	}
}

func (p *holderPart) describe(report *host.Report) {
	p.report(report.Found)
	p.complete(report.Status)
	if !p.isHeldTooLong() {
		return
	}
	text := string(report.Node) + " " + p.peerProblem().Text
	report.Wait = levels.Outage{Kind: levels.OutageFailure, Node: report.Node, Text: text, IsWait: true}
	report.WaitElsewhere = report.Wait
	if silent := p.silentWaits(p.plan.Waits); len(silent) > 0 { // this node has the command in its problem
		condition, command := p.statement(silent)
		report.WaitElsewhere.Text += "; " + condition + ": " + command
	}
}

// complete adds the holder to a status. A node that waits shows itself as the master, as the other nodes do.
func (p *holderPart) complete(status *levels.Status) {
	entry := p.Register.Stored().Holder
	if !p.isInUse() || entry.Node == "" && !p.isCertain() && p.situation.Self.Term == 0 { // the master may know better than a standby
		return
	}
	status.Holder = &levels.HolderView{
		Node: levels.NodeID(entry.Node), Term: levels.Term(entry.Term), HasFenceDevice: p.fence.hasDevice(levels.NodeID(entry.Node)),
		WatchdogWait: uint64(holder.WatchdogWait(entry.Watchdog, p.Config().Mastership.ClockErrorPermille).Microseconds()),
		WaitsFor:     waitNodes(p.plan.Waits),
	}
	if decision := p.Role.Decision(); p.isHeldTooLong() && decision.Role == levels.RoleMaster {
		status.Master = decision.Master
		status.Vice = decision.Vice
		status.Term = decision.Term
		status.MasterReady = false
		status.Headless = false
	}
}
