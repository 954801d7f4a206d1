package config

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/levels"
)

// compatPaths returns the files in which an upgrade keeps the behavior of earlier releases; contrib/dist/compat has their texts. They are
// read before all other files, which override them.
func compatPaths(dir string) []string {
	return []string{
		filepath.Join(dir, names.Compat06Name), filepath.Join(dir, names.Compat05Name),
		filepath.Join(dir, names.Compat04Name), filepath.Join(dir, names.CompatName),
	}
}

// noteCompatFile records the text of a file if it is one of compatPaths.
func (r *reader) noteCompatFile(path, text string) {
	dir := filepath.Dir(path)
	if text == "" || filepath.Base(dir) == names.DropInName || !slices.Contains(compatPaths(dir), path) {
		return
	}
	if r.config.CompatFiles == nil {
		r.config.CompatFiles = map[string]string{}
	}
	r.config.CompatFiles[filepath.Base(path)] = text
}

// compatKeys lists the keys of [compat].
func compatKeys() levels.Compat {
	return levels.Compat{
		levels.CompatRecoverRolesOnly,
		levels.CompatIgnoreRestartLoops,
		levels.CompatFailCleanExits,
		levels.CompatIgnoreLinks,
		levels.CompatIgnoreFailedStops,
		levels.CompatLeaveProcesses,
		levels.CompatSkipProbes,
		levels.CompatLocalEndpoints,
		levels.CompatLenientStatusCheck,
		levels.CompatRefuseRepeatedJoin,
		levels.CompatKeepFenceTimeouts,
		levels.CompatUnlistedRequests,
		levels.CompatKeepConnections,
		levels.CompatNoNonlocalBind,
		levels.CompatUnlimitedARP,
		levels.CompatIgnoreSubunits,
		levels.CompatKeepBrokenMaster,
		levels.CompatConvertNumbers,
		levels.CompatHashLineEnds,
		levels.CompatDelayMoves,
		levels.CompatKeepForcedMaster,
		levels.CompatSkipClientProbes,
		levels.CompatKeepStaleVice,
		levels.CompatKeepStoppedUnits,
		levels.CompatAllowSkippedServices,
		levels.CompatHoldShutdowns,
		levels.CompatSeparateGroups,
		levels.CompatSpareCallbackServices,
		levels.CompatAllowUnreachedCallbacks,
		levels.CompatCallbacksReplicate,
		levels.CompatIgnoreListeners,
	}
}

// compat reads the [compat] table.
func (r *reader) compat(t *table) {
	keys := &r.config.Levels.Compat
	for _, key := range compatKeys() {
		isSet := keys.Has(key)
		t.flag(string(key), &isSet)
		if r.unsetCompat(key); isSet {
			*keys = append(*keys, key)
		}
	}
	slices.Sort(*keys)
	t.flag(string(levels.CompatKeepStoppedUnits), &r.config.Levels.Recovery.KeepsStops) // true without the key, unlike the entry in Compat
}

func (r *reader) unsetCompat(unset ...levels.CompatKey) {
	keys := &r.config.Levels.Compat
	if *keys = slices.DeleteFunc(*keys, levels.Compat(unset).Has); len(*keys) == 0 {
		*keys = nil // as after a round trip through JSON
	}
}

// checkCompat passes a key on to the fence devices, and removes the keys that would break the promise of require_stopped.
func (r *reader) checkCompat() {
	for i := range r.config.Fences {
		r.config.Fences[i].KeepsAgentLimits = r.config.Levels.Compat.Has(levels.CompatKeepFenceTimeouts)
	}
	if r.config.Mastership.RequireStopped {
		r.unsetCompat(levels.CompatIgnoreFailedStops, levels.CompatLeaveProcesses, levels.CompatSkipProbes)
	}
}

// hashed returns the configuration whose hash the nodes compare. With hash_line_ends, that is the one which version 0.3 reads.
func (r *reader) hashed(paths, texts []string) *Config {
	hasCRLF := func(text string) bool { return strings.Contains(text, "\r\n") }
	if r.config.Levels.Compat.Has(levels.CompatHashLineEnds) && slices.ContainsFunc(texts, hasCRLF) {
		old := r.again()
		old.keepsCRLF = true
		if old.read(paths, texts); len(old.problems) == 0 {
			return &old.config
		}
	}

	return &r.config
}

// keepUnlistedRequests gives a list that version 0.3 could have read its former meaning, unless it is empty.
func (r *reader) keepUnlistedRequests() {
	security := &r.config.Security
	namesAny := slices.ContainsFunc(remoteRequests(), func(name string) bool { return security.RemoteRequests[name] })
	if r.config.Levels.Compat.Has(levels.CompatUnlistedRequests) && !namesAny {
		security.RemoteRequests = nil
	}
}
