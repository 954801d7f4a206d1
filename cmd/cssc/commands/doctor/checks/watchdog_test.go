package checks

import (
	"fmt"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/levels"
)

func TestGuardWatchdog(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		change  func(f *Facts)
		verdict Verdict
		text    string
	}{
		{func(*Facts) {}, Pass, "arms the hardware watchdog /dev/watchdog0 (iTCO_wdt)"},
		{func(f *Facts) { f.Watchdog = WatchdogDevice{} }, Fail, "does not exist"},
		{func(f *Facts) { f.Agent.Why = NoAgent }, Skip, NoAgent},
		{func(f *Facts) { f.Host.Virtualization = "kvm" }, Warn, "a virtual watchdog pauses with its machine"},
		{func(f *Facts) { f.Watchdog.Identity = softdogIdentity }, Warn, "cannot reset a node whose kernel hangs"},
		{func(f *Facts) { f.Watchdog.CannotStop = true }, Warn, "nowayout"},
		{func(f *Facts) { f.Config.Value.Mastership.RequireStopped = false }, Warn, "does not wait"},
		{func(f *Facts) {
			f.Agent.Value.Attention = []levels.Problem{levels.NewProblem(levels.ProblemWatchdogFailed, "systemd uses it; turn that off")}
		}, Fail, "systemd uses it; turn that off"},
	} {
		f := Facts{Watchdog: WatchdogDevice{Exists: true, Identity: "iTCO_wdt"}}
		f.Config.Value.Mastership = config.Mastership{Watchdog: "/dev/watchdog0", RequireStopped: true}
		f.Config.Value.Nodes, f.Config.Value.Levels.Eligible = make([]config.Node, 3), true
		f.Host.AgentWatchdog.Value = 1
		c.change(&f)
		results := watchdog(f)
		if last := results[len(results)-1]; last.Verdict != c.verdict || !strings.Contains(fmt.Sprint(last.Text, " ", last.Do), c.text) {
			t.Errorf("got %+v, want %v with %q", results, c.verdict, c.text)
		}
	}
}
