package replication

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/agent/clusterview"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/levels"
)

func TestMostReplicaReportsFitIntoARequest(t *testing.T) {
	text, reports := strings.Repeat("ü", levels.MaxReplicaText/2), map[string][]levels.ReplicaReport{}
	report := levels.ReplicaReport{Node: levels.NodeID(strings.Repeat("n", 128)), LagBytes: 1 << 62, State: text, Obstacle: text}
	for i := range levels.MaxInSyncSets {
		reports[fmt.Sprintf("%0128d", i)] = slices.Repeat([]levels.ReplicaReport{report}, levels.MaxReplicaReports)
	}
	request := fittingReplicas(reports)
	data, err := json.Marshal(request)
	name := fmt.Sprintf("%0128d", 0)
	if err != nil || len(data) > peer.ResponseLimit || request.Reports[name][0].Obstacle == "" || reports[name][0] != report {
		t.Errorf("%d bytes, %v, with %+v; want at most %d, the obstacle, and the same original", len(data), err, request.Reports[name][0], peer.ResponseLimit)
	}
}

func TestReportsEndWithTheBootOfTheirNode(t *testing.T) {
	p := replicaPart{
		boots:   map[levels.NodeID]string{},
		reports: map[clusterview.ReplicaSource][]levels.ReplicaReport{{Node: "n2"}: {{State: "primary"}}, {Node: "n3"}: {{}}},
	}
	for _, boot := range []string{"", "first", "first"} {
		if p.noteBoot("n2", boot); len(p.reports) != 2 {
			t.Fatalf("the boot %q has left only %v", boot, p.reports)
		}
	}
	if p.noteBoot("n2", "second"); len(p.reports) != 1 {
		t.Errorf("reports %v, want only that of n3", p.reports)
	}
}
