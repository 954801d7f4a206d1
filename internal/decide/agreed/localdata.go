package agreed

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"maps"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

const localSetPrefix = "files:"

// LocalData records that a service of the master has written a file that stays on one node. The in-sync set LocalSet keeps the role
// there. The record outlasts a deletion of that set by an operator, so that the master does not create the set again.
type LocalData struct {
	File string        `json:"file"`
	Node levels.NodeID `json:"node"`
	// IsOptional means that the service has no set, because the master serves without it.
	IsOptional bool `json:"optional,omitempty"`
}

// LocalSet returns the name of the in-sync set for the files of a unit.
func LocalSet(unit string) string {
	if name := localSetPrefix + strings.TrimSuffix(unit, ".service"); levels.ComponentNameProblem(name) == "" {
		return name
	}
	sum := fnv.New64a()
	_, _ = sum.Write([]byte(unit)) // a hash does not fail

	return fmt.Sprintf("%s%x", localSetPrefix, sum.Sum64())
}

// IsLocalSet reports whether a set has a name of LocalSet.
func IsLocalSet(component string) bool { return strings.HasPrefix(component, localSetPrefix) }

// hasServiceSet reports whether a service keeps a set itself.
func (s InSyncSets) hasServiceSet() bool {
	for component := range s {
		if !IsLocalSet(component) {
			return true
		}
	}

	return false
}

// ChangeLocalData adds and removes records together with their sets. A record without a node gets the master.
func (s *State) ChangeLocalData(found map[string]LocalData, ended []string, master election.Identity) {
	if s.LocalData == nil {
		s.LocalData = map[string]LocalData{}
	}
	if s.InSync == nil {
		s.InSync = InSyncSets{}
	}
	for _, unit := range ended {
		delete(s.LocalData, unit)
		delete(s.LeftFiles, unit)
		delete(s.InSync, LocalSet(unit))
	}
	for unit, record := range found {
		if record.Node == "" {
			record.Node = levels.NodeID(master.Node)
		}
		s.LocalData[unit] = record
		s.InSync[LocalSet(unit)] = newInSyncSet(master)
		if record.IsOptional {
			delete(s.InSync, LocalSet(unit))
		}
	}
}

// KnownFile returns the file whose move ends the records of a unit, or is empty.
func (s *State) KnownFile(unit string) string {
	left := slices.Sorted(maps.Values(s.LeftFiles[unit]))

	return cmp.Or(s.LocalData[unit].File, cmp.Or(left...))
}

// LacksFilesOf reports whether a master may run a unit without the files that it has written on the node. It is false if they are recorded,
// or if an operator has deleted the unit's set or chosen that node's data.
func (s *State) LacksFilesOf(unit string, node levels.NodeID) bool {
	record, isKnown := s.LocalData[unit]
	members := s.InSync[LocalSet(unit)].Nodes()
	isWaived := isKnown && !record.IsOptional && len(members) == 0

	return record.Node != node && !isWaived && !slices.Contains(members, node)
}

// LeaveFiles records a file of each unit that a former master has found, unless the state already covers it.
func (s *State) LeaveFiles(files map[string]string, node levels.NodeID) error {
	if s.LeftFiles == nil {
		s.LeftFiles = map[string]map[levels.NodeID]string{}
	}
	err := ErrUnchanged
	for unit, file := range files {
		if s.LacksFilesOf(unit, node) {
			left := map[levels.NodeID]string{}
			maps.Copy(left, s.LeftFiles[unit])
			left[node] = file
			s.LeftFiles[unit] = left
			err = nil
		}
	}

	return err
}
