package takeover

import (
	"testing"

	"github.com/cssc-ha/cssc/levels"
)

// TestPurposes changes the vice n2 of a healthy cluster, and compares the purposes for which it cannot take over.
func TestPurposes(t *testing.T) {
	t.Parallel()
	const (
		planned = Move | Failback | Switchover | Shutdown | Forced | Named
		all     = Loss | Redundancy | planned
	)
	type scene struct {
		master, vice, third *levels.NodeView
		known               *Evidence
	}
	web := []levels.Fault{{Kind: levels.FaultUnit, Name: "web.service"}}
	answer := func(kind levels.ProblemKind) []levels.Problem {
		return []levels.Problem{{Kind: kind, Unit: "web.service"}}
	}
	missing, broken := answer(levels.ProblemUnitUnstartable), map[string]string{"web.service": "no file"}
	skips := levels.NewProblem(levels.ProblemUnitUnstartable, "cannot start web.service")
	for name, c := range map[string]struct {
		change func(scene)
		want   Purpose
	}{
		"healthy":            {func(scene) {}, 0},
		"silent":             {func(s scene) { s.vice.Alive = false }, all},
		"locked":             {func(s scene) { s.vice.Qualified = false }, all},
		"shutting down":      {func(s scene) { s.vice.State = levels.StateShuttingDown }, all},
		"not in sync":        {func(s scene) { s.vice.OutOfSync = []string{"db"} }, all},
		"held, in the agent": {func(s scene) { s.vice.Trouble, s.vice.TroubleKind = "held", levels.ProblemHeld }, all},
		"held, in a client":  {func(s scene) { s.vice.Problem = levels.NewProblem(levels.ProblemHeld, "held") }, all},
		"held as the vice": {func(s scene) {
			s.vice.Node, s.vice.Problem = "vice", levels.NewProblem(levels.ProblemHeld, "held")
		}, Redundancy | Failback | Switchover},
		"another one serves": {func(s scene) { s.third.Trouble, s.third.TroubleKind = "db", levels.ProblemLeftoverUnits }, all},
		"initializing":       {func(s scene) { s.vice.State = levels.StateInitializing }, planned},
		"an unknown problem": {func(s scene) { s.vice.Trouble, s.vice.TroubleKind = "new", "new" }, planned},
		"too old":            {func(s scene) { s.vice.Problem = levels.NewProblem(levels.ProblemNodeTooOld, "old") }, planned},
		"differs":            {func(s scene) { s.vice.InStep = false }, planned &^ (Move | Named)},
		"no witness": {func(s scene) {
			s.third.Witness, s.vice.Problem = true, levels.NewProblem(levels.ProblemNoWitness, "no witness")
		}, Loss | Redundancy},
		"would skip a unit":   {func(s scene) { s.vice.Problem = skips }, Redundancy},
		"in a start period":   {func(s scene) { s.vice.Unproven = true }, Redundancy},
		"both skip it":        {func(s scene) { s.vice.Problem, s.master.Problem = skips, skips }, 0},
		"less fit":            {func(s scene) { s.vice.Faults, s.vice.Handicap = web, 1 }, Redundancy | Move | Failback | Switchover},
		"as unfit":            {func(s scene) { s.vice.Faults, s.master.Faults = web, web }, Redundancy},
		"a replica objects":   {func(s scene) { s.known.Replicas = answer(levels.ProblemReplicaUnfit) }, Failback | Switchover},
		"a port is taken":     {func(s scene) { s.known.Answer = answer(levels.ProblemStrayUnits) }, Failback | Switchover | Shutdown},
		"has failed before":   {func(s scene) { s.known.Answer = answer(levels.ProblemPromoteFailed) }, Switchover | Shutdown},
		"lacks a unit":        {func(s scene) { s.known.Answer = missing }, planned &^ (Forced | Named)},
		"both lack it":        {func(s scene) { s.known.Answer, s.known.Broken = missing, broken }, 0},
		"both, and it failed": {func(s scene) { s.known.Answer, s.known.Broken, s.master.Faults = missing, broken, web }, Move},
		"the master is cut":   {func(s scene) { s.known.Answer, s.master.Handicap = missing, 255 }, Failback | Switchover | Shutdown},
	} {
		cluster, known := Cluster{Master: "n1", Vice: "vice"}, Evidence{}
		for _, node := range []levels.NodeID{"n1", "n2", "n3"} {
			cluster.Nodes = append(cluster.Nodes, levels.NodeView{
				Node: node, State: levels.StateUp, Eligible: true, Qualified: true, Vote: true, Alive: true, InStep: true,
			})
		}
		c.change(scene{&cluster.Nodes[0], &cluster.Nodes[1], &cluster.Nodes[2], &known})
		obstacles := cluster.Obstacles(cluster.Nodes[1], known)
		var got Purpose
		for purpose := Loss; purpose != 0; purpose <<= 1 {
			if len(obstacles.For(purpose)) > 0 {
				got |= purpose
			}
		}
		if got != c.want {
			t.Errorf("%s: barred for %08b, want %08b: %+v", name, got, c.want, obstacles)
		}
		for _, o := range obstacles.For(Redundancy) {
			if o.Brief == "" {
				t.Errorf("%s: the status has no words for %+v", name, o)
			}
		}
	}
}

