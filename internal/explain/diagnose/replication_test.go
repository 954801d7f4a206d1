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
		{Node: "n1", Obstacle: "commits wait", InSync: true},
		{Node: "n2", Obstacle: "replay is paused", InSync: true},
		{Node: "n3", State: "streaming", InSync: true},
	}}, {Component: "disk", HasSet: true, Replicas: []levels.ReplicaView{
		{Node: "n3", Obstacle: "its disk is kept"},
	}}}
	want := []string{
		"db on the master n1 reports: commits wait; details: cssc insync list",
		"db refuses a switchover to n2: replay is paused; details: cssc insync list",
		"n3 is not in sync for disk, so it is not promoted; its disk is kept; details: cssc insync list",
	}
	if got := levels.ProblemTexts(replicationProblems(status)); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestOnlyNewDataThatWereSetAsideFailTheCheck(t *testing.T) {
	t.Parallel()
	status := healthy()
	status.SetAside = []levels.SetAside{{Node: "n1", Component: "db", Path: "/srv/old", Bytes: -1, IsOld: true}}
	if !IsHealthy(status) {
		t.Error("old data fail the check")
	}
	status.SetAside = append(status.SetAside, levels.SetAside{Node: "n2", Component: "db", Path: "/srv/a {b}", Reason: "it differs", Bytes: 48_200_000})
	want := []string{
		"db on n1 has set aside /srv/old (size unknown); it is from before the upgrade, so take what you need, then run on n1: rm -r /srv/old",
		"db on n2 has set aside /srv/a {b} (48.2 MB), because it differs; it may have the only copy of some writes, " +
			"so take what you need, then run on n2: rm -r '/srv/a {b}'",
	}
	if got := levels.ProblemTexts(Attention(status)); !slices.Equal(got, want) || IsHealthy(status) {
		t.Errorf("got %q, want %q and a failed check", got, want)
	}
}
