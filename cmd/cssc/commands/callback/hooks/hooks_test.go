package hooks

import (
	"fmt"
	"io"
	"net/netip"
	"os"
	"os/user"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/levels"
)

// observe builds an observation from words.
func observe(hook config.Hook, words string) Observation {
	s := &levels.Status{Node: "n1", State: levels.StateUp, Role: levels.RoleVice, Master: "n2", MasterReady: true, Qualified: true}
	seen := Observation{Hooks: []config.Hook{hook}, Node: "n1", Status: s}
	failing := func(kind string, weight levels.CheckWeight) func() {
		return func() { s.Checks = []levels.CheckView{{Kind: kind, Weight: weight, State: levels.CheckFailing}} }
	}
	added := netip.MustParsePrefix("192.0.2.100/24")
	listed := func(state levels.ServiceState) func() {
		return func() { s.Services = []levels.ServiceView{{Name: added.String(), State: state}} }
	}
	for word := range strings.FieldsSeq(words) {
		map[string]func(){
			"vice": func() {}, "master": func() { s.Role, s.Master, seen.HasRole = levels.RoleMaster, "n1", true },
			"busy": func() { s.MasterReady = false }, "term2": func() { s.Term = 2 }, "locked": func() { s.Qualified = false },
			"leaving": func() { s.State = levels.StateShuttingDown }, "silent": func() { seen.Status = nil }, "end": func() { seen.IsEnding = true },
			"expired": func() { seen.HasRole = false }, "term3": func() { s.Term = 3 },
			"address": func() { seen.Addresses = []netip.Addr{hook.Address} },
			"link":    failing("link", ""), "minor-link": failing("link", levels.CheckMinor),
			"command": failing("command", ""), "major-command": failing("command", levels.CheckMajor),
			"stand-in": failing(config.CheckStandIn, levels.CheckMajor),
			"staged":   func() { seen.Hash = "next" }, "syncing": func() { s.Syncing = true },
			"added":    func() { seen.Configured = []config.Address{{IP: added}} },
			"starting": listed(levels.ServiceStarting), "running": listed(levels.ServiceRunning),
		}[word]()
	}

	return seen
}

func TestStates(t *testing.T) {
	t.Parallel()
	all := map[string][]string{"master": {"m"}, "backup": {"b"}, "fault": {"f"}, "stop": {"s"}}
	plain, ofAddress := config.Hook{Command: all}, config.Hook{Command: all, Address: netip.MustParseAddr("192.0.2.101")}
	//nolint:dupword // a state may last
	for _, c := range []struct {
		hook        config.Hook
		steps, want string
	}{
		{plain, "vice, master busy, master, master, master busy, vice, end", "backup - master - - backup stop"},
		{plain, "master, master term2, master leaving busy, leaving, end", "master master - stop -"},
		{plain, "master, master link, link, vice, locked, vice", "master - fault backup stop backup"},
		{plain, "vice, command, minor-link, major-command", "backup - - fault"},
		{plain, "silent, master, master silent, silent, silent, vice", "- master - fault - backup"},
		{plain, "master, silent, master expired, vice", "master fault backup -"},
		{plain, "master staged, master added, master added starting, master syncing, master added running", "- - - - master"},
		{plain, "vice syncing, master syncing, master staged, master", "backup master - -"},
		{ofAddress, "vice, address, master address, master, address silent, silent", "backup master - backup master fault"},
		{ofAddress, "master address term2, address silent, master address term3, master address term3", "master - master -"},
		{ofAddress, "address, address term2, master address term3", "master - -"},
		{plain, "vice, stand-in, vice", "backup fault backup"},
		{config.Hook{Command: all, Keepalived: true}, "master, master stand-in, stand-in, major-command, vice", "master - stop fault backup"},
		{config.Hook{Command: all, Node: "n2"}, "master, end", "- -"},
		{config.Hook{Command: map[string][]string{"master": {"m"}}}, "master, vice, master", "master - master"},
	} {
		var (
			tracker Tracker
			got     []string
		)
		for step := range strings.SplitSeq(c.steps, ",") {
			got = append(got, "-")
			if call := tracker.Step(observe(c.hook, step)); call != nil {
				got[len(got)-1] = call.State
			}
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: got %q, want %q", c.steps, got, c.want)
		}
	}
}

// Each step is the observation after the previous command.
func TestNoCommandStartsForAStateThatHasEnded(t *testing.T) {
	t.Parallel()
	all := map[string][]string{"master": {"m"}, "backup": {"b"}, "fault": {"f"}, "stop": {"s"}}
	first, second := config.Hook{Name: "1", Command: all}, config.Hook{Name: "2", Command: all}
	var tracker Tracker
	for i, step := range [][2]string{
		{"vice", "1 backup"},
		{"vice", "2 backup"},
		{"vice", ""},
		{"master", "1 master"},
		{"vice", "1 backup"},
		{"vice", ""},
		{"master", "1 master"},
		{"master busy", ""},
		{"silent", "1 fault"},
		{"master", "1 master"},
		{"master", "2 master"},
		{"end", "1 stop"},
		{"end", "2 stop"},
		{"end", ""},
	} {
		seen, got := observe(first, step[0]), ""
		seen.Hooks = append(seen.Hooks, second)
		if call := tracker.Step(seen); call != nil {
			got = call.Hook.Name + " " + call.State
		}
		if got != step[1] {
			t.Fatalf("step %d, %s: got %q, want %q", i, step[0], got, step[1])
		}
	}
}

// Another node has had the address meanwhile, and its hook has told the provider so.
func TestAddressThatReturnsDuringAnotherCommand(t *testing.T) {
	t.Parallel()
	all, address := map[string][]string{"master": {"m"}, "backup": {"b"}}, netip.MustParseAddr("192.0.2.101")
	first, second := config.Hook{Name: "1", Command: all, Address: address}, config.Hook{Name: "2", Command: all, Address: address}
	var tracker Tracker
	for i, step := range [][2]string{
		{"address", "1 master"},
		{"address", "2 master"},
		{"vice", "1 backup"},
		{"address", "1 master"},
		{"address", "2 master"},
		{"address", ""},
	} {
		seen, got := observe(first, step[0]), ""
		seen.Hooks = append(seen.Hooks, second)
		if call := tracker.Step(seen); call != nil {
			got = call.Hook.Name + " " + call.State
		}
		if got != step[1] {
			t.Fatalf("step %d, %s: got %q, want %q", i, step[0], got, step[1])
		}
	}
}

func TestRun(t *testing.T) {
	t.Parallel()
	self, err := user.Current()
	if err != nil {
		t.Fatal(err)
	}
	script := filepath.Join(t.TempDir(), "no-interpreter")
	if err := os.WriteFile(script, []byte(`[ "$1" = 'a $b' ]`), 0o700); err != nil { //nolint:gosec // it must be executable
		t.Fatal(err)
	}
	for _, c := range []struct {
		user     string
		command  []string
		patience time.Duration
		want     string
	}{
		{self.Username, []string{script, "a $b"}, Patience, "<nil>"},
		{self.Username, []string{"false"}, Patience, "exit status 1"},
		{self.Username, []string{"sleep", "1"}, time.Millisecond, "still running"},
		{"no-such-user", []string{"true"}, Patience, "unknown user"},
	} {
		call := Call{Hook: config.Hook{User: c.user, Command: map[string][]string{"stop": c.command}}, State: "stop"}
		if got := fmt.Sprint(call.Run(io.Discard, c.patience, func(error) {})); !strings.Contains(got, c.want) {
			t.Errorf("%q: got %s, want %s", c.command, got, c.want)
		}
	}
}
