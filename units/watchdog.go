package units

import (
	"context"

	"github.com/cssc-ha/cssc/internal/base/names"
)

// GuardDeviceDropIn is the path of the drop-in of [GenerateGuardDevice], as in [Generated].
const GuardDeviceDropIn = names.GuardUnit + ".d/50-cssc-watchdog.conf"

// GenerateGuardDevice renders the drop-in that lets the guard open a hardware watchdog, and no other device.
func GenerateGuardDevice() string {
	return madeFromConfig + `: access to the hardware watchdog.
[Unit]
# systemd resolves char-watchdog when the guard starts, which may be before the driver is loaded.
Wants=modprobe@watchdog.service
After=modprobe@watchdog.service
[Service]
Environment=CSSC_WATCHDOG=1
PrivateDevices=no
DevicePolicy=closed
DeviceAllow=char-watchdog rw
# /dev/watchdog
DeviceAllow=/dev/char/10:130 rw
# Opening and closing the device feed it, so it stays open while the guard restarts.
FileDescriptorStoreMax=2
`
}

// WatchdogUse returns WatchdogDevice= of systemd, and the names of the settings that make it open that device.
func (p *PrivateConn) WatchdogUse(ctx context.Context) (device string, settings []string, err error) {
	s, err := p.session(ctx)
	if err != nil {
		return "", nil, err
	}
	for _, name := range []string{"RuntimeWatchdog", "RebootWatchdog", "KExecWatchdog"} {
		timeout, err := property[uint64](ctx, s, managerObject(), systemdManager, name+"USec")
		if err != nil {
			return "", nil, err
		}
		if timeout != 0 {
			settings = append(settings, name+"Sec")
		}
	}
	device, err = property[string](ctx, s, managerObject(), systemdManager, "WatchdogDevice")
	if isRemote(err, busName+".Error.UnknownProperty") {
		return "", settings, nil
	}

	return device, settings, err
}

// Stopping reports whether PID 1 is shutting the system down.
func (p *PrivateConn) Stopping(ctx context.Context) (bool, error) {
	s, err := p.session(ctx)
	if err != nil {
		return false, err
	}
	state, err := property[string](ctx, s, managerObject(), systemdManager, "SystemState")

	return state == "stopping", err
}
