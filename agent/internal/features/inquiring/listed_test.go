package inquiring

import (
	"encoding/json"
	"errors"
	"slices"
	"testing"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/internal/wire/peerwire"
	"github.com/cssc-ha/cssc/levels"
)

func TestRejectionsOfAllReleasesCount(t *testing.T) {
	t.Parallel()
	received := func(refusal peerwire.Refusal) error {
		response, _ := json.Marshal(peerwire.Response{Version: peerwire.Version, Refusal: &refusal})
		_, err := peer.DecodeResponse[struct{}]("n", response)

		return err
	}
	refusal := func(text string) error { return received(peerwire.Refusal{Kind: "refused", Text: "refused: " + text}) }
	unlisted := levels.Refuse(levels.NewProblem(levels.ProblemNotListed, "n4 is not listed"))
	_, current := peer.DecodeResponse[struct{}]("n", peer.EncodeResponse(nil, unlisted))
	of02 := refusal(`no node "n4" is in the node table; add it to the file, run "cssc apply FILE" on a member, then join again`)
	of03 := refusal(`no node "n4" is in the node table; run on a member: cssc node add n4=ADDRESS; then join again`)
	asked := []config.Node{{Name: "n1"}, {Name: "n2"}, {Name: "n3"}}
	for _, c := range []struct {
		answers []error
		want    []levels.NodeID
	}{
		{[]error{of02, of03, current}, []levels.NodeID{"n1", "n2", "n3"}},
		{[]error{errors.New("no route"), of03, refusal("a machine that is called n4 is a member already")}, []levels.NodeID{"n2"}},
		{[]error{of03, nil, of03}, nil},
	} {
		if got := rejecters(asked, c.answers); !slices.Equal(got, c.want) {
			t.Errorf("%v: got %v, want %v", c.answers, got, c.want)
		}
	}
}
