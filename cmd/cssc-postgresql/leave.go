package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/internal/replicated"
	"github.com/cssc-ha/cssc/levels"
)

func leaveCommand() *cobra.Command {
	return &cobra.Command{
		Use: "leave", Short: "Undo init or join; the master, which goes last, then runs the database without the cluster", Args: cobra.NoArgs,
		RunE: func(command *cobra.Command, _ []string) error {
			i, err := loadInstallation()
			if err != nil {
				return err
			}

			return replicated.WithStatusIfAny(command.Context(), i.Group, func(client *dbusapi.Client, status *levels.Status) error {
				return (&setup{command, client, status}).leave(command.Context(), i)
			})
		},
	}
}

// leave starts only the data of the last member. It deletes its configuration last, so that it can be repeated.
func (s *setup) leave(ctx context.Context, i *installation) error {
	self := s.status.Node
	isMember := slices.Contains(s.members(), self)
	isLast := isMember && (len(s.members()) == 1 || s.status.Master == self && !s.hasStandby())
	if isMember && !isLast && s.status.Master == self {
		return fmt.Errorf("%s runs the primary, and a standby is in sync; first run this on each standby, or switch over", self)
	}
	if isMember && s.status.Master != self && (isLast || s.status.Master == "") {
		return fmt.Errorf("%s may have the only copy of the data; repeat this when the cluster has a master, see: cssc status", self)
	}
	if err := systemctl(ctx, "disable", "--now", mainUnit, spareUnit); err != nil {
		return err
	}
	if err := i.undoSetup(ctx, isLast); err != nil {
		return err
	}
	if isLast {
		if err := s.runAlone(ctx, i); err != nil {
			return err
		}
	} else {
		s.say("The data in %s stay. They become outdated, so no server starts on them by itself.", i.DataDirectory)
	}
	if s.client != nil {
		if err := s.client.Reload(ctx); err != nil {
			return fmt.Errorf("reload the agent: %w", err)
		}
	}

	return os.RemoveAll(filepath.Dir(configPath))
}

// hasStandby reports whether another member runs. The strict mode keeps the last one in the set after it has left.
func (s *setup) hasStandby() bool {
	return slices.ContainsFunc(s.status.ReplicationOf(component).Replicas, func(r levels.ReplicaView) bool {
		return r.InSync && r.Node != s.status.Node && !r.IsSilent
	})
}

// undoSetup also drops the slots of a primary, which would keep its log for ever.
func (i *installation) undoSetup(ctx context.Context, isPrimary bool) error {
	rules, _ := i.configured(ctx, "hba_file") // the data may be gone
	err := i.owner.do(func() (err error) {
		if rules != "" {
			_, err = editFile(rules, withoutAccessRules)
		}
		slots, _ := filepath.Glob(i.path("pg_replslot", slotPrefix+"*"))
		for _, slot := range slots {
			if isPrimary {
				err = errors.Join(err, os.RemoveAll(slot))
			}
		}

		return err
	})
	for _, name := range []string{"50-group.conf", "50-mounts.conf", "50-environment.conf"} {
		err = errors.Join(err, os.RemoveAll(dropInPath(mainUnit, name)), os.RemoveAll(dropInPath(spareUnit, name)))
	}

	return errors.Join(err, os.RemoveAll(componentPath), os.RemoveAll(primaryProfilePath))
}

// runAlone gives the database back to the unit of the distribution, and deletes the in-sync set.
func (s *setup) runAlone(ctx context.Context, i *installation) error {
	if err := i.keepListening(ctx); err != nil {
		return err
	}
	unit := i.formerUnit(ctx)
	if unit == "" {
		s.say("Start the database in %s by your own unit.", i.DataDirectory)
	} else {
		if err := errors.Join(i.enableFormerUnit(ctx, unit, true), systemctl(ctx, "daemon-reload"), systemctl(ctx, "start", unit)); err != nil {
			return err
		}
		s.say("%s runs the database on %s alone. Let the clients use the address of this node, which does not move.", unit, s.status.Node)
	}

	return s.client.DeleteInSync(ctx, component, s.status.Term)
}

// keepListening lets the clients connect as before. The line precedes the user's settings, as it did in the cluster.
func (i *installation) keepListening(ctx context.Context) error {
	if addresses, err := i.configured(ctx, "listen_addresses"); addresses != "localhost" {
		return err
	}

	return i.owner.do(func() error {
		_, err := editFile(i.ConfigFile, func(text string) string { return listenEverywhere + strings.TrimPrefix(text, listenEverywhere) })

		return err
	})
}
