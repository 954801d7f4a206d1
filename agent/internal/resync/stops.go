package resync

import "github.com/cssc-ha/cssc/levels"

// Stops has the units that were found stopped during a run, and whether their package was changing when the stop was first seen. The
// levels learn of a stop only after the run, when that upgrade may be over, or another may have begun.
type Stops map[string]bool

// Note returns the stops among the members that have ended during a run.
func (s Stops) Note(ended []levels.Member) Stops {
	next := Stops{}
	for _, member := range ended {
		if wasInUpgrade, isKnown := s[member.Unit]; member.Outcome == levels.OutcomeDone || member.IsRequested {
			next[member.Unit] = wasInUpgrade || !isKnown && member.Packages == levels.PackagesChanging
		}
	}

	return next
}

// Recall adds what was seen during the run to the members that have ended after it.
func (s Stops) Recall(ended []levels.Member) {
	for i := range ended {
		member := &ended[i]
		wasInUpgrade, isKnown := s[member.Unit]
		member.WasInUpgrade = wasInUpgrade
		if isKnown && member.Packages == levels.PackagesChanging { // that may be a later upgrade
			member.Packages = levels.PackagesLocked
		}
	}
}
