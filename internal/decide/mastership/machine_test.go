package mastership

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

const testLease = 2 * time.Second

// elected returns a node that is up, and that the election has just made master.
func elected(role levels.Role) (*Machine, *Facts) {
	m := &Machine{}
	m.Allow()
	m.Decide(1, election.RoleDecided{Role: election.RoleMaster, Term: 7, Master: "n1"})
	view := &levels.View{Node: "n1", State: levels.StateUp, Role: role, Qualified: true}

	return m, &Facts{Now: 1, View: view, Lease: testLease, HasLease: true, KnowsMembers: true}
}

// outcome describes what a machine does under some holds.
func outcome(m *Machine, f *Facts, holds Holds) string {
	words := []string{"withdraws"}
	if m.Stand(f, holds).Readiness.Qualified {
		words[0] = "stands"
	}
	if m.MustYield(f, holds) {
		words = append(words, "yields")
	}
	switch events := m.Start(f, holds); {
	case len(events) == 0:
		words = append(words, "waits")
	case events[0].(machine.RoleChanged).Declined:
		words = append(words, "declines")
	default:
		words = append(words, "starts")
	}

	return strings.Join(words, " ")
}

func TestHoldsDecide(t *testing.T) {
	t.Parallel()
	longWait, spare, vice, master := Hold{Blocks: Start, Yields: YieldsIfUnable}, levels.RoleSpare, levels.RoleVice, levels.RoleMaster
	failed := Hold{Blocks: Start | Stand, Keeps: KeepsMaster, Yields: YieldsNow}
	repair := Hold{Blocks: Stand | Promote, Keeps: KeepsMasterOrVice}
	for name, c := range map[string]struct {
		role  levels.Role
		holds Holds
		want  string
	}{
		"no hold":                       {vice, nil, "stands starts"},
		"a hold that only informs":      {vice, Holds{{Problem: levels.NewProblem(levels.ProblemDiskSlow, "slow")}}, "stands starts"},
		"a short wait":                  {vice, Holds{{Blocks: Start}}, "stands waits"},
		"a short wait, unable":          {vice, Holds{{Blocks: Start}, {Blocks: Stand}}, "withdraws waits"},
		"a long wait":                   {vice, Holds{longWait}, "stands waits"},
		"a long wait, unable":           {vice, Holds{longWait, {Blocks: Stand}}, "withdraws yields waits"},
		"a long wait during a repair":   {spare, Holds{longWait, repair}, "withdraws waits"},
		"a failed wait":                 {vice, Holds{failed}, "withdraws yields waits"},
		"the same on a serving master":  {master, Holds{failed}, "stands starts"},
		"a repair on a spare":           {spare, Holds{repair}, "withdraws declines"},
		"a repair on the vice":          {vice, Holds{repair}, "stands declines"},
		"a repair on a serving master":  {master, Holds{repair}, "stands starts"},
		"a master that must stop":       {master, Holds{{Blocks: Stand | Serve}}, "withdraws declines"},
		"a hold on init, which is over": {vice, Holds{{Blocks: Init}}, "stands starts"},
	} {
		m, f := elected(c.role)
		if got := outcome(m, f, c.holds); got != c.want {
			t.Errorf("%s: the node %s, want: %s", name, got, c.want)
		}
	}
}

func TestLockedNodeYieldsALongWait(t *testing.T) {
	t.Parallel()
	m, f := elected(levels.RoleVice)
	f.View.Qualified = false
	if got := outcome(m, f, Holds{{Blocks: Start, Yields: YieldsIfUnable}}); got != "withdraws yields waits" {
		t.Errorf("the node %s", got)
	}
}

func TestRoleIsSentAgainOnlyWhenAHoldChangesIt(t *testing.T) {
	t.Parallel()
	m, f := elected(levels.RoleMaster)
	for i, step := range []struct {
		role   levels.Role
		blocks Steps
		want   string
	}{
		{levels.RoleMaster, 0, "stands starts"},
		{levels.RoleMaster, Promote, "stands waits"},
		{levels.RoleSpare, Promote, "stands waits"}, // the demote of a switchover has ended
		{levels.RoleMaster, Promote | Serve, "stands declines"},
		{levels.RoleMaster, Promote | Serve, "stands waits"},
		{levels.RoleMaster, 0, "stands starts"},
	} {
		f.View.Role = step.role
		if got := outcome(m, f, Holds{{Blocks: step.blocks}}); got != step.want {
			t.Errorf("step %d: the node %s, want: %s", i, got, step.want)
		}
	}
}

func TestInitWaitsForOneLease(t *testing.T) {
	t.Parallel()
	m, f := elected(levels.RoleUnknown)
	f.View.State = levels.StateJoining
	begin := f.Now
	for _, after := range []time.Duration{0, testLease - 1, testLease} {
		f.Now = begin.Add(after)
		if events := m.Start(f, Holds{{Blocks: Init}}); (len(events) > 0) != (after == testLease) || m.InitAt() != begin.Add(testLease) {
			t.Errorf("after %v: %v, and init begins at %v", after, events, m.InitAt())
		}
	}
}

func TestNewAgentStandsOnlyForTheRoleThatItHas(t *testing.T) {
	t.Parallel()
	for role, want := range map[levels.Role]bool{levels.RoleMaster: true, levels.RoleVice: true, levels.RoleSpare: false} {
		_, f := elected(role)
		f.IsRestored = true
		if got := new(Machine).Stand(f, nil).Readiness.Qualified; got != want {
			t.Errorf("a restored %v stands: %t", role, got)
		}
	}
}

func TestReasonIsTheHoldThatStopsTheNode(t *testing.T) {
	t.Parallel()
	hold := func(blocks Steps, kind levels.ProblemKind) Hold {
		return Hold{Blocks: blocks, Problem: levels.NewProblem(kind, "text")}
	}
	byPriority := Holds{
		hold(Rest, levels.ProblemLeftoverUnits), hold(Stand, levels.ProblemCannotVote), hold(Stand, "of a new feature"),
		hold(0, levels.ProblemHeld), hold(0, levels.ProblemDiskSlow), hold(0, levels.ProblemFenceDevice),
		{Blocks: Start},
	}
	for i, want := range byPriority {
		holds := slices.Clone(byPriority[i:])
		slices.Reverse(holds)
		if got := holds.Reason(); got.Kind != want.Problem.Kind {
			t.Errorf("got %q, want %q", got.Kind, want.Problem.Kind)
		}
	}
}
