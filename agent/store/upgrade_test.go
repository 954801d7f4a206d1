package store

import (
	"os"
	"testing"

	"github.com/cssc-ha/cssc/levels"
)

// The files of whole clusters are in internal/upgrade. These tests have what only exists during an operation.

func TestRollingRebootOfTheLastReleaseContinues(t *testing.T) {
	t.Parallel()
	saved := New(Options{StateDir: t.TempDir()})
	const body = `{"format":1,"term":3,"qualified":true,"run":9,"boots":2,"rolling_plan":{"kind":"rolling-reboot"},"locked_for":"a.service"}`
	must(t, os.WriteFile(saved.durablePath(), appendRecord(nil, []byte(body)), 0o600))
	state, err := saved.LoadDurable()
	if err != nil || state.Plan == nil || state.Plan.Kind != levels.OperationRollingReboot || state.LockedFor != "a.service" || state.Run != 9 {
		t.Errorf("LoadDurable = %+v, %v; want all fields, and the plan of the rolling reboot", state, err)
	}
}

// 0.2 marks a file that is installed but not loaded yet. The agent that reads the mark loads that file.
func TestPendingConfigurationKeepsItsGeneration(t *testing.T) {
	t.Parallel()
	saved := New(Options{StateDir: t.TempDir()})
	const body = `{"format":1,"generation":1001,"cluster":"0000000000000007","pending":true,"staged":{"generation":2001,"text":""}}`
	must(t, os.WriteFile(saved.appliedPath(), appendRecord(nil, []byte(body)), 0o600))
	if state, err := saved.LoadApplied(); err != nil || state != (AppliedState{Generation: 1001, Cluster: 7}) {
		t.Errorf("LoadApplied = %+v, %v; want generation 1001 of cluster 7", state, err)
	}
}
