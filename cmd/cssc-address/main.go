package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/netip"
	"os"
	"os/signal"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/coreos/go-systemd/v22/daemon"

	"github.com/cssc-ha/cssc/agent/lease"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/program"
	"github.com/cssc-ha/cssc/internal/decide/migration"
	"github.com/cssc-ha/cssc/internal/wire/addressunit"
)

// fallbackRole stands for an address of the vice whose unit is also active on the master.
const fallbackRole = "vice-or-master"

// gcPercent keeps the heap from filling its default of 4 MiB, which is several times what the addresses need.
const gcPercent = 25

func main() { os.Exit(run(context.Background(), os.Args[1:], os.Stdout, os.Stderr)) }

// command holds the values of the command line.
type command struct {
	request

	// list is the instance of a shared unit, and members are its addresses.
	list    string
	members []addressunit.Member

	serve, start, reload, stop, probe bool
	readyFD                           int
}

// run executes one command line and returns the exit status.
func run(ctx context.Context, args []string, out, errOut io.Writer) int {
	var c command
	flags := flag.NewFlagSet("cssc-address", flag.ContinueOnError)
	flags.StringVar(&c.Role, "role", "master", "role that has the address: master, vice or "+fallbackRole)
	flags.StringVar(&c.Record, "record", "", "file with the lease record (default: that of the role)")
	flags.StringVar(&c.Interface, "interface", "", "interface of the address (default: the one with its network)")
	flags.StringVar(&c.Label, "label", os.Getenv(addressunit.LabelVariable), "label of an IPv4 address")
	flags.StringVar(&c.MAC, "mac", os.Getenv(addressunit.MACVariable), "virtual MAC of the address")
	flags.StringVar(&c.list, "list", "", "with --start, --reload and --stop: the instance of cssc-addresses@.service")
	flags.BoolVar(&c.reload, "reload", false, "replace the addresses of a list, and leave those alone that stay")
	flags.BoolVar(&c.Force, "force", false, "add the address even if another machine seems to use it")
	flags.IntVar(&c.Rate, "arp-rate", defaultRate(), "ARP or NDP packets per second and interface, or 0 for no limit")
	flags.BoolVar(&c.serve, "serve", false, "hold all requested addresses, see cssc-address.service")
	flags.BoolVar(&c.start, "start", false, "request the address from cssc-address.service and wait until it is added")
	flags.BoolVar(&c.stop, "stop", false, "withdraw the request and remove the address")
	flags.BoolVar(&c.probe, "probe", false, "find out whether the address is in use, and change nothing")
	flags.IntVar(&c.readyFD, "ready-fd", 0, "file descriptor that receives a line when the address is added")
	if status, isDone := program.Parse(flags, args, out, errOut); isDone {
		return status
	}
	if err := c.check(flags.Args()); err != nil {
		_, _ = fmt.Fprintf(errOut, "cssc-address: %v\n", err)

		return 2
	}
	if !c.serve && !c.stop && isMoveOpen() {
		notify(fmt.Sprint("EXTEND_TIMEOUT_USEC=", (migration.HandoverTimeout + startLimit).Microseconds()))
	}
	if err := c.execute(ctx); err != nil {
		if c.IP.IsValid() {
			err = fmt.Errorf("%s: %w", c.IP.Addr(), err)
		}
		_, _ = fmt.Fprintf(errOut, "cssc-address: %v\n", err)
		notify(fmt.Sprintf("STATUS=%v\nERRNO=%d", err, syscall.EADDRNOTAVAIL)) // cssc status shows it
		if _, isUsed := errors.AsType[*inUseError](err); isUsed && c.probe {
			return addressunit.ExitInUse
		}

		return 1
	}

	return 0
}

// defaultRate returns the rate that cssc-generator has given the unit.
func defaultRate() int {
	if rate, err := strconv.Atoi(os.Getenv(addressunit.RateVariable)); err == nil {
		return rate
	}

	return addressunit.DefaultARPRate
}

