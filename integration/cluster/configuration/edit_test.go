//go:build integration

package configuration_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// editResult is the JSON output of a command that edits the configuration.
type editResult struct {
	Changed bool
	Join    string
}

// runEdit runs a command with --json, and requires one document.
func runEdit(node *lab.Node, command string) (result editResult, err error) {
	output, code, err := node.Exec("sh", "-c", "cssc "+command+" --json 2>/run/edit.err || { cat /run/edit.err; exit 1; }")
	if err != nil || code != 0 || json.Unmarshal([]byte(output), &result) != nil {
		return result, fmt.Errorf("%s: cssc %s: status %d, %w:\n%s", node.Name, command, code, err, output)
	}

	return result, nil
}

func requireEdit(t *testing.T, node *lab.Node, command string, wantChange bool) editResult {
	t.Helper()
	result, err := runEdit(node, command)
	if err != nil || result.Changed != wantChange {
		t.Fatalf("cssc %s: changed is %v, want %v; %v", command, result.Changed, wantChange, err)
	}

	return result
}

// requireRefusedEdit requires the exit status 4, the words, and the same file as before.
func requireRefusedEdit(t *testing.T, node *lab.Node, command, words string) {
	t.Helper()
	before := node.ReadFile(t, "/etc/cssc/cssc.toml")
	output, code, _ := node.Exec(strings.Fields("cssc " + command)...)
	t.Logf("%s# cssc %s\n%s", node.Name, command, output)
	if code != 4 || !strings.Contains(output, words) || node.ReadFile(t, "/etc/cssc/cssc.toml") != before {
		t.Errorf("cssc %s: status %d, want 4 with %q and the same file", command, code, words)
	}
}

// TestCommandsEditTheCluster
//
// Goal: edits that three operators make at once all take effect, bad ones change nothing, and undoing them restores the file.
// Method: each node adds something at the same time. A client then requests the page through the address.
func TestCommandsEditTheCluster(t *testing.T) {
	t.Parallel()
	c := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3, More: "# the last line\n"}, 4*time.Second)
	for _, node := range c.Members() {
		node.WriteFile(t, "/etc/systemd/system/web.service", "[Service]\nType=exec\nExecStart=/usr/bin/probe web :8080 /broken\n")
	}
	c.Boot(t)
	used, roles := c.HostAddress(t), c.WaitRoles()
	master, vice, spare := roles.Master, roles.Vice, c.Spares(roles)[0]
	original := master.ReadFile(t, "/etc/cssc/cssc.toml")
	additions := map[*lab.Node]string{
		master: "service add web --check http://localhost:8080/", vice: "address add " + harness.SharedAddress, spare: "node add n4=192.0.2.44 --witness",
	}
	var operators sync.WaitGroup
	for node, command := range additions {
		operators.Go(func() {
			if result, err := runEdit(node, command); err != nil || !result.Changed {
				t.Errorf("cssc %s: changed is %v; %v", command, result.Changed, err)
			}
		})
	}
	operators.Wait()
	lab.Eventually(t, harness.SettleLimit, "the page of the master", func() error {
		if page, _ := c.Get(t.Context(), "http://"+harness.SharedAddress+":8080/"); page != master.Name {
			return fmt.Errorf("got %q", page)
		}

		return nil
	})
	for node, command := range additions {
		if result := requireEdit(t, node, command, false); strings.HasPrefix(result.Join, "cssc join ") != (node == spare) {
			t.Errorf("cssc %s prints the join command %q", command, result.Join)
		}
	}

	master.Run(t, "ip", "address", "add", harness.NextAddress+"/32", "dev", "host0") // as keepalived does
	requireRefusedEdit(t, spare, "address add "+harness.NextAddress+"/24", "something else has set it")
	requireRefusedEdit(t, spare, "address add "+used+"/24", "is used by another machine")
	requireRefusedEdit(t, master, "address add "+vice.Address+"/24", "is the address of node")
	requireRefusedEdit(t, master, "address add 203.0.113.7/24", "--interface")
	requireRefusedEdit(t, master, "service add web --check tcp://localhost:1", "check web fails on "+master.Name)
	requireRefusedEdit(t, spare, "node remove "+master.Name, "cssc switchover")

	for _, command := range []string{"node remove n4", "address remove " + harness.SharedAddress, "service remove web"} {
		requireEdit(t, vice, command, true)
	}
	if got := spare.ReadFile(t, "/etc/cssc/cssc.toml"); got != original {
		t.Errorf("after the removals %s has\n%s\nwant\n%s", spare.Name, got, original)
	}
	vice.WriteFile(t, "/etc/cssc/cssc.toml", original+"# by hand\n")
	requireRefusedEdit(t, master, "node remove "+spare.Name, "was edited on "+vice.Name)
	vice.WriteFile(t, "/etc/cssc/cssc.toml", original)
	requireEdit(t, master, "node remove "+spare.Name, true)
	if status := master.Run(t, "cssc", "status"); !strings.Contains(status, "voters=2 voters_heard=2") || strings.Contains(status, spare.Name) {
		t.Errorf("after the removal of %s:\n%s", spare.Name, status)
	}
}
