package main

import (
	"github.com/cssc-ha/cssc/cmd/cssc/clitest"
	"github.com/cssc-ha/cssc/levels"
)

func scenarioHolder() *levels.Status {
	status := clitest.ScenarioCluster()
	status.Holder = &levels.HolderView{Node: status.Master, Term: status.Term, WatchdogWait: 20_200_000}

	return status
}

// scenarioAwaitsStop is an elected node whose holder has been removed.
func scenarioAwaitsStop() *levels.Status {
	status := clitest.ScenarioCluster()
	status.Master, status.MasterReady = status.Node, false
	status.Holder = &levels.HolderView{Node: "n9", Term: status.Term - 1, WaitsFor: []levels.NodeID{"n9"}}

	return status
}
