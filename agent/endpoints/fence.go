package endpoints

import (
	"time"

	"github.com/cssc-ha/cssc/levels"
)

// exportFenceDevices exports the devices that have been asked at least once, so that an agent that starts raises no alert.
func exportFenceDevices(to exporter, s *levels.Status) {
	usable := to.gauges("cssc_fence_device_usable",
		"Whether this node could use a fence device at its last check or use.", "device", "target", "agent")
	checked := to.gauges("cssc_fence_device_checked_timestamp_seconds",
		"Time of the last check or use of a fence device.", "device")
	for _, device := range s.FenceDevices {
		if device.State != levels.FenceUnknown {
			usable(boolValue(device.IsUsable()), device.Name, string(device.Node), device.Agent)
		}
		if at, err := time.Parse(time.RFC3339Nano, device.CheckedAt); err == nil {
			checked(float64(at.Unix()), device.Name)
		}
	}
}
