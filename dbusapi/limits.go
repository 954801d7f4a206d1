package dbusapi

import (
	"time"

	"github.com/cssc-ha/cssc/levels"
)

// These limits are part of the interface, see org.cssc.Agent1(5). A request beyond a limit gets an
// error.
const (
	// MaxComponentName bounds the name of a component, in bytes.
	MaxComponentName = levels.MaxComponentName
	// MaxMessage bounds the text of Done and the reasons of ReportHealth and of an operation, in bytes.
	MaxMessage = 1024
	// MaxOptions bounds the keys of an a{sv}.
	MaxOptions = 16
	// MaxNodeName bounds the name of a node, in bytes.
	MaxNodeName = 128
	// MaxConfigKey bounds the key of GetConfig, in bytes.
	MaxConfigKey = 128
	// MaxCall bounds a method call with its header, in bytes. A larger call is not read and gets
	// the error LimitsExceeded.
	MaxCall = 16 << 10
	// MaxQueuedPerClient bounds the waiting calls of one connection. The next call gets the error
	// Busy.
	MaxQueuedPerClient = 1024
	// MaxQueued bounds the waiting calls of all connections. Beyond it, each connection may still
	// have MinQueuedPerClient.
	MaxQueued = 4096
	// MinQueuedPerClient is the number of waiting calls that every connection may always have.
	MinQueuedPerClient = 8
	// MaxAuthorizing bounds the simultaneous polkit requests of one connection.
	MaxAuthorizing = 4
	// MaxAuthorizingAll bounds the simultaneous polkit requests of all connections.
	MaxAuthorizingAll = 64
	// MaxTimeoutUSec bounds the option timeout-usec to one day.
	MaxTimeoutUSec = uint64(24 * time.Hour / time.Microsecond)
)

const (
	// maxAuthorizingPerUser keeps one user's open password dialogs from using up MaxAuthorizingAll.
	maxAuthorizingPerUser = 32
	// maxServerReply bounds replies and signals to the agent, in bytes. Larger ones are not read.
	maxServerReply = 1 << 20
	// maxBusMessage is the limit of D-Bus for a message, in bytes. A client reads replies and signals
	// up to it, because a history or the status of a large node may exceed maxServerReply.
	maxBusMessage = 1 << 27
	// maxHeader bounds the header of an oversized call that still gets an error reply, in bytes.
	maxHeader = 4 << 10
	// maxOutgoing bounds the messages that wait for the bus.
	maxOutgoing = 16384
	// maxReplies bounds the replies among them. They may be large, and must not fill the memory if
	// the bus is slow.
	maxReplies = 64
	// maxEvents bounds the events that wait for a reader of Client.Events.
	maxEvents = 1024
	// maxClosedTags bounds the closed tags that a client remembers.
	maxClosedTags = 4096

	// maxHistoryLimit bounds the limit of History and NodeHistory, so that it fits an int and a uint32.
	maxHistoryLimit = 1 << 20
	// writeAtOnce is the number of bytes after which combined messages are written.
	writeAtOnce = 32 << 10

	// writeTimeout is the time after which a bus that accepts no data counts as lost.
	writeTimeout = 10 * time.Second
	// connectTimeout bounds connecting, authenticating and requesting the name.
	connectTimeout = 10 * time.Second
	// backendTimeout bounds one request to the agent.
	backendTimeout = 20 * time.Second
	// applyTimeout replaces it for calls that wait for the checks of a configuration, which grow with its size.
	applyTimeout = 10 * time.Minute
	// lookupTimeout bounds a request to the bus, to systemd, or to polkit without interaction.
	lookupTimeout = 3 * time.Second
	// interactionTimeout bounds a polkit request for which the user enters a password.
	interactionTimeout = 120 * time.Second
	// flushTimeout bounds the sending of queued messages when the server stops.
	flushTimeout = time.Second
	// minRetryDelay and maxRetryDelay are the first and the longest delay between attempts.
	minRetryDelay = 50 * time.Millisecond
	maxRetryDelay = 2 * time.Second
	// workers is the number of calls that run at the same time, each of another connection.
	workers = 6
	// maxSlowCalls bounds the slow calls among them: this many for root and authorized calls, and this many for all others.
	maxSlowCalls = 2
)
