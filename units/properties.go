package units

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/internal/base/lists"
)

// Reload makes systemd run its generators and load its unit files again. It returns when systemd
// has finished.
func (d *Driver) Reload(ctx context.Context) error {
	// The shared connection is replaced when systemd does not answer a task for a while.
	return Attacher{Address: d.link.options.Address}.with(ctx, reload)
}

// SoftReboots returns the number of soft reboots since the last boot. /run and the boot ID survive
// a soft reboot. counted is false before systemd 256, which does not count them.
func (s *System) SoftReboots(ctx context.Context) (count uint32, counted bool, err error) {
	count, err = property[uint32](ctx, s.link, managerObject(), systemdManager, "SoftRebootsCount")
	if isRemote(err, busName+".Error.UnknownProperty") {
		return 0, false, nil
	}

	return count, err == nil, err
}

const softRebootUnit = "soft-reboot.target"

// CanSoftReboot reports whether systemd has soft reboots, as from 254 on.
func (s *System) CanSoftReboot(ctx context.Context) (bool, error) {
	state, err := property[string](ctx, s.link, unitObject(softRebootUnit), unitInterface, "LoadState")

	return state == "loaded", err
}

// UserspaceStarted returns when this boot or soft reboot began to start units, on CLOCK_MONOTONIC. Unlike
// [System.Booted], it changes with a soft reboot in every version.
func (s *System) UserspaceStarted(ctx context.Context) (time.Duration, error) {
	usec, err := property[uint64](ctx, s.link, unitObject("sysinit.target"), unitInterface, "ActiveEnterTimestampMonotonic")

	return time.Duration(min(usec, math.MaxInt64/1000)) * time.Microsecond, err
}

// Booted returns the start time of PID 1 on CLOCK_MONOTONIC. It survives a daemon-reexec. It also
// differs between containers, which share the boot ID of the kernel.
func (s *System) Booted(ctx context.Context) (time.Duration, error) {
	usec, err := property[uint64](ctx, s.link, managerObject(), systemdManager, "UserspaceTimestampMonotonic")

	return time.Duration(min(usec, math.MaxInt64/1000)) * time.Microsecond, err
}

// Stopping reports whether PID 1 is shutting the system down. It then refuses to start units.
func (s *System) Stopping(ctx context.Context) (bool, error) {
	state, err := property[string](ctx, s.link, managerObject(), systemdManager, "SystemState")

	return state == "stopping", err
}

// Running reports whether a service is active or reloading. It is false for an unknown service, and for one that is
// still starting or waits for a restart.
func (s *System) Running(ctx context.Context, service string) (bool, error) {
	state, err := property[string](ctx, s.link, unitObject(service), unitInterface, "ActiveState")

	return state == "active" || state == "reloading", err
}

// StopTimeout returns the loaded TimeoutStopSec= of a service, or 0 if there is no limit.
func (s *System) StopTimeout(ctx context.Context, service string) (time.Duration, error) {
	usec, err := property[uint64](ctx, s.link, unitObject(service), serviceInterface, "TimeoutStopUSec")

	return limitOf(usec), err
}

// caller is a session, or what waits for one or opens one.
type caller interface {
	call(ctx context.Context, to object, method string, args ...any) *dbus.Call
}

// callManager calls a method of PID 1.
func callManager(ctx context.Context, by caller, method string, args ...any) *dbus.Call {
	return by.call(ctx, managerObject(), systemdManager+"."+method, args...)
}

// property reads one property. A value of another type is an error.
func property[T any](ctx context.Context, by caller, of object, iface, name string) (T, error) {
	var zero T
	var reply dbus.Variant
	if err := by.call(ctx, of, propertiesGet, iface, name).Store(&reply); err != nil {
		return zero, fmt.Errorf("read %s property %s: %w", of.destination, name, err)
	}
	value, ok := reply.Value().(T)
	if !ok {
		return zero, fmt.Errorf("read %s property %s: value of type %s, want %T", of.destination, name, reply.Signature(), zero)
	}

	return value, nil
}

// unitProperties reads properties of a unit in one batch. Their names are like "Service.Result"; the keys of the result are like
// "Result". It returns those that systemd has sent, and the first error.
func (s *session) unitProperties(ctx context.Context, unit string, names ...string) (found propertyValues, err error) {
	requests := lists.Map(names, func(name string) request {
		iface, key, _ := strings.Cut(name, ".")

		return propertyRequest(unit, systemdName+"."+iface, key)
	})
	found = propertyValues{}
	for i, call := range s.callAll(ctx, requests) {
		var reply dbus.Variant
		if failure := call.Store(&reply); failure != nil {
			err = cmp.Or(err, failure)
		} else {
			_, key, _ := strings.Cut(names[i], ".")
			found[key] = reply
		}
	}

	return found, err
}
