package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/internal/linux/ifaddr"
	"github.com/cssc-ha/cssc/internal/wire/addressunit"
)

// downgradeWindow is how long the addresses stay without their prefixes, so that an abandoned downgrade leaves no wrong source.
const downgradeWindow = 10 * time.Minute

// dropPrefixes gives all addresses the length 32, and waits until they have it. A version before 0.5 takes an entry with a prefix for
// that of another program, and adds its own only when that one has expired. It prints nothing if no address needs that.
func dropPrefixes(out io.Writer) error {
	all, err := ifaddr.List()
	if err != nil || !slices.ContainsFunc(all, hasLeasedPrefix) && !isDowngrading() {
		return err
	}
	err = os.WriteFile(addressunit.NoPrefixMarker, nil, 0o644)
	if errors.Is(err, os.ErrNotExist) {
		return nil // no address has been started
	}
	if err != nil {
		return err
	}
	retries := time.NewTicker(retryInterval)
	defer retries.Stop()
	for range holderTimeout / retryInterval {
		all, err := ifaddr.List()
		if err == nil && !slices.ContainsFunc(all, hasLeasedPrefix) {
			_, _ = fmt.Fprintf(out, "For the downgrade, the virtual addresses have no prefixes during the next %.0f minutes, "+
				"so packets may get another source.\nTo cancel: rm %s\n", downgradeWindow.Minutes(), addressunit.NoPrefixMarker)

			return nil
		}
		<-retries.C
	}

	return errors.Join(errors.New("an address keeps its prefix, because an outdated process renews it; see: cssc status"),
		os.Remove(addressunit.NoPrefixMarker))
}

func hasLeasedPrefix(one ifaddr.Entry) bool {
	return one.IsLeased && one.Addr().Is4() && !one.IsSingleIP()
}

// isDowngrading reports whether dropPrefixes has run within downgradeWindow.
func isDowngrading() bool {
	marker, err := os.Stat(addressunit.NoPrefixMarker)

	return err == nil && time.Since(marker.ModTime()).Abs() < downgradeWindow
}

// removeOldRoute is called before an address that is in use gets its prefix. Versions before 0.5 give each address a route to its network,
// and that of a later address would keep it the source.
func (k *kernel) removeOldRoute(ip netip.Prefix, link int) {
	if k.rankOf(ip).primary.IsValid() {
		_ = k.change(unix.RTM_DELROUTE, 0, routeMessage(ip, link)...) // it rarely exists
	}
}

// detachAll gives each address of the node a process of its own and stops the holder, as version 0.2 needs it. No unit restarts,
// because that would remove the address and restart the units that require it.
func detachAll(ctx context.Context) error {
	if _, err := os.Stat(addressunit.RunDir); errors.Is(err, os.ErrNotExist) {
		return nil // no holder has run
	}
	if err := os.WriteFile(addressunit.DetachMarker, nil, 0o644); err != nil {
		return err
	}
	err := systemctl(ctx, "daemon-reload")
	for _, ip := range addressunit.Requested(addressunit.RunDir) { // one at a time, so that the holder keeps its CPU time
		if err == nil {
			err = reloadToDetach(ctx, ip)
		}
	}
	if err != nil {
		return errors.Join(err, os.Remove(addressunit.DetachMarker), systemctl(ctx, "daemon-reload"))
	}
	if err := systemctl(ctx, "daemon-reload"); err != nil { // without requests, the generator masks the holder
		return err
	}
	_ = systemctl(ctx, "stop", addressunit.Holder) // it holds nothing
	_ = systemctl(ctx, "reset-failed", addressunit.Holder)

	return nil
}

// reloadToDetach lets the unit of an address run detach.
func reloadToDetach(ctx context.Context, ip netip.Addr) error {
	unit := addressunit.Name(ip)
	err := systemctl(ctx, "reload", unit)
	file, openErr := openRequest(addressunit.RunDir, ip.String())
	if errors.Is(openErr, os.ErrNotExist) {
		return nil
	}
	defer func() { _ = file.Close() }()
	if r, _ := file.read(); r.hasOutlivedUnit() {
		return os.Remove(file.Name())
	}

	return errors.Join(fmt.Errorf("%s did not get a process of its own; remove its drop-ins that need a oneshot service or reset "+
		"ExecReload=, see: systemctl cat %s", unit, shell.Quote(unit)), err)
}

func systemctl(ctx context.Context, args ...string) error {
	if output, err := exec.CommandContext(ctx, "systemctl", args...).CombinedOutput(); err != nil {
		return fmt.Errorf("systemctl %s: %w: %s", strings.Join(args, " "), err, strings.TrimSpace(string(output)))
	}

	return nil
}

// detach moves an address from the holder to a new process, which spawn starts. Both renew the address for a moment.
func detach(ctx context.Context, dir string, ip netip.Addr, spawn func(request) error) error {
	file, err := openRequest(dir, ip.String())
	if errors.Is(err, os.ErrNotExist) {
		return nil // the unit has a process already
	}
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }()
	r, err := file.read()
	if err == nil {
		err = spawn(r.request)
	}
	if err == nil {
		err = file.add(unitRequest{IsDetached: true})
	}
	if err != nil {
		return fmt.Errorf("move the address to a process of its own: %w", err)
	}
	// The holder removes the address of a withdrawn request, but not that of a repeated one. A holder that is down removes nothing.
	_, _ = askHolder(ctx, dir, ip.String())

	return os.Remove(file.Name())
}

// spawnMain starts a process that keeps the address, waits until it does, and makes it the main process of the unit.
func spawnMain(r request) error {
	program, err := os.Executable()
	if err != nil {
		return err
	}
	ready, childEnd, err := os.Pipe()
	if err != nil {
		return err
	}
	defer func() { _ = ready.Close() }()
	role := r.Role
	if r.Fallback {
		role = fallbackRole
	}
	child, err := os.StartProcess(program, []string{
		program, "--ready-fd=3", "--force=" + strconv.FormatBool(r.Force), "--role=" + role, "--record=" + r.Record, "--interface=" + r.Interface,
		"--label=" + r.Label, "--mac=" + r.MAC, "--arp-rate=" + strconv.Itoa(r.Rate), r.IP.String(),
	}, &os.ProcAttr{Files: []*os.File{os.Stdin, os.Stdout, os.Stderr, childEnd}})
	if err = errors.Join(err, childEnd.Close()); err != nil {
		return err
	}
	if _, err := ready.Read(make([]byte, 1)); err != nil {
		return errors.New("the process has exited")
	}
	notify("MAINPID=" + strconv.Itoa(child.Pid))

	return nil
}
