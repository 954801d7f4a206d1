//go:build integration && trials

package services_test

import (
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialDebianAgentsAreUnderstood
//
// Goal: verify reads the description of every agent of resource-agents, and names those that depend on Pacemaker.
// Method: one file for each agent on both Debian releases. For a file, verify runs only meta-data.
func TestTrialDebianAgentsAreUnderstood(t *testing.T) {
	c := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 2, Extra: lab.WithAgents}, 2*time.Second)
	c.Boot(t)
	wants := map[string]string{
		"redis": "can call Pacemaker", "ethmonitor": "can call Pacemaker", "sg_persist": "protects nothing", "mpathpersist": "protects nothing",
		"pingd": "warning: resource a parameters: host_list",
	}
	for _, node := range c.Members() {
		for agent := range strings.FieldsSeq(node.Run(t, "ls", "/usr/lib/ocf/resource.d/heartbeat")) {
			node.WriteFile(t, "/etc/one.toml", "[[resource]]\nname = 'a'\nagent = 'ocf:heartbeat:"+agent+"'\nparameters.host_list = 'a b'\n")
			output, _, err := node.Exec("cssc", "verify", "/etc/one.toml")
			lacksModule := strings.Contains(output, "ModuleNotFoundError") // the lab installs no recommended packages
			if err != nil || strings.Contains(output, "meta-data") && !lacksModule || !strings.Contains(output, wants[agent]) {
				t.Errorf("%s on %s: %v\n%s", agent, node.Name, err, output)
			}
		}
	}
}
