package main

import "strconv"

// messageKind identifies a kind of journal message. contrib/dist/catalog/cssc-guard.catalog
// explains each kind for "journalctl -x".
type messageKind uint8

const (
	msgUnknown messageKind = iota
	msgStarted
	msgLeaseRecorded
	msgLeaseUnreadable
	msgTerminating
	msgTerminated
	msgMemberRestarted
	msgMemberSurvives
	msgReboot
	msgTerminationOver
	msgRebooted
	msgLeaseUnwatched
	msgWatchdogArmed
	msgWatchdogDisarmed
	msgWatchdogStarves
	msgWatchdogFailed
	msgStopping
	messageCount
)

// The priorities of syslog.
const (
	priorityAlert   = 1
	priorityError   = 3
	priorityWarning = 4
	priorityInfo    = 6
	priorityDebug   = 7
)

// messageText is the constant part of a message.
type messageText struct {
	id       string // MESSAGE_ID, never changed
	priority int
	text     string
}

// describe returns the constant part of a message. An identifier never changes its meaning.
func (k messageKind) describe() messageText {
	table := [messageCount]messageText{
		msgUnknown:          {"", priorityInfo, "message without a kind"},
		msgStarted:          {"2f7c1e9ab64d4f0e8c35d7a1904be6d2", priorityInfo, "guard started"},
		msgLeaseRecorded:    {"8a04d6f3c27b4e519fd0b8e6a3c1572e", priorityDebug, "lease recorded"},
		msgLeaseUnreadable:  {"d95b30f7e1a84c26b7f4029ce86d13a5", priorityError, "lease record not readable"},
		msgTerminating:      {"61e8c7b2f5094d3fa0b94e7d2c86f13b", priorityError, "lease expires, killing the members of the master"},
		msgTerminated:       {"c42d9f60a7e34b18951c6fe0d38ab745", priorityWarning, "all members of the master have ended"},
		msgMemberRestarted:  {"ab3791d5e08c42f6b6d1f7a25c94e08f", priorityError, "a member was started without a lease and was killed"},
		msgMemberSurvives:   {"57f0e2c8b9d6413a8e7fd5034b2c9ae1", priorityAlert, "a member still runs without a lease"},
		msgReboot:           {"f36ad81b4c7e4950a2d8c3b6e90f5174", priorityAlert, "forced reboot of the node"},
		msgTerminationOver:  {"0bd74fa9e6c3458d9a21e5f87c60b3d9", priorityInfo, "forced termination finished"},
		msgRebooted:         {"9c1e5b7d42a84f63b0d8e27a6f35c914", priorityError, "the guard forced the last reboot of this node"},
		msgLeaseUnwatched:   {"e47a0c93d1b6482f8a5c36f9b20d7e58", priorityWarning, "changes of the lease record are noticed late"},
		msgWatchdogArmed:    {"2f27ffc2a17f466ab4d6d6769ccdefe7", priorityInfo, "hardware watchdog armed"},
		msgWatchdogDisarmed: {"ab1d865c46d047ca8625d80c7e3743b2", priorityInfo, "hardware watchdog disarmed"},
		msgWatchdogStarves:  {"9614623630b748a2a2a7603a951b0e44", priorityAlert, "the hardware watchdog is about to reset the node"},
		msgWatchdogFailed:   {"f02abd9dc68a4d2f96632ebd92f04437", priorityError, "the hardware watchdog cannot be operated"},
		msgStopping:         {"7d3b6e1fa49c4c0b8e52d90f61a7c3e4", priorityWarning, "the agent is not back, stopping the members of the master"},
	}

	return table[min(k, messageCount-1)]
}

// field is one value in a message.
type field struct{ key, value string }

func number(n uint64) string { return strconv.FormatUint(n, 10) }
func signed(n int64) string  { return strconv.FormatInt(n, 10) }
