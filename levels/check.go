package levels

import (
	"time"

	"github.com/cssc-ha/cssc/internal/decide/clientnet"
)

// CheckState is the verdict on a check.
type CheckState string

// The states of a check.
const (
	CheckIdle    CheckState = "idle"    // its unit is not meant to run on this node
	CheckUnknown CheckState = "unknown" // there is no verdict yet, or the checker is silent
	CheckPassing CheckState = "passing"
	CheckFailing CheckState = "failing"
)

// CheckFailure tells the operator how a check has failed. It is empty if the unit is silent.
type CheckFailure string

// The ways in which a check fails although the process may work.
const (
	CheckBusy          CheckFailure = "busy"    // nothing has answered, but the unit uses CPU time or waits for a disk
	CheckCommandFailed CheckFailure = "command" // the command has failed, which says nothing about the process
	CheckWrongAnswer   CheckFailure = "answer"  // the process has answered with an error
	CheckBackendFailed CheckFailure = "backend" // a proxy has answered that the server behind it has failed
)

// CheckView describes a check and its state.
type CheckView struct {
	Name string `json:"name"`
	// Kind is http, tcp, ping, link, port, command or space. Target is what the check examines, such as a URL or an interface.
	Kind   string `json:"kind"`
	Target string `json:"target"`
	// Unit is empty for a check of the node.
	Unit  string     `json:"unit,omitempty"`
	State CheckState `json:"state"`
	// Failures is the number of the last attempts that have failed in a row.
	Failures int `json:"failures,omitempty"`
	// Output is the text of the attempt that decided the state.
	Output string `json:"output,omitempty"`
	// The following describe a failing check. SinceStart means that it has not passed since its unit started, NeverPassed that it has
	// not passed on any node.
	Failure     CheckFailure `json:"failure,omitempty"`
	SinceStart  bool         `json:"since_start,omitempty"`
	NeverPassed bool         `json:"never_passed,omitempty"`
	// IsOccupied means that its unit was running or waiting for a disk at the last attempts. StopTime is the TimeoutStopSec= that the unit
	// sets itself, or 0. The longest duration stands for infinity.
	IsOccupied bool          `json:"occupied,omitempty"`
	StopTime   time.Duration `json:"stop_time,omitempty"`
	// IsNotServing means that a unit of all nodes has not served for fall attempts, while it is restarted or in its default start period.
	IsNotServing bool `json:"not_serving,omitempty"`
	// AnswersWrongly means that its unit answers with an error, also in its start period.
	AnswersWrongly bool `json:"answers_wrongly,omitempty"`
	// HasBacklog means that a busy unit has left connections to the checked port unaccepted.
	HasBacklog bool `json:"backlog,omitempty"`
	// Untested means that a check of a port passes without an answer from a machine outside the cluster.
	Untested bool `json:"untested,omitempty"`
	// PeerLost means that such a machine answers, but the only other node on that network has stopped doing so.
	PeerLost bool `json:"peer_lost,omitempty"`
	// Weight is empty if the kind and the unit decide how much a failure counts.
	Weight CheckWeight `json:"weight,omitempty"`
	// IsOfNode means that the default group runs the check, and that its result counts for this group too.
	IsOfNode bool `json:"of_node,omitempty"`
}

// CheckWeight says how much a failing check counts against its node.
type CheckWeight string

// The weights.
const (
	// CheckMinor counts less than any service. It restarts nothing, and its unit still counts as working.
	CheckMinor CheckWeight = "minor"
	// CheckMajor makes a check of the node count as a service.
	CheckMajor CheckWeight = "major"
)

// Judges reports whether the check tells if the unit works.
func (c *CheckView) Judges(unit string) bool { return c.Unit == unit && c.Weight != CheckMinor }

// Reading returns what the check says about whether clients reach this node.
func (c *CheckView) Reading() clientnet.Reading {
	return clientnet.Read(clientnet.Check{
		Kind: c.Kind, Unit: c.Unit, Weight: string(c.Weight), State: string(c.State),
		Failures: c.Failures, Untested: c.Untested, NeverPassed: c.NeverPassed,
	})
}

// IsInDoubt reports whether the check has no verdict although its first attempt is over: its unit does not answer yet, or the
// checker is silent.
func (c *CheckView) IsInDoubt() bool { return c.State == CheckUnknown && c.Output != "" }
