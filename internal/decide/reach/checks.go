package reach

import (
	"slices"

	"github.com/cssc-ha/cssc/internal/decide/clientnet"
	"github.com/cssc-ha/cssc/levels"
)

// Any reports whether the reading of one of the checks matches.
func Any(checks []levels.CheckView, matches func(clientnet.Reading) bool) bool {
	return slices.ContainsFunc(checks, func(c levels.CheckView) bool { return matches(c.Reading()) })
}

// IsCutOff reports whether one of the sensors says that clients do not reach this node, or one of its units.
func IsCutOff(checks []levels.CheckView, sensors ...clientnet.Sensor) bool {
	return slices.ContainsFunc(checks, func(c levels.CheckView) bool {
		c.Unit = "" // an interface that only one unit uses counts too
		reading := c.Reading()

		return reading.Answer == clientnet.No && slices.Contains(sensors, reading.Sensor)
	})
}
