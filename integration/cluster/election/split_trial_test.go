//go:build integration && trials

package election_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialClustersWithDifferentKeysBecomeOne runs cssc init on two nodes that cannot reach each other, and lets the witness join
// the second. All must advise to keep the larger cluster, and that advice must work.
func TestTrialClustersWithDifferentKeysBecomeOne(t *testing.T) {
	t.Parallel()
	c := newSeparateNodes(t)
	n1, n2, n3 := c.Member(t, "n1"), c.Member(t, "n2"), c.Member(t, "n3")
	c.Boot(t)
	c.Isolate(t, n1)
	n1.Run(t, "cssc", "init", "web", "n1="+n1.Address, "n2="+n2.Address, "n3="+n3.Address, "--witness", "n3")
	n2.Run(t, "cssc", "init", "web", "n2="+n2.Address, "n1="+n1.Address, "n3="+n3.Address, "--witness", "n3")
	n3.Run(t, "sh", "-c", n2.Run(t, "cssc", "token"))
	c.Heal(t)
	advice := waitSameAdvice(t, c.Members(), "2 separate clusters with different keys: n2 (master) with n3; n1 (master)")
	if status := n3.Run(t, "cssc", "status"); !strings.Contains(status, "node n1 self=no role=master") {
		t.Errorf("cssc status on n3 does not show n1 as a master:\n%s", status)
	}

	typed := regexp.MustCompile(`cluster of (\w+), .* run on (\w+): (.*)$`).FindStringSubmatch(advice)
	_, token, _ := strings.Cut(strings.TrimSpace(c.Member(t, typed[1]).Run(t, "cssc", "token")), "--token ")
	t.Logf("%s# %s\n%s", typed[2], typed[3], c.Member(t, typed[2]).Run(t, "sh", "-c", typed[3]+" --token "+token))

	requireOneCluster(t, c.Members(), "n2")
}

// TestTrialLargerClusterIsKept merges a single master into a cluster of two, and then a cluster of two into a single master.
func TestTrialLargerClusterIsKept(t *testing.T) {
	t.Parallel()
	for _, isForced := range []bool{false, true} {
		t.Run(fmt.Sprintf("forced=%t", isForced), func(t *testing.T) {
			c := lab.NewCluster(t, lab.ClusterConfig{})
			n1, n2, n3 := c.AddUnlistedNode(t, ""), c.AddUnlistedNode(t, ""), c.AddUnlistedNode(t, "")
			c.SetMembers(n2, n3)
			c.Configure(t, n2)
			c.Configure(t, n3)
			c.Boot(t, n1, n2, n3)
			requireOneCluster(t, c.Members(), "n2")
			c.SetMembers(n1, n2, n3)
			for _, node := range c.Members() {
				c.Configure(t, node)
				node.Run(t, "cssc", "reload")
			}
			if advice := waitSameAdvice(t, c.Members(), "n2 (master) with n3; n1 (master)"); !strings.HasSuffix(advice, "run on n2: cssc merge") {
				t.Fatalf("got the advice %q, want to keep the cluster of n2", advice)
			}
			if isForced {
				n1.Run(t, "cssc", "merge", "--force")
				requireOneCluster(t, c.Members(), "n1")
			} else {
				n2.Run(t, "cssc", "merge")
				requireOneCluster(t, c.Members(), "n2")
			}
		})
	}
}

// TestTrialAbsentNodeIsNotMisnamed keeps n3 off while a cluster is new, and again after a power cut of all. No output may say that
// it has left, blame UDP, or speak of lost votes.
func TestTrialAbsentNodeIsNotMisnamed(t *testing.T) {
	t.Parallel()
	c := lab.NewCluster(t, lab.ClusterConfig{Size: 3})
	n1, n2, n3 := c.Member(t, "n1"), c.Member(t, "n2"), c.Member(t, "n3")
	check := func(awaited string) {
		for _, node := range []*lab.Node{n1, n2} {
			var output string
			lab.Eventually(t, harness.SettleLimit, node.Name+" to show "+awaited, func() error {
				if output, _, _ = node.Exec("cssc", "status"); !strings.Contains(output, awaited) {
					return fmt.Errorf("got:\n%s", output)
				}

				return nil
			})
			more, _, _ := node.Exec("sh", "-c", "cssc explain; cssc explain n3; cssc doctor | grep -v verdict=pass; cssc switchover --to n3 --dry-run")
			if wrong := regexp.MustCompile(`has left|UDP|have lost|vote requests`).FindString(output + more); wrong != "" {
				t.Errorf("%s says %q:\n%s%s", node.Name, wrong, output, more)
			}
		}
	}
	c.Boot(t, n1, n2)
	check("has no vote yet, and has not heard from n3\"")
	c.Boot(t, n3)
	requireOneCluster(t, c.Members(), "n1")
	c.CutPower(t, c.Members()...)
	c.Boot(t, n1, n2)
	check("master_ready=yes")
}
