package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/jedib0t/go-pretty/v6/table"

	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	// The goals for an idle agent with the default profile.
	idleGoal   = 0.5 // percent of a core
	memoryGoal = 25  // MB
)

// usage is the consumption of one process on an idle cluster.
type usage struct {
	system, unit, role string
	size               int
	// share is in percent of a core, wakeUps are per second, memory is in MB, each of the role's node with the highest
	// value.
	share, wakeUps, memory float64
	judged                 bool
}

// benchResources measures CPU time and memory of idle clusters, by default of five nodes.
func benchResources(ctx context.Context, choice options) error {
	if choice.nodes == 0 {
		choice.nodes = 5
	}
	var all []usage
	var failed error
	some, _ := choice.chosen()
	for _, s := range some {
		found, err := measureResources(ctx, s, choice)
		all = append(all, found...)
		if err != nil {
			failed = errors.Join(failed, fmt.Errorf("%s: %w", s.name(), err))
		}
	}
	printUsages(all, choice)

	return failed
}

func measureResources(ctx context.Context, system system, choice options) (all []usage, err error) {
	host := &hostTB{name: "bench"}
	defer host.finish(&err)

	return newCluster(ctx, host, system, choice.nodes).usages(ctx, choice.idleWindow)
}

// usages measures the idle cluster for this time.
func (f *cluster) usages(ctx context.Context, window time.Duration) (all []usage, err error) {
	master := f.waitReady(ctx)
	pause(ctx, 10*time.Second) // until work of the start has ended
	unit, _ := f.system.daemon()
	units := []string{unit}
	c, ours := f.system.(csscSystem)
	if ours {
		units = append(units, guardUnit)
	}
	before := f.consumption(units)
	pause(ctx, window)
	after := f.consumption(units)
	for _, unit := range units {
		for _, role := range []string{"master", "others"} {
			one := usage{system: f.system.name(), unit: unit, role: role, size: len(f.Nodes()), judged: ours && c.profile == "default"}
			for _, node := range f.Nodes() {
				at := nodeUnit{node, unit}
				if _, runs := after[at]; !runs || (node == master) != (role == "master") {
					continue
				}
				memory, err := nodeMemory(node, unit)
				if err != nil {
					return all, err
				}
				one.share = max(one.share, 100*float64(after[at].processor-before[at].processor)/float64(window))
				one.wakeUps = max(one.wakeUps, float64(after[at].wakeUps-before[at].wakeUps)/window.Seconds())
				one.memory = max(one.memory, memory)
			}
			if one.memory > 0 {
				all = append(all, one)
			}
		}
	}

	return all, nil
}

type nodeUnit struct {
	node *lab.Node
	unit string
}

// consumption is what a service has used since its start.
type consumption struct {
	processor time.Duration
	wakeUps   int64
}

// consumption reads what the units have used on each node that runs them.
func (f *cluster) consumption(units []string) map[nodeUnit]consumption {
	all := map[nodeUnit]consumption{}
	for _, node := range f.Nodes() {
		for _, unit := range units {
			processor, err := node.UnitProcessor(unit)
			wakeUps, failed := node.UnitWakeUps(unit)
			if err == nil && failed == nil {
				all[nodeUnit{node, unit}] = consumption{processor, wakeUps}
			}
		}
	}

	return all
}

// nodeMemory returns the resident memory of all processes of a service.
func nodeMemory(node *lab.Node, unit string) (megabytes float64, err error) {
	processes, err := node.UnitProcesses(unit)
	for _, process := range processes {
		one, failed := residentMB(uint32(process))
		megabytes, err = megabytes+one, errors.Join(err, failed)
	}

	return megabytes, err
}

func printUsages(all []usage, choice options) {
	writer := table.NewWriter()
	writer.SetTitle(fmt.Sprintf("at idle for %v, %d nodes; of each role the dearest node", choice.idleWindow, choice.nodes))
	writer.AppendHeader(table.Row{"system", "service", "on", "% of a core", "wake-ups / s", "resident MB", "goal", ""})
	for _, one := range all {
		goal, verdict := "", ""
		if one.judged {
			goal, verdict = fmt.Sprintf("<= %g %%, %d MB", idleGoal, memoryGoal), "met"
			if one.share > idleGoal || one.memory > memoryGoal {
				verdict = "MISSED"
			}
		}
		writer.AppendRow(table.Row{
			one.system, one.unit, one.role,
			fmt.Sprintf("%.2f", one.share), fmt.Sprintf("%.0f", one.wakeUps), fmt.Sprintf("%.1f", one.memory), goal, verdict,
		})
	}
	_, _ = fmt.Fprintln(os.Stdout, writer.Render())
	_, _ = fmt.Fprintf(os.Stdout, "To repeat a line:\n  %s--only resources --system SYSTEM --nodes %d --idle %v\n",
		repeat, choice.nodes, choice.idleWindow)
}
