package mastership

import (
	"slices"
	"testing"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

func masterUnits() []string { return []string{"data.mount", "db.service"} }

// withLeftovers returns a master whose demote has ended without a result for its units.
func withLeftovers() (*Machine, *Facts) {
	m, f := elected(levels.RoleSpare)
	m.Start(f, nil)
	m.leftovers.add([]string{"db.service"})

	return m, f
}

func TestReleaseWaitsForTheLastUnit(t *testing.T) {
	t.Parallel()
	m, f := withLeftovers()
	if answer, isFree := m.Release(f, "n2", masterUnits()); isFree || answer != nil {
		t.Fatalf("the release is free: %t, or has the answer %v", isFree, answer)
	}
	stop, _ := m.BeginStop(f, masterUnits())
	if to, isAwaited := m.EndStop(f.Now, stop.Units, stop.Units); to != "n2" || !isAwaited || stop.Manner != Kill {
		t.Fatalf("after %+v the release to %q waits: %t", stop, to, isAwaited)
	}
	if refusal := m.RefuseRelease(f, "n2"); !refusal.Blocked || refusal.Err != "db.service still runs" || !m.BlocksSuccessor(f, "n1") {
		t.Fatalf("the refusal is %+v", refusal)
	}
	if _, isDue := m.BeginStop(f, masterUnits()); isDue {
		t.Fatal("the next attempt follows at once")
	}
	f.Now = f.Now.Add(StopInterval)
	m.BeginStop(f, masterUnits())
	to, _ := m.EndStop(f.Now, nil, nil)
	if _, isFree := m.Release(f, to, masterUnits()); !isFree || to != "n2" || !m.HasStopped(f.View) {
		t.Errorf("the release to %q is free: %t", to, isFree)
	}
}

func TestOutdatedStopFreesNothing(t *testing.T) {
	t.Parallel()
	m, f := withLeftovers()
	m.BeginStop(f, masterUnits())
	m.leftovers.add([]string{"data.mount"})
	m.EndStop(f.Now, nil, nil)
	if stop, isDue := m.BeginStop(f, nil); !isDue || !slices.Equal(stop.Units, masterUnits()) {
		t.Errorf("the next attempt is %+v, due: %t", stop, isDue)
	}
}

func TestMountOfAShutdownIsNotTakenForStopped(t *testing.T) {
	t.Parallel()
	m, f := elected(levels.RoleSpare)
	f.IsLeftToSystemd = true
	if answer, isFree := m.Release(f, "", masterUnits()); isFree || len(answer) != 1 {
		t.Fatalf("the release is free: %t, with the answer %v", isFree, answer)
	}
	stop, _ := m.BeginStop(f, masterUnits())
	m.EndStop(f.Now, nil, nil)
	if stop.Manner != Gently || len(stop.Units) != 1 || m.HasLeftovers() || m.HasStopped(f.View) || !m.BlocksSuccessor(f, "") {
		t.Errorf("after %+v the state is %+v", stop, m.leftovers)
	}
	if m.TakeBackMounts(masterUnits()); !m.HasLeftovers() {
		t.Error("nothing is left to unmount after the shutdown was canceled")
	}
}

func TestNewAgentSearchesBeforeItTakesARole(t *testing.T) {
	t.Parallel()
	for found, want := range map[Traces]string{
		{}: "searches gently", {HasVote: true}: "starts", {HasVote: true, MayHaveLed: true}: "kills", {HasVote: true, HadLease: true}: "kills",
	} {
		m, f := elected(levels.RoleUnknown)
		m.Restore(f, found)
		got := "starts"
		if len(m.Start(f, nil)) == 0 {
			stop, _ := m.BeginStop(f, masterUnits())
			got = map[Manner]string{Gently: "searches gently", Kill: "kills"}[stop.Manner]
			if m.EndStop(f.Now, nil, nil); !stop.IsSearch || !slices.Equal(stop.Units, masterUnits()) || len(m.Start(f, nil)) == 0 {
				t.Errorf("%+v: no role after %+v", found, stop)
			}
		}
		if got != want {
			t.Errorf("%+v: the agent %s, want: %s", found, got, want)
		}
	}
}

func TestNodeServesWhileAnythingMayRun(t *testing.T) {
	t.Parallel()
	m, f := withLeftovers()
	m.Decide(f.Now, election.RoleDecided{Role: election.RoleFollower, Term: 8, Master: "n2"})
	serves := func(holds Holds) bool {
		isServing, _ := m.Serving(f, holds)

		return isServing
	}
	before := serves(nil)
	m.BeginStop(f, nil)
	if m.EndStop(f.Now, nil, nil); !before || serves(nil) || !serves(Holds{{Blocks: Rest}}) {
		t.Errorf("serves with leftovers: %t, without: %t, with a hold: %t", before, serves(nil), serves(Holds{{Blocks: Rest}}))
	}
}
