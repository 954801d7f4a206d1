package downgrade

import (
	"fmt"
	"maps"
	"slices"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/levels"
)

// State names what the release would lose of the cluster state.
func State(state *agreed.State, release Release) (found []string) {
	if release.lacks(V04) {
		for _, component := range slices.Sorted(maps.Keys(state.Checkpoints)) {
			found = append(found, fmt.Sprintf(advice.DowngradeCheckpoint, component))
		}
	}
	if !release.lacks(V03) {
		return found
	}
	if state.IsPaused() {
		found = append(found, advice.DowngradeInPause)
	}
	for _, component := range slices.Sorted(maps.Keys(state.InSync)) {
		found = append(found, fmt.Sprintf(advice.DowngradeSet, component))
	}

	return found
}

// Registrations names the callbacks with which the release's agent could not resume, or which it would refuse at their next registration.
func Registrations(all []levels.Registration, release Release) (found []string) {
	for _, r := range all {
		var what string
		switch sequence := r.Position.Sequence; {
		case release.lacks(V03) && (sequence == levels.Reconnect || sequence == levels.NodeChange),
			release.lacks(V02) && sequence == levels.MasterChange:
			what = "for " + sequence.String()
		case release.lacks(V03) && r.OnFailure == levels.PolicyRetry:
			what = "with the policy retry"
		case release.lacks(V07) && r.CatchUp:
			what = "with the option catch-up"
		default:
			continue
		}
		found = append(found, fmt.Sprintf("%s is registered %s; stop that service", r.Component, what))
	}

	return lists.Union(found)
}