// check checks the options and reads the address.
func (c *command) check(args []string) error {
	if c.Role == fallbackRole {
		c.Role = "vice"
		c.Fallback = true
	}
	if group := names.OwnGroup(); group != "" && c.Record == "" {
		c.Record = filepath.Join(names.DirOf(group, names.RunDir), filepath.Base(recordOf(c.Role)))
	}
	modes := slices.DeleteFunc([]bool{c.serve, c.start, c.reload, c.stop, c.probe}, func(isSet bool) bool { return !isSet })
	switch {
	case len(modes) > 1, c.serve && len(args) > 0:
		return errors.New("want only one of --serve, --start, --reload, --stop and --probe, and no address with --serve")
	case c.serve:
		return nil
	case c.Rate != 0 && (c.Rate < addressunit.MinARPRate || c.Rate > addressunit.MaxARPRate):
		return fmt.Errorf("want a rate of %d to %d, or 0 for no limit, got %d", addressunit.MinARPRate, addressunit.MaxARPRate, c.Rate)
	case c.Role != "master" && c.Role != "vice":
		return fmt.Errorf("want the role master or vice, got %q", c.Role)
	case c.MAC != "" && !addressunit.IsMAC(c.MAC):
		return fmt.Errorf("want a MAC address like 00:00:5e:00:01:33, got %q", c.MAC)
	case c.list != "" || c.reload:
		return c.readList(args)
	}

	return c.readAddress(args)
}

func (c *command) readList(args []string) error {
	if !isInstance(c.list) || !c.start && !c.reload && !c.stop || c.stop != (len(args) == 0) {
		return errors.New("want --list=NAME with --start or --reload and addresses, or with --stop alone")
	}
	for _, arg := range args {
		member, err := addressunit.ParseMember(arg)
		if err != nil {
			return err
		}
		c.members = append(c.members, member)
	}

	return nil
}

func (c *command) readAddress(args []string) error {
	switch {
	case c.stop: // only the name of the unit remains after the address has left the configuration
		ip, err := netip.ParseAddr(strings.Join(args, " "))
		c.IP = single(ip)
		if err != nil {
			return fmt.Errorf("want one address, like 192.0.2.100, got %q", args)
		}
	case len(args) == 1:
		c.IP, _ = netip.ParsePrefix(args[0])
	}
	if !c.IP.IsValid() {
		return fmt.Errorf("want one address with the length of its network, like 192.0.2.100/24, got %q; see \"cssc-address --help\"", args)
	}

	return nil
}

func (c *command) execute(ctx context.Context) error {
	instance := cmp.Or(c.list, c.IP.Addr().String())
	if c.start {
		link := invocationPrefix + addressunit.OfInstance(instance)

		return start(ctx, addressunit.RunDir, instance, unitRequest{request: c.request, Members: c.members, InvocationLink: link})
	}
	k, err := openKernel()
	if err != nil {
		return err
	}
	connections := os.Getenv(addressunit.ConnectionsVariable)
	k.resetsConnections = connections == "reset" || (c.stop || c.reload) && connections != "keep"
	switch {
	case c.stop && c.MAC != "": // a process of its own may have been killed
		return errors.Join(stop(addressunit.RunDir, instance, k.reset, k.release), k.macvlans.sweep())
	case c.stop:
		return stop(addressunit.RunDir, instance, k.reset, k.release)
	case c.reload:
		notify("STATUS=\nERRNO=0") // those of an earlier reload

		return reload(ctx, addressunit.RunDir, instance, c.members, k.release)
	case c.probe:
		return k.withHost(ctx, c.request, unitPort{}, &k.packets, probeUnused)
	}
	lease.LockProgram()
	debug.SetGCPercent(gcPercent)
	if c.serve {
		return serve(ctx, k)
	}
	ctx, cancel := signal.NotifyContext(ctx, syscall.SIGTERM, os.Interrupt)
	defer cancel()
	go keepAlive(k, func() string { return "" })

	return k.hold(ctx, c.request, unitPort{onReady: c.reportReady, onReport: func(problem string) { notify("STATUS=" + problem) }})
}

func (c *command) reportReady() {
	if c.readyFD == 0 {
		notify(daemon.SdNotifyReady)

		return
	}
	_, _ = syscall.Write(c.readyFD, []byte("\n"))
	_ = syscall.Close(c.readyFD)
}
