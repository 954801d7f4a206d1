package checks

import (
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/linux/freespace"
	"github.com/cssc-ha/cssc/levels"
)

// Fact is a value, or the reason why it is unknown.
type Fact[T any] struct {
	Value T
	// Why is the reason; Value is valid if it is empty.
	Why string
}

// FactOf returns the value, or the error as the reason.
func FactOf[T any](value T, err error) Fact[T] {
	if err != nil {
		return Fact[T]{Why: err.Error()}
	}

	return Fact[T]{Value: value}
}

func (f Fact[T]) ok() bool { return f.Why == "" }

// Facts is the input of all checks. Its slices are read-only.
type Facts struct {
	// CLI is the version of cssc.
	CLI string
	// Root means that cssc runs as root and can read every file.
	Root  bool
	Agent Fact[Agent]
	// Reach lists what to do if the agent does not answer.
	Reach []string
	// Others holds the responses of the reachable other nodes.
	Others []Other
	// Keys holds the keys of all nodes; unknown in a cluster of one.
	Keys Fact[[]levels.KeyView]
	// Config is the configuration on disk. ConfigProblems lists its errors.
	Config         Fact[config.Config]
	ConfigProblems []string
	// MissingNames describe the programs, users, interfaces and other names of the configuration that this node lacks.
	MissingNames []string
	// ResourceProblems keep resources from starting on this node. ResourceWarnings include unprotected disks.
	ResourceProblems, ResourceWarnings []string
	// DryRunDenied reports that the user may not request operations. It is unknown if the dry run has failed.
	DryRunDenied Fact[bool]
	// Keyring is the number of keys in the keyring file.
	Keyring Fact[int]
	Host    Host
	// Links is empty for a node with one network.
	Links Fact[[]Link]
	// NetworkNotes say what would make the cluster fit its machines better.
	NetworkNotes []string
	// Watchdog is the device that the configuration names.
	Watchdog WatchdogDevice
	// Units lists problems of the unit dependencies; they are checked only with a valid
	// configuration.
	Units []string
	// UnitNotes are findings that may be harmless, such as that a check asks another machine. They do not fail --strict.
	UnitNotes []string
	// Members holds the time limits of the units of the levels.
	Members Fact[[]Member]
	// MembersUnread is the number of further units, whose time limits were not read.
	MembersUnread int
	// Groups has the facts of each [[group]], which Group names.
	Groups []Facts
	Group  string
}

// Agent is the state of this node's agent.
type Agent struct {
	levels.Status

	// Attention describes what needs an operator.
	Attention []levels.Problem
	// Obstacle is what keeps the vice from running all services of the master, or empty.
	Obstacle string
	// Recovery describes what this node does about its faults.
	Recovery []string
	// Delayed is the reason why this node would not take over from a lost master now, or empty.
	Delayed string
}

// Other is the response of another node.
type Other struct {
	Node levels.NodeID
	// Why is the reason for a missing response.
	Why string
	// Attention describes what needs an operator on that node.
	Attention []levels.Problem
	Clock     Fact[Clock]
	// Delayed is the reason why the node would not take over from a lost master now, or empty.
	Delayed string
	// Recovery describes what it does about its faults.
	Recovery []string
	// Master is the master that it follows, or empty. Nodes is its view of all nodes.
	Master levels.NodeID
	Nodes  []levels.NodeView
}

// Clock compares the clocks of another node with this node's.
type Clock struct {
	// Ahead is the offset of its system clock, with a maximum error of Error.
	Ahead, Error time.Duration
	// Rate is the rate difference of its lease clock in permille, with a maximum error of
	// RateError.
	Rate, RateError float64
}

// Host describes the operating system.
type Host struct {
	// Systemd is the version of systemd.
	Systemd Fact[int]
	// Enabled holds the state of cssc's unit files, as in systemctl is-enabled.
	Enabled map[string]Fact[string]
	// Window is InhibitDelayMaxSec= of logind, StopTimeout TimeoutStopSec= of cssc-leave.service.
	Window, StopTimeout Fact[time.Duration]
	// Delayers are the other programs for which logind waits before a shutdown. Blockers forbid one.
	Delayers, Blockers []string
	// AgentWatchdog and GuardWatchdog are WatchdogSec= of the two services; 0 = none.
	AgentWatchdog, GuardWatchdog Fact[time.Duration]
	// GuardActive is the active state of cssc-guard.service.
	GuardActive Fact[string]
	// HardwareWatchdog is RuntimeWatchdogSec= of PID 1; 0 = none.
	HardwareWatchdog Fact[time.Duration]
	// Virtualization names the hypervisor or container manager; empty on bare metal, or if unknown.
	Virtualization string
	// Synchronized means that the system clock is synchronized.
	Synchronized Fact[bool]
	// Targets means that systemd has the generated targets. SELinux means that it enforces its policy.
	Targets bool
	SELinux bool
	// Firewalld means that firewalld filters this node's packets.
	Firewalld Fact[bool]
	// BusPolicy and PolkitActions mean that the files are installed.
	BusPolicy, PolkitActions bool
	// Polkit means that polkit is installed.
	Polkit Fact[bool]
	// PersistentJournal means that the journal survives a reboot.
	PersistentJournal bool
	// StateSpace and RunSpace describe the file systems of /var/lib/cssc and /run/cssc.
	StateSpace, RunSpace Fact[freespace.Space]
	// Damaged lists the damaged state files. Standalone means that the marker for a stand-alone
	// boot exists, StandaloneBoot that this boot is one.
	Damaged                    []string
	Standalone, StandaloneBoot bool
	// IsStateHidden means that this user cannot list the state files.
	IsStateHidden bool
	// MTU is that of the network interface with this node's address, in bytes.
	MTU Fact[int]
}

// Member is a unit of a level with systemd's time limits; 0 = none.
type Member struct {
	Name   string
	Target levels.Target
	// Start and Stop are TimeoutStartSec= and TimeoutStopSec=. Job is the shorter one of
	// JobTimeoutSec= and JobRunningTimeoutSec=.
	Start, Stop, Job time.Duration
}

// MarkUnknown marks all facts from systemd as unknown. Only the version gets the detailed reason,
// so that it is printed once.
func (h *Host) MarkUnknown(why string) {
	for _, fact := range []*string{
		&h.Window.Why, &h.StopTimeout.Why, &h.AgentWatchdog.Why, &h.GuardWatchdog.Why, &h.GuardActive.Why,
		&h.HardwareWatchdog.Why, &h.Synchronized.Why, &h.Polkit.Why, &h.Firewalld.Why,
	} {
		*fact = noSystemd
	}
	h.Systemd.Why = noSystemd + ": " + why
}

const (
	// NoAgent is the reason for the facts that only the agent can supply.
	NoAgent   = "the agent does not answer"
	noSystemd = "systemd does not answer"
)
