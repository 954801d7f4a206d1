//go:build integration && trials

package clients_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// newWitnessedPair boots two nodes with a copy each, and a third one that only votes.
func newWitnessedPair(t *testing.T, more string) (p *fixture.PairCluster, master, vice *lab.Node) {
	t.Helper()
	config := lab.ClusterConfig{Size: 3, Witnesses: []string{"n3"}, Mastership: "lease = \"10s\"\n", More: more}
	p = &fixture.PairCluster{Cluster: lab.NewCluster(t, config), T: t}
	p.Install(lab.BuildProgram(t, "./"+fixture.PairFolder))
	p.Boot(t)
	master, vice = waitBothInSync(p)
	p.WaitEntries("boot")

	return p, master, vice
}

func waitBothInSync(p *fixture.PairCluster) (master, vice *lab.Node) {
	p.T.Helper()
	lab.Eventually(p.T, harness.SettleLimit, "a master and a vice in sync", func() error {
		for _, node := range p.Members() {
			view, err := node.View(p.T.Context())
			if err != nil || view.State != "up" || view.Sequence != "" || view.Master == "" || view.Vice == "" {
				return fmt.Errorf("%s: %+v, %w", node.Name, view, err)
			}
			master, vice = p.Member(p.T, view.Master), p.Member(p.T, view.Vice)
		}
		if members, _, err := master.Exec("cssc", "insync", "get", "tally"); err != nil || !strings.Contains(members, vice.Name) {
			return fmt.Errorf("the vice %s is not in sync: %q, %w", vice.Name, members, err)
		}

		return harness.CheckMasterView(p.T.Context(), master, p.Members())
	})

	return master, vice
}

// TestTrialEitherCopyServesAfterAShutdownOfAll switches the cluster off while clients write. Only the former vice returns with the
// witness, and must serve every acknowledged entry without an operator. The second time, only the former master returns.
func TestTrialEitherCopyServesAfterAShutdownOfAll(t *testing.T) {
	t.Parallel()
	p, master, vice := newWitnessedPair(t, "")
	witness := p.Members()[2]
	for _, role := range []string{"vice", "master"} {
		returning, absent := vice, master
		if role == "master" {
			returning, absent = master, vice
		}
		master.Run(t, "cssc", "shutdown", "--all", "--poweroff", "--yes", "--no-wait")
		for _, node := range p.Members() {
			if exit := node.WaitExit(t); exit != lab.PoweredOff {
				t.Fatalf("%s %v, want it powered off", node.Name, exit)
			}
		}
		p.Boot(t, returning, witness)
		p.WaitEntries("only the former "+role+" has returned", returning, witness)
		p.Boot(t, absent)
		master, vice = waitBothInSync(p)
	}
}

// TestTrialMasterWithoutItsServiceGivesTheRoleUp boots a node first on which the replicated service exits at once, or never registers.
// Every node must name the cause, and the other copy must serve as soon as it is there.
func TestTrialMasterWithoutItsServiceGivesTheRoleUp(t *testing.T) {
	t.Parallel()
	const dropIn = "/etc/systemd/system/tally.service.d/broken.conf"
	p, _, _ := newWitnessedPair(t,
		"[sequence.init]\ntimeout = \"1h\"\n[[component]]\nname = \"tally\"\nrequired = [\"init:last\"]\n")
	witness := p.Members()[2]
	for _, c := range []struct{ unit, cause string }{
		{"Restart=no\nExecStart=\nExecStart=/bin/false\n", "tally.service has failed"},
		{"Type=exec\nExecStart=\nExecStart=/bin/sleep infinity\n", "component tally is unhealthy: it has not registered"},
	} {
		sound, broken := waitBothInSync(p)
		broken.WriteFile(t, dropIn, "[Service]\n"+c.unit)
		sound.Run(t, "cssc", "shutdown", "--all", "--poweroff", "--yes", "--no-wait")
		for _, node := range p.Members() {
			node.WaitExit(t)
		}
		p.Boot(t, broken, witness)
		waitStatus(t, witness, "master="+broken.Name, c.cause)
		waitStatus(t, broken, "tally")
		p.Boot(t, sound)
		p.WaitEntries("beside a master of which "+c.cause, sound, witness)
		waitStatus(t, sound, "master="+sound.Name, broken.Name+" is unhealthy", c.cause)

		broken.WriteFile(t, dropIn, "")
		broken.PowerCut(t)
		p.Boot(t, broken)
	}
}

func waitStatus(t *testing.T, node *lab.Node, words ...string) {
	t.Helper()
	lab.Eventually(t, harness.SettleLimit, "the status of "+node.Name, func() error {
		screen, _, err := node.Exec("cssc", "status")
		for _, word := range words {
			if err == nil && !strings.Contains(screen, word) {
				err = fmt.Errorf("no %q in\n%s", word, screen)
			}
		}

		return err
	})
}
