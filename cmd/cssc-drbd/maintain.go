package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	agentconfig "github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/cmd/cssc-drbd/mirror"
	"github.com/cssc-ha/cssc/internal/base/atomicfile"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/wire/activeconfig"
)

// withDisk is withSession for a command whose first argument is a disk that is set up.
func withDisk(work func(ctx context.Context, s *session, c *config, r *resource) error) func(*cobra.Command, []string) error {
	return withSession(func(ctx context.Context, s *session, args []string) error {
		c, err := loadConfig(args[0])
		if err != nil {
			return err
		}
		r, err := loadResource(ctx, c.Name)
		if err != nil {
			return err
		}

		return work(ctx, s, &c, r)
	})
}

func replaceCommand() *cobra.Command {
	var target storage
	command := &cobra.Command{
		Use: "replace NAME DEVICE", Short: "Make a new copy on a device of this node, which must not be the master", Args: cobra.ExactArgs(2),
		RunE: withDisk(func(ctx context.Context, s *session, c *config, r *resource) error {
			target.device = s.command.Flags().Arg(1)
			if s.isMaster() {
				return errors.New("the master's copy cannot be replaced; first run: cssc switchover")
			}
			size, _ := deviceSize(r.minor) // 0 if the resource is down; DRBD then refuses a device that is too small
			if !isSameDevice(target.device, r.device) && target.metadata == "" {
				if err := target.checkTarget(ctx, size); err != nil { // before the working copy is given up
					return err
				}
			}
			err := s.replace(ctx, c, r, &target, size)
			if err = errors.Join(err, execute(context.WithoutCancel(ctx), systemctl("start", c.Name.unit()))); err != nil {
				return err
			}

			return s.await(ctx, c.Name)
		}),
	}
	target.addFlags(command.Flags())

	return command
}

func (s *session) replace(ctx context.Context, c *config, r *resource, target *storage, size int64) error {
	if err := execute(ctx, systemctl("stop", c.Name.unit()), drbdsetup("down", c.Name.String())); err != nil {
		return err
	}
	err := s.checkDispensable(ctx, c)
	for end := time.Now().Add(connectLimit); errors.Is(err, errMember) && time.Now().Before(end); err = s.checkDispensable(ctx, c) {
		<-time.After(waitInterval)
	}
	if err = cmp.Or(err, target.checkTarget(ctx, size)); err != nil {
		return err
	}
	if err = writeFile(r.path(), withSafeSettings(c.Name, r.withStorage(target)), privateMode); err != nil {
		return err
	}

	return target.initialize(ctx, c.Name, false)
}

func growCommand() *cobra.Command {
	return &cobra.Command{
		Use: "grow NAME", Short: "Grow the file system, on the master, after both devices have been enlarged", Args: cobra.ExactArgs(1),
		RunE: withDisk(func(ctx context.Context, s *session, c *config, r *resource) error {
			kernel, err := readState(r.minor)
			if err = cmp.Or(err, s.requireMaster()); err != nil {
				return err
			}
			if kernel.Disk != mirror.UpToDate || kernel.PeerDisk != mirror.UpToDate || !isOnDevice(unix.AT_FDCWD, c.Mount, r.minor) {
				return fmt.Errorf("%s must be mounted, and in sync on both nodes; see: cssc insync list", c.Name)
			}
			var before, after unix.Statfs_t // the resource grows by itself when both nodes attach a larger device
			if err = unix.Statfs(c.Mount, &before); err != nil {
				return err
			}
			grow := []string{"resize2fs", devicePath(r.minor)}
			if before.Type == unix.XFS_SUPER_MAGIC {
				grow = []string{"xfs_growfs", c.Mount}
			}
			// A copy of the new space would take the peer out of the set. The file system reads nothing there that it has not written.
			resize := drbdadm("--", "--assume-clean", "resize", c.Name.String()) // the front end knows only the options of DRBD 9
			if err = cmp.Or(execute(ctx, resize, grow), unix.Statfs(c.Mount, &after)); err != nil {
				return err
			}
			size, err := deviceSize(r.minor)
			if err == nil && after.Blocks == before.Blocks {
				return fmt.Errorf("%s already fills the smaller device, with %d MiB; enlarge the devices of both nodes", c.Name, size>>20)
			}
			s.say("%s has grown to %d MiB.", c.Name, size>>20)

			return err
		}),
	}
}

func removeCommand() *cobra.Command {
	return &cobra.Command{
		Use: "remove NAME", Short: "Take the disk out of the cluster and keep its data; first on the standby", Args: cobra.ExactArgs(1),
		RunE: withDisk(func(ctx context.Context, s *session, c *config, r *resource) error {
			if s.isMaster() {
				if err := s.checkFirst(ctx, c); err != nil {
					return fmt.Errorf("%s is still in sync; remove the disk there first: %w", c.Peer, err)
				}
			}
			cluster, err := activeconfig.LoadMerged(names.RunDir, names.ConfigDir)
			if err == nil && slices.ContainsFunc(cluster.Services, func(s agentconfig.Service) bool { return s.Unit == c.mountUnit() }) {
				err = execute(ctx, c.serviceCommand("remove", "--yes")) // the master's link keeps it mounted
			}
			if err != nil {
				return err
			}
			err = execute(ctx, systemctl("stop", c.mountUnit()), systemctl("stop", c.Name.unit()), drbdsetup("down", c.Name.String()),
				systemctl("disable", "--no-reload", c.mountUnit(), c.Name.unit()))
			if err != nil {
				return err
			}
			_ = protect(c.Mount, false) // it fails where the flag could not be set
			err = errors.Join(atomicfile.Remove(c.mountUnitPath()), atomicfile.Remove(c.Name.dropInPath()), atomicfile.Remove(c.Name.configPath()),
				s.client.Reload(ctx))
			if err == nil && s.isMaster() {
				err = s.client.DeleteInSync(ctx, c.Name.component(), s.status.Term)
			}
			if err == nil {
				s.say("%s and %s are kept.", r.device, r.path())
			}

			return err
		}),
	}
}
