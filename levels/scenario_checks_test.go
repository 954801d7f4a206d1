package levels

import (
	"maps"
	"math"
	"slices"
	"strings"
	"time"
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
		check := CheckView{Name: name, Kind: name, Unit: unit}
		state, stopTime, _ := strings.Cut(named[key], ",stop=")
		if check.StopTime, _ = time.ParseDuration(stopTime); stopTime == "infinity" {
			check.StopTime = math.MaxInt64
		}
		switch check.State = CheckState(state); state {
		case "occupied":
			check.State, check.Failure, check.IsOccupied = CheckFailing, CheckBusy, true
		case "backlog":
			check.State, check.Failure, check.HasBacklog = CheckFailing, CheckBusy, true
		case "falling":
			check.State, check.Failures = CheckPassing, 1
		case "untested", "peer-lost":
			check.State, check.Untested, check.PeerLost = CheckPassing, state == "untested", state == "peer-lost"
		case "starting":
			check.State, check.Output = CheckUnknown, "refused"
		case "not-serving":
			check.State, check.Output, check.IsNotServing = CheckUnknown, "refused", true
		case "answer", "backend", "busy":
			check.State, check.Failure = CheckFailing, CheckFailure(state)
		case "minor", "major":
			check.State, check.Weight = CheckFailing, CheckWeight(state)
		case "cold", "cold-answer":
			check.State, check.SinceStart, check.Failure = CheckFailing, true, CheckFailure(strings.TrimPrefix(state[len("cold"):], "-"))
		case "never":
			check.State, check.NeverPassed = CheckFailing, true
		}
		observed.Checks = append(observed.Checks, check)
	}

	return observed
}

// addNodeHealth parses words such as of-node:proxy.service=failed, of-node=clients and of-node:proxy=followed.
func addNodeHealth(health *NodeHealth, name, state string) {
	switch state {
	case "clients":
		health.HasClients = true
	case "followed":
		health.Followed = []string{name}
	default:
		fault := Fault{Kind: FaultUnit, Name: name}
		health.Units = append(health.Units, NodeUnit{Unit: name, Fault: fault, Outage: OutageFailure, RestartMayHelp: state == "crashed"})
	}
}
