package main

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	agentconfig "github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/internal/base/atomicfile"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/internal/replicated"
	"github.com/cssc-ha/cssc/internal/wire/activeconfig"
	"github.com/cssc-ha/cssc/levels"
)

func removeCommand() *cobra.Command {
	return &cobra.Command{
		Use: "remove NAME", Short: "Take the disk out of the cluster and keep its data; first on the standby", Args: cobra.ExactArgs(1),
		RunE: func(command *cobra.Command, args []string) error {
			ctx := command.Context()
			if err := loadModule(ctx); err != nil {
				return err
			}
			c, r, err := loadDisk(ctx, args[0])
			if err != nil {
				return err
			}

			return replicated.WithStatusIfAny(ctx, c.Group, func(client *dbusapi.Client, status *levels.Status) error {
				return (&session{command, client, status, c.Group}).remove(ctx, c, r)
			})
		},
	}
}

// remove offers to mount only the master's copy, because any other becomes outdated.
func (s *session) remove(ctx context.Context, c *config, r *resource) error {
	if s.client != nil {
		if err := s.unlistMount(ctx, c); err != nil {
			return err
		}
	}
	err := execute(ctx, systemctl("stop", c.mountUnit()), systemctl("stop", c.Name.unit()), drbdsetup("down", c.Name.String()),
		systemctl("disable", "--no-reload", c.mountUnit(), c.Name.unit()))
	if err != nil {
		return err
	}
	_ = protect(c.Mount, false) // it fails where the flag could not be set
	err = errors.Join(atomicfile.Remove(c.mountUnitPath()), atomicfile.Remove(c.Name.dropInPath()), atomicfile.Remove(c.Name.configPath()))
	if s.client != nil {
		err = errors.Join(err, s.client.Reload(ctx))
	}
	if err != nil {
		return err
	}
	s.say("%s and %s are kept.", r.device, r.path())
	if !s.isMaster() {
		return nil
	}
	s.say("To use the files without DRBD, run: wipefs --all --types drbd %s && mount %[1]s %s", shell.Quote(r.device), shell.Quote(c.Mount))

	return s.client.DeleteInSync(ctx, c.Name.component(), s.status.Term)
}

// unlistMount undoes listMount. The master's link keeps the disk mounted.
func (s *session) unlistMount(ctx context.Context, c *config) error {
	if s.isMaster() {
		if err := s.checkFirst(ctx, c); err != nil {
			return fmt.Errorf("%s is still in sync; remove the disk there first: %w", c.Peer, err)
		}
	}
	cluster, err := activeconfig.LoadMerged(rootDir+names.RunDir, rootDir+names.ConfigDir)
	if err != nil || !slices.ContainsFunc(cluster.Services, func(s agentconfig.Service) bool { return s.Unit == c.mountUnit() }) {
		return err
	}

	return execute(ctx, c.serviceCommand("remove", "--yes"))
}
