package main

import (
	"context"
	"io"
	"os"
	"time"

	"golang.org/x/sys/unix"
	"golang.org/x/term"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/lease"
	"github.com/cssc-ha/cssc/cmd/cssc/doctor"
	"github.com/cssc-ha/cssc/cmd/cssc/setup"
	"github.com/cssc-ha/cssc/internal/alert"
	"github.com/cssc-ha/cssc/internal/serviceunit"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/units"
)

// system holds the connections of a command to its environment: streams, terminal, clocks and
// agent. Tests replace them.
type system struct {
	in       io.Reader
	out, err io.Writer
	getenv   func(string) string
	// terminalIn and terminalOut mean that input and output are a terminal.
	terminalIn, terminalOut bool
	// size returns the size of the terminal; 0 without one.
	size func() (columns, rows int)
	// boot reads CLOCK_BOOTTIME, on which every levels.Instant is based.
	boot func() levels.Instant
	// lease reads the lease clock, in nanoseconds.
	lease func() int64
	// now returns the calendar time.
	now  func() time.Time
	dial func(ctx context.Context, address string) (*connection, error)
	// attach and detach change the targets of a unit.
	attach func(ctx context.Context, unit string, targets []levels.Target) (warnings []string, err error)
	detach func(ctx context.Context, unit string) error
	// inspect reads the state and the targets of a unit.
	inspect func(ctx context.Context, unit string) (serviceunit.State, error)
	// attachable and attached return the units that shell completion offers.
	attachable, attached func() []string
	// levels returns the configured levels of this node for shell completion, or the defaults if
	// the configuration is invalid.
	levels func() levels.Config
	// limits and graph read the time limits and the unit dependencies for verify.
	limits func(ctx context.Context) systemLimits
	graph  func(ranges units.LevelRanges) []finding
	// alerts reads the alerts from the configuration files, and runAlert runs one.
	alerts   func() ([]config.Alert, error)
	runAlert func(ctx context.Context, action alert.Action, environment []string) error
	// host reads the state of the operating system for doctor.
	host func(ctx context.Context, members []levels.MemberView, address string) (doctor.Host, doctor.Fact[[]doctor.Member])
	// machine has the files and the service that init and join set up.
	machine setup.Machine
	// readSecret reads a line from the terminal without echo.
	readSecret func(ctx context.Context) (string, error)
}

func newSystem() system {
	return system{
		in:          os.Stdin,
		out:         os.Stdout,
		err:         os.Stderr,
		getenv:      os.Getenv,
		terminalIn:  term.IsTerminal(int(os.Stdin.Fd())),
		terminalOut: term.IsTerminal(int(os.Stdout.Fd())),
		size:        terminalSize,
		boot:        bootClock,
		lease:       new(lease.Clock).Now,
		now:         time.Now,
		dial:        dial,
		attach:      units.Attach,
		detach:      units.Detach,
		inspect:     units.Attacher{}.Inspect,
		attachable:  units.Attacher{}.Attachable,
		attached:    units.Attacher{}.Attached,
		levels:      configuredLevels,
		limits:      readLimits,
		graph:       checkGraph,
		alerts:      loadAlerts,
		runAlert:    runTestAlert,
		host:        readHost,
		machine:     setup.ThisMachine(),
		readSecret:  readSecret,
	}
}

func (s system) width() int {
	columns, _ := s.size()

	return columns
}

func terminalSize() (columns, rows int) {
	columns, rows, _ = term.GetSize(int(os.Stdout.Fd())) // 0 after an error

	return columns, rows
}

func bootClock() levels.Instant { return levels.Instant(lease.ReadClock(unix.CLOCK_BOOTTIME)) }

// connectSystemd opens a connection to systemd and logind, which lasts until ctx ends.
func connectSystemd(ctx context.Context) *units.System {
	systemd := units.NewSystem(units.Options{})
	go func() { _ = systemd.Run(ctx) }()

	return systemd
}
