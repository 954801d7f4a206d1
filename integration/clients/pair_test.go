//go:build integration

package clients_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

func newPairCluster(t *testing.T) *fixture.PairCluster {
	t.Helper()
	c := &fixture.PairCluster{Cluster: lab.NewCluster(t, lab.ClusterConfig{Size: 3}), T: t}
	c.Install(lab.BuildProgram(t, "./"+fixture.PairFolder))
	c.Boot(t)

	return c
}

// waitSettled waits until all nodes are up and agree, and the master has received their state.
func waitSettled(p *fixture.PairCluster) (master, vice, spare *lab.Node) {
	p.T.Helper()
	lab.Eventually(p.T, harness.SettleLimit, "one cluster", func() error {
		roles := map[string]*lab.Node{}
		for _, node := range p.Members() {
			view, err := node.View(p.T.Context())
			if err != nil {
				return err
			}
			if view.State != "up" || view.Sequence != "" || view.Headless {
				return fmt.Errorf("%s is %s, sequence %q", node.Name, view.State, view.Sequence)
			}
			roles[view.Role] = node
		}
		if master, vice, spare = roles["master"], roles["vice"], roles["spare"]; master == nil || vice == nil || spare == nil {
			return errors.New("not every role is held")
		}
		if members, _, err := master.Exec("cssc", "insync", "get", "tally"); err != nil || !strings.Contains(members, vice.Name) {
			return fmt.Errorf("the vice %s is not in sync: %q, %w", vice.Name, members, err)
		}

		return harness.CheckMasterView(p.T.Context(), master, p.Members())
	})

	return master, vice, spare
}

// killProcess kills the process of a unit, and waits for the next one.
func killProcess(p *fixture.PairCluster, node *lab.Node, unit string) {
	p.T.Helper()
	node.Signal(p.T, unit, "KILL")
	lab.Eventually(p.T, harness.SettleLimit, unit+" is back", func() error {
		output, _, err := node.Exec("systemctl", "show", "--property=NRestarts,ActiveState", unit)
		if err == nil && output != "NRestarts=1\nActiveState=active\n" {
			err = errors.New(output)
		}

		return err
	})
}

// TestServicePairLosesNothing applies faults to the example that the demo does not have.
func TestServicePairLosesNothing(t *testing.T) {
	t.Parallel()
	c := newPairCluster(t)
	master, vice, _ := waitSettled(c)
	c.WaitEntries("boot")

	killProcess(c, vice, "tally.service")
	c.WaitEntries("the secondary was killed")
	killProcess(c, master, "tally.service")
	c.WaitEntries("the primary was killed")
	killProcess(c, master, harness.AgentUnit)
	c.WaitEntries("the master's agent was killed")
	killProcess(c, vice, harness.AgentUnit)
	c.WaitEntries("the vice's agent was killed")
	master, _, spare := waitSettled(c)

	if output, _, err := master.Exec("cssc", "switchover", "--to", spare.Name); err != nil || !strings.Contains(output, "not in sync for tally") {
		t.Errorf("a switchover to the spare, which has no copy: %v\n%s", err, output)
	}
	master.Run(t, "cssc", "switchover")
	c.WaitEntries("switchover")

	master, vice, spare = waitSettled(c)
	master.Signal(t, harness.AgentUnit, "STOP")
	lab.Eventually(t, harness.SettleLimit, "another master", func() error {
		view, err := vice.View(t.Context())
		if err == nil && (view.Master == "" || view.Master == master.Name) {
			err = fmt.Errorf("%s knows %+v", vice.Name, view)
		}

		return err
	})
	c.WaitEntries("the master's agent hangs", vice, spare)
	master.Signal(t, harness.AgentUnit, "CONT")
	waitSettled(c)
	c.WaitEntries("it goes on")

	master, vice, spare = waitSettled(c)
	c.CutPower(t, vice)
	c.WaitEntries("power cut of the vice", master, spare)
	c.Boot(t, vice)
	waitSettled(c)
	c.WaitEntries("it is back")

	master, _, _ = waitSettled(c)
	c.CutPower(t, c.Members()...)
	c.Boot(t)
	waitSettled(c)
	c.WaitEntries("power cut of all, " + master.Name + " led")
}
