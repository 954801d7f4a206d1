package agent

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// StopRisks goes by the name of a service: all nodes see the disk of "disk", only n1 that of "local", and only n1 sees that "mmp" is
// protected. "outside" and "inside" stand for resources.
func (etcFiles) StopRisks(_ context.Context, c *config.Config) []serviceunit.StopRisk {
	return lists.FilterMap(c.Services, func(s config.Service) (serviceunit.StopRisk, bool) {
		isFirst := c.Levels.Node == "n1"
		switch s.Unit {
		case "disk.service":
			return serviceunit.StopRisk{Subject: s.Unit, IsDisk: true, IsCertain: true}, true
		case "local.service":
			return serviceunit.StopRisk{Subject: s.Unit, IsDisk: true, IsCertain: true}, isFirst
		case "mmp.service":
			return serviceunit.StopRisk{Subject: s.Unit, IsDisk: true}, !isFirst
		default:
			return serviceunit.StopRisk{Subject: s.Unit, Unit: s.Unit}, strings.HasSuffix(s.Unit, "side.service")
		}
	})
}

func (etcFiles) KeepsProcess(_ context.Context, unit string) bool { return unit == "inside.service" }

func TestRequireStoppedFollowsTheWorkOfTheMaster(t *testing.T) {
	for name, waits := range map[string]bool{"disk": true, "local": true, "outside": true, "mmp": false, "inside": false, "plain": false} {
		t.Run(name, func(t *testing.T) {
			runClusterTest(t, func(c *cluster) {
				c.waitPermits()
				result := c.applyAs("n2", tableOf("", "n1", "n2", "n3")+"[[service]]\nunit = \""+name+"\"\n", levels.ApplyRequest{})
				c.rolledOut("n2", result.Generation)
				isAnnounced := slices.ContainsFunc(result.Plan, func(line string) bool { return strings.Contains(line, "cssc failover --fenced") })
				if isAnnounced != (name != "plain") {
					t.Errorf("the plan is %q", result.Plan)
				}
				c.requireSingleMaster(5 * testLease)
				c.waitHolder(map[bool]levels.NodeID{true: "n1"}[waits])
				if waits {
					c.isolateBusyMaster(c.nodes["n1"])

					return
				}
				c.machines().cut("n1")
				c.nodes["n3"].waitStatus("another master", func(s *levels.Status) bool { return s.Master != "n1" && s.IsServing() })
			}, withWeb)
		})
	}
}

func TestSharedDiskSwitchesOverAndYieldsToTheSetting(t *testing.T) {
	const disk = "[[service]]\nunit = \"disk\"\n"
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		c.mustApply("n3", tableOf("", "n1", "n2", "n3")+disk)
		c.waitHolder("n1")
		c.requestOfMaster(machine.OperationRequested{Kind: levels.OperationSwitchover})
		c.waitHolder("n2")
		hash := c.nodes["n3"].agent.loop.Config().Hash
		c.mustApply("n3", tableOf("[mastership]\nrequire_stopped = false\n", "n1", "n2", "n3")+disk)
		c.waitHolder("")
		if now := c.nodes["n3"].agent.loop.Config().Hash; now != hash {
			t.Errorf("the hash has changed from %s to %s", hash, now)
		}
		c.machines().cut("n2")
		c.nodes["n3"].waitStatus("another master", func(s *levels.Status) bool { return s.Master != "n2" && s.IsServing() })
	}, withWeb)
}
