// Package witnessing connects the election to a cssc-witness. It passes their messages and the cluster state through a witness.Gate, and
// says what is wrong with the witness.
package witnessing

import (
	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/internal/witness"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// Feature belongs to the event loop.
type Feature struct {
	*host.Host

	// link is nil in an agent without that port.
	link   witness.Link
	target witness.Target
	gate   witness.Gate
	seen   observation
	// last is the newest message of the election for the witness.
	last election.Message
}

// observation is what the link has reported last.
type observation struct {
	contact witness.Contact
	cause   string
	// status does not count the saves.
	status witness.Status
}

// New adds the feature.
func New(h *host.Host, link witness.Link) *Feature {
	f := &Feature{Host: h, link: link, gate: witness.Gate{Group: h.Group}}
	h.Add(host.Hooks{Start: f.configure, Configured: f.configure, Follow: f.follow, Hold: f.hold})
	h.Roster.DescribeWitness = f.describe
	if h.Group != "" {
		addResealing(h)
	}

	return f
}

// Events receives what Handle expects.
func (f *Feature) Events() <-chan witness.Event {
	if f.link == nil {
		return nil
	}

	return f.link.Events()
}

// takesPart reports whether this node may need the witness. Hundreds of observers do not connect to it.
func (f *Feature) takesPart(c *config.Config) bool {
	node, isListed := core.FindNode(c, f.Self())

	return isListed && c.Witness.Name != "" && (node.Vote || node.Eligible || f.Election.HasVote(node.Name))
}

func (f *Feature) configure() {
	c := f.Config()
	next := witness.Target{}
	if f.link == nil {
		return
	}
	if f.takesPart(c) {
		next = witness.Target{ID: c.Witness.ID, Address: c.Witness.Address, Group: f.Group, Hello: witness.Hello{
			Node: election.NodeID(f.Self()), Witness: election.NodeID(c.Witness.Name),
			Lease: c.Mastership.Lease, DriftPermille: c.Mastership.ClockErrorPermille,
		}}
	}
	if next.ID != f.target.ID || next.Address != f.target.Address {
		f.seen = observation{}
	}
	f.target = next
	f.gate.Name = next.Hello.Witness
	f.gate.Config = c.Election()
	f.link.Configure(next)
}

// follow lets only a node under a master give the witness a new key. One with the keyring of another cluster would lock its own out.
func (f *Feature) follow(levels.Instant) {
	if f.target.ID != "" {
		f.link.AllowRekey(f.View.Master != "" && !f.Facts.HasLeft)
	}
}

// Is reports whether the name is that of the witness.
func (f *Feature) Is(node election.NodeID) bool {
	return levels.NodeID(node) == f.Config().Witness.Name
}

// refreshKeys gives the gate the present keys, which a rotation changes outside the loop, and reports whether there are any.
func (f *Feature) refreshKeys() bool {
	f.gate.Keys = nil
	if f.target.ID != "" {
		f.gate.Keys = f.link.Keys()
	}

	return f.gate.Keys != nil
}

// Send sends a message of the election to the witness.
func (f *Feature) Send(message election.Message) {
	f.last = message
	if f.refreshKeys() {
		f.link.Send(f.gate.Outgoing(message))
	}
}

// Fetch asks the witness for its copy of the cluster state.
func (f *Feature) Fetch() {
	if f.refreshKeys() {
		f.link.Send(witness.Frame{Kind: witness.KindFetch})
	}
}

// Handle applies an event of the link, and reports whether the status has changed.
func (f *Feature) Handle(event *witness.Event) (hasChanged bool) {
	if event.ID != f.target.ID || !f.refreshKeys() {
		return false
	}
	isNewContact := event.Contact == witness.ContactOpen && f.seen.contact != witness.ContactOpen
	if isNewContact && f.last.Kind == election.KindProbe && f.Is(f.last.To) {
		f.Send(f.last) // the link has dropped it, and the wait after a boot begins only with the first answer
	}
	next := observation{contact: event.Contact, cause: event.Cause, status: f.seen.status}
	switch frame := &event.Frame; frame.Kind { //nolint:exhaustive // only nodes send the others
	case witness.KindMessage:
		f.receive(frame)
	case witness.KindValue:
		if fetched, isAuthentic := f.gate.Open(frame.Value); isAuthentic {
			_ = f.Election.Step(fetched)
			hasChanged = true
		}
	case witness.KindStatus:
		next.status = *frame.Status
		next.status.Mark.Saves = 0
	}
	hasChanged = hasChanged || next != f.seen
	f.seen = next
	f.Facts.WitnessHasCandidate = next.contact == witness.ContactOpen && next.status.HearsSeveral && next.status.Disk == witness.DiskWorks

	return hasChanged
}

func (f *Feature) receive(frame *witness.Frame) {
	machine := f.Election.Machine
	message, isAdmitted := f.gate.Incoming(frame, new(machine.State()))
	if !isAdmitted {
		return
	}
	_ = f.Election.Step(election.Received{Message: message})
	if own := machine.State(); f.gate.MustOffer(f.Election.Now, &frame.Message, &own) {
		f.link.Send(f.gate.Seal(&own, f.Register.Stored().Clauses().Pause, machine.PauseLeft(f.LeaseClock())))
	}
}
