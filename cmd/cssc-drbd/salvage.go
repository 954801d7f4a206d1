package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os/exec"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc-drbd/mirror"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/levels"
)

func salvageCommand() *cobra.Command {
	return &cobra.Command{
		Use: "salvage NAME", Short: "Repair half a copy and continue with it, if the other copy is gone for good", Args: cobra.ExactArgs(1),
		RunE: withDisk(func(ctx context.Context, s *session, c *config, r *resource) error {
			kernel, err := readState(r.minor)
			set := s.status.ReplicationOf(c.Name.component())
			switch {
			case err != nil:
				return err
			case kernel.Disk != mirror.Inconsistent || kernel.Link == mirror.LinkUp:
				return fmt.Errorf("%s is not an incomplete copy that has lost the other; see: cssc insync list", r.device)
			case set == nil || !slices.Equal(set.Members(), []levels.NodeID{s.status.Node}):
				return fmt.Errorf(advice.SalvageAfterLoss, c.Peer)
			}
			err = s.salvage(ctx, c, r)

			return errors.Join(err, c.Name.startUnit(context.WithoutCancel(ctx)))
		}),
	}
}

// salvage repairs the file system before anything mounts it: a resync copies blocks by their position, so it has parts of two ages.
func (s *session) salvage(ctx context.Context, c *config, r *resource) error {
	minor := strconv.Itoa(r.minor)
	device := devicePath(r.minor)
	if err := execute(ctx, systemctl("stop", r.name.unit())); err != nil {
		return err
	}
	if err := r.attach(ctx); err != nil {
		return err
	}
	// If blkid fails, e2fsck looks for a copy of the superblock.
	kind, _ := output(ctx, "blkid", "--probe", "--usages", "filesystem", "--output", "value", "--match-tag", "TYPE", r.device)
	repair := exec.CommandContext(ctx, "e2fsck", "-fy", device)
	isXFS := strings.TrimSpace(kind) == "xfs"
	if isXFS {
		repair = exec.CommandContext(ctx, "xfs_repair", "-L", device)
	}
	if repair.Err != nil {
		return repair.Err
	}
	if err := r.withPermit(ctx, drbdsetup("primary", minor, "--force")); err != nil {
		return err
	}
	repair.Stdout = s.command.OutOrStdout()
	repair.Stderr = s.command.ErrOrStderr()
	const corrected = 1 // the exit status of e2fsck
	if err := repair.Run(); err != nil && (isXFS || repair.ProcessState.ExitCode() != corrected) {
		ctx = context.WithoutCancel(ctx)

		return errors.Join(fmt.Errorf("%s: %w; the copy stays incomplete", repair, err),
			execute(ctx, drbdsetup("secondary", minor), drbdsetup("invalidate", minor)))
	}
	s.say("The file system is repaired. Any file may still be old or damaged, so check your data.")

	return errors.Join(releaseDevice(ctx, slog.New(slog.DiscardHandler), r.minor, c.Mount), r.name.removeMarks())
}
