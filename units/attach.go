package units

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/levels"
)

const (
	attachDropIn  = "50-cssc.conf"
	systemFolder  = "/etc/systemd/system"
	attachTimeout = 30*time.Second + levels.ReloadTimeout
)

// Attacher attaches existing units to levels and detaches them. The zero value works on this
// system. Each call opens its own bus connection.
type Attacher struct {
	// Group is the [[group]] of the targets, or empty.
	Group string
	// Root is the directory that contains the unit files. Empty means "/".
	Root string
	// Address is the system bus of that system, as in [Options].
	Address string
}

// with runs do on a new connection and closes the connection afterwards.
func (a Attacher) with(ctx context.Context, do func(ctx context.Context, s *session) error) error {
	ctx, cancel := context.WithTimeout(ctx, attachTimeout)
	defer cancel()
	l := newLink(Options{Address: a.Address, Group: a.Group}, systemdName)
	l.ready = func(context.Context, *session) error { return nil }
	s, err := l.connect(ctx)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrNoBus, err)
	}
	defer func() { _ = s.conn.Close() }()

	return do(ctx, s)
}

// Attach makes a unit a member of the targets, in addition to those it is already attached to. It
// writes a drop-in with an [Install] section, links the unit to the targets, and removes the links and
// the D-Bus activation that start it elsewhere. Detach restores them. It needs root.
//
// The warnings name everything else that starts the unit, with the command that ends it. The error is levels.ErrInvalid if the
// unit does not exist or cannot be enabled, or if a target does not exist.
func (a Attacher) Attach(ctx context.Context, text string, targets []levels.Target) (warnings []string, err error) {
	name, err := UnitName(text)
	if err != nil {
		return nil, fmt.Errorf("attach %s: %w", text, err)
	}
	if len(targets) == 0 {
		return nil, fmt.Errorf("attach %s: %w: no level named", name, levels.ErrInvalid)
	}
	err = a.with(ctx, func(ctx context.Context, s *session) error {
		if err := cmp.Or(attachable(ctx, s, name, targets), a.CheckGroup(name), a.checkListed(name, targets)); err != nil {
			return err
		}
		content := a.attachment(name)
		content.targets = lists.AppendNew(content.targets, lists.Map(slices.Concat(a.enabledAt(name), targets), s.targetUnit)...)
		if err := a.enable(name, content.targets); err != nil {
			return err
		}
		if err := a.write(name, content); err != nil {
			return err
		}
		if err := a.takeOver(name, content); err != nil {
			return err
		}

		return reload(ctx, s)
	})
	if err != nil {
		return nil, fmt.Errorf("attach %s: %w", name, err)
	}
	starters := findStarters(a.Root, a.Group)

	return append(starters.texts(name), starters.tree.otherRoles(name)...), nil
}

// attachable returns an error if the unit cannot be attached or a target does not exist.
func attachable(ctx context.Context, s *session, name string, targets []levels.Target) error {
	listed := append([]string{name}, lists.Map(targets, s.targetUnit)...)
	states, err := s.readAll(ctx, listed)
	if err != nil {
		return err
	}
	if obstacle := obstacleOf(states[name]); obstacle != "" {
		return fmt.Errorf("%w: %s", levels.ErrInvalid, obstacle)
	}
	if states[name].unitFileState == "generated" {
		return fmt.Errorf(advice.UnitGenerated,
			levels.ErrInvalid, listed[1], shell.Quote(name))
	}
	for _, target := range listed[1:] {
		if states[target].loadState != "loaded" {
			return fmt.Errorf(advice.NoSuchTarget,
				levels.ErrInvalid, target, names.ConfigFile)
		}
	}

	return nil
}

// obstacleOf says why a unit cannot be attached and what to do, or returns "".
func obstacleOf(st *state) string {
	switch {
	case isLevelTarget(st.id) || st.id == names.AgentUnit || st.id == names.LeaveUnit:
		return "it is part of cssc itself"
	case isSystemSlice(st.id):
		return "it contains other units of the system; use a slice of your own, see cssc-units(7)"
	case st.loadState == "not-found" && unitType(st.id) == "mount":
		return "there is no such unit; for a replicated disk, run cssc-drbd join on that node; otherwise install it"
	case st.loadState == "not-found":
		return "there is no such unit; install it, or find its name: systemctl list-unit-files"
	case st.loadState == "masked":
		return "it is masked; run: systemctl unmask " + shell.Quote(st.id)
	case st.loadState != "loaded":
		return fmt.Sprintf("its unit file is not valid (%s); see: systemd-analyze verify %s",
			cmp.Or(st.loadError, st.loadState), shell.Quote(st.id))
	case st.unitFileState == "generated" && !isService(st.id) || st.unitFileState == "transient":
		return fmt.Sprintf("its unit file is %s and cannot be enabled; write one to %s", st.unitFileState, systemFolder)
	default:
		return ""
	}
}

