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

func TestOnlyRefusalsByTheNodeTableCount(t *testing.T) {
	t.Parallel()
	received := func(refusal peerwire.Refusal) error {
		response, _ := json.Marshal(peerwire.Response{Version: peerwire.Version, Refusal: &refusal})
		_, err := peer.DecodeResponse[struct{}]("n", response)

		return err
	}
	refusal := func(text string) error { return received(peerwire.Refusal{Kind: "refused", Text: "refused: " + text}) }
	unlisted := levels.Refuse(levels.NewProblem(levels.ProblemNotListed, "n4 is not listed"))
	_, notListed := peer.DecodeResponse[struct{}]("n", peer.EncodeResponse(nil, unlisted))
	asked := []config.Node{{Name: "n1"}, {Name: "n2"}, {Name: "n3"}}
	for _, c := range []struct {
		answers []error
		want    []levels.NodeID
	}{
		{[]error{notListed, notListed, notListed}, []levels.NodeID{"n1", "n2", "n3"}},
		{[]error{errors.New("no route"), notListed, refusal("a machine that is called n4 is a member already")}, []levels.NodeID{"n2"}},
		{[]error{notListed, nil, notListed}, nil},
	} {
		if got := rejecters(asked, c.answers); !slices.Equal(got, c.want) {
			t.Errorf("%v: got %v, want %v", c.answers, got, c.want)
		}
	}
}
