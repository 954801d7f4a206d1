package units

import (
	"path/filepath"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
)

// Attachable returns the units that can be attached to a level, sorted. They have their own unit
// file and are no templates, aliases, masked units or units of cssc. Directories that cannot be
// read are left out.
func (a Attacher) Attachable() []string {
	t := openTree(a.Root, searchPath())

	return lists.Filter(sortedUnits(t.files), func(name string) bool {
		path, _ := t.path(name)
		template := strings.Contains(name, "@.")

		return hasUnitType(name) && !template && !strings.HasPrefix(name, names.UnitPrefix) && !t.masks(path) && t.canonical(name) == name
	})
}

// Attached returns the units that [Attacher.Detach] would remove from a level, sorted.
func (a Attacher) Attached() []string {
	return lists.Union(unitsWithDropIn(a.Root, systemFolder, attachDropIn), lists.Map(a.links(), filepath.Base))
}
