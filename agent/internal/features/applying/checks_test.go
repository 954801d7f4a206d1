package applying

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/levels"
)

func TestTrialOfChecksIsJudged(t *testing.T) {
	t.Parallel()
	answer := func(state levels.CheckState, hasFault bool) trialResponse {
		return trialResponse{Checks: []levels.CheckView{{Name: "web", State: state, Output: "why"}}, HasFault: hasFault}
	}
	passing, failing := answer(levels.CheckPassing, false), answer(levels.CheckFailing, false)
	const warned = "[{trial [] check web passes on n1} {trial [n2] warning: check web fails on n2: why}]"
	for _, c := range []struct {
		first, second    trialResponse
		force, isRefused bool
		want             string
	}{
		{first: passing, second: passing, want: "[{trial [] check web passes on n1, n2}]"},
		{first: passing, second: failing, isRefused: true, want: "check web fails on n2: why; correct the check"},
		{first: failing, second: failing, isRefused: true, want: "refused: check web fails on n1, n2: why; correct the check"},
		{first: passing, second: failing, force: true, want: warned},
		{first: passing, second: answer(levels.CheckFailing, true), want: warned},
		{first: answer(levels.CheckUnknown, false), want: "[] warning: check web was not tried on n1: why"},
		{want: "it would run on no reachable node"},
	} {
		lines, err := judgeTrial([]string{"web"}, nil, []levels.NodeID{"n1", "n2"}, []trialResponse{c.first, c.second}, c.force)
		if got := fmt.Sprint(lines, err); errors.Is(err, levels.ErrRefused) != c.isRefused || !strings.Contains(got, c.want) {
			t.Errorf("got %s, want %q", got, c.want)
		}
	}
}
