package fencing

import (
	"time"

	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/register"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// successorInterval is the least time between the starts of two writes of the successor.
const successorInterval = 250 * time.Millisecond

// successorPart writes the successor of two voters into the cluster state, and reports whether it could take over.
type successorPart struct {
	*Feature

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
	if now >= p.deadline() {
		p.write()
	}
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
		ByProbe: s.ByProbe,
	}
	if s.ByProbe {
		report.Succession.Probe = levels.ProbeUntested // the feature twins knows more
	}
}
