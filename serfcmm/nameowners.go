package serfcmm

import (
	"slices"
	"sync"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/wire"
)

const (
	// ownerTimeout is the silence after which any other machine may use a node name.
	ownerTimeout = 30 * time.Second
	// successorTimeout is the silence after which a new machine at the node's address may use it: four renewals of the default lease.
	successorTimeout = time.Second
	maxFormerOwners  = 8
)

// claimResult says whether a machine may use a node name.
type claimResult uint8

const (
	claimGranted claimResult = iota
	// claimDeferred is for a successor while it is not known whether the owner still runs.
	claimDeferred
	// claimRejected means that two machines use the name.
	claimRejected
)

// nameOwners records which machine uses which node name. It is safe for concurrent use.
type nameOwners struct {
	mutex sync.Mutex
	all   map[levels.NodeID]*nameOwner
}

type nameOwner struct {
	origin   wire.Origin
	lastSeen time.Time
	// isLocated reports that the machine was seen at the node's address.
	isLocated bool
	// successor is the last other machine that was seen at that address. isContested reports that the owner has sent since.
	successor   wire.Origin
	isContested bool
	// former are the machines that have lost the name at that address. They are no successors, so two running machines cannot alternate.
	former []wire.Origin
	// serial is that of the last election message. olderSerial is the first one, at olderAt, of an agent that has sent after a later agent.
	serial, olderSerial uint64
	olderAt             time.Time
}

func (n *nameOwners) of(name levels.NodeID) *nameOwner {
	if n.all == nil {
		n.all = map[levels.NodeID]*nameOwner{}
	}
	if n.all[name] == nil {
		n.all[name] = &nameOwner{}
	}

	return n.all[name]
}

// locate records that gossip or the source of a packet shows the machine at the node's address in the node table.
func (n *nameOwners) locate(name levels.NodeID, origin wire.Origin) {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	switch owner := n.of(name); {
	case origin == owner.origin:
		owner.isLocated = true
	case origin != owner.successor && !slices.Contains(owner.former, origin):
		owner.successor = origin
		owner.isContested = false
	}
}

// claim gives the name to the sender of a message if no other machine has it, or that one has been silent for long enough. A machine
// that was never seen at the node's address loses the name at once to one that was.
func (n *nameOwners) claim(name levels.NodeID, origin wire.Origin, now time.Time) claimResult {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	owner := n.of(name)
	isSuccessor := origin == owner.successor && origin != wire.Origin{}
	silence := now.Sub(owner.lastSeen)
	switch {
	case origin == owner.origin:
		owner.lastSeen = now
		owner.isContested = true
	case silence >= ownerTimeout, isSuccessor && (silence >= successorTimeout || !owner.isLocated):
		former := slices.DeleteFunc(owner.former, func(one wire.Origin) bool { return one == origin })
		wasLocated := isSuccessor || len(former) < len(owner.former)
		if owner.isLocated {
			former = slices.Insert(lists.Head(former, maxFormerOwners-1), 0, owner.origin)
		}
		*owner = nameOwner{origin: origin, lastSeen: now, isLocated: wasLocated, former: former}
	case isSuccessor && !owner.isContested:
		return claimDeferred
	default:
		return claimRejected
	}

	return claimGranted
}

// isCloned takes the serial of an election message, and reports whether two agents keep sending in turn. A clone has the machine ID of its
// original, but each agent counts from the time of its start in nanoseconds. The late messages of an agent that has ended arrive together.
func (n *nameOwners) isCloned(name levels.NodeID, serial uint64, now time.Time) bool {
	const apart = uint64(time.Second)
	n.mutex.Lock()
	defer n.mutex.Unlock()
	owner := n.of(name)
	isOlderAgent := serial+apart < owner.serial
	owner.serial = serial
	if isOlderAgent && max(serial, owner.olderSerial)-min(serial, owner.olderSerial) > apart {
		owner.olderSerial = serial
		owner.olderAt = now
	}

	return isOlderAgent && now.Sub(owner.olderAt) >= successorTimeout
}

// lastSeen returns when a machine has last used the name, or zero.
func (n *nameOwners) lastSeen(name levels.NodeID) time.Time {
	n.mutex.Lock()
	defer n.mutex.Unlock()

	return n.of(name).lastSeen
}
