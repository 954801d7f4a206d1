package migration

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

// pacemakerCluster returns a move that has begun. Pacemaker and Corosync run on all nodes, and n1 has the address.
func pacemakerCluster() (*Command, Reports) {
	ip := netip.MustParsePrefix("192.0.2.100/24")
	plan := &Plan{Tool: "pacemaker", Nodes: []levels.NodeID{"n1", "n2", "n3"}, Holder: "n1", Addresses: []Address{{IP: ip}}}
	reports := Reports{}
	for _, node := range plan.Nodes {
		units := []Unit{{IsActive: true}, {IsActive: true}}
		reports[node] = &Report{Record: &Record{Plan: *plan, Phase: Open, Found: []Unit{{IsActive: true}}}, Units: units}
	}
	reports["n1"].IPs = []netip.Addr{ip.Addr()}

	return &Command{Plan: plan, isSwitched: true}, reports
}

func TestPacemakerEndsEverywhereBeforeTheApply(t *testing.T) {
	t.Parallel()
	for stopsAddress, want := range map[bool]string{
		true:  "release n2, release n3, release n1, retire n2, retire n3, retire n1, apply ",
		false: "release n2, release n3, release n1, abandon n1",
	} {
		c, reports := pacemakerCluster()
		var steps []string
		for step := (Step{}); step.Action != Apply && step.Action != Abandon && len(steps) < 20; {
			step, _ = c.Next(reports)
			steps = append(steps, fmt.Sprintf("%s %s", step.Action, step.Node))
			if step.Action == Retire {
				reports[step.Node].Units = nil
			}
			if step.Action == Release {
				reports[step.Node].Units[0].IsActive = false
			}
			if step.Action == Release && stopsAddress {
				reports[step.Node].IPs = nil
			}
		}
		if got := strings.Join(steps, ", "); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestPacemakerReturnsNowhereWhileOneNodeHasResources(t *testing.T) {
	t.Parallel()
	c, reports := pacemakerCluster()
	c.IsBack, c.isReverted, reports["n3"].Claims = true, true, true
	for _, report := range reports {
		report.Record.IsBack = true
	}
	step, _ := c.Next(reports)
	c.Failed(step, nil)
	if _, outcome := c.Next(reports); step.Action != Drain || outcome != Stuck {
		t.Errorf("got %v and after its failure the outcome %d, want a drain and %d", step, outcome, Stuck)
	}
}

// A probe for the addresses cannot show that a silent node has no file system mounted. A unit that has yet to stop shows it.
func TestAgentStartsPacemakerOnlyIfCSSCRunsNothing(t *testing.T) {
	t.Parallel()
	released := &Report{Units: []Unit{{}, {IsActive: true}}}
	for name, c := range map[string]struct {
		others []*Report
		isBack bool
		want   Duty
	}{
		"all answer":          {[]*Report{{}, {}}, false, MustRestore},
		"one is silent":       {[]*Report{nil, {}}, false, Wait},
		"Corosync still runs": {[]*Report{nil, released}, false, MustRestore},
		"on the way back":     {[]*Report{nil, released}, true, Wait},
	} {
		_, reports := pacemakerCluster()
		reports["n1"].Record.IsBack = c.isBack
		if got := Follow(&Sight{Self: "n1", Record: reports["n1"].Record, Others: c.others, Quiet: time.Hour}); got != c.want {
			t.Errorf("%s: got the duty %d, want %d", name, got, c.want)
		}
	}
}

func TestWayBackNeedsAQuorumOnlyAfterAnApply(t *testing.T) {
	t.Parallel()
	for failed, want := range map[Action]Action{Release: Restore, Apply: Revert} {
		c, reports := pacemakerCluster()
		delete(reports, "n1")
		c.Failed(Step{Action: failed}, reports)
		for _, report := range reports {
			report.Record.IsBack = true
		}
		if step, _ := c.Next(reports); step.Action != want {
			t.Errorf("after a failed %s: got %v, want %s", failed, step, want)
		}
	}
}
