package main

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc-drbd/mirror"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/atomicfile"
	"github.com/cssc-ha/cssc/internal/base/names"
)

const statePath = "/proc/drbd"

func devicePath(minor int) string { return "/dev/drbd" + strconv.Itoa(minor) }

// loadModule fails unless the kernel has DRBD 8.4. Version 9 has other states, and promotes by itself.
func loadModule(ctx context.Context) error {
	if !mayExist(rootDir + statePath) {
		if _, err := output(ctx, "modprobe", "drbd"); err != nil {
			return fmt.Errorf("this kernel has no DRBD: %w", err)
		}
	}
	text, err := os.ReadFile(rootDir + statePath)
	if version, _, _ := strings.Cut(string(text), "\n"); err == nil && !strings.HasPrefix(version, "version: 8.4.") {
		return fmt.Errorf("%s shows %q; want the DRBD 8.4 that comes with Linux", statePath, version)
	}

	return err
}

// state is the entry of a device in /proc/drbd.
type state struct {
	mirror.Kernel

	// isTarget means that a resync overwrites this copy. percent is the progress of one in either direction, or "".
	isTarget  bool
	percent   string
	outOfSync int64
	// isBusy means that the disk has requests, and counters has the amounts that it has written and read. sent is that of the link.
	isBusy         bool
	counters, sent string
	// isDetaching means that the disk counts as Diskless, but that the kernel has not let go of it.
	isDetaching bool
}

// progress changes while the device is written to, also if only the peer has a disk.
func (s state) progress() string { return s.sent + s.counters }

func readState(minor int) (state, error) {
	text, err := os.ReadFile(rootDir + statePath)
	if err != nil {
		return state{}, err
	}

	return parseState(string(text), minor)
}

var (
	entryPattern   = regexp.MustCompile(`(?m)^ *(\d+): cs:(\w+)(.*(?:\n(?: {4}|\t).*)*)`)
	detailsPattern = regexp.MustCompile(`^ ro:(\w+)/(\w+) ds:(\w+)/(\w+) . ([rs]).*` +
		`\n *ns:(\d+) .* (dw:.*) lo:(\d+) .* oos:(\d+)(?:\n.*sync'ed: *(\d+))?`)
)

func parseState(text string, minor int) (s state, err error) {
	entries := entryPattern.FindAllStringSubmatch(text, -1)
	i := slices.IndexFunc(entries, func(entry []string) bool { return entry[1] == strconv.Itoa(minor) })
	if i < 0 || entries[i][2] == "Unconfigured" {
		return s, nil
	}
	connection := entries[i][2]
	details := detailsPattern.FindStringSubmatch(entries[i][3])
	if details == nil {
		return s, fmt.Errorf("%s has an unknown format: %q", statePath, entries[i][0])
	}
	disks := map[string]mirror.Disk{
		"Inconsistent": mirror.Inconsistent, "Outdated": mirror.Outdated, "Consistent": mirror.Consistent, "UpToDate": mirror.UpToDate,
	}
	s = state{
		IsPrimary: details[1] == "Primary", IsPeerPrimary: details[2] == "Primary", Disk: disks[details[3]], IsFrozen: details[5] == "s",
		isDetaching: details[3] == "Failed", sent: details[6], counters: details[7], percent: details[10],
	}
	switch {
	case connection == "StandAlone":
	case details[2] == "Unknown": // the kernel knows the peer's role exactly while it is connected
		s.Link = mirror.LinkWaiting
	default:
		s.Link = mirror.LinkUp
		s.PeerDisk = disks[details[4]]
	}
	s.isTarget = s.Link == mirror.LinkUp && s.Disk < mirror.UpToDate && s.PeerDisk == mirror.UpToDate

	s.isBusy = details[8] != "0" && s.Disk != mirror.Diskless
	kibibytes, err := strconv.ParseInt(details[9], 10, 64)
	s.outOfSync = kibibytes << 10

	return s, err
}

// watchKernel calls changed after each event of DRBD, until ctx ends. The caller also polls, so a lost event only costs time.
func watchKernel(ctx context.Context, changed func()) {
	for ctx.Err() == nil {
		command := exec.CommandContext(ctx, "drbdsetup", "events2", "all")
		if events, err := command.StdoutPipe(); err == nil && command.Start() == nil {
			for lines := bufio.NewScanner(events); lines.Scan(); {
				changed()
			}
			_ = command.Wait()
		}
		async.Sleep(ctx, time.Second)
	}
}

