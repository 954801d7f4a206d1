package agreed_test

import (
	"testing"

	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/levels"
)

func TestRotationIsOwedWhileAKnownKeyIsAccepted(t *testing.T) {
	t.Parallel()
	only := func(key string) agreed.Keys { return agreed.Keys{Active: key, Accepted: []string{key}} }
	both := []string{"a", "b"}
	rotation := []agreed.Keys{
		{Active: "a", Accepted: both, Added: "b"},
		{Active: "b", Accepted: both, Replaced: []string{"a"}},
		{Active: "b", Accepted: []string{"b"}, Dropped: []string{"a"}},
		only("b"),
	}
	for name, c := range map[string]struct {
		before agreed.Keys
		writes []agreed.Keys
		isOwed bool
	}{
		"a rotation":                        {only("a"), rotation, false},
		"a rotation of unrecorded keys":     {agreed.Keys{}, rotation, false},
		"a rotation without its last step":  {only("a"), rotation[:3], true},
		"a rotation that had begun before":  {rotation[0], rotation[1:], true},
		"an abandoned rotation":             {only("a"), []agreed.Keys{rotation[0], only("a")}, true},
		"a late record of replaced keys":    {only("a"), []agreed.Keys{only("b")}, true},
		"a replacement of the keys by hand": {only("a"), []agreed.Keys{{Active: "a", Accepted: both}, only("b")}, false},
	} {
		state := agreed.State{Keys: c.before}
		state.OweRotation([]levels.NodeID{"n4"})
		for _, keys := range c.writes {
			state.SetKeys(keys)
		}
		if isOwed := len(state.OwedRotation.Nodes) > 0; isOwed != c.isOwed {
			t.Errorf("%s: owed is %t", name, isOwed)
		}
	}
}
