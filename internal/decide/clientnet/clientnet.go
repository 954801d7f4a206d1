// Package clientnet says whether clients reach this node: yes, no or unsure.
//
// Three kinds of checks watch the clients' network, because each notices a fault that the others miss. [Read] interprets them for the
// recovery, the takeover of a pair, the TCP port tests and the status. Package levels imports this one, so a check arrives as plain values.
package clientnet

// Sensor is a way to watch the clients' network.
type Sensor uint8

// The sensors.
const (
	None      Sensor = iota // the check is about something else, or the operator has declared it minor
	Carrier                 // the interface has a carrier; this misses a switch port that forwards nothing
	Neighbors               // the network check: other machines answer on the interface
	Ping                    // a configured host answers; this also fails when only that host is down
)

// NeedsReplies reports whether the sensor depends on other machines, so that its failure need not be the fault of this node.
func (s Sensor) NeedsReplies() bool { return s == Neighbors || s == Ping }

// Answer says whether clients reach this node.
type Answer uint8

// The answers.
const (
	Unsure Answer = iota
	Yes
	No
)

// Check has the fields of levels.CheckView that matter here.
type Check struct {
	Kind, Unit, Weight, State string
	Failures                  int
	Untested, NeverPassed     bool
}

// Reading is what one check says about its interface or host.
type Reading struct {
	Sensor Sensor
	// Answer changes only after several attempts, so that one lost packet causes no failover.
	Answer Answer
	// IsPending means that the answer is Unsure because the check has no result yet.
	IsPending bool
	// HasNobodyToAsk means that the answer is Unsure because the check knows no machine outside the cluster that replies.
	HasNobodyToAsk bool
	// HasMissedReply means that the last attempt has failed, even if the answer is still Yes.
	HasMissedReply bool
	// MayLosePackets means that this node must not conclude from silence that another node is down. That includes the time before the
	// first result, because a switch may not forward for half a minute after a boot or a new carrier.
	MayLosePackets bool
}

// Read says whether clients reach this node, as far as one check can tell.
func Read(check Check) Reading {
	sensor := sensorOf(check)
	if sensor == None {
		return Reading{}
	}
	reading := Reading{Sensor: sensor, HasNobodyToAsk: check.Untested, HasMissedReply: check.Failures > 0}
	switch {
	case check.State == "failing":
		reading.Answer = No
		reading.HasMissedReply = true
	case check.State != "passing":
		reading.IsPending = true
	case !check.Untested:
		reading.Answer = Yes
	}
	// A check that has never passed on any node may have a wrong target. It would delay every takeover.
	expectsReplies := sensor.NeedsReplies() && !check.NeverPassed && check.State != "idle"
	reading.MayLosePackets = expectsReplies && (reading.IsPending || reading.HasMissedReply)

	return reading
}

func sensorOf(check Check) Sensor {
	if check.Unit != "" || check.Weight == "minor" {
		return None
	}
	switch check.Kind {
	case "link":
		return Carrier
	case "port":
		return Neighbors
	case "ping":
		return Ping
	default:
		return None
	}
}
