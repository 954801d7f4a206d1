package main

import (
	"cmp"
	"slices"
	"strings"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/cssc-ha/cssc/cmd/cssc/clitest"
	"github.com/cssc-ha/cssc/internal/decide/grouping"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// scriptGroup is "group NAME STATE [LOG]". It gives the agent a group, in place of one with that name. The group has the unit
// NAME.service at a level, and no agent in the state "absent".
func scriptGroup(ts *testscript.TestScript, _ bool, args []string) {
	s, name := scriptEnvOf(ts), args[0]
	if s.groups == nil {
		s.groups = map[string]*scriptEnv{}
	}
	cmp.Or(s.groups[name], &scriptEnv{}).stopAgent()
	view := levels.GroupView{Name: name}
	if args[1] != "absent" {
		status := map[string]func() *levels.Status{
			"serving": clitest.ScenarioServing, "failing": clitest.ScenarioFailing, "cut-off": clitest.ScenarioCutOff,
			"held": clitest.ScenarioHeld, "barred": clitest.ScenarioInBackoff,
		}[args[1]]()
		if status.Group = name; args[1] == "barred" {
			status.Nodes[1].Why = status.Nodes[2].Why // this node too
			status.Nodes[1].Problem = status.Nodes[2].Problem.WithNode(status.Node)
		}
		status.Members = []levels.MemberView{{Unit: name + ".service", Target: levels.RoleTarget(levels.RoleMaster, 3)}}
		status.Replication = []levels.ReplicationView{{Component: name, Replicas: []levels.ReplicaView{{}}}}
		status.Checkpoints = []levels.CheckpointView{{Component: name}}
		status.Diagnosis = diagnose.Attention(status)
		own := &scriptEnv{agent: newFakeAgent(status)}
		if len(args) > 2 {
			own.agent.logs = map[levels.NodeID][]string{status.Node: slices.Collect(strings.Lines(ts.ReadFile(args[2])))}
		}
		ts.Check(own.startAgent(ts.Getenv("DBUS_SYSTEM_BUS_ADDRESS")))
		ts.Defer(own.stopAgent)
		s.groups[name], view = own, grouping.View(status)
	}
	s.agent.change(func(status *levels.Status) {
		status.Groups = append(slices.DeleteFunc(status.Groups, func(old levels.GroupView) bool { return old.Name == name }), view)
	})
}
