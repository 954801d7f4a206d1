package main

import (
	"context"
	"encoding/json"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

const keptMark = ".kept-"

// keptDirectory is an entry of the list in keptListPath.
type keptDirectory struct {
	Path   string `json:"path"`
	Reason string `json:"reason"`
	Bytes  int64  `json:"bytes"`
}

// loadKept returns the listed directories that still exist. findUnlisted finds those of a damaged list.
func loadKept() (list []keptDirectory) {
	if text, err := os.ReadFile(keptListPath); err != nil || json.Unmarshal(text, &list) != nil {
		return nil
	}

	return lists.Filter(list, func(kept keptDirectory) bool { return mayExist(kept.Path) })
}

// noteKept adds a directory to the list. Its content is still at the given paths.
func noteKept(directory, reason string, content ...string) error {
	bytes, _ := survey(content...)
	text, err := json.Marshal(append(loadKept(), keptDirectory{directory, reason, bytes}))
	if err != nil {
		return err
	}

	return replaceFile(keptListPath, text, publicMode, true)
}

// survey returns the size of what it can read below the paths, and whether a user has created a table or a database there.
func survey(paths ...string) (bytes int64, hasTables bool) {
	for _, path := range paths {
		_ = filepath.WalkDir(path, func(_ string, entry fs.DirEntry, err error) error {
			if err != nil {
				return nil //nolint:nilerr // the rest still counts
			}
			if info, err := entry.Info(); err == nil && !entry.IsDir() {
				bytes += info.Size()
			}
			oid, _ := strconv.ParseUint(entry.Name(), 10, 32)
			hasTables = hasTables || oid >= firstUserOID && entry.Name()[0] != '0'

			return nil
		})
	}

	return bytes, hasTables
}

// keeper finds the data that were set aside. It has its own goroutine, because their disk may hang.
type keeper struct {
	*installation

	found atomic.Pointer[[]levels.SetAside]
}

func (k *keeper) list() []levels.SetAside {
	if found := k.found.Load(); found != nil {
		return *found
	}

	return nil
}

func (k *keeper) run(ctx context.Context) {
	for old := k.findUnlisted(); ; {
		found := lists.Map(loadKept(), func(kept keptDirectory) levels.SetAside {
			return levels.SetAside{Path: kept.Path, Reason: kept.Reason, Bytes: kept.Bytes}
		})
		old = lists.Filter(old, func(data levels.SetAside) bool { return mayExist(data.Path) })
		k.found.Store(new(slices.Concat(found, old)))
		if !async.Sleep(ctx, spoolInterval) {
			return
		}
	}
}

// findUnlisted returns the kept data directories that the list lacks, other than empty databases.
func (k *keeper) findUnlisted() []levels.SetAside {
	parent := filepath.Dir(k.DataDirectory)
	entries, _ := listData(parent) // the server reports that fault
	listed := loadKept()

	return lists.FilterMap(entries, func(entry fs.DirEntry) (data levels.SetAside, hasTables bool) {
		data = levels.SetAside{Path: filepath.Join(parent, entry.Name()), Reason: "an earlier version of cssc has kept them", IsOld: true}
		isListed := slices.ContainsFunc(listed, func(kept keptDirectory) bool { return kept.Path == data.Path })
		if strings.HasPrefix(data.Path, k.DataDirectory+keptMark) && !isListed {
			data.Bytes, hasTables = survey(data.Path)
		}

		return data, hasTables
	})
}
