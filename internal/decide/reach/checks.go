package reach

import (
	"slices"

	"github.com/cssc-ha/cssc/internal/decide/clientnet"
	"github.com/cssc-ha/cssc/levels"
)

// Read passes a check of this node to [clientnet.Read].
func Read(c *levels.CheckView) clientnet.Reading {
	return clientnet.Read(clientnet.Check{
		Kind: c.Kind, Unit: c.Unit, Weight: string(c.Weight), State: string(c.State),
		Failures: c.Failures, Untested: c.Untested, NeverPassed: c.NeverPassed,
	})
}

// Any reports whether the reading of one of the checks matches.
func Any(checks []levels.CheckView, matches func(clientnet.Reading) bool) bool {
	return slices.ContainsFunc(checks, func(c levels.CheckView) bool { return matches(Read(&c)) })
}

// IsCutOff reports whether one of the sensors says that clients do not reach this node, or one of its units.
func IsCutOff(checks []levels.CheckView, sensors ...clientnet.Sensor) bool {
	return slices.ContainsFunc(checks, func(c levels.CheckView) bool {
		c.Unit = "" // an interface that only one unit uses counts too
		reading := Read(&c)

		return reading.Answer == clientnet.No && slices.Contains(sensors, reading.Sensor)
	})
}
