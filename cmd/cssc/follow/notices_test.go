package follow

import (
	"bytes"
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/clitest"
	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/levels"
)

func TestOperationSaysWhatItWaitsFor(t *testing.T) {
	for _, c := range []struct {
		change     func(*levels.Status)
		isTerminal bool
		want       string
	}{
		{
			func(s *levels.Status) {
				s.Operations[0].Step, s.Operations[0].Waiting = "waiting for n2 to take over", true
			}, false,
			"shutdown on n1, which is waiting for n2 to take over",
		},
		{func(s *levels.Status) { s.Operations[0].Step = "releasing the role" }, false, "shutdown on n1: releasing the role"},
		{func(s *levels.Status) {
			s.Run = &levels.RunView{Sequence: levels.Shut, Level: 3, Participants: []levels.Participant{
				{Name: "db.service", Outcome: levels.OutcomeRunning}, {Name: "web.service", Outcome: levels.OutcomeDone},
			}}
		}, false, "shut level 3 on n1: db.service"},
		{
			func(s *levels.Status) { s.State, s.Master, s.Why = levels.StateJoining, "", "n2 is silent" }, false,
			"the election: n2 is silent",
		},
		{func(*levels.Status) {}, true, ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			status, _ := running()
			c.change(status)
			port := &fakePort{answers: []func() (*levels.Status, error){func() (*levels.Status, error) { return status, nil }}}
			var shown bytes.Buffer
			program, told := clitest.NewApp(&shown, &shown), make(chan string, 10)
			program.TerminalOut = c.isTerminal
			ctx, cancel := context.WithTimeout(cli.WithNotices(t.Context(), func(what string) { told <- what }), time.Minute)
			defer cancel()
			_ = Operation(ctx, program, port, dbusapi.OperationRequest{Kind: levels.OperationShutdown, Mode: levels.ModeNoboot})
			close(told)
			var got []string
			for what := range told {
				got = append(got, what)
			}
			if strings.Join(got, "\n") != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}
