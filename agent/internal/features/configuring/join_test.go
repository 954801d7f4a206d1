package configuring

import (
	"errors"
	"testing"

	"github.com/cssc-ha/cssc/levels"
)

func TestNameOfALiveNodeCannotJoin(t *testing.T) {
	t.Parallel()
	status := &levels.Status{Nodes: []levels.NodeView{{Node: "off"}, {Node: "live", Alive: true}, {Node: "other", Alive: true, OtherCluster: true}}}
	for name, want := range map[levels.NodeID]error{"off": nil, "other": nil, "live": levels.ErrRefused, "unlisted": levels.ErrRefused} {
		if err := checkJoiner(status, name); !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", name, err, want)
		}
	}
}
