package configure

import (
	"errors"
	"fmt"
	"testing"

	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/levels"
)

func TestRefusalOfAnEditNamesNoPosition(t *testing.T) {
	t.Parallel()
	cause := fmt.Errorf("apply: n1: %w: %s:12:1: address[2].ip: it is the broadcast address", levels.ErrInvalid, names.ConfigFile)
	err := Change{Action: "address add", Source: "192.0.2.255", isEdit: true}.Refusal(cause)
	want := fmt.Sprintf("address add 192.0.2.255: n1: %v: it is the broadcast address", levels.ErrInvalid)
	if err.Error() != want || !errors.Is(err, levels.ErrInvalid) {
		t.Errorf("got %q, want %q", err, want)
	}
}

func TestRollbackIsRefusedUnderItsOwnName(t *testing.T) {
	t.Parallel()
	err := Change{Action: "rollback"}.Refusal(fmt.Errorf("apply: %w", levels.ErrRefused))
	if want := "config rollback: refused"; err.Error() != want {
		t.Errorf("got %q, want %q", err, want)
	}
}

func TestEditAsksOnlyBeforeADisruption(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		step levels.ConfigStep
		asks bool
	}{
		{levels.ConfigStep{Text: "service nginx.service is added"}, false},
		{levels.ConfigStep{Kind: levels.ConfigStepTrial, Text: "warning: check nginx was not tried on n2"}, false},
		{levels.ConfigStep{Text: "warning: address 192.0.2.7 is removed"}, true},
	} {
		planned := &plannedChange{plan: levels.ConfigPlan{Steps: []levels.ConfigStep{c.step}}}
		if got := needsConfirmation(planned); got != c.asks {
			t.Errorf("%q: asks %v, want %v", c.step.Text, got, c.asks)
		}
	}
}
