package agent

import (
	"context"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/agent/lease"
	"github.com/cssc-ha/cssc/internal/agreed"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

const (
	callSuccessor = "successor"
	// successorInterval is the least time between the starts of two writes of the successor.
	successorInterval = 250 * time.Millisecond
)

// successorPart performs what the election decides for the takeover of two voters: it writes the successor into the cluster state, and
// runs the power-off.
type successorPart struct {
	*common
	election *electionPart
	fence    *fencePart

	// attempt is the power-off that cancel ends.
	attempt election.Attempt
	cancel  func()
	// poweredOnIn is the last term in which this node has switched the former master on.
	poweredOnIn election.Term
	// isDeviceFailing is that of the last FenceDevicesChecked.
	isDeviceFailing bool
	writeAt         levels.Instant
}

func (p *successorPart) deadline() levels.Instant {
	_, isDue := p.election.machine.SuccessorChange()

	return timers.If(isDue && !p.tasks.IsRunning(callSuccessor), p.writeAt)
}

func (p *successorPart) follow(now levels.Instant) {
	p.reportDevices()
	p.followAttempt()
	p.powerOn()
	if now >= p.deadline() {
		p.write(now)
	}
}

// followAttempt starts and cancels power-offs.
func (p *successorPart) followAttempt() {
	next := p.election.machine.Attempt()
	if next == p.attempt {
		return
	}
	if p.attempt.ID != 0 {
		p.cancel()
	}
	if p.attempt = next; next.ID != 0 {
		p.cancel = p.fence.powerOff(levels.NodeID(next.Node), "the master is silent", func(err error) {
			_ = p.election.step(election.AttemptEnded{Attempt: next, IsConfirmed: err == nil})
		})
	}
}

// powerOn starts the former master after the takeover. It cannot be elected without this node, and has no right to fence it.
func (p *successorPart) powerOn() {
	node, term := p.election.machine.PoweredOff(), p.election.machine.Lease().Term
	if node == "" || term == p.poweredOnIn {
		return
	}
	p.poweredOnIn = term
	p.fence.restorePower(levels.NodeID(node), "this node has taken over")
}

// write names the successor. The election refuses the change while a right lasts, and asks again after a failure.
func (p *successorPart) write(now levels.Instant) {
	wanted, _ := p.election.machine.SuccessorChange()
	p.writeAt = now.Add(successorInterval)
	p.tasks.Call(tasks.Call{Name: callSuccessor, Timeout: p.config.Load().Mastership.Lease}, func(ctx context.Context) error {
		_, _ = p.agent.updateAgreed(ctx, func(state *agreed.State) error { return state.SetSuccessor(wanted) })

		return nil
	})
}

// reportDevices tells the election whether a method for the other voter has passed its last check.
func (p *successorPart) reportDevices() {
	partner := levels.NodeID(p.election.machine.Partner())
	if partner == "" {
		return
	}
	if isFailing := !p.fence.canFence(partner); isFailing != p.isDeviceFailing {
		p.isDeviceFailing = isFailing
		_ = p.election.step(election.FenceDevicesChecked{IsFailing: isFailing})
		p.publisher.NoteChange(true)
	}
}

// status returns Status.Succession.
func (p *successorPart) status() *levels.Succession {
	s := p.election.machine.Succession()
	if s.Successor == "" {
		return nil
	}

	return &levels.Succession{
		Master: levels.NodeID(s.Master), Successor: levels.NodeID(s.Successor), Ready: s.IsReady, Why: s.Why, Fencing: s.IsFencing,
	}
}

// recordFenceRight keeps the right for the next agent. Its end must be there before a vote or a promise reports it.
func (e *electionPart) recordFenceRight() {
	if e.ports.FenceRight == nil {
		return
	}
	next := lease.Record{Boot: lease.BootOf(e.incarnation)}
	if held := e.machine.FenceRight(); held.Term != 0 {
		next.Held, next.Term, next.From, next.Until = true, uint64(held.Term), int64(held.From), int64(held.Until)
	}
	writeIfNew(e.ports.FenceRight, next)
}
