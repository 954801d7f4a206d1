//go:build integration

package fencing_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/levels"
)

// twoNodes is a Cluster of two nodes that fence each other through their boards.
type twoNodes struct {
	*harness.Cluster

	boards map[*lab.Node]*lab.Board
}

// newTwoNodes returns the cluster with its nodes off.
func newTwoNodes(t *testing.T) *twoNodes {
	t.Helper()
	const lease = 2 * time.Second
	cluster, boards := lab.NewFencedCluster(t, lab.ClusterConfig{
		Size: 2, Mastership: fmt.Sprintf("lease = %q\nflap_limit = 0\ntwo_node = \"fence\"\n", lease),
	})
	p := &twoNodes{harness.WithRecorders(t, cluster, lease), map[*lab.Node]*lab.Board{}}
	for i, node := range p.Members() {
		p.boards[node] = boards[i]
	}

	return p
}

// readReady returns the roles if both nodes say that the vice would take over.
func (p *twoNodes) readReady() (harness.Roles, error) {
	roles, err := p.ReadRoles(p.Members())
	for _, node := range p.Members() {
		var s levels.Succession
		if err == nil {
			s, err = harness.Succession(node)
		}
		if err == nil && (!s.Ready || s.Master != levels.NodeID(roles.Master.Name)) {
			err = fmt.Errorf("%s says: %+v", node.Name, s)
		}
	}

	return roles, err
}

func (p *twoNodes) waitReady() (roles harness.Roles) {
	p.T.Helper()
	lab.Eventually(p.T, harness.SettleLimit, "two nodes that can fail over", func() (err error) {
		roles, err = p.readReady()

		return err
	})

	return roles
}

// powerOffs counts how often the board has cut the power of the node.
func (p *twoNodes) powerOffs(node *lab.Node) (count int) {
	for _, event := range p.boards[node].Events() {
		if !event.IsOn {
			count++
		}
	}

	return count
}

// TestTwoNodesFenceAndFailOver
//
// Goal: after a cut, the vice of two nodes powers off the master and takes over. The old master is switched on again, and neither
// serves nor fences behind the dead link. When that is repaired, the cluster can fail over again.
// Method: fence_ipmilan and ipmi_sim. The recorders of the services and the boards are the evidence.
func TestTwoNodesFenceAndFailOver(t *testing.T) {
	t.Parallel()
	p := newTwoNodes(t)
	p.Boot(t)
	before := p.waitReady()

	p.Fault("link of two nodes with boards cut")
	p.Isolate(t, before.Master)
	after := p.WaitRoles(before.Vice)
	lab.Eventually(t, harness.SettleLimit, "the fenced node knows that it cannot take over", func() error {
		s, err := harness.Succession(before.Master)
		if err == nil && (s.Ready || s.Fencing || s.Master != levels.NodeID(after.Master.Name)) {
			err = fmt.Errorf("it says: %+v", s)
		}

		return err
	})
	p.SleepLeases(1.5)

	p.HealNetwork()
	if again := p.waitReady(); again.Master != before.Vice || again.Term != after.Term {
		t.Errorf("got %s leading in term %d, want %s in term %d still", again.Master.Name, again.Term, before.Vice.Name, after.Term)
	}
	if master, vice := p.powerOffs(before.Master), p.powerOffs(before.Vice); master != 1 || vice != 0 {
		t.Errorf("got %d power-offs of the old master and %d of the vice, want 1 and 0", master, vice)
	}
}
