package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/replicated"
)

// unitGroup is the group of the environment. In a unit it is the one whose guard ends this process, so no other master may promote it.
func unitGroup() replicated.Group { return replicated.Group(names.OwnGroup()) }

func savedGroup() replicated.Group {
	c, _, _ := loadConfig() // a command that needs the file reports its error

	return c.Group
}

// checkUnits refuses a node whose units are tied to another group, or still run in one.
func checkUnits(ctx context.Context, group replicated.Group) error {
	isInUse := func(verb string) bool { return systemctl(ctx, verb, mainUnit, spareUnit) == nil }
	if old, _, err := loadConfig(); err == nil && old.Group != group && (isInUse("is-active") || isInUse("is-enabled")) {
		return fmt.Errorf("this node still runs PostgreSQL in the group %s; to move it, see GROUPS in cssc-postgresql(8)", old.Group)
	}

	return cmp.Or(checkUnit(group, mainUnit), checkUnit(group, spareUnit))
}

// redirectUnits replaces the targets of the packaged units, so that an operator's "systemctl enable" keeps them in the group too.
func redirectUnits(group replicated.Group) error {
	wantedBy := map[string]string{mainUnit: group.Target("master-0") + " " + group.Target("vice-0"), spareUnit: group.Target("spare")}
	for unit, targets := range wantedBy {
		path := dropInPath(unit, "50-group.conf")
		if group != "" {
			text := "# Written by cssc-postgresql(8).\n[Install]\nWantedBy=\n" + "WantedBy=" + targets + "\n"
			if err := replaceFile(path, []byte(text), publicMode, true); err != nil {
				return err
			}
		} else if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}

	return nil
}
