//go:build integration

package election_test

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/levels"
)

const splitService = "web.service"

// TestSeparateClustersAreMerged lets three nodes run alone and then gives them one file, in which n3 is a witness. All must
// report the same error and advice, and that advice must leave the service running on one node, without a restart there.
func TestSeparateClustersAreMerged(t *testing.T) {
	t.Parallel()
	c := newSeparateNodes(t)
	n1, n2 := c.Member(t, "n1"), c.Member(t, "n2")
	for _, node := range []*lab.Node{n1, n2} {
		harness.NodeOf(t, node).InstallUnit(splitService, "[Service]\nType=exec\nExecStart=/bin/sleep infinity\n[Install]\nWantedBy=cssc-master-1.target\n")
	}
	c.Boot(t)
	n2.Run(t, "sh", "-c", "cssc status --wait && cssc shutdown --noboot && cssc start") // its term is the highest
	for _, node := range c.Members() {
		node.Run(t, "cssc", "status", "--wait")
		c.Configure(t, node)
		node.Run(t, "systemctl", "restart", "cssc-agent.service")
	}
	advice := waitSameAdvice(t, c.Members(), "3 separate clusters: n1 (master); n2 (master); n3 (no master)")
	if status := n1.Run(t, "cssc", "status"); !strings.Contains(status, "node n2 self=no role=master") {
		t.Errorf("cssc status on n1 does not show n2 as a master:\n%s", status)
	}
	process := harness.MainPIDs(t, n1, splitService)
	if process == "0" || harness.MainPIDs(t, n2, splitService) == "0" {
		t.Fatal("the service does not run on both masters")
	}
	if output, code, err := n2.Exec("cssc", "merge"); err != nil || code == 0 || !strings.Contains(output, advice) {
		t.Fatalf("cssc merge on n2: got status %d, %v, %q; want a refusal with the advice", code, err, output)
	}

	typed := regexp.MustCompile(`run on (\w+): (.*)$`).FindStringSubmatch(advice)
	t.Logf("%s# %s\n%s", typed[1], typed[2], c.Member(t, typed[1]).Run(t, "sh", "-c", typed[2]))

	requireOneCluster(t, c.Members(), "n1")
	if here, there := harness.MainPIDs(t, n1, splitService), harness.MainPIDs(t, n2, splitService); here != process || there != "0" {
		t.Errorf("the service: got process %s on n1 and %s on n2, want %s and none", here, there, process)
	}
	if output := n2.Run(t, "cssc", "merge"); !strings.Contains(output, "nothing to change") {
		t.Errorf("a second cssc merge: got %q, want no change", output)
	}
	n1.PowerCut(t)
	lab.Eventually(t, harness.SettleLimit, "n2 to take over with the vote of n3", func() error {
		if harness.MainPIDs(t, n2, splitService) == "0" {
			return fmt.Errorf("the service does not run:\n%s", n2.Run(t, "cssc", "status"))
		}

		return nil
	})
}

// newSeparateNodes returns three nodes that are off and have no configuration yet.
func newSeparateNodes(t *testing.T) *lab.Cluster {
	t.Helper()
	c := lab.NewCluster(t, lab.ClusterConfig{Witnesses: []string{"n3"}})
	c.SetMembers(c.AddUnlistedNode(t, ""), c.AddUnlistedNode(t, ""), c.AddUnlistedNode(t, ""))

	return c
}

// checkedStatus returns the document and the exit status of cssc status --check.
func checkedStatus(node *lab.Node) (status levels.Status, code int, err error) {
	output, code, err := node.Exec("cssc", "status", "--check", "--json")
	if err == nil && json.Unmarshal([]byte(output), &status) != nil {
		err = fmt.Errorf("%s: cssc status prints %q", node.Name, output)
	}

	return status, code, err
}

// waitSameAdvice waits until the only problem of each node is the same error about the clusters, and checks that cssc doctor fails
// with it. It returns the advice.
func waitSameAdvice(t *testing.T, nodes []*lab.Node, clusters string) (advice string) {
	t.Helper()
	var texts []string
	lab.Eventually(t, harness.SettleLimit, "the same error on all nodes", func() error {
		texts = nil
		for _, node := range nodes {
			status, code, err := checkedStatus(node)
			if err != nil {
				return err
			}
			found := status.Diagnosis
			if code != 6 || len(found) != 1 || found[0].Severity != levels.SeverityError || !strings.Contains(found[0].Text, clusters) {
				return fmt.Errorf("%s: exit status %d, problems %q", node.Name, code, levels.ProblemTexts(found))
			}
			texts = append(texts, found[0].Text)
		}
		if len(slices.Compact(slices.Clone(texts))) > 1 {
			return fmt.Errorf("different texts: %q", texts)
		}

		return nil
	})
	_, advice, _ = strings.Cut(texts[0], clusters+"; ")
	var doctors []*lab.Process
	for _, node := range nodes {
		doctors = append(doctors, node.Background(t, "cssc", "doctor", "--json"))
	}
	for i, doctor := range doctors {
		var document struct{ Results []harness.DoctorResult }
		output, code := doctor.Wait(t)
		err := json.Unmarshal([]byte(output), &document)
		failures := slices.DeleteFunc(document.Results, func(r harness.DoctorResult) bool { return r.Verdict != "fail" })
		if err != nil || code != 6 || len(failures) != 1 || !slices.Equal(failures[0].Do, []string{advice}) {
			t.Errorf("cssc doctor on %s: got status %d, %v, failures %q; want one with %q", nodes[i].Name, code, err, failures, advice)
		}
	}

	return advice
}

// requireOneCluster waits until all nodes are healthy, follow the master, and have a vote.
func requireOneCluster(t *testing.T, nodes []*lab.Node, master levels.NodeID) {
	t.Helper()
	for _, node := range nodes {
		lab.Eventually(t, harness.SettleLimit, node.Name+" to be healthy", func() error {
			status, code, err := checkedStatus(node)
			if err != nil {
				return err
			}
			if code != 0 || status.Master != master || status.VotersHeard != len(nodes) {
				return fmt.Errorf("exit status %d, master %q, %d voters, problems %q",
					code, status.Master, status.VotersHeard, levels.ProblemTexts(status.Diagnosis))
			}

			return nil
		})
	}
}
