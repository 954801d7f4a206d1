package migrate

import (
	"net/netip"
	"testing"

	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/internal/decide/migration"
	"github.com/cssc-ha/cssc/levels"
)

// TestPlanIsReviewedByKind gives each step with any words.
func TestPlanIsReviewedByKind(t *testing.T) {
	t.Parallel()
	held, other := netip.MustParsePrefix("192.0.2.1/24"), netip.MustParsePrefix("192.0.2.10/24")
	plan := &migration.Plan{Tool: "pacemaker", Holder: "n1", Nodes: []levels.NodeID{"n1"}, Addresses: []migration.Address{{IP: held}, {IP: other}}}
	reports := migration.Reports{"n1": {IPs: []netip.Addr{held.Addr()}}}
	for _, c := range []struct {
		kind               levels.ConfigStepKind
		node               levels.NodeID
		isShown, isRefused bool
	}{
		{kind: agreed.StepInUse + "192.0.2.1"},
		{kind: agreed.StepInUse + "192.0.2.10", isRefused: true},
		{kind: agreed.StepNotProbed + "192.0.2.1"},
		{kind: agreed.StepNotProbed + "192.0.2.10", isShown: true},
		{kind: agreed.StepKeepsRunning},
		{kind: levels.ConfigStepTrial, node: "n1", isRefused: true},
		{kind: levels.ConfigStepTrial, node: "n2", isShown: true},
	} {
		step := levels.ConfigStep{Kind: c.kind, Nodes: []levels.NodeID{c.node}, Text: "any words"}
		lines, err := reviewApply(plan, reports, []levels.ConfigStep{step}, false)
		if (len(lines) > 0) != c.isShown || (err != nil) != c.isRefused {
			t.Errorf("%+v: got %q, %v; want shown %t, refused %t", step, lines, err, c.isShown, c.isRefused)
		}
	}
}

func TestMissingNameRefusesAMoveUnlessForced(t *testing.T) {
	steps := []levels.ConfigStep{{Kind: agreed.StepMissingName, Nodes: []levels.NodeID{"n2"}, Text: "hook h cannot work on n2"}}
	for _, isForced := range []bool{false, true} {
		if lines, err := reviewApply(&migration.Plan{Holder: "n1"}, nil, steps, isForced); (err == nil) != isForced || isForced && len(lines) != 1 {
			t.Errorf("forced %t: got %q, %v", isForced, lines, err)
		}
	}
}

func TestCheckMustPassOnTheHolderOfItsGroup(t *testing.T) {
	plan := &migration.Plan{Holder: "n1", Groups: []migration.Group{{Name: "mail", Holder: "n2"}}}
	for node, isRefused := range map[levels.NodeID]bool{"n1": false, "n2": true} {
		steps := []levels.ConfigStep{{Kind: agreed.StepFailedTrial("mail"), Nodes: []levels.NodeID{node}}}
		if _, err := reviewApply(plan, nil, steps, false); (err != nil) != isRefused {
			t.Errorf("a failure on %s: got %v, want a refusal: %t", node, err, isRefused)
		}
	}
}
