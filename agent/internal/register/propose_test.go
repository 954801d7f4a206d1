package register_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/agent/internal/register"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

func TestDoubtfulProposalNamesItsCause(t *testing.T) {
	t.Parallel()
	write := register.NewWrite(func(*agreed.State) error { return nil })
	if _, _, err := write.Next(election.Value{}); err != nil {
		t.Fatal(err)
	}
	for cause, want := range map[error]string{
		election.ErrUnsaved:      "make /var/lib/cssc writable",
		election.ErrNotMaster:    election.ErrNotMaster.Error(),
		agreed.ErrUnknownOutcome: "too many other changes",
	} {
		if err := register.ProposalError(write, cause); !errors.Is(err, levels.ErrUnknownOutcome) || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: got %v, want an unknown outcome with %q", cause, err, want)
		}
	}
}
