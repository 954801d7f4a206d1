package config

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/base/tomltext"
	"github.com/cssc-ha/cssc/levels"
)

// check checks the relations between settings after all files are read.
func (r *reader) check() {
	r.checkGroups()
	r.checkLevels()
	r.checkComponents()
	r.checkNodes()
	r.checkWitness()
	r.checkMastership()
	r.checkFences()
	r.checkRequireStopped()
	r.checkTimes()
	r.checkEndpoints()
	r.checkAddresses()
	r.checkResources()
	r.addRoutesService()
	r.addHooksService()
	r.checkServices()
	r.checkAvailable()
	core := &r.config.Levels
	if core.MaxRegistrationsPerClient > core.MaxRegistrations {
		if place, set := r.places["limits.registrations_per_client"]; set {
			r.relation(place, "limits.registrations_per_client",
				"%d for one client is more than the %d of the node; lower it or raise limits.registrations",
				core.MaxRegistrationsPerClient, core.MaxRegistrations)
		}
		core.MaxRegistrationsPerClient = core.MaxRegistrations
	}
}

// isSet reports whether a file has set a key whose position is recorded.
func (r *reader) isSet(key string) bool { return r.places[key] != Problem{} }

// relation reports a combination of settings that is not allowed, at the position of one of them.
func (r *reader) relation(place Problem, key, format string, args ...any) {
	place.Key = key
	place.Text = fmt.Sprintf(format, args...)
	r.report(place)
}

func (r *reader) checkLevels() {
	for _, position := range slices.SortedFunc(maps.Keys(r.levels), comparePositions) {
		levelRange := r.config.Levels.Sequences[position.Sequence].LevelRange
		if _, ok := levelRange.Index(position.Level); !ok {
			place := r.levels[position]
			r.relation(place, place.Key, "level %s does not exist, the sequence has levels = %d; raise it or remove this table",
				position.Level, levelRange.Top)
		}
	}
}

func (r *reader) checkComponents() {
	for _, name := range sortedKeys(r.config.Levels.Components) {
		seen := map[levels.Position]bool{}
		for _, position := range r.config.Levels.Components[name].Required {
			place := r.components[name]
			levelRange := r.config.Levels.Sequences[position.Sequence].LevelRange
			switch _, ok := levelRange.Index(position.Level); {
			case !ok:
				r.relation(place, place.Key, "component %q is required at %s, but sequence %s has levels = %d",
					name, position, position.Sequence, levelRange.Top)
			case seen[position]:
				r.relation(place, place.Key, "component %q lists %s twice", name, position)
			}
			seen[position] = true
		}
	}
}

func (r *reader) checkTimes() {
	shutdown := r.config.Shutdown
	if shutdown.Margin >= shutdown.Timeout {
		place := cmp.Or(r.places["shutdown.margin"], r.places["shutdown.timeout"])
		r.relation(place, "shutdown.margin", "%s is not shorter than shutdown.timeout = %s",
			durationText(shutdown.Margin), durationText(shutdown.Timeout))
	}
	if place, set := r.places["shutdown.emergency"]; set && shutdown.Emergency > shutdown.Timeout {
		r.relation(place, "shutdown.emergency", "%s is longer than shutdown.timeout = %s",
			durationText(shutdown.Emergency), durationText(shutdown.Timeout))
	}
	for _, sequence := range endingSequences() {
		settings := r.config.Levels.Sequences[sequence]
		r.limit(tomltext.KeyPath(tomltext.KeyPath("sequence", sequence.String()), "timeout"), settings.Timeout)
		for _, level := range slices.Sorted(maps.Keys(settings.Levels)) {
			key := "sequence." + sequence.String() + ".level." + level.String() + ".timeout"
			r.limit(key, settings.Levels[level].Timeout)
		}
	}
}

// limit checks that the time limit of one participant fits into the whole shutdown.
func (r *reader) limit(key string, timeout time.Duration) {
	if place := cmp.Or(r.places[key], r.places["shutdown.timeout"]); timeout > r.config.Shutdown.Timeout && place != (Problem{}) {
		r.relation(place, key, "%s for one participant is longer than shutdown.timeout = %s for the whole shutdown; "+
			"lower the first or raise the second", durationText(timeout), durationText(r.config.Shutdown.Timeout))
	}
}

// endingSequences returns the sequences that a shutdown runs.
func endingSequences() []levels.Sequence {
	return []levels.Sequence{levels.Demote, levels.Disqualify, levels.Shut}
}

func comparePositions(a, b levels.Position) int {
	return cmp.Or(cmp.Compare(a.Sequence, b.Sequence), cmp.Compare(a.Level, b.Level))
}
