package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/cmd/cssc-drbd/mirror"
)

// withDisk is withSession for a command whose first argument is a disk that is set up.
func withDisk(work func(ctx context.Context, s *session, c *config, r *resource) error) func(*cobra.Command, []string) error {
	return withSession(func(ctx context.Context, s *session, args []string) error {
		c, r, err := loadDisk(ctx, args[0])
		if err != nil {
			return err
		}

		return work(ctx, s, c, r)
	})
}

func loadDisk(ctx context.Context, name string) (*config, *resource, error) {
	c, err := loadConfig(name)
	if err != nil {
		return nil, nil, err
	}
	r, err := loadResource(ctx, c.Name)

	return &c, r, err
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
			if err = errors.Join(err, c.Name.startUnit(context.WithoutCancel(ctx))); err != nil {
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
			if err = sysStatfs(c.Mount, &before); err != nil {
				return err
			}
			grow := []string{"resize2fs", devicePath(r.minor)}
			if before.Type == unix.XFS_SUPER_MAGIC {
				grow = []string{"xfs_growfs", c.Mount}
			}
			// A copy of the new space would take the peer out of the set. The file system reads nothing there that it has not written.
			resize := drbdadm("--", "--assume-clean", "resize", c.Name.String()) // the front end knows only the options of DRBD 9
			if err = cmp.Or(execute(ctx, resize, grow), sysStatfs(c.Mount, &after)); err != nil {
				return err
			}
			size, err := deviceSize(r.minor)
			if err != nil {
				return err
			}
			if after.Blocks == before.Blocks {
				return fmt.Errorf("%s already fills the smaller device, with %d MiB; enlarge the devices of both nodes", c.Name, size>>20)
			}
			s.say("%s has grown to %d MiB.", c.Name, size>>20)

			return nil
		}),
	}
}
