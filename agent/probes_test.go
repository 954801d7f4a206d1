package agent

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/resync"
	"github.com/cssc-ha/cssc/levels"
)

// strayResources are the resources that run outside their units on one node. The node's mutex guards the fields.
type strayResources struct {
	running, evicted []string
	isStuck          bool
	err              error
	probes           int
}

// straysByNode maps a *testEnv to its *strayResources.
var straysByNode sync.Map

func (t *testEnv) withStrays(do func(*strayResources)) {
	s, _ := straysByNode.LoadOrStore(t, &strayResources{})
	t.set(func() { do(s.(*strayResources)) })
}

func (f *fakeUnits) Probe(_ context.Context, name string, evict bool) (mayRun bool, doubt string, err error) {
	(*testEnv)(f).withStrays(func(s *strayResources) {
		s.probes++
		if evict {
			s.evicted = append(s.evicted, name)
			s.running = slices.DeleteFunc(s.running, func(other string) bool { return other == name && !s.isStuck })
		}
		mayRun, err = s.err == nil && slices.Contains(s.running, name), s.err
	})

	return mayRun, "", err
}

func (f *fakeUnits) StartedResources(_ context.Context, names []string) ([]string, error) {
	f.mu.Lock()
	defer f.mu.Unlock()

	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return f.active[config.Resource{Name: name}.Unit()] == 0 }), nil
}

func withProbedResources(c *cluster) {
	for _, w := range c.nodes {
		w.config.Resources = []config.Resource{
			{Name: "mount", Target: levels.RoleTarget(levels.RoleMaster, levels.Last)},
			{Name: "disk", Target: levels.RoleTarget(levels.RoleMaster, 0)},
		}
	}
}

func (t *testEnv) waitProbeProblem(text string) {
	t.waitStatus(text, func(s *levels.Status) bool { return strings.Contains(strings.Join(s.Problems, "\n"), text) })
}

// TestStrayResourcesAreFoundLater checks the cost of idle probes, the order of the stops, and stray = "report".
func TestStrayResourcesAreFoundLater(t *testing.T) {
	t.Parallel()
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		time.Sleep(10 * time.Minute)
		for id, w := range c.nodes {
			w.withStrays(func(s *strayResources) {
				if s.running = []string{"disk", "mount"}; s.probes > 2*10 {
					c.t.Errorf("%s: %d probes of two resources in ten minutes", id, s.probes)
				}
			})
		}
		time.Sleep(resync.IdleInterval + time.Second)
		for id, want := range map[levels.NodeID][]string{"n1": nil, "n2": {"mount", "disk"}, "n3": nil} {
			c.nodes[id].withStrays(func(s *strayResources) {
				if !slices.Equal(s.evicted, want) {
					c.t.Errorf("%s has stopped %q, want %q", id, s.evicted, want)
				}
			})
		}
		c.nodes["n3"].waitProbeProblem("to stop it: systemctl start cssc-evict@disk")
		c.nodes["n1"].waitProbeProblem("n3: " + levels.WithoutRole + "resource:disk resource:mount")
	}, withProbedResources, func(c *cluster) { c.nodes["n3"].config.Mastership.Stray = "report" })
}

// TestStartWaitsForAStrayResource checks that a resource that runs at boot holds the master back until it is known to be
// stopped, also through failed probes and failed promotes, and that the service then starts by itself.
func TestStartWaitsForAStrayResource(t *testing.T) {
	t.Parallel()
	for _, stuckFor := range []time.Duration{30 * time.Second, 5 * time.Minute} {
		runClusterTest(t, func(c *cluster) {
			c.nodes["n1"].waitProbeProblem("waits for n3: resource disk runs without its role")
			c.nodes["n3"].withStrays(func(s *strayResources) { s.err = errors.New("no answer") })
			for end := time.Now().Add(stuckFor); time.Now().Before(end); time.Sleep(time.Second) {
				if serving := c.servingNodes(); slices.Contains(serving, "n1") || slices.Contains(serving, "n2") {
					c.t.Fatalf("%v serve beside the resource on n3", serving)
				}
			}
			c.nodes["n3"].withStrays(func(s *strayResources) {
				if s.err, s.isStuck = nil, false; slices.Contains(s.evicted, "disk") {
					c.t.Error("the disk was stopped below its mount")
				}
			})
			time.Sleep(2 * resync.ProblemInterval)
			if serving := c.servingNodes(); len(serving) != 1 {
				c.t.Errorf("stuck for %s: %v serve, want one node; n1: %q", stuckFor, serving, c.lives["n1"].agent.Status().Problems)
			}
		}, withProbedResources, func(c *cluster) {
			c.nodes["n3"].withStrays(func(s *strayResources) { s.running, s.isStuck = []string{"disk", "mount"}, true })
		})
	}
}

// TestResourceOfAllNodesIsNoStray checks that no node stops its instance, or waits for another node's.
func TestResourceOfAllNodesIsNoStray(t *testing.T) {
	t.Parallel()
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		time.Sleep(2 * resync.IdleInterval)
		for id, w := range c.nodes {
			w.withStrays(func(s *strayResources) {
				if len(s.evicted) > 0 {
					c.t.Errorf("%s has stopped %q", id, s.evicted)
				}
			})
		}
	}, func(c *cluster) {
		for _, w := range c.nodes {
			w.config.Resources = []config.Resource{{Name: "web", Target: levels.Target{Group: levels.Init.String()}}}
			w.withStrays(func(s *strayResources) { s.running, s.isStuck = []string{"web"}, true })
		}
	})
}
