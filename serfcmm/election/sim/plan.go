package sim

import (
	"strconv"
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// MaxNodes limits the size of a simulated cluster, because sets of nodes are bit masks.
const MaxNodes = 7

// Plan describes a cluster and its faults. Seed determines all random decisions of the run. Durations are
// true time, except for settings.
type Plan struct {
	Seed uint64
	// Nodes is the number of nodes: n1, n2 and so on. Voters, Eligible and Listed are bit masks in which n1
	// is 1. Listed is the first node table. Other nodes only run when a fault of KindTable lists them.
	Nodes                    int
	Voters, Eligible, Listed uint8
	// Fresh reports that no node has a state file at the start.
	Fresh bool
	// Release2 are the nodes that run version 0.2, which has no register. HasValue reports that the register has a value at the start.
	Release2 uint8
	HasValue bool
	// Saves holds the longest time of a save for each node, or is empty.
	Saves []time.Duration

	Lease     time.Duration
	Drift     int // ρ in thousandths
	Renew     time.Duration
	Grace     time.Duration
	FlapLimit int
	Window    time.Duration
	// Fence is the window of a successor's right, or 0. BadDevices is the share of power-offs, in thousandths, whose device is
	// dead, mute or slow.
	Fence      time.Duration
	BadDevices int
	// Fallback lets the master hold the lease of the vice.
	Fallback bool

	// ClockErrors are the initial errors of the clocks, in millionths.
	ClockErrors []int64
	// Boot is the first start of each node's agent.
	Boot []time.Duration
	// Network is the network without faults.
	Network NetworkConditions

	Faults []Fault
	// Heal is the end of all faults. Settle is how long the run continues after all nodes agree.
	Heal, Settle time.Duration
	// Calm lets a minority stay absent after Heal, until the others have shown that they can do without it.
	Calm Calm
}

// Calm is the time between the end of the faults and the return of the last nodes (calm.go).
type Calm uint8

// Kinds of that time.
const (
	CalmNone   Calm = iota
	CalmOff         // a minority has no power
	CalmCut         // a minority is disconnected
	CalmLocked      // a minority has no power, and no node is qualified
)

func calmNames() []string { return []string{"none", "off", "cut", "locked"} }

// String returns the name.
func (c Calm) String() string { return word(int(c), calmNames()) }

// NetworkConditions describes losses and delays of the network.
type NetworkConditions struct {
	// Loss, Duplicate and Delayed are the probabilities, in thousandths, that a message is lost, repeated
	// or delayed by an additional time.
	Loss, Duplicate, Delayed int
	// MinDelay and MaxDelay limit the normal delay, MaxExtraDelay the additional one.
	MinDelay, MaxDelay, MaxExtraDelay time.Duration
}

// Kind is the kind of a fault. The zero value is unknown.
type Kind uint8

// Kinds of faults.
const (
	KindUnknown  Kind = iota
	KindCut           // messages From → To are lost; if both are empty, those of Node in Direction
	KindNetwork       // the network has the conditions Network
	KindReplay        // Count old messages are delivered again
	KindStall         // the agent is paused, but not its guard
	KindFreeze        // the node is paused with all its processes
	KindKill          // the agent ends and starts again after For; with Record its saved lease remains
	KindCrash         // the power fails; Disk is the state of the disk afterwards
	KindClock         // the clock's error becomes ClockError
	KindDrift         // the node has another configuration
	KindLock          // the node is not qualified; with Record no stop of its members ends
	KindDown          // the node's init is not complete; with Record, the node has a fault instead
	KindHandover      // the master demotes, then releases its term to Other
	KindRestart       // a planned restart of the agent; with Record it does not happen
	KindLeave         // the node leaves gracefully, and joins after For
	KindUnsaved       // the state file cannot be written; with Record a test of the disk shows that
	KindReset         // an operator lets a node without a record found the cluster
	KindFence         // an operator confirms that the silent nodes are off
	KindTable         // each node receives the node table From at a random time within For
	KindWipe          // the nodes From lose their state files while their agents run
	KindWreck         // the nodes From lose power and their disks at the same time
	KindRemove        // an operator removes the voter Other
	KindUpgrade       // an agent of an earlier release is upgraded; with Record one of Release2 goes back
	KindTiming        // each node loads the timing settings with the number Count at a random time within For
	KindSlow          // each save takes up to Every; with Record no value is transferred between any nodes
	KindWrite         // Count clients change the register, each for at most For; with Record they wait for a master
	KindPause         // a client pauses the cluster for Every, or resumes it if that is 0
)

func kindNames() []string {
	return []string{
		"unknown", "cut", "air", "replay", "stall", "freeze", "kill", "crash", "clock", "drift", "lock", "down",
		"handover", "restart", "leave", "unsaved", "reset", "fence", "table", "wipe", "wreck", "remove", "upgrade", "timing",
		"slow", "write", "pause",
	}
}

// String returns the name.
func (k Kind) String() string { return word(int(k), kindNames()) }

// Disk is the state of the disk after a crash. The zero value means that everything synced remains.
type Disk uint8

// States of the disk after a crash.
const (
	DiskKept Disk = iota
	DiskLost      // the state file is lost
)

func diskNames() []string { return []string{"kept", "lost"} }

// String returns the name.
func (d Disk) String() string { return word(int(d), diskNames()) }

// Directions in which one node is disconnected.
const (
	DirectionOut = 1 << iota
	DirectionIn
)

// Special nodes, which are resolved at the start of a fault. Other nodes count from 0.
const (
	NodeMaster = -1 // the master, or n1
	NodeVice   = -2 // the vice, or n2
	NodeNone   = -3
)

// Fault is an event that begins at At and lasts for For. Kind determines which fields are used.
type Fault struct {
	Kind    Kind
	At, For time.Duration
	Node    int
	Other   int
	// From and To are bit masks of nodes. Direction is used if both are 0.
	From, To  uint8
	Direction int
	// Every is the time after which a cut ends or begins again, or 0 for a permanent one. See also KindSlow.
	Every      time.Duration
	Network    NetworkConditions
	Count      int
	ClockError int64
	Disk       Disk
	// Record reports that the saved lease survives the agent, NoState that the other state of this boot
	// does not.
	Record, NoState bool
	// Careless means that the operator does not check whether the statement is true.
	Careless bool
	// MidStep places the fault between the actions of the next step.
	MidStep bool
}

// name returns the name of a node.
func name(index int) election.NodeID {
	switch {
	case index == NodeMaster:
		return "master"
	case index == NodeVice:
		return "vice"
	case index == NodeNone:
		return "none"
	case index >= 0 && index < MaxNodes:
		return election.NodeID("n1n2n3n4n5n6n7"[2*index : 2*index+2])
	}

	return election.NodeID("n" + strconv.Itoa(index+1))
}

// config returns the configuration of a node without its node table.
func (p *Plan) config(self int) election.Config {
	config := election.Config{
		Self: name(self), Lease: p.Lease, DriftPermille: p.Drift, RestartGrace: p.Grace,
		FlapLimit: p.FlapLimit, FlapWindow: p.Window, ViceFallback: p.Fallback, FallbackIfUnfit: p.Fallback,
		FenceWindow: p.Fence, Fenceable: p.fenceable(),
	}.DefaultTimes()
	config.RenewEvery = p.Renew
	config.AnsweredEvery = election.AnsweredInterval(p.Renew, config.CeaseAfter)

	return config
}

// table returns a node's entry in every node table that lists it.
func (p *Plan) table(i int) election.Node {
	return election.Node{ID: name(i), Vote: p.Voters>>i&1 == 1, Eligible: p.Eligible>>i&1 == 1}
}

func ones(mask uint8) int {
	count := 0
	for ; mask != 0; mask &= mask - 1 {
		count++
	}

	return count
}

// word returns the name of an enumeration's value.
func word(value int, words []string) string {
	if value < len(words) {
		return words[value]
	}

	return "number " + strconv.Itoa(value)
}
