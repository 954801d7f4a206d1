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

// TestKindDecidesTheTakeover gives each kind in gossip a text that would mean the opposite, and each text of the releases no kind.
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
		{"", "failed: db.service: promote failed, no role here", nil},
		{"", "units run without their role: db.service", nil},
		{"", "held: web failed: no database", []ProblemKind{ProblemHeld}},
		{"", "still runs db.service", []ProblemKind{ProblemLeftoverUnits}},
		{"", "takes no role: cssc-guard.service does not run", []ProblemKind{ProblemGuardStopped}},
		{"", "something else", []ProblemKind{ProblemOther}},
	} {
		node := NodeView{Node: "n2", State: StateUp, Eligible: true, Qualified: true, Alive: true, InStep: true, Trouble: c.text, TroubleKind: c.kind}
		if got := kindsOf(node.TakeoverObstacles()); !slices.Equal(got, c.want) {
			t.Errorf("kind %q, text %q: obstacles %q, want %q", c.kind, c.text, got, c.want)
		}
	}
}

// TestTextsOfReleasesGetKinds uses texts as the releases send them.
func TestTextsOfReleasesGetKinds(t *testing.T) {
	t.Parallel()
	const backoff = "promote failed, no role until 14:03:22: db failed: no disk"
	for text, want := range map[string]Problem{
		"no master; this node is no candidate: " + backoff:              {Kind: ProblemPromoteFailed, Text: backoff},
		"locked; to unlock: cssc unlock n3":                             {Kind: ProblemLocked, Commands: []string{"cssc unlock n3"}},
		"the master has changed too often: the next change is delayed":  {Kind: ProblemFlapping},
		"db.service cannot be started there: it is masked":              {Kind: ProblemUnitUnstartable, Unit: "db.service"},
		"db.service is at no level there; run there: cssc attach":       {Kind: ProblemUnitDetached, Unit: "db.service"},
		"the configuration files have changed; to load them: cssc sync": {Kind: ProblemOther, Commands: []string{"cssc sync"}},
	} {
		if want.Severity = want.Kind.Severity(); want.Text == "" {
			want.Text = text
		}
		if got := LegacyProblem(text); !reflect.DeepEqual(got, want) {
			t.Errorf("%q: got %+v, want %+v", text, got, want)
		}
	}
}

// TestObstaclesOfErrors checks a refusal with obstacles, one of an earlier release, and another error.
func TestObstaclesOfErrors(t *testing.T) {
	t.Parallel()
	typed := fmt.Errorf("lock: %w", Refuse(NewProblem(ProblemInhibited, "n2 cannot take over: use --force")))
	if got := ObstaclesOf(typed); !errors.Is(typed, ErrRefused) || len(got) != 1 || got[0].Kind != ProblemInhibited || got[0].Node != "" || got[0].Forceable {
		t.Errorf("obstacles of %q: %+v", typed, got)
	}
	released := fmt.Errorf("n1: switchover: %w: (1) n2 cannot take over: repeat the command, or use --force", ErrRefused)
	if got := ObstaclesOf(released); len(got) != 1 || got[0].Node != "n2" || got[0].Text != "repeat the command, or use --force" || !got[0].Forceable {
		t.Errorf("obstacles of %q: %+v", released, got)
	}
	if got := ObstaclesOf(ErrBusy); got != nil {
		t.Errorf("obstacles of %q: %+v", ErrBusy, got)
	}
}
