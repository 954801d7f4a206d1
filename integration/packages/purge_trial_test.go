//go:build integration && trials

package packages_test

import (
	"sync"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialPurgeOnAllNodesAtOnce removes the package as a playbook does. The cluster runs one shutdown at a time.
func TestTrialPurgeOnAllNodesAtOnce(t *testing.T) {
	c := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3, Packages: lab.NewerVersion}, 4*time.Second)
	c.Boot(t)
	c.WaitStable()
	c.Fault("the package is removed from all nodes")
	var removals sync.WaitGroup
	for _, node := range c.Members() {
		removals.Go(func() {
			if output, code, err := node.Exec(node.Apt("purge", "cssc-agent")...); err != nil || code != 0 {
				t.Errorf("%s: status %d (%v):\n%s", node.Name, code, err, output)
			}
		})
	}
	removals.Wait()
}
