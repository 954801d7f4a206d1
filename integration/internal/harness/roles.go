package harness

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/lab"
)

// TakeoverAllowance is the time of a takeover beyond the leases on a machine that also boots nodes.
const TakeoverAllowance = 10 * time.Second

// Roles is the master, vice and term on which nodes agree.
type Roles struct {
	Master, Vice *lab.Node
	Term         uint64
}

// WaitRoles waits until the named nodes, by default all running members, form one idle cluster. They agree on
// a master and a vice among them and on the term, only those two have a role, and the master's recorder runs.
func (c *Cluster) WaitRoles(nodes ...*lab.Node) Roles {
	c.T.Helper()

	return c.waitRolesWithin(SettleLimit, nodes...)
}

func (c *Cluster) waitRolesWithin(limit time.Duration, nodes ...*lab.Node) Roles {
	c.T.Helper()
	if len(nodes) == 0 {
		nodes = slices.DeleteFunc(c.Members(), func(n *lab.Node) bool { return !n.Running() })
	}
	var found Roles
	lab.Eventually(c.T, limit, "one cluster of "+Names(nodes), func() error {
		var err error
		found, err = c.ReadRoles(nodes)

		return err
	})

	return found
}

// ReadRoles reads the state for WaitRoles once.
func (c *Cluster) ReadRoles(nodes []*lab.Node) (Roles, error) {
	views := make([]lab.View, len(nodes))
	for i, node := range nodes {
		var err error
		if views[i], err = node.View(context.Background()); err != nil {
			return Roles{}, err
		}
	}
	first := views[0]
	var found Roles
	candidates := 0
	for i, view := range views {
		if view.State != "up" || view.Sequence != "" || view.Headless || view.Master != first.Master || view.Vice != first.Vice || view.Term != first.Term {
			return found, fmt.Errorf("no agreement: %+v", views)
		}
		if view.Role != "none" {
			candidates++
		}
		switch node := nodes[i]; {
		case node.Name == view.Master && view.Role == "master":
			found.Master = node
		case node.Name == view.Vice && view.Role == "vice":
			found.Vice = node
		case node.Name == view.Master || node.Name == view.Vice || view.Role == "master" || view.Role == "vice":
			return found, fmt.Errorf("roles do not fit: %+v", views)
		}
	}
	if found.Master == nil || found.Vice == nil && candidates > 1 {
		return found, fmt.Errorf("no master, or no vice: %+v", views)
	}
	found.Term = first.Term

	return found, c.CheckMaster(found.Master)
}

// Spares returns the members without a role.
func (c *Cluster) Spares(s Roles) []*lab.Node { return c.Without(s.Master, s.Vice) }

// WaitViceTakeover waits until the others have a master in a higher term without the old one: the former vice
// if it is among them. It fails after three leases.
func (c *Cluster) WaitViceTakeover(before Roles, others []*lab.Node) Roles {
	c.T.Helper()
	after := c.WaitTakeover(before, others)
	if slices.Contains(others, before.Vice) {
		c.RequireVice(before, after)
	}

	return after
}

// RequireVice fails if another node than the vice has taken over, for the second time in this test. The vice is only
// L/16 ahead of the next candidate, and all nodes share the processors of a busy machine.
func (c *Cluster) RequireVice(before, after Roles) {
	c.T.Helper()
	if after.Master == before.Vice {
		return
	}
	c.T.Logf("%s leads instead of the vice %s", after.Master.Name, before.Vice.Name)
	if c.lateVices++; c.lateVices > 1 {
		c.T.Errorf("%d times another node than the vice has taken over, want at most 1", c.lateVices)
	}
}

// WaitTakeover is WaitViceTakeover with any new master.
func (c *Cluster) WaitTakeover(before Roles, others []*lab.Node) Roles {
	c.T.Helper()
	begin := time.Now()
	after := c.WaitRoles(others...)
	if after.Master == before.Master || after.Term <= before.Term {
		c.T.Fatalf("after the fault %s leads in term %d, before it %s in term %d; want a take-over",
			after.Master.Name, after.Term, before.Master.Name, before.Term)
	}
	if took := time.Since(begin); took > 3*c.Lease+TakeoverAllowance {
		c.T.Errorf("the take-over took %v, want at most three leases of %v", took, c.Lease)
	}

	return after
}

