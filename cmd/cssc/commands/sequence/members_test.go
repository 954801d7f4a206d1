package sequence

import (
	"bytes"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/cmd/cssc/clitest"
	"github.com/cssc-ha/cssc/levels"
)

// TestMembersShowTheirState checks that a terminal says whether a started unit runs.
func TestMembersShowTheirState(t *testing.T) {
	t.Parallel()
	program := clitest.NewApp(&bytes.Buffer{}, &bytes.Buffer{})
	program.TerminalOut = true
	member := levels.MemberView{Unit: "web.service", Outcome: levels.OutcomeAlready}
	for _, state := range []levels.ServiceState{levels.ServiceRunning, levels.ServiceStopped, levels.ServiceFailed} {
		got := memberCell(program, &levels.Status{Services: []levels.ServiceView{{Unit: member.Unit, State: state}}}, member)
		if !strings.HasSuffix(got, " "+string(state)) || strings.Contains(got, "✓") != (state == levels.ServiceRunning) {
			t.Errorf("got %q for a unit that is %s", got, state)
		}
	}
}
