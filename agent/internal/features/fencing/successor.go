package fencing

import (
	"time"

	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/register"
	"github.com/cssc-ha/cssc/internal/agreed"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// successorInterval is the least time between the starts of two writes of the successor.
const successorInterval = 250 * time.Millisecond

// successorPart performs what the election decides for the takeover of two voters: it writes the successor into the cluster state, and
// runs the power-off.
type successorPart struct {
	*Feature

	// attempt is the power-off that cancel ends.
	attempt election.Attempt
	cancel  func()
	// poweredOnIn is the last term in which this node has switched the former master on.
	poweredOnIn election.Term
	// isDeviceFailing is that of the last FenceDevicesChecked.
	isDeviceFailing bool
	writer          *register.Keeper
}

func (p *successorPart) deadline() levels.Instant {
	_, isDue := p.Election.Machine.SuccessorChange()

	return p.writer.Deadline(isDue)
}

func (p *successorPart) follow(now levels.Instant) {
	p.reportDevices()
	p.followAttempt()
	p.powerOn()
	if now >= p.deadline() {
		p.write()
	}
}

// followAttempt starts and cancels power-offs.
func (p *successorPart) followAttempt() {
	next := p.Election.Machine.Attempt()
	if next == p.attempt {
		return
	}
	if p.attempt.ID != 0 {
		p.cancel()
	}
	if p.attempt = next; next.ID != 0 {
		p.cancel = p.PowerOff(levels.NodeID(next.Node), "the master is silent", func(err error) {
			_ = p.Election.Step(election.AttemptEnded{Attempt: next, IsConfirmed: err == nil})
		})
	}
}

// powerOn starts the former master after the takeover. It cannot be elected without this node, and has no right to fence it.
func (p *successorPart) powerOn() {
	node, term := p.Election.Machine.PoweredOff(), p.Election.Machine.Lease().Term
	if node == "" || term == p.poweredOnIn {
		return
	}
	p.poweredOnIn = term
	p.fence.restorePower(levels.NodeID(node), "this node has taken over")
}

// write names the successor. The election refuses the change while a right lasts, and asks again after a failure.
func (p *successorPart) write() {
	wanted, _ := p.Election.Machine.SuccessorChange()
	p.writer.Timeout = p.Config().Mastership.Lease
	p.writer.Write(func(state *agreed.State) error { return state.SetSuccessor(wanted) })
}

// reportDevices tells the election whether a method for the other voter has passed its last check.
func (p *successorPart) reportDevices() {
	partner := levels.NodeID(p.Election.Machine.Partner())
	if partner == "" {
		return
	}
	if isFailing := !p.fence.canFence(partner); isFailing != p.isDeviceFailing {
		p.isDeviceFailing = isFailing
		_ = p.Election.Step(election.FenceDevicesChecked{IsFailing: isFailing})
		p.Publisher.NoteChange(true)
	}
}

func (p *successorPart) describe(report *host.Report) {
	s := p.Election.Machine.Succession()
	if s.Successor == "" {
		return
	}
	report.Succession = &levels.Succession{
		Master: levels.NodeID(s.Master), Successor: levels.NodeID(s.Successor), Ready: s.IsReady, Why: s.Why, Fencing: s.IsFencing,
	}
}
