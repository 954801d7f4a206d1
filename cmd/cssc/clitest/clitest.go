// Package clitest has what the tests of the commands share: an invocation without an operating system, and the statuses of
// typical clusters.
package clitest

import (
	"context"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// NewApp returns an invocation without bus, terminal and systemd.
func NewApp(out, errOut io.Writer) *cli.App {
	return &cli.App{
		In: strings.NewReader(""), Out: out, Err: errOut, Getenv: func(string) string { return "" },
		Size: func() (int, int) { return 0, 0 }, Boot: cli.New().Boot, Now: time.Now,
		Dial:  func(context.Context, string, string) (*cli.Agent, error) { return nil, dbusapi.ErrNoBus },
		Units: &Units{}, Levels: func(string) machine.Config { return machine.DefaultConfig("n1") },
	}
}

// Units is a systemd with the units db and web, of which the first is attached.
type Units struct {
	// Aliases has the own names of units.
	Aliases map[string]string
	// Attach records Targets, and returns Warnings and Err.
	Targets  []levels.Target
	Warnings []string
	Err      error
}

// Attach implements cli.Units.
func (u *Units) Attach(_ context.Context, _ string, targets []levels.Target) ([]string, error) {
	u.Targets = targets

	return u.Warnings, u.Err
}

// Detach implements cli.Units.
func (*Units) Detach(context.Context, string) error { return nil }

// Inspect implements cli.Units.
func (u *Units) Inspect(_ context.Context, unit string) (serviceunit.State, error) {
	return serviceunit.State{Unit: u.Aliases[unit]}, nil
}

// Attachable implements cli.Units.
func (*Units) Attachable() []string { return []string{"db.service", "web.service"} }

// Attached implements cli.Units.
func (*Units) Attached() []string { return []string{"db.service"} }

// Run runs a command line that may name the commands, and returns the exit status.
func Run(a *cli.App, args []string, commands ...*cobra.Command) int {
	return a.Run(cli.NewRoot(a, commands...), args)
}
