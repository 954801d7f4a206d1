package main

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc-postgresql/replica"
	"github.com/cssc-ha/cssc/levels"
)

type statuses = []func(*levels.Status)

// inSetup runs a part of a command. The changes of the status begin after its first read.
func (c *clusterNode) inSetup(changes statuses, work func(context.Context, *setup) error) ([]string, error) {
	return c.runCommand(&cobra.Command{RunE: func(command *cobra.Command, _ []string) error {
		return withSetup(command, "", func(s *setup) error {
			c.show(changes...)

			return work(command.Context(), s)
		})
	}})
}

func inRun(phase levels.Phase, name string, outcome levels.Outcome) func(*levels.Status) {
	return func(status *levels.Status) {
		p := levels.Participant{Name: name, Outcome: outcome, Position: levels.Position{Sequence: levels.Init}}
		status.Run = &levels.RunView{Sequence: levels.Init, Phase: phase, Participants: []levels.Participant{p}}
	}
}

func withFault(kind levels.FaultKind, name, text string) func(*levels.Status) {
	return func(status *levels.Status) { status.Faults = []levels.Fault{{Kind: kind, Name: name, Text: text}} }
}

func TestStartIsRepeatedAfterASequence(t *testing.T) {
	const waiting = "waiting for a sequence of this node; the server stays stopped until that ends, see: cssc status"
	running := inRun(levels.PhaseRunning, mainUnit, levels.OutcomeFailed)
	ended := func(status *levels.Status) { status.Run = nil }
	type testCase struct {
		changes          statuses
		busySyncs, syncs int
		isActive         bool
		said, failure    string
	}
	forEach(t, map[string]testCase{
		"a busy agent":     {busySyncs: 2, syncs: 3},
		"a stalled run":    {changes: statuses{running, running, running, ended}, syncs: 2, said: waiting},
		"a start by a run": {changes: statuses{running}, syncs: 1, isActive: true},
		"a fault":          {changes: statuses{running, withFault(levels.FaultUnit, spareUnit, "")}, syncs: 1},
		"its own failure": {
			changes: statuses{inRun(levels.PhaseHeld, component, levels.OutcomeFailed)}, syncs: 1, failure: "cssc sequence retry init",
		},
		"another failure": {changes: statuses{running, inRun(levels.PhaseHeld, "web", levels.OutcomeFailed), ended}, syncs: 2, said: waiting},
		"no failure":      {changes: statuses{running, inRun(levels.PhaseHeld, mainUnit, levels.OutcomeDone), ended}, syncs: 2, said: waiting},
	}, func(n *testNode, c testCase) {
		node := n.inCluster("", "n1", "n1")
		node.change(func() { node.busySyncs = c.busySyncs })
		if c.isActive {
			n.markUnit("is-active", spareUnit)
		}
		said, err := node.inSetup(c.changes, func(ctx context.Context, s *setup) error { return s.activate(ctx, n.installation) })
		if c.failure != "" {
			n.expect("advises a start", err != nil && strings.Contains(err.Error(), "cssc sync"), false)
		}
		n.expectError(err, c.failure)
		n.expectLines("the output", said, lines(c.said)...)
		n.expectLines("the requests", n.steps()[2:], slices.Repeat([]string{"Sync"}, c.syncs)...)
	})
}

func TestSetUpEndsOnlyWithACurrentServerOrItsFault(t *testing.T) {
	showState := func(state string, isInSync, isExcluded bool, freshness levels.Freshness) func(*levels.Status) {
		report := levels.ReplicaReport{Node: "n1", State: state, IsExcluded: isExcluded, Freshness: freshness}

		return func(status *levels.Status) {
			*ownReplica(status) = levels.ReplicaView{ReplicaReport: report, InSync: isInSync}
		}
	}
	copying := showState("copying", true, false, "")
	type testCase struct {
		changes       statuses
		said, failure string
	}
	forEach(t, map[string]testCase{
		"progress":           {statuses{copying, copying, showState("", true, false, "")}, "n1: copying", ""},
		"an outsider":        {statuses{showState("streaming", false, false, "")}, "n1: streaming", ""},
		"an excluded one":    {statuses{showState("streaming", false, true, "")}, "", ""},
		"an excluded member": {statuses{showState("streaming", true, true, "")}, "n1: streaming", ""},
		"a stale one":        {statuses{showState("streaming", true, false, levels.FreshnessStale)}, "n1: streaming", ""},
		"a primary outside":  {statuses{showState("primary", false, false, "")}, "n1: primary", ""},
		"a fault":            {statuses{copying, withFault(levels.FaultComponent, component, "disk full")}, "n1: copying", "disk full"},
		"a stop":             {statuses{copying, withFault(levels.FaultStopped, mainUnit, "")}, "n1: copying", ""},
		"a recovery":         {statuses{copying, withFault(levels.FaultComponent, component, replica.Recovering)}, "n1: copying", ""},
		"another fault":      {statuses{copying, withFault(levels.FaultUnit, "web", "")}, "n1: copying", ""},
		"a removed node":     {statuses{func(status *levels.Status) { ownReplica(status).Node = "n4" }}, "", "no longer eligible"},
		"a starting agent": {statuses{
			func(status *levels.Status) { status.Replication[0].Component = "" },
			func(status *levels.Status) { status.Replication[0].Component = component },
		}, "", ""},
	}, func(n *testNode, c testCase) {
		changes := append(slices.Clone(c.changes), showState("streaming; a note", true, false, ""))
		said, err := n.inCluster("", "n2", "n1", "n2").inSetup(changes, func(ctx context.Context, s *setup) error {
			return s.await(ctx, func() bool { return true })
		})
		n.expectError(err, c.failure)
		n.expectLines("the output", said, lines(c.said)...)
	})
}

func TestUnitsNeedTheDisksOfTheLogAndOfTheTablespaces(t *testing.T) {
	n := newNode(t)
	space := n.addTablespace()
	n.save(record{WALDirectory: n.root + "/wal"})
	n.must(n.requireMounts())
	n.expectText(n.read(dropInPath(mainUnit, "50-mounts.conf")), `="`+space, `="`+n.root+`/wal"`)
	n.write(recordPath, "{")
	n.expectError(n.requireMounts(), recordPath)
}