// perform performs the actions that concern neither the agent nor the file system. Those of a failover use drbdsetup, which
// reads no configuration.
func (r *resource) perform(ctx context.Context, action mirror.Action) error {
	name := r.name.String()
	minor := strconv.Itoa(r.minor)
	switch action { //nolint:exhaustive // see above
	case mirror.Mark:
		return writeFile(r.name.markPath(), "", publicMode)
	case mirror.Unmark:
		return r.unmark()
	case mirror.MarkFlushed:
		return atomicfile.Remove(r.name.unflushedPath())
	case mirror.KeepPeer:
		return writeFile(r.name.keepPeerPath(), "", publicMode)
	case mirror.MarkShared:
		return r.name.markShared()
	case mirror.Invalidate:
		return execute(ctx, drbdsetup("invalidate", minor))
	case mirror.InvalidatePeer:
		return execute(ctx, drbdsetup("invalidate-remote", minor))
	case mirror.Attach:
		return r.attach(ctx)
	case mirror.Connect:
		return execute(ctx, drbdadm("connect", name))
	case mirror.ConnectAndYield:
		return execute(ctx, drbdadm("connect", "--discard-my-data", name))
	case mirror.Disconnect:
		return execute(ctx, drbdsetup("disconnect", family(r.local)+":"+r.local.String(), family(r.remote)+":"+r.remote.String(), "--force"))
	case mirror.Promote:
		return execute(ctx, drbdsetup("primary", minor))
	case mirror.PromoteAlone:
		return r.withPermit(ctx, drbdsetup("primary", minor))
	case mirror.PromoteOutdated:
		return r.withPermit(ctx, drbdsetup("primary", minor, "--force"))
	case mirror.Resume:
		return execute(ctx, drbdsetup("resume-io", minor))
	default:
		return fmt.Errorf("%v is no action of the kernel", action)
	}
}

// unmark must not delete the mark of a new failure, which the kernel's handler saves at any time.
func (r *resource) unmark() error {
	if err := os.Rename(r.name.markPath(), r.name.oldMarkPath()); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	if kernel, err := readState(r.minor); err != nil || kernel.Disk != mirror.UpToDate {
		return err
	}

	return atomicfile.Remove(r.name.oldMarkPath())
}

// attach starts over, because a device that has lost its disk remembers which data it has exposed, and may refuse the disk.
func (r *resource) attach(ctx context.Context) error {
	name := r.name.String()
	if err := execute(ctx, drbdsetup("down", name)); err != nil {
		return err
	}
	// Internal metadata must move to the end of a device that has been enlarged. After a failure, the attachment tells why.
	_ = execute(ctx, drbdadm("check-resize", name))
	markErr := r.markUnflushed(ctx)
	// Without the device, a mount would wait for it instead of failing, and delay the handover.
	if err := cmp.Or(execute(ctx, drbdadm("new-resource", name), drbdadm("new-minor", name)), markErr); err != nil {
		return err
	}

	return execute(ctx, drbdadm("attach", name))
}

// markUnflushed must precede the attachment, which clears the flags that tell.
func (r *resource) markUnflushed(ctx context.Context) error {
	if !hasVolatileCache(r.device) {
		return nil
	}
	identifiers, err := output(ctx, drbdadm("get-gi", r.name.String())...)
	if err != nil || !wasConnectedStandby(identifiers) {
		return err
	}

	return writeFile(r.name.unflushedPath(), "", publicMode)
}

// standbyPattern matches the flags consistent, up to date, not primary and connected.
var standbyPattern = regexp.MustCompile(`(?m)^(?:[0-9A-F]{16}:){4}1:1:0:1:`)

// wasConnectedStandby reports whether the metadata are those of a standby that has lost power while it took writes. A primary does not
// wait until that disk has flushed them.
func wasConnectedStandby(identifiers string) bool { return standbyPattern.MatchString(identifiers) }

// withPermit lets the handler fence-peer succeed during a command. At any other time it fails, which keeps the I/O frozen.
func (r *resource) withPermit(ctx context.Context, command []string) error {
	err := errors.Join(os.MkdirAll(rootDir+names.DRBDRunDir, directoryMode), os.WriteFile(r.name.permitPath(), nil, publicMode))
	if err != nil {
		return err
	}

	return errors.Join(execute(ctx, command), atomicfile.Remove(r.name.permitPath()))
}