func TestMissingUnitIsNamedOnce(t *testing.T) {
	t.Parallel()
	web, db := levels.Fault{Kind: levels.FaultMissing, Name: "web.service"}, levels.Fault{Kind: levels.FaultMissing, Name: "db.service"}
	known := Evidence{Answer: []levels.Problem{{Kind: levels.ProblemUnitUnstartable, Unit: web.Name}}}
	for want, faults := range map[int][]levels.Fault{1: {web}, 2: {web, db}} {
		vice := levels.NodeView{Node: "n2", State: levels.StateUp, Eligible: true, Qualified: true, Alive: true, InStep: true, Faults: faults}
		vice.Handicap = 1
		obstacles := Cluster{}.Obstacles(vice, known)
		if got := obstacles.For(Switchover); len(got) != want || got[0].Kind != levels.ProblemUnitUnstartable {
			t.Errorf("%v: a switchover has the obstacles %+v, want %d with the answer first", faults, got, want)
		}
		if !obstacles.For(Move).IsOnly(levels.ProblemNodeUnfit) {
			t.Errorf("%v: a move has the obstacles %+v, want the fitness", faults, obstacles.For(Move))
		}
	}
}

func TestCloneThatTheMasterLacksTooKeepsNoNodeFromTakingOver(t *testing.T) {
	t.Parallel()
	clone := []levels.Fault{{Kind: levels.FaultUnit, Name: "cssc-monitor@agent.service"}}
	for name, c := range map[string]struct {
		group         string
		ofMaster      []levels.Fault
		isReady, want bool
	}{
		"both lack it":      {"init", clone, true, true},
		"in its other unit": {"init", []levels.Fault{{Kind: levels.FaultUnit, Name: "cssc-resource@agent.service"}}, true, true},
		"it lacks another":  {"init", []levels.Fault{{Kind: levels.FaultUnit, Name: "cssc-resource@other.service"}}, true, false},
		"the master has it": {"init", nil, true, false},
		"it is no clone":    {"master", clone, true, false},
		"nobody serves":     {"init", clone, false, false},
	} {
		var status levels.Status
		vice := levels.NodeView{Node: "n2", State: levels.StateUp, Eligible: true, Qualified: true, Alive: true, InStep: true, Faults: clone}
		status.Master, status.MasterReady, status.Nodes = "n1", c.isReady, []levels.NodeView{{Node: "n1", Faults: c.ofMaster}, vice}
		status.Services = []levels.ServiceView{{Unit: "cssc-resource@agent.service", Target: levels.Target{Group: c.group}}}
		if got := Of(&status).Obstacles(vice, Evidence{}).For(Redundancy); (len(got) == 0) != c.want {
			t.Errorf("%s: got the obstacles %+v, want none: %t", name, got, c.want)
		}
	}
}
