// Package pausing runs "cssc pause" and "cssc resume". It passes the pause that the election counts on to the levels, cssc-address and the
// status. On the master it removes a pause from the cluster state when that has ended.
package pausing

import (
	"cmp"
	"fmt"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/register"
	"github.com/cssc-ha/cssc/agent/internal/voting"
	"github.com/cssc-ha/cssc/agent/lease"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// pauseEndTolerance is how far the end in the status may be off, so that it is the same on all nodes and does not flicker.
const pauseEndTolerance = 3 * time.Second

// Feature has exported methods for tasks.
type Feature struct {
	*host.Host

	// end receives the end of a pause. It can be nil.
	end     voting.Record
	command peer.Method[pauseRequest, pauseResponse]
	remover *register.Keeper
	// sent is the newest PauseObserved of this process, if hasSent is set.
	sent, hasSent bool
}

// New adds the feature.
func New(h *host.Host, end voting.Record) *Feature {
	f := &Feature{Host: h, end: end, remover: h.Register.NewKeeper("end of the pause", register.RetryInterval)}
	spec := peer.Spec{Name: "pause", Access: peer.Needs(config.RemotePause), Timeout: peer.ResponseTimeout}
	f.command = peer.Register(h.Peers, spec, f.handlePause)
	h.Add(host.Hooks{Follow: f.follow, Deadline: f.deadline, Describe: f.describe})

	return f
}

func (f *Feature) deadline() levels.Instant {
	return f.remover.Deadline(f.Election.HasLease() && f.Election.EndedPause() != 0)
}

func (f *Feature) follow(now levels.Instant) {
	isPaused := f.Election.Machine.IsPaused()
	if !f.hasSent {
		f.sent = f.Levels.IsPaused()
	}
	if isPaused != f.sent && !f.Startup.MustResume() {
		f.sent = isPaused
		f.hasSent = true
		f.Push(machine.PauseObserved{IsPaused: isPaused})
	}
	f.record()
	if now < f.deadline() {
		return
	}

	ended := f.Election.EndedPause()
	f.remover.Write(func(state *agreed.State) error {
		if state.Pause.ID != ended {
			return agreed.ErrUnchanged
		}
		state.Pause = agreed.Pause{}

		return nil
	})
}

// record writes the end of the pause for cssc-address, which must know it without the agent.
func (f *Feature) record() {
	if f.end == nil {
		return
	}
	end := int64(f.Election.Machine.State().Pause.End)
	if last, _ := f.end.Last(); last.Until != end {
		f.end.Write(lease.Record{Boot: lease.BootOf(f.Incarnation), Held: end != 0, Until: end})
	}
}

// describe shows the pause. Its end follows the count of the election if the wall clocks differ, or if a boot has
// prolonged the count.
func (f *Feature) describe(report *host.Report) {
	if !f.Election.Machine.IsPaused() {
		return
	}
	pause := &f.Register.Stored().Pause
	counted := time.Now().Add(f.Election.Machine.PauseEnd().Sub(f.LeaseClock())).Round(time.Second)
	until := pause.Until
	if until.Sub(counted).Abs() > pauseEndTolerance {
		until = counted
		if last := f.Status(); last != nil && last.Pause != nil && last.Pause.Until.Sub(counted).Abs() <= pauseEndTolerance {
			until = last.Pause.Until
		}
	}
	report.Pause = &levels.PauseView{
		Master: pause.Master, By: peer.Clean(pause.By), Reason: peer.Clean(pause.Reason), Since: pause.Since.Local(), Until: until.Local(),
	}
	m := f.Election.Machine
	switch reachable, all := levels.CountVotes(report.Nodes); {
	case report.State.HasLeft():
		report.Pause.Obstacle = "this node has left the cluster"
	case f.Election.HasLease() && !m.IsAnswered():
		report.Pause.Obstacle = "no majority of the voters answers; " + cmp.Or(m.WayOut(), "start the other agents or repair the network")
	case !f.Election.HasLease() && report.Master != "" && 2*reachable <= max(all, report.Votes): // only the master knows who answers it
		report.Pause.Obstacle = "no majority of the voters is reachable; " + fmt.Sprintf(advice.AskThere, report.Master)
	}
}
