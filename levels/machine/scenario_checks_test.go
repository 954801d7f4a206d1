package machine

import (
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

// checksOf parses a line such as: checks gateway=passing web:web.service=failing. The state "falling" is passing with a failed
// last attempt, and "cold" has not passed since the start of its unit. A suffix such as ",stop=60s" is the stop time of the unit.
func checksOf(named map[string]string) (observed ChecksObserved) {
	for _, key := range slices.Sorted(maps.Keys(named)) {
		name, unit, _ := strings.Cut(key, ":")
		if name == "of-node" {
			addNodeHealth(&observed.NodeHealth, unit, named[key])

			continue
		}
		check := levels.CheckView{Name: name, Kind: name, Unit: unit}
		state, stopTime, _ := strings.Cut(named[key], ",stop=")
		if check.StopTime, _ = time.ParseDuration(stopTime); stopTime == "infinity" {
			check.StopTime = math.MaxInt64
		}
		switch check.State = levels.CheckState(state); state {
		case "occupied":
			check.State, check.Failure, check.IsOccupied = levels.CheckFailing, levels.CheckBusy, true
		case "backlog":
			check.State, check.Failure, check.HasBacklog = levels.CheckFailing, levels.CheckBusy, true
		case "falling":
			check.State, check.Failures = levels.CheckPassing, 1
		case "untested", "peer-lost":
			check.State, check.Untested, check.PeerLost = levels.CheckPassing, state == "untested", state == "peer-lost"
		case "starting":
			check.State, check.Output = levels.CheckUnknown, "refused"
		case "not-serving":
			check.State, check.Output, check.IsNotServing = levels.CheckUnknown, "refused", true
		case "answer", "backend", "busy":
			check.State, check.Failure = levels.CheckFailing, levels.CheckFailure(state)
			check.AnswersWrongly = state != "busy"
		case "minor", "major":
			check.State, check.Weight = levels.CheckFailing, levels.CheckWeight(state)
		case "cold", "cold-answer":
			check.State, check.SinceStart, check.Failure = levels.CheckFailing, true, levels.CheckFailure(strings.TrimPrefix(state[len("cold"):], "-"))
		case "never":
			check.State, check.NeverPassed = levels.CheckFailing, true
		}
		observed.Checks = append(observed.Checks, check)
	}

	return observed
}

// addNodeHealth parses words such as of-node:proxy.service=failed, of-node=clients and of-node:proxy=followed.
func addNodeHealth(health *levels.NodeHealth, name, state string) {
	switch state {
	case "clients":
		health.HasClients = true
	default:
		fault := levels.Fault{Kind: levels.FaultUnit, Name: name}
		health.Units = append(health.Units, levels.NodeUnit{Unit: name, Fault: fault, Outage: levels.OutageFailure, RestartMayHelp: state == "crashed"})
	}
}
