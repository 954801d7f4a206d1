//go:build integration && trials

package configuration_test

import (
	"os"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
)

// TestTrialOldBehaviorIsAgreed
//
// Goal: new nodes get the behavior that an upgrade has kept, a node that differs is reported, and one command ends it everywhere.
// Method: a cluster of one has the files of an upgrade from 0.3, and two bare machines join it, with a token and through their agent.
func TestTrialOldBehaviorIsAgreed(t *testing.T) {
	t.Parallel()
	c := fixture.NewBareCluster(t, 3)
	n1, n2, n3 := c.Members()[0], c.Members()[1], c.Members()[2]
	upgrade := func() {
		for source, name := range map[string]string{"0.3.toml": "compat.toml", "0.4.toml": "compat-0.4.toml"} {
			text, err := os.ReadFile(harness.SourcePath(t, "contrib/dist/compat/"+source))
			if err != nil {
				t.Fatal(err)
			}
			n1.WriteFile(t, "/etc/cssc/"+name, string(text))
		}
	}
	upgrade()
	c.Expect(n1, 0, "systemctl start cssc-agent; cssc status --wait; cssc config end-compat; ! ls /etc/cssc/compat*", "files are removed")
	upgrade()
	n1.Run(t, "cssc", "reload")
	token := fixture.FoundCluster(c, n1, fixture.InitLine("web", n1, n2, n3))
	c.Expect(n2, 0, "cssc join "+n1.Address+" --token "+token, "has joined")
	n3.WriteFile(t, "/etc/cssc/keyring", n1.ReadFile(t, "/etc/cssc/keyring"))
	harness.Shell(t, n3, "chmod 600 /etc/cssc/keyring; systemctl disable lead.service") // it is its own master until it joins
	c.Expect(n3, 0, "systemctl start cssc-agent; cssc status --wait; cssc join --yes "+n1.Address, "has joined")
	harness.Shell(t, n3, "systemctl enable lead.service; cssc reload")
	for _, node := range c.Members() {
		c.Expect(node, 0, "cssc doctor | grep earlier.releases", `verdict=pass .*allow_unlisted_requests, .*keep_stopped_units.*cssc config end-compat`)
		harness.AwaitSuccess(t, node, "test \"$(cat /etc/cssc/.compat-agreed)\" = "+n1.ReadFile(t, "/etc/cssc/.compat-agreed"))
	}

	c.Fault("compat.toml is deleted on n3")
	harness.Shell(t, n3, "rm /etc/cssc/compat.toml; cssc reload")
	harness.AwaitSuccess(t, n3, "cssc status | grep 'make compat.toml in /etc/cssc the same on all nodes'")
	harness.AwaitSuccess(t, n1, "cssc doctor | grep 'n3.*make compat.toml'")

	c.Expect(n2, 0, "cssc config end-compat", "files are removed")
	for _, node := range c.Members() {
		c.Expect(node, 0, "! ls /etc/cssc/compat* && ! cssc doctor | grep earlier.releases")
	}
	c.RequireNoProblems()
}
