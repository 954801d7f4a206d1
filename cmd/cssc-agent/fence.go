package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"time"

	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/linux/fence"
	"github.com/cssc-ha/cssc/units"
)

// fenceUnitTime is the time that systemd has to start the unit of a fence agent, beyond the timeout of the device.
const fenceUnitTime = 5 * time.Second

// fenceUnits runs each fence agent in a service of its own, by "cssc-resource fence". That is outside the sandbox of this
// process, and only it reads the secrets file.
type fenceUnits struct {
	system *units.System
	runDir string
}

// Run returns the result of the agent, or a failure if there is none.
func (f fenceUnits) Run(ctx context.Context, request fence.Request) fence.Result {
	device := request.Device
	ctx, cancel := context.WithTimeout(ctx, device.Timeout+fenceUnitTime)
	defer cancel()
	unit := names.FencePrefix + fmt.Sprintf("%s-%d-%s.service", device.Node, device.Number, rand.Text()[:8])
	result, err := askProgram[fence.Result](ctx, f.system, [2]string{names.ResourceProgram, "fence"}, request, units.Transient{
		Unit: unit, Description: fmt.Sprintf("Fence device %s: %s", device.Name(), request.Action), Timeout: device.Timeout + fenceUnitTime,
		RunDir: f.runDir, HasNoSyslog: true, // agents write their passwords there, past the redaction
	})
	if err != nil {
		return fence.Failure(err)
	}
	return result
}
