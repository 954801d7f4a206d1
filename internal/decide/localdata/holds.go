package localdata

import (
	"maps"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/internal/wire/checkwire"
	"github.com/cssc-ha/cssc/levels"
)

// Service is a unit that runs on the master alone, and about whose data the operator has said nothing.
type Service struct {
	IsOptional bool
	// Seen is the result of the last look at it.
	Seen checkwire.DataResult
}

// Changes returns what the master must write into the cluster state: the new records, and the units whose records end. services has all
// that the configuration leaves to the observation, whether they run or not.
func Changes(state *agreed.State, services map[string]Service, master levels.NodeID,
) (found map[string]agreed.LocalData, ended []string) {
	found = map[string]agreed.LocalData{}
	for unit, service := range services {
		record, isKnown := state.LocalData[unit]
		left, isLeft := state.LeftFiles[unit]
		switch {
		case HasOwnSet(state.InSync, unit, service.Seen.ReadsTerm):
			if isKnown || isLeft {
				ended = append(ended, unit)
			}
		case service.Seen.File != "" && (!isKnown || service.Seen.HasMoved && service.Seen.File != record.File):
			found[unit] = agreed.LocalData{File: service.Seen.File, IsOptional: service.IsOptional}
		case (isKnown || isLeft) && service.Seen.HasMoved && service.Seen.File == "":
			ended = append(ended, unit)
		case !isKnown && left[master] != "": // the service has its file again
			found[unit] = agreed.LocalData{File: left[master], Node: master, IsOptional: service.IsOptional}
		case record.IsOptional && record.Node != master: // a set of this master would claim files that it lacks
		case isKnown && record.IsOptional != service.IsOptional:
			record.IsOptional = service.IsOptional
			record.Node = master
			found[unit] = record
		}
	}
	for _, unit := range lists.Union(slices.Collect(maps.Keys(state.LocalData)), slices.Collect(maps.Keys(state.LeftFiles))) {
		if _, isObserved := services[unit]; !isObserved {
			ended = append(ended, unit)
		}
	}
	slices.Sort(ended)

	return found, ended
}

// HasOwnSet reports whether a service keeps an in-sync set itself. A set does not name its unit, so it must have the unit's name, or the
// unit must read the term. The sets of cssc's PostgreSQL and of a replicated disk cover no files beside them.
func HasOwnSet(sets agreed.InSyncSets, unit string, readsTerm bool) bool {
	return slices.ContainsFunc(slices.Collect(maps.Keys(sets)), func(set string) bool {
		isOfCSSC := set == "postgresql" || strings.HasPrefix(set, "drbd-") || agreed.IsLocalSet(set)

		return !isOfCSSC && (readsTerm || set == unit || set+".service" == unit)
	})
}
