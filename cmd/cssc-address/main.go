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
	"runtime/debug"
	"syscall"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/lease"
)

// version is overwritten by the linker.
var version = "devel"

// gcPercent keeps the process small, as in cssc-guard.
const gcPercent = 20

func main() {
	debug.SetGCPercent(gcPercent)
	lease.LockProgram()
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	code := run(ctx, os.Args[1:], os.Stdout, os.Stderr)
	stop()
	os.Exit(code)
}

// settings are the values of the command line.
type settings struct {
	record, link, role string
	address            config.Address
	force              bool
}

// run executes one command line and returns the exit status.
func run(ctx context.Context, args []string, out, errOut io.Writer) int {
	var s settings
	flags := flag.NewFlagSet("cssc-address", flag.ContinueOnError)
	flags.SetOutput(errOut)
	flags.StringVar(&s.role, "role", "master", "role that has the address: master or vice")
	flags.StringVar(&s.record, "record", "", "file with the lease record (default: that of the role)")
	flags.StringVar(&s.link, "interface", "", "interface of the address (default: the one with its network)")
	flags.BoolVar(&s.force, "force", false, "add the address even if another machine seems to use it")
	early := flags.Bool("early", false, "add addresses while systemd starts their units, see cssc-address-early.service")
	show := flags.Bool("version", false, "print the version and exit")
	err := flags.Parse(args)
	switch {
	case errors.Is(err, flag.ErrHelp):
		return 0
	case err != nil:
		return 2
	case *show:
		_, _ = fmt.Fprintf(out, "cssc-address %s\n", version)

		return 0
	}
	if *early {
		conn, err := listenEarly(config.AddressSocket)
		if err == nil {
			err = serveEarly(ctx, conn, func(unit string) { addEarly(ctx, unit, out) })
		}
		if err != nil {
			_, _ = fmt.Fprintf(errOut, "cssc-address: %v\n", err)

			return 1
		}

		return 0
	}
	if s.role != "master" && s.role != "vice" {
		_, _ = fmt.Fprintf(errOut, "cssc-address: want the role master or vice, got %q\n", s.role)

		return 2
	}
	s.record = cmp.Or(s.record, recordOf(s.role))
	s.address.Interface = s.link
	if s.address.IP, err = netip.ParsePrefix(flags.Arg(0)); err != nil || flags.NArg() != 1 {
		_, _ = fmt.Fprintf(errOut, "cssc-address: want one address with the length of its network, like 192.0.2.100/24, got %q; see \"cssc-address --help\"\n", flags.Args())

		return 2
	}
	if err := serve(ctx, s); err != nil {
		text := fmt.Sprintf("%s: %v", s.address.IP.Addr(), err)
		_, _ = fmt.Fprintf(errOut, "cssc-address: %s\n", text)
		notify(fmt.Sprintf("STATUS=%s\nERRNO=%d", text, syscall.EADDRNOTAVAIL)) // cssc status shows it

		return 1
	}

	return 0
}

// recordOf returns the file with the lease record of a role.
func recordOf(role string) string {
	if role == "vice" {
		return lease.VicePath
	}

	return lease.Path
}

// serve keeps the address until ctx ends.
func serve(ctx context.Context, s settings) error {
	host, err := newSystemHost(ctx, s)
	if err != nil {
		return err
	}
	defer host.close()

	return (&holder{host: host, role: s.role, force: s.force}).run(ctx)
}
