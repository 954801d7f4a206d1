package main

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/cssc-ha/cssc/integration/database"
	"github.com/cssc-ha/cssc/integration/lab"
)

// maxDatabaseTrials bounds the trials, because one with Patroni takes half a minute.
const maxDatabaseTrials = 5

// replicatedDatabase is one of the compared systems.
type replicatedDatabase struct {
	writers    *database.Writers
	settle     func(when string) (primary, standby *lab.Node)
	switchover func(standby *lab.Node) []string
}

// databaseEvent interrupts the writers. Its goal is a share of Patroni's pause, or a time in milliseconds if it is absolute.
type databaseEvent struct {
	name       string
	goal       float64
	isAbsolute bool
	apply      func(t lab.TB, system *replicatedDatabase, primary, standby *lab.Node)
}

func databaseEvents() []databaseEvent {
	const half, quarter, fifth, second = 0.5, 0.25, 0.2, 1000

	return []databaseEvent{
		{"switchover", half, false, func(t lab.TB, system *replicatedDatabase, primary, standby *lab.Node) {
			primary.Run(t, system.switchover(standby)...)
			system.settle("after the switchover") // the former primary's return is a part of it
		}},
		{"the master loses power", fifth, false, func(t lab.TB, _ *replicatedDatabase, primary, _ *lab.Node) { primary.PowerCut(t) }},
		{"the standby loses power", quarter, false, func(t lab.TB, _ *replicatedDatabase, _, standby *lab.Node) { standby.PowerCut(t) }},
		{"the standby is shut down", second, true, func(t lab.TB, _ *replicatedDatabase, _, standby *lab.Node) {
			_, _, _ = standby.Exec("systemctl", "poweroff") // it may end with the node
			standby.WaitExit(t)
		}},
	}
}

// benchPostgreSQL compares the longest pause of the same writers with cssc-postgresql and with Patroni, or with the last release. Each
// system runs alone.
func benchPostgreSQL(ctx context.Context, choice options) error {
	trials := min(choice.trials, maxDatabaseTrials)
	own, err := measurePauses(ctx, trials, withCSSC(database.Config{Suite: lab.Bookworm}))
	if err != nil {
		return err
	}
	name, reference := "Patroni", withPatroni
	if choice.system == releasedName {
		name, reference = releasedName, withCSSC(database.Config{Suite: lab.Bookworm, UsesPackages: true, Release: lab.LastRelease})
	}
	other, err := measurePauses(ctx, trials, reference)
	if err != nil {
		return fmt.Errorf("with %s: %w", name, err)
	}
	var figures []figure
	for index, event := range databaseEvents() {
		if name == releasedName {
			event.goal, event.isAbsolute = releaseGoal, false
		}
		figures = append(figures, figure{
			Name: "longest write pause: " + event.name, Value: own[index], Reference: other[index], Against: name,
			Unit: "ms", Goal: event.goal, Absolute: event.isAbsolute, Trials: trials,
		})
	}
	printTable(os.Stdout, "PostgreSQL with a synchronous standby", figures)

	return nil
}

func withCSSC(config database.Config) func(lab.TB) replicatedDatabase {
	return func(t lab.TB) replicatedDatabase {
		d := database.New(t, config)

		return replicatedDatabase{d.Writers, d.Settle, func(*lab.Node) []string { return []string{"cssc", "switchover", "--yes"} }}
	}
}

func withPatroni(t lab.TB) replicatedDatabase {
	p := database.NewPatroni(t, lab.Bookworm)

	return replicatedDatabase{p.Writers, p.Settle, func(standby *lab.Node) []string {
		return []string{"patronictl", "-c", "/etc/patroni/config.yml", "switchover", "--force", "--candidate", standby.Name}
	}}
}

// measurePauses returns the median for each event. The writers end it if an acknowledged row is missing.
func measurePauses(ctx context.Context, trials int, build func(lab.TB) replicatedDatabase) (medians []float64, err error) {
	host := &hostTB{name: "bench"}
	defer host.finish(&err)
	system := build(host)
	for _, event := range databaseEvents() {
		var pauses []time.Duration
		for range trials {
			if ctx.Err() != nil {
				return nil, context.Cause(ctx)
			}
			primary, standby := system.settle("before: " + event.name)
			begin := time.Now()
			event.apply(host, &system, primary, standby)
			system.writers.Await(host, "after: "+event.name)
			pauses = append(pauses, system.writers.LongestPause(begin).Round(time.Millisecond))
			for _, node := range []*lab.Node{primary, standby} {
				if !node.Running() {
					node.Boot(host)
				}
			}
		}
		host.Logf("%s: %v", event.name, pauses)
		medians = append(medians, median(pauses))
	}

	return medians, nil
}
