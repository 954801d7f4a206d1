//go:build integration

package election_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// networkReportLimit bounds the time until every node reports a failed network, on a busy machine.
const networkReportLimit = 20 * time.Second

// awaitNetworkReport waits until "cssc status" on each node has a problem of a network that matches, or none for an empty pattern.
func awaitNetworkReport(c *harness.Cluster, pattern string, nodes ...*lab.Node) {
	c.T.Helper()
	begin, problem := time.Now(), regexp.MustCompile(`network \d (is|delivers) .*`)
	for _, node := range nodes {
		lab.Eventually(c.T, networkReportLimit, fmt.Sprintf("the report %q on %s", pattern, node.Name), func() error {
			output, _, err := node.Exec("cssc", "status")
			found := strings.Join(problem.FindAllString(output, -1), "\n")
			if err == nil && ((pattern == "") != (found == "") || !regexp.MustCompile(pattern).MatchString(found)) {
				err = fmt.Errorf("got:\n%s", output)
			}

			return err
		})
	}
	c.Printf("all nodes report %q after %v", pattern, time.Since(begin).Round(time.Millisecond))
}

// TestLosingANetworkCostsNothing
//
// Goal: with an IPv4 and an IPv6 network, the loss of either moves no role and fails no command, and every node reports it.
// Method: the first network is cut and healed, then the master's cable to the second one is pulled. The report of each fault takes
// longer than a master that gets no answers keeps its role.
func TestLosingANetworkCostsNothing(t *testing.T) {
	t.Parallel()
	f := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3, SecondNetwork: lab.IPv6}, harness.CalmLease)
	f.Boot(t)
	roles := f.WaitStable()
	f.WaitVotes(roles.Master)
	roles = f.WaitStable()
	spare, recorders := f.Spares(roles)[0], f.RecorderProcesses()

	f.Fault("the first network is cut")
	f.CutNetwork(t, lab.First)
	awaitNetworkReport(f, "^network 1 is down between n1, n2, n3;", f.Members()...)
	f.Expect(roles.Vice, 0, "cssc lock "+spare.Name)
	f.HealNetwork()
	awaitNetworkReport(f, "", f.Members()...)

	f.Fault("the master loses the carrier of the second network")
	roles.Master.PullCable(t, lab.Second)
	f.Expect(roles.Vice, 0, "cssc unlock "+spare.Name)
	awaitNetworkReport(f, `^network 2 is down between `+roles.Master.Name+` \(\[2001:db8:2::\d\]:7946\) and n\d, n\d;`, f.Members()...)
	f.RequireUnchanged(roles, recorders)
}
