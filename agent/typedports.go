package agent

import (
	"context"

	"github.com/cssc-ha/cssc/levels"
)

// Peers and Units are released interfaces and cannot gain methods. An implementation reports the kinds of its problems by the
// following methods; without them, its texts count as those of an earlier release.

// TypedPeers is an optional extension of Peers.
type TypedPeers interface {
	// TypedProblems returns Problems with their kinds.
	TypedProblems() []levels.Problem
}

// TypedUnits is an optional extension of Units.
type TypedUnits interface {
	// TypedUnstartable returns the result of Unstartable as one problem for each unit.
	TypedUnstartable(ctx context.Context, units []string) ([]levels.Problem, error)
}

func peerProblems(peers Peers) []levels.Problem {
	if typed, ok := peers.(TypedPeers); ok {
		return typed.TypedProblems()
	}
	var list []levels.Problem
	for _, text := range peers.Problems() {
		list = append(list, levels.LegacyProblem(text))
	}

	return list
}

func unstartableUnits(ctx context.Context, units Units, names []string) ([]levels.Problem, error) {
	if typed, ok := units.(TypedUnits); ok {
		return typed.TypedUnstartable(ctx, names)
	}
	reasons, err := units.Unstartable(ctx, names)
	var list []levels.Problem
	for unit, reason := range reasons {
		list = append(list, levels.LegacyProblem(reason).WithUnit(unit))
	}

	return list, err
}
