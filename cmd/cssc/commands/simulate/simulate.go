// Package simulate has cssc simulate, which tests the callbacks of a program without root, systemd or a cluster.
//
// The machine of the levels and the D-Bus server are the agent's. This package stands in for what surrounds them:
//
//	life.go      the election and the operator, who take the node through its roles
//	loop.go      the event loop, and the report of the calls
//	backend.go   the requests of the program
//	program.go   systemd, with the program as its only unit
//	bus.go       the system bus
package simulate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"slices"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// Command returns cssc simulate.
func Command(a *cli.App) *cobra.Command {
	var role, level string
	var isForced bool
	cmd := &cobra.Command{
		Use:                   "simulate [--role ROLE] [--level LEVEL] [--force] -- COMMAND [ARGUMENT …]",
		DisableFlagsInUseLine: true,
		Short:                 "Test the callbacks of a program without root, systemd or a cluster",
		Long: "Start COMMAND on a private bus, and take a simulated node through init, promote, demote and shut. " +
			"Print each call with its answer and its time, and fail if a call fails, hangs or is never made. " +
			"What the program does in its callbacks is real. --timeout limits its start, its stop and each call (default 90s).",
		Example: "  cssc simulate -- ./my-service\n  cssc simulate -- cssc run-callback --component db --promote 3 -- ./switch",
		Args:    cobra.ArbitraryArgs,

		ValidArgsFunction: cli.CompleteFiles,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return cli.Misuse(cmd, "COMMAND is missing", "usage: "+cmd.UseLine())
			}
			if a.AsJSON || a.Address != "" {
				return cli.Misuse(cmd, "it has its own bus, and prints no JSON", "omit --bus and --json")
			}
			target, err := parseTarget(role, level)
			if err != nil {
				return cli.Misuse(cmd, err.Error())
			}
			if !isForced {
				err = refuseMember(names.ConfigFile, names.Keyring, names.RunDir+"/config.json")
			}
			if err = cmp.Or(err, checkProgram(args[0])); err != nil {
				return err
			}

			return simulate(cmd.Context(), a, target, args)
		},
	}
	flags := cmd.Flags()
	flags.SetInterspersed(false)
	flags.StringVar(&role, "role", config.RoleAll, "run COMMAND as a service of this `ROLE`: all, master or vice")
	flags.StringVar(&level, "level", "0", "start COMMAND at this `LEVEL`")
	flags.BoolVar(&isForced, "force", false, "proceed even if this machine is a member of a cluster")
	cli.SetCompletion(cmd, "role", cli.CompleteFixed(roles()...))
	cli.SetCompletion(cmd, "level", cli.CompleteLevel(a, levels.Init))

	return cmd
}

func roles() []string {
	return []string{config.RoleAll, levels.RoleMaster.String(), levels.RoleVice.String()}
}

// parseTarget returns the target that cssc service add would choose.
func parseTarget(role, levelText string) (levels.Target, error) {
	if !slices.Contains(roles(), role) {
		return levels.Target{}, fmt.Errorf("--role %s: must be %s", role, cli.OneOf(roles()))
	}
	known := machine.DefaultConfig("").Sequences[levels.Init].LevelRange
	level, err := levels.ParseLevel(levelText)
	if _, isKnown := known.Index(level); err != nil || !isKnown {
		return levels.Target{}, fmt.Errorf("--level %s: must be 0 to %v, or last", levelText, known.Top)
	}
	if role == config.RoleAll {
		role = levels.Init.String()
	}

	return levels.Target{Group: role, Level: level}, nil
}

// refuseMember looks for the files of a node. It does not ask the agent, which may be stopped while another node is master.
func refuseMember(files ...string) error {
	for _, file := range files {
		if _, err := os.Stat(file); !errors.Is(err, fs.ErrNotExist) {
			return cli.Refusef("simulate: this machine belongs to a cluster (see %s), and the program's promote and demote would be real",
				file).WithHints("test on another machine, or if the program touches nothing that the cluster uses: cssc simulate --force …")
		}
	}

	return nil
}

// checkProgram refuses one that gains privileges, because sd-bus then ignores the environment and connects to the real bus.
func checkProgram(name string) error {
	path, err := exec.LookPath(name)
	if err != nil {
		return cli.Usagef("simulate: %w", err)
	}
	info, err := os.Stat(path)
	if err != nil {
		return cli.Usagef("simulate: %w", err)
	}
	if _, err = unix.Getxattr(path, "security.capability", nil); err == nil || info.Mode()&(fs.ModeSetuid|fs.ModeSetgid) != 0 {
		return cli.Refusef("simulate: %s is set-user-ID, set-group-ID or has capabilities, so it may ignore the private bus", path).
			WithHints("test a plain copy of the program, and run cssc simulate as the user that the program needs")
	}

	return nil
}

// simulate leaves no process behind. It creates no file: the sockets are abstract.
func simulate(ctx context.Context, a *cli.App, target levels.Target, command []string) error {
	defer adoptOrphans()()
	address, err := startBus()
	if err != nil {
		return err
	}
	n := newNode(a, target)
	stopServer, err := n.serve(ctx, address)
	if err != nil {
		return err
	}
	defer stopServer()
	if err = n.service.prepare(command, address, a.Group); err != nil {
		return err
	}
	defer func() { _ = n.service.socket.Close() }()

	return n.live(ctx)
}
