package follow

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// slowMaster is a new master whose check has no verdict until a time. Then it is healthy but for a change, or lost if that is nil.
type slowMaster struct {
	Port

	until  time.Time
	change func(*levels.Status)
}

func (m slowMaster) NodeStatus(context.Context, string) (*levels.Status, error) {
	s := &levels.Status{Node: "n2", Role: levels.RoleMaster, MasterReady: true}
	s.Services = []levels.ServiceView{{Name: "web.service", Unit: "web.service", Wanted: true, State: levels.ServiceRunning}}
	s.Checks = []levels.CheckView{
		{Name: "web", Target: "localhost:80", Unit: "web.service", State: levels.CheckPassing}, {Name: "space", State: levels.CheckFailing},
	}
	switch {
	case time.Now().Before(m.until):
		s.Checks[0].State, s.Checks[0].Output = levels.CheckUnknown, "still starting"
	case m.change == nil:
		return nil, levels.ErrUnreachable
	default:
		m.change(s)
	}

	return s, nil
}

func TestCommandWaitsForTheVerdict(t *testing.T) {
	probe := func(state levels.CheckState) func(*levels.Status) {
		return func(s *levels.Status) {
			s.ClientProbes = []levels.CheckView{{Target: "192.0.2.100:80", State: state, Output: "n1 cannot connect"}}
		}
	}
	for _, c := range []struct {
		change func(*levels.Status)
		code   int
		text   string
	}{
		{probe(levels.CheckPassing), cli.OK, ""},
		{probe(levels.CheckIdle), cli.OK, ""},
		{probe(levels.CheckFailing), cli.Attention, "done, but n1 cannot connect"},
		{probe(levels.CheckUnknown), cli.Timeout, "a connection from another node to 192.0.2.100:80"},
		{func(s *levels.Status) { s.Checks[0].State = levels.CheckIdle }, cli.Timeout, "waiting for check web"},
		{func(s *levels.Status) { s.Checks[0].State = levels.CheckFailing }, cli.Attention, "start_period"},
		{func(s *levels.Status) { s.Services[0].State = levels.ServiceFailed }, cli.Attention, "web.service does not run on n2"},
		{func(s *levels.Status) { s.Services[0].State, s.Services[0].Optional = levels.ServiceFailed, true }, cli.OK, ""},
		{func(s *levels.Status) { s.Role = levels.RoleVice }, cli.Attention, "n2 has given up the master role"},
		{nil, cli.Unreachable, "not known whether the services work"},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
			defer cancel()
			var out strings.Builder
			a := &cli.App{}
			a.Out = &out
			err := Verdict{
				Progress: &cli.Progress{App: a}, Agent: slowMaster{until: time.Now().Add(25 * time.Second), change: c.change},
				Judge: diagnose.MasterVerdict, Done: "done", FailedCode: cli.Attention,
			}.Run(ctx, "n2")
			code, hints := cli.Classify(err)
			if err == nil {
				code = cli.OK
			}
			if code != c.code || !strings.Contains(fmt.Sprint(err, hints), c.text) ||
				strings.Count(out.String(), "  waiting for check web (localhost:80) on n2: still starting\n") != 1 {
				t.Errorf("want %d and %q, got %d, %v, %q after:\n%s", c.code, c.text, code, err, hints, &out)
			}
		})
	}
}
