package machine

import (
	"testing"

	"github.com/cssc-ha/cssc/levels"
)

// TestMasterIsReadyAfterPromote checks that a spare regards the master as ready only when promote
// has finished, not when init has. It sends both stages of the master's progress.
func TestMasterIsReadyAfterPromote(t *testing.T) {
	m := New(Options{Config: DefaultConfig("n1"), Qualified: true, FirstTag: 1})
	m.Step(1, RoleChanged{Role: levels.RoleSpare, Term: 2, Master: "n2"})
	progress := MasterProgress{Master: "n2", Term: 2, Started: true, Reached: levels.Last, Complete: true}
	m.Step(2, progress)
	if m.View().MasterReady {
		t.Error("the master is ready before the end of its promote")
	}
	progress.Ready = true
	m.Step(3, progress)
	if !m.View().MasterReady {
		t.Error("the master is not ready after its promote")
	}
}
