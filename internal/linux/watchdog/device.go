package watchdog

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/internal/base/shell"
)

const (
	// firstDevice is the device that systemd uses by default. legacyDevice is a second name for it, with another number,
	// or else the only name of a driver such as ipmi_watchdog. systemd falls back to it.
	firstDevice  = "/dev/watchdog0"
	legacyDevice = "/dev/watchdog"
)

// Open opens a watchdog, which starts it, and returns the descriptor.
func Open(path string) (int, error) {
	fd, err := unix.Open(path, unix.O_WRONLY|unix.O_CLOEXEC|unix.O_NOCTTY|unix.O_NONBLOCK, 0)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return 0, missingError(path, legacyDevice)
	case errors.Is(err, unix.EBUSY):
		return 0, fmt.Errorf("another program holds %s; stop it, or name another device; to find it: fuser -v %s", path, shell.Quote(path))
	case errors.Is(err, fs.ErrPermission):
		return 0, fmt.Errorf("open %s: %w; the guard may open only watchdogs; if this is one: systemctl restart cssc-guard", path, err)
	case err != nil:
		return 0, fmt.Errorf("open %s: %w", path, err)
	}
	if _, _, err = descriptor(fd).support(); err != nil {
		_ = unix.Close(fd)

		return 0, fmt.Errorf("%s is not a watchdog; to list them: ls /dev/watchdog*", path)
	}

	return fd, nil
}

// missingError explains that a device does not exist. A driver outside the kernel's watchdog core has only the legacy device.
func missingError(path, legacy string) error {
	if _, err := os.Stat(legacy); err == nil && path == firstDevice {
		return fmt.Errorf("%s does not exist, but %s does, as with ipmi_watchdog; set watchdog = %[2]q", path, legacy)
	}

	return fmt.Errorf("%s does not exist; load the driver of the watchdog, or name another device; to list them: ls /dev/watchdog*", path)
}

// descriptor implements deviceFile by system calls.
type descriptor int

func (d descriptor) support() (string, uint32, error) {
	info, err := unix.IoctlGetWatchdogInfo(int(d))
	if err != nil {
		return "", 0, err
	}

	return unix.ByteSliceToString(info.Identity[:]), info.Options, nil
}

func (d descriptor) get(request uint) (int, error) {
	value, err := unix.IoctlGetUint32(int(d), request)

	return int(value), err
}

func (d descriptor) set(request uint, value int) error {
	return unix.IoctlSetPointerInt(int(d), request, value)
}

func (d descriptor) write() error {
	_, err := unix.Write(int(d), []byte{0})

	return err
}

func (d descriptor) attribute(name string) string {
	var status unix.Stat_t
	if unix.Fstat(int(d), &status) != nil {
		return ""
	}

	return attribute(&status, name)
}

func (descriptor) parameter(module, name string) string {
	return readLine(filepath.Join("/sys/module", module, "parameters", name))
}

// Attribute returns a value that sysfs has for a watchdog, such as "identity", or "". It does not open the device.
func Attribute(path, name string) string {
	var status unix.Stat_t
	if unix.Stat(modernName(path), &status) != nil {
		return ""
	}

	return attribute(&status, name)
}

func attribute(device *unix.Stat_t, name string) string {
	return readLine(fmt.Sprintf("/sys/dev/char/%d:%d/%s", unix.Major(device.Rdev), unix.Minor(device.Rdev), name))
}

// modernName resolves the links to a device, and the legacy name.
func modernName(path string) string {
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		path = resolved
	}
	if path == legacyDevice {
		return firstDevice
	}

	return path
}

// CheckSystemd returns an error if systemd would feed the device. settings are those that make it use its own device, which is
// its WatchdogDevice= or "".
func CheckSystemd(path, own string, settings []string) error {
	if len(settings) == 0 || modernName(cmp.Or(own, firstDevice)) != modernName(path) {
		return nil
	}

	return fmt.Errorf("systemd uses %s too, and would keep a stuck master alive; set %s=off in the section [Manager] of "+
		"/etc/systemd/system.conf.d/watchdog.conf, then run: systemctl daemon-reexec", path, strings.Join(settings, "=off and "))
}
