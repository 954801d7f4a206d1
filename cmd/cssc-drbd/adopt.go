package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc-drbd/mirror"
	"github.com/cssc-ha/cssc/internal/base/atomicfile"
)

const backupSuffix = ".before-cssc"

func adoptCommand() *cobra.Command {
	var c config
	var mayOverwrite bool
	command := &cobra.Command{
		Use: "adopt RESOURCE", Short: "Let the cluster run an existing resource; first on the master, then on the other node",
		Args: cobra.ExactArgs(1),
		RunE: withSession(func(ctx context.Context, s *session, args []string) (err error) {
			if c.Name, err = parseName(args[0]); err != nil {
				return err
			}
			c.Mount = cleanPath(c.Mount)
			c.Group = s.group

			return s.adopt(ctx, &c, mayOverwrite)
		}),
	}
	c.addFlags(command)
	command.Flags().BoolVar(&mayOverwrite, "overwrite", false, "on the second node: discard its changes if it is not connected")

	return command
}

func (s *session) adopt(ctx context.Context, c *config, mayOverwrite bool) error {
	if err := cmp.Or(c.Group.CheckSole(ctx, c.Name.component()), s.choosePeer(c), checkInstallable(ctx, c)); err != nil {
		return err
	}
	isRepeated, err := isSetUp(ctx, c, "")
	if err != nil {
		return err
	}
	if !isRepeated {
		if err = s.takeOver(ctx, c, mayOverwrite); err != nil {
			return err
		}
	}
	if err = s.install(ctx, c); err == nil && s.isMaster() && !isRepeated {
		s.say("%s is mounted on %s. No other node can be master until you run the same command on %s.", c.Name, c.Mount, c.Peer)
	}

	return err
}

func (s *session) takeOver(ctx context.Context, c *config, mayOverwrite bool) error {
	r, err := loadResource(ctx, c.Name)
	if err = cmp.Or(err, c.checkApart(otherDisks(c.Name))); err != nil {
		return err
	}
	if found := unsafeSetting(safeSettings(c.Name)[:2], r.options); found != "" {
		return fmt.Errorf("%s; change that on both nodes, and run: drbdadm adjust %s", found, c.Name)
	}
	kernel, err := readState(r.minor)
	if err != nil {
		return err
	}
	if s.isMaster() {
		err = cmp.Or(s.requireMaster(), s.checkFirst(ctx, c), checkOrigin(kernel.Kernel, c.Name))
	} else if err = s.checkDispensable(ctx, c); err != nil {
		err = fmt.Errorf("%w; adopt it on the master first", err)
	} else if kernel.IsPrimary || kernel.Link != mirror.LinkUp && !mayOverwrite {
		err = fmt.Errorf("%s is primary or not connected here, so this copy may have changes of its own; see: drbdadm status %[1]s; "+
			"to discard them, make it secondary and add --overwrite", c.Name)
	}
	if err != nil {
		return err
	}
	if err = s.secure(r); err != nil {
		return err
	}
	// The saved voter and the count of losses may be of another group.
	if err = errors.Join(atomicfile.Remove(c.Name.voterPath()), c.Name.markShared()); err != nil {
		return err
	}
	if kernel.Disk != mirror.Diskless {
		err = execute(ctx, drbdadm("adjust", c.Name.String()))
	}
	if err != nil || !s.isMaster() {
		return err
	}

	return s.createSet(ctx, c.Name)
}

// checkOrigin wants evidence that this copy is the newest. A stale one calls itself UpToDate too.
func checkOrigin(k mirror.Kernel, name diskName) error {
	switch {
	case k.IsPeerPrimary:
		return errors.New("the other node is primary; make it the master with cssc switchover, and adopt there first")
	case k.Disk != mirror.UpToDate || !k.IsPrimary && k.Link != mirror.LinkUp:
		return fmt.Errorf("this copy must be UpToDate, and primary or connected; see: drbdadm status %s; to start it, run on both nodes: "+
			"drbdadm up %[1]s", name)
	default:
		return nil
	}
}

var topLevelPattern = regexp.MustCompile(`(?m)^\s*(resource|common|global|include)\s`)

// secure rewrites the file of the resource with the safe settings, and keeps the old one beside it.
func (s *session) secure(r *resource) error {
	path := r.path()
	old, err := os.ReadFile(path)
	if err != nil || strings.HasPrefix(string(old), writtenBy) {
		return err
	}
	if !strings.HasSuffix(path, ".res") || len(topLevelPattern.FindAllIndex(old, -1)) != 1 {
		return fmt.Errorf("%s has more than the resource %s; move its definition to %s", path, r.name, r.name.resourcePath())
	}
	if err = writeFile(path+backupSuffix, string(old), privateMode); err != nil {
		return err
	}
	s.say("%s gets the settings that cssc-drbd(8) requires; the old file is %[1]s%s", path, backupSuffix)

	return writeFile(path, withSafeSettings(r.name, r.text), privateMode)
}
