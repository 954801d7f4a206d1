package levels

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"testing"
)

func kindsOf(problems []Problem) []ProblemKind {
	var kinds []ProblemKind
	for _, problem := range problems {
		kinds = append(kinds, problem.Kind)
	}

	return kinds
}

// TestKindDecidesTheTakeover gives each kind in gossip a text that would mean the opposite.
func TestKindDecidesTheTakeover(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		kind ProblemKind
		text string
		want []ProblemKind
	}{
		{ProblemMemberFailed, "held: reworded", nil},
		{ProblemStrayUnits, "still runs reworded", nil},
		{ProblemHeld, "failed: reworded", []ProblemKind{ProblemHeld}},
		{ProblemLeftoverUnits, "failed: reworded", []ProblemKind{ProblemLeftoverUnits}},
		{ProblemGuardStopped, "failed: reworded", []ProblemKind{ProblemGuardStopped}},
		{"of-a-later-one", "failed: reworded", []ProblemKind{"of-a-later-one"}},
		{"", "", nil},
		{"", "something else", []ProblemKind{ProblemOther}},
	} {
		node := NodeView{Node: "n2", State: StateUp, Eligible: true, Qualified: true, Alive: true, InStep: true, Trouble: c.text, TroubleKind: c.kind}
		if got := kindsOf(node.TakeoverObstacles()); !slices.Equal(got, c.want) {
			t.Errorf("kind %q, text %q: obstacles %q, want %q", c.kind, c.text, got, c.want)
		}
	}
}

// TestObstaclesOfErrors checks a refusal with obstacles, one with only a text, and another error.
func TestObstaclesOfErrors(t *testing.T) {
	t.Parallel()
	typed := fmt.Errorf("lock: %w", Refuse(NewProblem(ProblemInhibited, "n2 cannot take over: use --force")))
	if got := ObstaclesOf(typed); !errors.Is(typed, ErrRefused) || len(got) != 1 || got[0].Kind != ProblemInhibited || got[0].Node != "" || got[0].Forceable {
		t.Errorf("obstacles of %q: %+v", typed, got)
	}
	plain := fmt.Errorf("%w: run cssc reload, or use --force", ErrRefused)
	want := Problem{Kind: ProblemOther, Severity: SeverityWarning, Text: plain.Error(), Commands: []string{"cssc reload"}, Forceable: true}
	if got := ObstaclesOf(plain); !reflect.DeepEqual(got, []Problem{want}) {
		t.Errorf("obstacles of %q: %+v", plain, got)
	}
	if got := ObstaclesOf(ErrBusy); got != nil {
		t.Errorf("obstacles of %q: %+v", ErrBusy, got)
	}
}
