package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// userspace counts the soft reboots of systemd 254 and 255, which do not count them themselves. It is saved in the
// directory of the state of this boot, which outlives a soft reboot.
type userspace struct {
	SoftReboots uint32 `json:"soft_reboots"`
	// Started is when systemd began to start units.
	Started time.Duration `json:"started"`
}

const userspaceFile = "userspace"

// next returns the record for an agent that finds this start of the units. The first agent of a boot counts from 0.
func (u userspace) next(started time.Duration) userspace {
	if u.Started != 0 && started != 0 && started != u.Started {
		u.SoftReboots++
	}
	if started != 0 {
		u.Started = started
	}

	return u
}

// incarnation identifies the boot or soft reboot. A soft reboot keeps the boot ID. Containers can
// share the kernel's boot ID, so the start time of PID 1 is included. With another bus, as in
// tests, only the boot ID is used.
func (n *node) incarnation(ctx context.Context, s settings) (string, error) {
	text, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return "", fmt.Errorf("identify the boot: %w", err)
	}
	boot := strings.TrimSpace(string(text))
	if s.bus != "" {
		return boot, nil
	}
	ctx, cancel := context.WithTimeout(ctx, bootTimeout)
	defer cancel()
	count, err := n.softReboots(ctx, filepath.Join(s.runDir, userspaceFile))
	var booted time.Duration
	if err == nil {
		booted, err = n.system.Booted(ctx)
	}
	if err != nil {
		return "", fmt.Errorf("identify the boot: %w", err)
	}

	return fmt.Sprintf("%s.%d.%d", boot, count, booted.Microseconds()), nil
}

// softReboots returns the number of soft reboots in this boot. If systemd has them and does not count them, it counts
// them in the file.
func (n *node) softReboots(ctx context.Context, path string) (uint32, error) {
	count, counted, err := n.system.SoftReboots(ctx)
	if err != nil || counted {
		return count, err
	}
	if can, err := n.system.CanSoftReboot(ctx); err != nil || !can {
		return 0, err
	}
	started, err := n.system.UserspaceStarted(ctx)
	if err != nil {
		return 0, err
	}
	var before userspace
	text, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(text, &before)
	}
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		n.log.WarnContext(ctx, "cannot read the number of soft reboots", "file", path, "error", err)
	}
	now := before.next(started)
	if now == before {
		return now.SoftReboots, nil
	}
	if text, err = json.Marshal(now); err == nil {
		err = os.WriteFile(path, text, 0o600)
	}
	if err != nil {
		n.log.WarnContext(ctx, "cannot save the number of soft reboots", "file", path, "error", err)
	}

	return now.SoftReboots, nil
}
