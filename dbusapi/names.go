package dbusapi

import (
	"net/url"
	"strconv"
	"strings"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/linux/busconn"
	"github.com/cssc-ha/cssc/levels"
)

// These names identify the interface. They contain the version, so that version 2 can run alongside
// version 1.
const (
	BusName               = names.Bus
	RootPath              = names.BusRoot
	ManagerInterface      = names.ManagerInterface
	NodeInterface         = names.NodeInterface
	OperationInterface    = names.OperationInterface
	RegistrationInterface = names.RegistrationInterface
)

// The flags of callbacks and operations.
const (
	// FlagNoboot says that no reboot follows the shutdown.
	FlagNoboot uint64 = 1
	// FlagFailover says, in a call for a new master, that the former one was lost.
	FlagFailover uint64 = 2
	// FlagInitial says, in a call for reconnect or node-change, that it describes the state at the registration.
	FlagInitial uint64 = 4
	// FlagCatchUp says that the node had passed the level when the component registered.
	FlagCatchUp uint64 = 8
)

// The states of Done.
const (
	StatusDone  int32 = 0
	StatusError int32 = -1
)

const (
	nodePrefix         = RootPath + "/node/"
	operationPrefix    = RootPath + "/operation/"
	registrationPrefix = RootPath + "/registration/"
	// oversizePath replaces the path of a call that was too large to read.
	oversizePath = RootPath + "/oversize"

	driverName          = "org.freedesktop.DBus"
	peerInterface       = "org.freedesktop.DBus.Peer"
	introspectInterface = "org.freedesktop.DBus.Introspectable"
	propertiesInterface = "org.freedesktop.DBus.Properties"
	standardErrors      = "org.freedesktop.DBus.Error."
)

// NodePath returns the object path of a node. Bytes that a path must not contain are escaped as
// _xx, also a leading digit, as in sd-bus.
func NodePath(node levels.NodeID) dbus.ObjectPath {
	return dbus.ObjectPath(nodePrefix + busconn.Escape(string(node)))
}

// OperationPath returns the object path of an operation.
func OperationPath(id levels.OperationID) dbus.ObjectPath {
	return dbus.ObjectPath(operationPrefix + strconv.FormatUint(uint64(id), 10))
}

// RegistrationPath returns the object path of a registration.
func RegistrationPath(id levels.RegistrationID) dbus.ObjectPath {
	return dbus.ObjectPath(registrationPrefix + strconv.FormatUint(uint64(id), 10))
}

// parseNumberedPath is the inverse of OperationPath and RegistrationPath.
func parseNumberedPath(path dbus.ObjectPath, prefix string) (uint64, bool) {
	number, _ := strconv.ParseUint(strings.TrimPrefix(string(path), prefix), 10, 64) // after an error, the paths differ

	return number, string(path) == prefix+strconv.FormatUint(number, 10)
}

// unescape is the inverse of busconn.Escape. ok is false for a text that this cannot return.
func unescape(text string) (plain string, ok bool) {
	plain, _ = url.PathUnescape(strings.ReplaceAll(text, "_", "%")) // after an error it is "", which is "_"

	return plain, busconn.Escape(plain) == text
}

// noFlags is the value of the flags argument when no flag is set.
const noFlags uint64 = 0
