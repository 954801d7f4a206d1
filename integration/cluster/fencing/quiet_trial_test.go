//go:build integration && trials

package fencing_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

const quietLease = 5 * time.Second

// awaitStatusMatch waits until the status matches, and returns it.
func awaitStatusMatch(t *testing.T, node *lab.Node, pattern string) (output string) {
	t.Helper()
	lab.Eventually(t, 2*caseLimit, fmt.Sprintf("%q in the status of %s", pattern, node.Name), func() error {
		if output, _, _ = node.Exec("cssc", "status"); !regexp.MustCompile(pattern).MatchString(output) {
			return fmt.Errorf("got:\n%s", output)
		}

		return nil
	})

	return output
}

// TestTrialRemovedNodesStayQuietAfterARotation removes two of three nodes that are off, and rotates the keys. They return,
// and must start nothing of the master, also after a blackout from which they boot first.
func TestTrialRemovedNodesStayQuietAfterARotation(t *testing.T) {
	t.Parallel()
	cluster := lab.NewCluster(t, lab.ClusterConfig{Size: 3, Mastership: fmt.Sprintf("lease = %q\n", quietLease)})
	c := harness.WithRecorders(t, cluster, quietLease)
	c.Boot(t)
	roles := c.WaitRoles()
	kept, removed := roles.Master, c.Without(roles.Master)
	c.CutPower(t, removed...)
	awaitStatusMatch(t, kept, "--fenced")
	harness.AwaitSuccess(t, kept, "cssc failover --yes --fenced "+removed[0].Name+","+removed[1].Name)
	awaitStatusMatch(t, kept, "master_ready=yes")
	for _, node := range removed {
		harness.AwaitSuccess(t, kept, "cssc node remove --yes "+node.Name)
	}
	added := c.AddUnlistedNode(t, "")
	fixture.Unconfigure(t, added)
	added.Boot(t)
	harness.AwaitSuccess(t, kept, "cssc node add --yes "+added.Name+"="+added.Address)
	added.Run(t, "sh", "-c", strings.TrimSpace(kept.Run(t, "cssc", "token"))+" --yes")
	awaitStatusMatch(t, kept, "voters=2 voters_heard=2")
	harness.AwaitSuccess(t, kept, "cssc keys rotate")

	requireQuiet := func() {
		t.Helper()
		masterships := c.CountMasterships()
		for _, node := range removed {
			node.Boot(t)
		}
		for _, node := range removed {
			t.Log(awaitStatusMatch(t, node, kept.Name+" has other keys and a newer record.*systemctl disable"))
		}
		c.SleepLeases(float64(soleVoterWait) / float64(quietLease))
		if got := c.CountMasterships(); got != masterships {
			t.Errorf("the services of the master have started %d more times", got-masterships)
		}
	}
	requireQuiet()
	if output, code, _ := removed[0].Exec("cssc", "failover", "--yes", "--fenced", kept.Name); code == 0 {
		t.Errorf("a removed node has accepted a failover from a node that runs: %s", output)
	}
	kept.Run(t, "systemctl", "is-active", "cssc-master.target")
	c.CutPower(t, append(removed, kept, added)...)
	requireQuiet()
}

// TestTrialUnrelatedClusterCountsAsSilence gives the address of a dead node to another cluster, whose term is from the wall clock. After a
// blackout the majority must elect a master.
func TestTrialUnrelatedClusterCountsAsSilence(t *testing.T) {
	t.Parallel()
	c := lab.NewCluster(t, lab.ClusterConfig{Size: 3, Mastership: fmt.Sprintf("lease = %q\n", quietLease)})
	c.Boot(t)
	members, stranger := c.Members()[:2], c.Members()[2]
	for _, node := range members {
		awaitStatusMatch(t, node, "master_ready=yes.*voters=3 voters_heard=3")
	}
	for _, node := range c.Members() {
		node.PowerCut(t)
	}
	bootBlank := func() {
		if err := os.RemoveAll(filepath.Join(stranger.Root(), "var/lib/cssc")); err != nil {
			t.Fatal(err)
		}
		stranger.Boot(t)
	}
	fixture.Unconfigure(t, stranger)
	bootBlank()
	harness.Shell(t, stranger, fixture.InitLine("other", stranger, c.AddUnlistedNode(t, "")))
	stranger.PowerCut(t)
	bootBlank()
	harness.AwaitSuccess(t, stranger, "cssc voter reset --yes")
	awaitStatusMatch(t, stranger, "master_ready=yes")
	for _, node := range members {
		node.Boot(t)
	}
	t.Log(awaitStatusMatch(t, members[0], "master_ready=yes"))
}

// TestTrialViceWithADeadServiceKeepsTheMaster cuts the link of a pair whose vice cannot run its service, under a policy that lets its init
// go on. The client must be served by the master throughout.
func TestTrialViceWithADeadServiceKeepsTheMaster(t *testing.T) {
	t.Parallel()
	const window = 20 * time.Second
	cluster, boards := lab.NewFencedCluster(t, lab.ClusterConfig{
		Size: 2, ClientNetwork: true, Mastership: fmt.Sprintf("lease = %q\ntwo_node = \"fence\"\n", quietLease),
		More: fmt.Sprintf("[fencing]\nwindow = %q\n[sequence.init]\non_failure = \"continue\"\n[[service]]\nunit = \"web\"\nrole = \"all\"\n"+
			"[[address]]\nip = \"%s/24\"\n", window, harness.ClientAddress),
	})
	c := harness.WithRecorders(t, cluster, quietLease)
	for _, node := range c.Members() {
		node.WriteFile(t, siteWebUnit, siteWebText+"ExecStartPre=test ! -e /etc/web-is-dead\n")
	}
	c.Boot(t)
	roles := c.WaitRoles()
	client := c.StartWebClient(t.Context(), t, "http://"+harness.ClientAddress+":8080/", 4*harness.ClientInterval)
	lab.Eventually(t, caseLimit, "the vice to be able to take over", func() error {
		succession, err := harness.Succession(roles.Vice)
		if err == nil && !succession.Ready {
			err = fmt.Errorf("it says %+v", succession)
		}

		return err
	})
	roles.Vice.Run(t, "sh", "-c", "touch /etc/web-is-dead; systemctl kill --signal KILL web")
	t.Log(awaitStatusMatch(t, roles.Master, "attention.*"+roles.Vice.Name+" is unhealthy: web.service"))

	from := lab.Now()
	c.Isolate(t, roles.Vice)
	c.SleepLeases(float64(window+quietLease) / float64(quietLease))
	if since := client.ServedSince(quietLease); since > from || client.Last().Node != roles.Master.Name {
		t.Errorf("want %s to serve from %v on; the client is served since %v, last by %s", roles.Master.Name, from, since, client.Last().Node)
	}
	for _, board := range boards {
		if events := board.Events(); len(events) > 0 {
			t.Errorf("a board has switched the power: %+v", events)
		}
	}
}
