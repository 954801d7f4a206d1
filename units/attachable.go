package units

import (
	"path/filepath"
	"strings"

	"github.com/cssc-ha/cssc/internal/names"
)

// Attachable returns the units that can be attached to a level, sorted. They have their own unit
// file and are no templates, aliases, masked units or units of cssc. Directories that cannot be
// read are left out.
func (a Attacher) Attachable() []string {
	t := openTree(a.Root, searchPath())
	found := map[string]struct{}{}
	for name := range t.files {
		path, _ := t.path(name)
		template := strings.Contains(name, "@.")
		if hasUnitType(name) && !template && !strings.HasPrefix(name, names.UnitPrefix) && !t.masks(path) && t.canonical(name) == name {
			found[name] = struct{}{}
		}
	}

	return sortedUnits(found)
}

// Attached returns the units that [Attacher.Detach] would remove from a level, sorted.
func (a Attacher) Attached() []string {
	found := map[string]struct{}{}
	dropIns, _ := filepath.Glob(a.dropIn("*")) // the only error is a malformed pattern
	for _, path := range dropIns {
		found[strings.TrimSuffix(filepath.Base(filepath.Dir(path)), ".d")] = struct{}{}
	}
	for _, path := range a.links() {
		found[filepath.Base(path)] = struct{}{}
	}

	return sortedUnits(found)
}