// RequireUnchanged fails unless master, vice, term and the recorder processes are the same as before.
func (c *Cluster) RequireUnchanged(before Roles, recorders []string) {
	c.T.Helper()
	if after := c.WaitRoles(); after != before {
		c.T.Errorf("got %s leading in term %d, want %s in term %d still", after.Master.Name, after.Term, before.Master.Name, before.Term)
	}
	if got := c.RecorderProcesses(); !slices.Equal(got, recorders) {
		c.T.Errorf("recorders that ran: got %v, want no other than %v", got, recorders)
	}
}

// RequireSameMaster waits for a complete cluster and fails unless its master and term are the same as before.
func (c *Cluster) RequireSameMaster(before Roles) {
	c.T.Helper()
	if after := c.WaitRoles(); after.Master != before.Master || after.Term != before.Term {
		c.T.Errorf("got %s leading in term %d, want %s in term %d still", after.Master.Name, after.Term, before.Master.Name, before.Term)
	}
}

// RequireRole requires that the node has the role and runs no operation.
func (c *Cluster) RequireRole(node *lab.Node, role string) {
	c.T.Helper()
	view, err := node.View(c.T.Context())
	if err != nil || view.Role != role || view.Sequence != "" || !view.Ready {
		c.T.Errorf("%s is %s, %s %s, ready %v (%v); want it %s and at rest", node.Name, view.Role, view.Sequence, view.Phase, view.Ready, err, role)
	}
}

// WaitStable is WaitRoles for all running members, and also waits until nothing pending can change the reply
// to a request: the master has received the state of the others.
func (c *Cluster) WaitStable() Roles {
	c.T.Helper()
	nodes := slices.DeleteFunc(c.Without(), func(n *lab.Node) bool { return !n.Running() })
	var found Roles
	lab.Eventually(c.T, SettleLimit, "a calm cluster of "+Names(nodes), func() error {
		var err error
		if found, err = c.ReadRoles(nodes); err == nil {
			err = CheckMasterView(c.T.Context(), found.Master, nodes)
		}

		return err
	})

	return found
}

// CheckMasterView returns an error unless the master, which plans operations, has received the current state of the
// nodes.
func CheckMasterView(ctx context.Context, master *lab.Node, nodes []*lab.Node) error {
	all, err := master.NodeInfos(ctx)
	if err != nil {
		return err
	}
	for _, node := range nodes {
		view, err := node.View(ctx)
		if err != nil {
			return err
		}
		at := slices.IndexFunc(all, func(info lab.NodeInfo) bool { return info.Name == node.Name })
		if at < 0 || !all[at].Alive || all[at].State != view.State || all[at].Role != view.Role {
			return fmt.Errorf("%s has not received that %s is %s and %s, but knows %+v", master.Name, node.Name, view.State, view.Role, all)
		}
	}

	return nil
}

// MasterFirst returns the members with the master first.
func (c *Cluster) MasterFirst(roles Roles) []*lab.Node {
	return append([]*lab.Node{roles.Master}, c.Without(roles.Master)...)
}

// WaitMaster waits until all nodes are up and have the same master and a vice, and returns the master.
func WaitMaster(t *testing.T, c *lab.Cluster) *lab.Node {
	t.Helper()
	var master string
	lab.Eventually(t, SettleLimit, "a master and a vice", func() error {
		master = ""
		for _, node := range c.Members() {
			view, err := node.View(t.Context())
			if err != nil {
				return err
			}
			if master == "" {
				master = view.Master
			}
			if view.State != "up" || view.Master != master || view.Vice == "" {
				return fmt.Errorf("%s is %s, with master %q and vice %q", node.Name, view.State, view.Master, view.Vice)
			}
		}

		return nil
	})

	return c.Member(t, master)
}
