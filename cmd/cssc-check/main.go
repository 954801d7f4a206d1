package main

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"sync"

	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/program"
	"github.com/cssc-ha/cssc/internal/base/release"
	"github.com/cssc-ha/cssc/internal/wire/activeconfig"
	"github.com/cssc-ha/cssc/internal/wire/checkwire"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
	"github.com/cssc-ha/cssc/units"
)

const usage = `Usage: cssc-check serve      run the checks that the agent asks for
       cssc-check wait NAME  repeat a check until it passes
       cssc-check stand-in   be the process that scripts stop in place of keepalived
       cssc-check --version

systemd starts this program, see cssc-check(8).
`

// gcPercent keeps the heap from filling its default of 4 MiB, which is several times what the checks need.
const gcPercent = 25

func main() { os.Exit(program.Run(run)) }

func run(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	var err error
	switch {
	case len(args) == 1 && args[0] == "serve":
		debug.SetGCPercent(gcPercent)
		err = serveSocket(ctx, stderr)
	case len(args) == 1 && args[0] == "stand-in":
		err = runStandIn(ctx)
	case len(args) == 2 && args[0] == "wait":
		loaded, loadErr := activeconfig.LoadMerged(names.RunDir, names.ConfigDir)
		if err = loadErr; err == nil {
			err = waitForCheck(ctx, loaded.Checks, args[1], stderr)
		}
	case len(args) == 1 && args[0] == "--version":
		_, _ = fmt.Fprintln(stdout, "cssc-check", release.Version())
	case len(args) == 1 && (args[0] == "--help" || args[0] == "-h"):
		_, _ = io.WriteString(stdout, usage)
	default:
		_, _ = io.WriteString(stderr, usage)

		return 2
	}
	if err != nil {
		_, _ = fmt.Fprintln(stderr, "cssc-check:", err)

		return 1
	}

	return 0
}

// serveSocket runs the service. systemd provides an empty directory for the socket.
func serveSocket(ctx context.Context, log io.Writer) error {
	// A second processor would spin at each wake-up. The unit cannot say so, because the commands of checks inherit its environment.
	runtime.GOMAXPROCS(1)
	listener, err := new(net.ListenConfig).Listen(ctx, "unix", checkwire.Socket)
	if err != nil {
		return fmt.Errorf("%w; start it with: systemctl start %s", err, checkwire.Service)
	}
	ctx, cancel := context.WithCancel(ctx)
	var tasks sync.WaitGroup
	defer tasks.Wait()
	defer cancel()
	// Most nodes never ask for the state of a unit, and so need no connection to the bus.
	system := sync.OnceValue(func() *units.System {
		system := units.NewSystem(units.Options{})
		tasks.Go(func() { _ = system.Run(ctx) })

		return system
	})
	confine, err := delegatedGroups()
	if err != nil {
		_, _ = fmt.Fprintf(log, "<4>commands get no control groups, so a process that leaves its process group is not killed: %v\n", err)
	}
	h := &host{
		startUnit: func(ctx context.Context, name string) error { return system().StartService(ctx, name) },
		groups:    confine, portDir: names.PortDir, rateDir: names.AddressRunDir,
		unit: func(ctx context.Context, name string) (units.Activity, error) { return system().Activity(ctx, name) },
	}
	h.files.settings = func(ctx context.Context, order *checkwire.DataOrder) (serviceunit.Writer, error) {
		return system().Writer(ctx, order.Unit, order.Others)
	}
	if confine != nil {
		h.scripts = &scriptGroups{dir: filepath.Join(filepath.Dir(confine.dir), names.ScriptsUnit), startUnit: h.startUnit}
	}
	serve(ctx, listener, h)

	return nil
}
