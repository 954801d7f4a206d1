package holder

import (
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// Entry names the holder in the cluster state. The zero value means that none is recorded.
type Entry struct {
	Node election.NodeID `json:"node"`
	Identity
	Term election.Term `json:"term"`
	// Watchdog is the longest time from a feed to the reset by the device that is armed for this term, or 0.
	Watchdog time.Duration `json:"watchdog_nsec,omitempty"`
}

// Identity tells a machine from another one with the same name. The machine ID cannot: a machine that is restored from a
// backup has it, too.
type Identity struct {
	// Voter identifies the state file, Boot the running system.
	Voter election.VoterID `json:"voter"`
	Boot  string           `json:"boot"`
}

// Is reports whether both belong to one machine, which may have rebooted or lost its state file, but not both.
func (i Identity) Is(other Identity) bool {
	return i.Voter != 0 && i.Voter == other.Voter || i.Boot != "" && i.Boot == other.Boot
}

// WatchdogWait returns how long after its election a master waits for a watchdog with the timeout. The guard may check the lease,
// stall for almost one timeout, and then feed the device once more.
func WatchdogWait(timeout time.Duration, driftPermille int) time.Duration {
	const permille = 1000
	wait := 2 * timeout

	return wait + (wait*time.Duration(driftPermille)+permille-1)/permille
}
