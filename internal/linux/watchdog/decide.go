package watchdog

import (
	"fmt"
	"math"
	"time"

	"github.com/cssc-ha/cssc/internal/base/advice"
)

// Lease is what the guard knows of this node's lease.
type Lease uint8

// The states of the lease.
const (
	LeaseUnknown  Lease = iota // the record cannot be read
	LeaseReleased              // the agent has stopped all units of the role, and has given it up
	LeaseValid
	LeaseEnded // units of the role may still run
)

// Observation is the input of a decision.
type Observation struct {
	Lease Lease
	Term  uint64
	// IsQuiet reports that nothing of the role runs or is mounted, and that systemd refuses to start it.
	IsQuiet bool
}

// Request is what the agent asks of the guard.
type Request struct {
	// Device is the path of the configured watchdog, or "" if there is none.
	Device  string        `json:"device,omitempty"`
	Timeout time.Duration `json:"timeout,omitempty"`
	// Term is the term for which to arm the device. With 0 the guard only checks it.
	Term uint64 `json:"term,omitempty"`
}

// State describes the device that the guard holds. The zero value stands for none.
type State struct {
	Device   string `json:"device,omitempty"`
	Identity string `json:"identity,omitempty"`
	// Requested is the configured timeout, or 0 if the device must be set up again. Timeout is the one that the driver has reported.
	Requested time.Duration `json:"requested,omitempty"`
	Timeout   time.Duration `json:"timeout,omitempty"`
	// Term is the term for which the device is armed, or 0.
	Term uint64 `json:"term,omitempty"`
	// IsRunning reports that the device may be counting down. CannotStop reports that it has refused to stop.
	IsRunning  bool `json:"running,omitempty"`
	CannotStop bool `json:"cannot_stop,omitempty"`
}

// unknownTerm is the term of a device whose saved state is lost.
const unknownTerm = math.MaxUint64

// Action is what the guard does with the device.
type Action uint8

// The actions.
const (
	Rest   Action = iota // the device is stopped
	Feed                 // restart its countdown
	Starve               // let it reset the node
	Disarm               // stop it, or else go on feeding it
)

// decide returns the action that is due.
func decide(s State, seen Observation) Action {
	switch {
	case !s.IsRunning:
		return Rest
	case s.Term == 0 && s.CannotStop:
		return Feed
	case s.Term == 0, seen.Lease == LeaseReleased:
		return Disarm
	case seen.Lease == LeaseValid, seen.Lease == LeaseEnded && seen.IsQuiet:
		return Feed
	default:
		return Starve
	}
}

// admit reports whether a request may change the device. An armed one keeps its settings, because other nodes wait by them.
func admit(s State, seen Observation, r Request) (mayChange bool, err error) {
	switch {
	case r.Term != 0 && (seen.Lease != LeaseValid || seen.Term != r.Term):
		return false, fmt.Errorf("this node has no lease for term %d", r.Term)
	case s.Term == unknownTerm:
		return false, fmt.Errorf(advice.WatchdogSettingsLost, s.Device)
	case s.Term != 0:
		return r.Term != 0 && r.Term != s.Term, nil
	default:
		return r.Term != 0 || r.Device != s.Device || r.Timeout != s.Requested, nil
	}
}
