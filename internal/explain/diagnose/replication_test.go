package diagnose

import (
	"slices"
	"testing"

	"github.com/cssc-ha/cssc/levels"
)

func TestObstaclesOfMasterAndStandbyAreProblems(t *testing.T) {
	t.Parallel()
	status := healthy()
	status.Replication = []levels.ReplicationView{{Component: "db", HasSet: true, Replicas: []levels.ReplicaView{
		{ReplicaReport: levels.ReplicaReport{Node: "n1", Obstacle: "commits wait"}, InSync: true},
		{ReplicaReport: levels.ReplicaReport{Node: "n2", Obstacle: "replay is paused"}, InSync: true},
		{ReplicaReport: levels.ReplicaReport{Node: "n3", State: "streaming"}, InSync: true},
	}}}
	want := []string{
		"db on the master n1 reports: commits wait; details: cssc insync list",
		"db refuses a switchover to n2: replay is paused; details: cssc insync list",
	}
	if got := levels.ProblemTexts(replicationProblems(status)); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
