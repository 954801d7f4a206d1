package watchdog

import (
	"errors"
	"fmt"
	"time"

	"golang.org/x/sys/unix"
)

// ipmiIdentity is the identity of ipmi_watchdog, which implements the kernel's interface by itself.
const ipmiIdentity = "IPMI"

// deviceFile is what the kernel offers for one open watchdog.
type deviceFile interface {
	support() (identity string, options uint32, err error)
	get(request uint) (int, error)
	set(request uint, value int) error
	write() error
	// attribute returns a value of the device in sysfs, and parameter one of a module. Both return "" if there is none.
	attribute(name string) string
	parameter(module, name string) string
}

// Driver is a watchdog of the kernel. It implements all of [Device] but Close.
type Driver struct{ file deviceFile }

// NewDriver returns the driver behind an open descriptor.
func NewDriver(fd int) Driver { return Driver{descriptor(fd)} }

// Identify implements [Device].
func (d Driver) Identify() (string, error) {
	name, options, err := d.file.support()
	switch {
	case err != nil:
		return "", err
	case options&unix.WDIOF_ALARMONLY != 0:
		return "", fmt.Errorf("the driver %q only raises an alarm and resets nothing; name another device", name)
	case name == ipmiIdentity && d.file.parameter("ipmi_watchdog", "action") == "none":
		return "", errors.New("ipmi_watchdog has action=none and resets nothing; set action=reset in /etc/modprobe.d, and run: " +
			"echo reset >/sys/module/ipmi_watchdog/parameters/action")
	case options&unix.WDIOF_MAGICCLOSE == 0 && name != ipmiIdentity: // ipmi_watchdog keeps running, but announces no option
		return "", fmt.Errorf("the driver %q stops when its device is closed, so it would not survive the guard; name another device", name)
	}

	return name, nil
}

// SetTimeout implements [Device]. A driver with a fixed timeout keeps it.
//
// A pretimeout can panic the kernel that long before the timeout: hpwdt does so by default, 9 s early. It is cleared first, because
// it would apply to the new timeout at once, and because clearing it changes the timeout of some drivers.
func (d Driver) SetTimeout(timeout time.Duration) (time.Duration, error) {
	if d.seconds(unix.WDIOC_GETPRETIMEOUT) != 0 {
		_ = d.file.set(unix.WDIOC_SETPRETIMEOUT, 0) // some drivers report success and keep it, so only the next reading counts
	}
	err := d.file.set(unix.WDIOC_SETTIMEOUT, int(timeout/time.Second))
	if err != nil && !errors.Is(err, unix.EOPNOTSUPP) {
		return 0, fmt.Errorf("the driver refuses a timeout of %v%s: %w; change watchdog_timeout", timeout, d.limits(), err)
	}
	timeout = d.seconds(unix.WDIOC_GETTIMEOUT)
	pretimeout := d.seconds(unix.WDIOC_GETPRETIMEOUT)
	switch {
	case timeout == 0:
		return 0, errors.New("the driver does not report its timeout; name another device")
	case timeout-pretimeout < minFeedsBeforePretimeout*feedInterval(timeout):
		return 0, fmt.Errorf("the driver keeps a pretimeout of %v, which could panic a healthy master with a timeout of %v; "+
			"set watchdog_timeout to %v or more, or name another device", pretimeout, timeout, pretimeout+minFeedsBeforePretimeout*maxFeedInterval)
	}

	return timeout, nil
}

// seconds returns a time of the driver, or 0 if it has none.
func (d Driver) seconds(request uint) time.Duration {
	value, err := d.file.get(request)
	if err != nil {
		return 0
	}

	return time.Duration(value) * time.Second
}

// limits describes the timeouts that the driver accepts, if sysfs has them.
func (d Driver) limits() string {
	least := d.file.attribute("min_timeout")
	most := d.file.attribute("max_timeout")
	if least == "" || most == "" || most == "0" {
		return ""
	}

	return " (it accepts " + least + "s to " + most + "s)"
}

// Start implements [Device].
func (d Driver) Start() error {
	if err := d.file.set(unix.WDIOC_SETOPTIONS, unix.WDIOS_ENABLECARD); err != nil {
		return err
	}

	return d.Feed()
}

// Feed implements [Device]. Unlike WDIOC_KEEPALIVE, a write works with every driver.
func (d Driver) Feed() error { return d.file.write() }

// Stop implements [Device]. The magic close would take effect only when systemd has closed its descriptor, too.
func (d Driver) Stop() error { return d.file.set(unix.WDIOC_SETOPTIONS, unix.WDIOS_DISABLECARD) }

// ResetTime returns the longest time from a feed to the reset. Intel's TCO timer resets at its second expiry on many chipsets,
// which iTCO_wdt allows for only on the oldest. wdat_wdt drives the same timer where the firmware describes it.
func (s State) ResetTime() time.Duration {
	if s.Identity == "iTCO_wdt" || s.Identity == "wdat_wdt" {
		return 2 * s.Timeout
	}

	return s.Timeout
}
