package cli

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"
	"golang.org/x/term"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/lease"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
	"github.com/cssc-ha/cssc/units"
)

// App is one invocation of cssc: its streams, its clocks, its clients, and the flags that all commands have. Tests replace the
// first three.
type App struct {
	In       io.Reader
	Out, Err io.Writer
	Getenv   func(string) string
	// TerminalIn and TerminalOut mean that input and output are a terminal.
	TerminalIn, TerminalOut bool
	// Size returns the size of the terminal; 0 without one.
	Size func() (columns, rows int)
	// Boot reads CLOCK_BOOTTIME, on which every levels.Instant is based.
	Boot func() levels.Instant
	// Now returns the calendar time.
	Now   func() time.Time
	Dial  func(ctx context.Context, address, group string) (*Agent, error)
	Units Units
	// Levels returns the configured levels of a group on this node, or the defaults if the configuration is invalid.
	Levels func(group string) machine.Config

	AsJSON    bool
	IsVerbose bool
	Address   string
	Timeout   time.Duration
	// Group is the selected group, or "" for the default one. IsGroupNamed means that --group has selected it.
	Group        string
	IsGroupNamed bool
}

// Units reads and changes the targets of this node's units, as [units.Attacher] does.
type Units interface {
	Attach(ctx context.Context, unit string, targets []levels.Target) (warnings []string, err error)
	Detach(ctx context.Context, unit string) error
	Inspect(ctx context.Context, unit string) (serviceunit.State, error)
	Attachable() []string
	Attached() []string
}

// New returns the invocation of this process.
func New() *App {
	return &App{
		In: os.Stdin, Out: os.Stdout, Err: os.Stderr, Getenv: os.Getenv,
		TerminalIn: term.IsTerminal(int(os.Stdin.Fd())), TerminalOut: term.IsTerminal(int(os.Stdout.Fd())), Size: terminalSize,
		Boot: bootClock, Now: time.Now, Dial: dial, Units: units.Attacher{}, Levels: configuredLevels,
	}
}

// Silent returns a copy that prints no progress and no result, for a step of a larger command.
func (a *App) Silent() *App {
	step := *a
	step.Out = io.Discard
	step.TerminalOut = false

	return &step
}

// Default time limits, which --timeout replaces.
const (
	CallTimeout      = 15 * time.Second
	ReloadTimeout    = CallTimeout + levels.ReloadTimeout // systemd reads its unit files again
	KeysTimeout      = 40 * time.Second                   // several requests to every node
	OperationTimeout = 30 * time.Minute
	// ClusterTimeout limits an operation on all nodes, which run one after another.
	ClusterTimeout = 24 * time.Hour
)

// Limited returns ctx with the time limit of --timeout, or with the default of the command, where 0 is none.
func (a *App) Limited(ctx context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	if a.Timeout > 0 {
		limit = a.Timeout
	}
	if limit == 0 {
		return context.WithCancel(ctx)
	}

	return context.WithTimeout(ctx, limit)
}

// WithAgent connects to the agent, calls work within the time limit, and closes the connection.
func (a *App) WithAgent(ctx context.Context, limit time.Duration, work func(context.Context, *Agent) error) error {
	ctx, cancel := a.Limited(ctx, limit)
	defer cancel()
	agent, err := a.Dial(ctx, a.Address, a.Group)
	if err != nil {
		return err
	}
	defer func() { _ = agent.Close() }()

	return work(ctx, agent)
}

// OnAgent returns the RunE of a command whose whole work is WithAgent.
func (a *App) OnAgent(limit time.Duration, work func(ctx context.Context, agent *Agent, args []string) error,
) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		return a.WithAgent(cmd.Context(), limit, func(ctx context.Context, agent *Agent) error { return work(ctx, agent, args) })
	}
}

// WithStatus is WithAgent for work that begins with the status of this node.
func (a *App) WithStatus(ctx context.Context, limit time.Duration, work func(context.Context, *Agent, *levels.Status) error) error {
	return a.WithAgent(ctx, limit, func(ctx context.Context, agent *Agent) error {
		status, err := agent.Status(ctx)
		if err != nil {
			return err
		}

		return work(ctx, agent, status)
	})
}

// OnStatus is OnAgent for WithStatus.
func (a *App) OnStatus(limit time.Duration, work func(ctx context.Context, agent *Agent, status *levels.Status, args []string) error,
) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		return a.WithStatus(cmd.Context(), limit, func(ctx context.Context, agent *Agent, status *levels.Status) error {
			return work(ctx, agent, status, args)
		})
	}
}

// Ask is WithAgent for work that returns a value.
func Ask[T any](ctx context.Context, a *App, limit time.Duration, work func(context.Context, *Agent) (T, error)) (T, error) {
	var result T
	err := a.WithAgent(ctx, limit, func(ctx context.Context, agent *Agent) (err error) {
		result, err = work(ctx, agent)

		return err
	})

	return result, err
}

// Status reads the status of this node on a connection of its own.
func (a *App) Status(ctx context.Context) (*levels.Status, error) {
	return Ask(ctx, a, CallTimeout, func(ctx context.Context, agent *Agent) (*levels.Status, error) { return agent.Status(ctx) })
}

// NodeStatus asks the agent for the status of a node.
func (a *App) NodeStatus(ctx context.Context, node levels.NodeID) (*levels.Status, error) {
	return Ask(ctx, a, CallTimeout, func(ctx context.Context, agent *Agent) (*levels.Status, error) { return StatusOfNode(ctx, agent, node) })
}

// Width returns the columns of the terminal; 0 without one.
func (a *App) Width() int {
	columns, _ := a.Size()

	return columns
}

func terminalSize() (columns, rows int) {
	columns, rows, _ = term.GetSize(int(os.Stdout.Fd())) // 0 after an error

	return columns, rows
}

func bootClock() levels.Instant { return levels.Instant(lease.ReadClock(unix.CLOCK_BOOTTIME)) }

// MaxMembers limits the units whose properties a command reads from systemd.
const MaxMembers = 500

// IsStandaloneBoot reports whether this boot was requested as stand-alone, and no agent has been started since.
func IsStandaloneBoot(runDir string) bool {
	return Exists(filepath.Join(runDir, "standalone")) && !Exists(filepath.Join(runDir, "config.json"))
}

// Exists reports whether this user can see the file.
func Exists(path string) bool {
	_, err := os.Stat(path)

	return err == nil
}

// configuredLevels returns the levels of this node's configuration, or the defaults if it is
// invalid.
func configuredLevels(group string) machine.Config {
	loaded, err := config.Load(names.ConfigDir)
	if err != nil {
		return machine.DefaultConfig("")
	}
	own, _ := loaded.OfGroup(group)

	return own.Levels
}

// SystemTimeout limits a request to systemd.
const SystemTimeout = 5 * time.Second

// ConnectSystemd opens a connection to systemd and logind, which lasts until ctx ends.
func ConnectSystemd(ctx context.Context) *units.System {
	systemd := units.NewSystem(units.Options{})
	go func() { _ = systemd.Run(ctx) }()

	return systemd
}
