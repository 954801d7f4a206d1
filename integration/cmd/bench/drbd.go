package main

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/cssc-ha/cssc/integration/drbd"
	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	// maxDiskTrials bounds the trials, because each power cut costs the boot of an emulated machine.
	maxDiskTrials     = 5
	diskWriteInterval = 100 * time.Millisecond
)

// replicatedDisk is one of the compared systems.
type replicatedDisk interface {
	Settle(when string) (primary *drbd.Server)
	Switchover()
}

func diskEvents() []string { return []string{"switchover", "the master loses power"} }

// benchDRBD compares the longest pause of the same writer with cssc-drbd and with Pacemaker. Each system runs alone.
func benchDRBD(ctx context.Context, choice options) error {
	const half = 0.5
	trials := min(choice.trials, maxDiskTrials)
	reference, err := measureDiskPauses(ctx, trials, func(t lab.TB) (*drbd.Machines, replicatedDisk) {
		p := drbd.NewPacemaker(t)

		return p.Machines, p
	})
	if err != nil {
		return fmt.Errorf("with Pacemaker: %w", err)
	}
	own, err := measureDiskPauses(ctx, trials, func(t lab.TB) (*drbd.Machines, replicatedDisk) {
		c := drbd.Boot(t, drbd.Config{Lease: choice.lease, HasWriterService: true})
		c.SetUp(c.Servers[0])

		return c.Machines, c
	})
	if err != nil {
		return err
	}
	var figures []figure
	for index, event := range diskEvents() {
		figures = append(figures, figure{
			Name: "longest write pause: " + event, Value: own[index], Reference: reference[index], Against: "Pacemaker",
			Unit: "ms", Goal: half, Trials: trials,
		})
	}
	printTable(os.Stdout, fmt.Sprintf("DRBD in virtual machines, with a lease of %v", choice.lease), figures)

	return nil
}

// measureDiskPauses returns the median for each event. It fails if an acknowledged file is missing.
func measureDiskPauses(ctx context.Context, trials int, build func(lab.TB) (*drbd.Machines, replicatedDisk)) (medians []float64, err error) {
	host := &hostTB{name: "bench"}
	defer host.finish(&err)
	m, system := build(host)
	m.StartWriter(diskWriteInterval, m.Servers...)
	primary := system.Settle("at the beginning")
	for _, event := range diskEvents() {
		var pauses []time.Duration
		for range trials {
			if ctx.Err() != nil {
				return nil, context.Cause(ctx)
			}
			m.AwaitWrites("before: "+event, primary) // Settle has frozen the file system
			begin := time.Now()
			if event == "switchover" {
				system.Switchover()
			} else {
				primary.Kill()
			}
			m.AwaitWrites("after: "+event, m.Other(primary))
			pauses = append(pauses, m.Writer.LongestPause(begin).Round(time.Millisecond))
			m.Logf("%s: %v", event, pauses)
			if !primary.IsOn() {
				primary.PowerOn(host)
			}
			primary = system.Settle("after: " + event)
		}
		medians = append(medians, median(pauses))
	}

	return medians, nil
}
