package main

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/lists"
)

// tablespacePrefix begins the name of this version's directory in a tablespace.
func (i *installation) tablespacePrefix() string { return "PG_" + strconv.Itoa(i.Version) + "_" }

// lostTablespace returns a tablespace that had files and now has none, as when its file system is not mounted. The server would
// run without it. If none is lost, it records the present ones.
func (i *installation) lostTablespace() (lost string, err error) {
	var present, absent []string
	for _, link := range tablespaceLinks(i.DataDirectory) {
		entries, _ := listData(link) // an unreadable one is absent
		if slices.ContainsFunc(entries, func(entry os.DirEntry) bool { return strings.HasPrefix(entry.Name(), i.tablespacePrefix()) }) {
			present = append(present, linkTarget(link))
		} else {
			absent = append(absent, linkTarget(link))
		}
	}
	err = changeRecord(func(r *record) {
		if index := slices.IndexFunc(absent, func(path string) bool { return slices.Contains(r.Tablespaces, path) }); index >= 0 {
			lost = absent[index]
		} else {
			r.Tablespaces = present
		}
	})

	return lost, err
}

func tablespaceLinks(dataDirectory string) []string {
	folder := filepath.Join(dataDirectory, "pg_tblspc")
	entries, _ := listData(folder) // an empty data directory has none

	return lists.FilterMap(entries, func(entry os.DirEntry) (string, bool) {
		return filepath.Join(folder, entry.Name()), entry.Type()&os.ModeSymlink != 0
	})
}

// missingTablespace describes a directory that the primary on a node uses, and that this node lacks.
func (s *server) missingTablespace(ctx context.Context, node string) string {
	rows, _ := s.askRemote(ctx, node, tablespacesQuery) // a copy asks again
	for _, row := range rows {
		_, err := os.Stat(row[0])
		if os.IsNotExist(err) && !strings.HasPrefix(row[0], s.DataDirectory+"/") { // it may be a mount point, so this creates none
			return "the directory " + row[0] + " of a tablespace is missing; create it for the user " + ownerName
		}
	}

	return ""
}
