package agreed

import (
	"maps"
	"slices"
)

// Compat holds the files that keep the behavior of earlier releases. They are no part of the Configuration, because a node that is
// downgraded would refuse their keys in cssc.toml, and the next apply of an operator's file would drop them.
type Compat struct {
	// ID changes with each write. It is empty in a cluster that has never had such files.
	ID string `json:"id"`
	// Files has the text of each file that exists, by its name.
	Files map[string]string `json:"files,omitempty"`
}

// MayAdopt reports whether the files that a node has loaded must become the agreed ones, given those of all other reachable nodes. Before
// the first agreement, a node without any file has no say: it was installed anew, not upgraded.
func (c *Compat) MayAdopt(own map[string]string, others []map[string]string) bool {
	objects := func(files map[string]string) bool { return !maps.Equal(files, own) && (c.ID != "" || len(files) > 0) }

	return !slices.ContainsFunc(others, objects) && !maps.Equal(own, c.Files)
}