// enabledAt returns the level targets that have a link to the unit.
func (a Attacher) enabledAt(name string) []levels.Target {
	var out []levels.Target
	for _, path := range a.links() {
		folder := filepath.Base(filepath.Dir(path))
		target, own := parseTarget(folderUnit(folder))
		if own && filepath.Base(path) == name {
			out = append(out, target)
		}
	}

	return out
}

// enable links the unit to its targets. systemctl add-wants refuses generated targets, and systemctl
// enable would also enable the units in Also=, such as a socket that starts the unit on demand.
func (a Attacher) enable(name string, targets []string) error {
	t := openTree(a.Root, loadPath())
	path, ok := t.path(name)
	if !ok {
		return fmt.Errorf("%w: it has no unit file; write one to %s", levels.ErrInvalid, systemFolder)
	}
	for _, target := range targets {
		if err := makeLink(filepath.Join(a.Root, systemFolder, target+".wants", name), t.systemPath(path)); err != nil {
			return err
		}
	}

	return nil
}

func exists(path string) bool {
	_, err := os.Lstat(path)

	return err == nil
}

// reload makes systemd and the bus read their files again.
func reload(ctx context.Context, s *session) error {
	if err := s.call(ctx, object{busName, busObject}, busName+".ReloadConfig").Err; err != nil {
		return fmt.Errorf("reload D-Bus: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, levels.ReloadTimeout)
	defer cancel()
	if err := s.conn.Object(systemdName, systemdObject).CallWithContext(ctx, systemdManager+".Reload", 0).Err; err != nil {
		return fmt.Errorf("reload systemd: %w", err)
	}

	return nil
}

// Detach removes a unit from all targets to which it is attached, and restores what Attach removed. It
// returns levels.ErrInvalid if the unit is not attached.
func (a Attacher) Detach(ctx context.Context, text string) error {
	name, err := UnitName(text)
	if err != nil {
		return fmt.Errorf("detach %s: %w", text, err)
	}
	removed, err := a.unlink(name)
	if err != nil {
		return fmt.Errorf("detach %s: %w", name, err)
	}
	if t := activeListed(a.Root, a.Group).open(a.Root, searchPath()); !removed && t.listedAt(t.canonical(name)) != nil {
		return fmt.Errorf(advice.UnitListed,
			name, levels.ErrInvalid, shell.Quote(name))
	}
	if !removed {
		return fmt.Errorf("detach %s: %w: it is attached to no level", name, levels.ErrInvalid)
	}
	if err := a.with(ctx, reload); err != nil {
		return fmt.Errorf("detach %s: its links are removed, but systemd was not reloaded: %w", name, err)
	}

	return nil
}

// links returns the paths of the links from level targets to units.
func (a Attacher) links() []string {
	var paths []string
	for _, kind := range []string{"wants", "requires"} {
		// The only error is a malformed pattern.
		folders, _ := filepath.Glob(filepath.Join(a.Root, systemFolder, names.UnitPrefix+"*"+targetSuffix+"."+kind))
		for _, folder := range folders {
			if _, own := parseTarget(folderUnit(filepath.Base(folder))); !own {
				continue
			}
			entries, _ := os.ReadDir(folder) // an unreadable directory counts as empty
			for _, entry := range entries {
				paths = append(paths, filepath.Join(folder, entry.Name()))
			}
		}
	}

	return paths
}

// unlink removes every link from a level target, restores what Attach removed, and then removes the
// drop-in.
func (a Attacher) unlink(name string) (removed bool, err error) {
	for _, path := range a.links() {
		if filepath.Base(path) == name {
			removed = true
			if err := removeFile(path); err != nil {
				return removed, err
			}
		}
	}
	if !exists(a.dropIn(name)) {
		return removed, nil
	}
	if err := a.restore(a.attachment(name)); err != nil {
		return removed, err
	}

	return true, removeFile(a.dropIn(name))
}
