package units

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// roleFolder contains one empty file for each role whose units may start.
	roleFolder = "role"
	// demotingFile lies beside that folder, because any file in it lets the units of both roles start.
	demotingFile = "demoting"
	// roleDropIn sorts after the drop-ins of administrators, so that an empty ConditionPathExists= in
	// one of them does not remove its condition.
	roleDropIn = "zz-cssc-role.conf"
)

// RoleFiles are the files that exist while the node has a role. The units of a role's targets have
// a condition on them, so systemd starts no such unit on another node. See docs/internals/systemd.md.
type RoleFiles struct {
	// RunDir is the directory of the state of this boot. Empty means "/run/cssc".
	RunDir string
	// Root is the root of the unit files and of /proc, for tests.
	Root string
	// Group is the [[group]] of the roles, or empty.
	Group string
}

func (r RoleFiles) dir() string { return names.DirOf(r.Group, cmp.Or(r.RunDir, names.RunDir)) }

func (r RoleFiles) folder() string {
	return filepath.Join(r.dir(), roleFolder)
}

// Create creates the directory of the files. It may be repeated.
func (r RoleFiles) Create() error {
	if err := os.Mkdir(r.folder(), 0o755); err != nil && !errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("create the files of the roles: %w", err)
	}

	return nil
}

// Set creates or removes the file of a role. Both may be repeated.
func (r RoleFiles) Set(role levels.Role, exists bool) error {
	switch err := setEmptyFile(filepath.Join(r.folder(), role.String()), exists); {
	case err == nil:
		return nil
	case exists:
		return fmt.Errorf("create the file of the role %v, without which systemd starts none of its units: %w", role, err)
	default:
		return fmt.Errorf("remove the file of the role %v: %w", role, err)
	}
}

// SetDemoting keeps the units of the master from starting, or allows that again. The file of the role says that they may still run.
func (r RoleFiles) SetDemoting(isDemoting bool) error {
	if err := setEmptyFile(filepath.Join(r.dir(), demotingFile), isDemoting); err != nil {
		return fmt.Errorf("tell systemd whether the units of the master may start: %w", err)
	}

	return nil
}

func setEmptyFile(path string, exists bool) error {
	if exists {
		return os.WriteFile(path, nil, 0o644) //nolint:gosec // it has no content
	}

	return removeIfPresent(path)
}

func removeIfPresent(path string) error {
	if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}

	return nil
}

// RoleConditions renders a drop-in for each unit that only the targets of the master or the vice
// start. The keys are paths as in [Generated].
func RoleConditions(installed *Installed) map[string]string {
	dir := names.DirOf(installed.group, names.RunDir)
	out := map[string]string{}
	bound, free := installed.roleUnits()
	for unit := range free {
		if bound[template(unit)] != nil {
			out[unit+".d/"+roleDropIn] = "# Made by cssc-generator: this instance does not have the role of its template.\n"
		}
	}
	for unit, roles := range bound {
		condition := "ConditionPathExists=" + filepath.Join(dir, roleFolder, roles[0].String())
		if len(roles) > 1 {
			condition = "ConditionPathExistsGlob=" + filepath.Join(dir, roleFolder, "*")
		} else if roles[0] == levels.RoleMaster {
			condition += "\nConditionPathExists=!" + filepath.Join(dir, demotingFile)
		}
		out[unit+".d/"+roleDropIn] = "# Made by cssc-generator: this unit starts only on a node with its role, see cssc-units(7).\n" +
			"[Unit]\n" + condition + "\n"
	}

	return out
}

// StopConditions renders the drop-ins that keep stopped services from starting, with keys as in [Generated]. No level guards such a
// unit, so neither its own link nor another unit's Requires= may start it.
func StopConditions(installed *Installed, stopped []string) map[string]string {
	out := map[string]string{}
	if len(stopped) == 0 {
		return out
	}
	needed := installed.withStarted(allUnits(installed.Wanted))
	for _, name := range stopped {
		service := installed.tree.canonical(name)
		for _, unit := range installed.withStarted([]string{service}) {
			if unit == service || mayKill(unit) && !hasInstanceOf(needed, unit) {
				out[unit+".d/"+names.StoppedDropIn] = "# Made by cssc-generator: this service is stopped on all nodes, see cssc-units(7).\n" +
					"[Unit]\nConditionPathExists=" + filepath.Join(names.RunDir, "cssc-service-start") + "\n"
			}
		}
	}

	return out
}

// hasInstanceOf reports whether a drop-in of the unit or template applies to one of the units.
func hasInstanceOf(units []string, unit string) bool {
	return slices.ContainsFunc(units, func(other string) bool { return other == unit || template(other) == unit })
}

// maskedConditions finds the units whose drop-in of [RoleConditions] is masked.
func (i *Installed) maskedConditions() []Finding {
	var out []Finding
	bound, _ := i.roleUnits()
	for unit := range bound {
		if path := i.tree.listing(unit + ".d")[roleDropIn]; i.tree.masks(path) {
			out = append(out, Finding{
				Kind: FindingMasked, Unit: unit,
				Text: "it starts without its role, and the agent does not stop it; when it is stopped, run: rm " +
					shell.Quote(i.tree.systemPath(path)) + " && systemctl daemon-reload",
			})
		}
	}

	return out
}

// roleUnits returns the units that may run only on a node with a role, and these roles. They are
// the members of the roles' targets and what the members start: the unit of a socket, a timer or a
// path, and subunits. A unit that another level wants is in free instead.
func (i *Installed) roleUnits() (out map[string][]levels.Role, free map[string]bool) {
	out = map[string][]levels.Role{}
	free = map[string]bool{}
	for _, unit := range append(sortedUnits(i.Wanted), sortedUnits(i.tree.absent)...) {
		role, isLeading := leadingRole(unit)
		for _, member := range i.withStarted(slices.Concat(i.Wanted[unit], i.tree.absent[unit])) {
			switch {
			case !mayKill(member):
			case !isLeading:
				free[member] = true
			default:
				out[member] = lists.AppendNew(out[member], role)
			}
		}
	}
	for unit := range free {
		delete(out, unit)
	}

	return out, free
}

// withStarted adds to the members their subunits, and what systemd starts because of both.
func (i *Installed) withStarted(members []string) []string {
	all := slices.Clone(members)
	for _, member := range members {
		all = append(all, i.tree.stoppedWithTarget(member)...)
		subunits := slices.DeleteFunc(i.tree.subunitsOf(member), i.isMember)
		for _, unit := range append([]string{member}, subunits...) {
			if started, ok := i.tree.activates(unit); ok {
				all = append(all, started)
			}
		}
		all = append(all, subunits...)
	}

	return all
}

// stoppedWithTarget returns the units that a member target starts and that stop with it.
func (t *tree) stoppedWithTarget(member string) []string {
	if unitType(member) != "target" {
		return nil
	}

	return slices.DeleteFunc(t.wanted(member), func(unit string) bool { return !slices.Contains(t.partOf(unit), member) })
}

func (i *Installed) isMember(unit string) bool {
	for _, members := range i.Wanted {
		if slices.Contains(members, unit) {
			return true
		}
	}

	return false
}
