package clusterview

import (
	"testing"

	"github.com/cssc-ha/cssc/levels"
)

func TestReleasesBeforeSevenAreTooOld(t *testing.T) {
	for version, want := range map[string]bool{
		"e0a7443": true, "1234567-dirty": true, "devel": true, "unknown": true, "0.0~20261224.223332.c99776e": true,
		"v0.2.0-4-gc99776e": true, "0.6.0": true, "0.6.9+20270105.120000.g1a2b3c4.dirty": true,
		"": false, "own": false, "0.7.0": false, "v0.7.0": false, "0.7.0~20270105.120000.g9521017": false,
		"0.7.0-20270105": false, "0.10.0": false, "1.0.0": false,
	} {
		for _, isAlive := range []bool{true, false} {
			b := builder{Version: "own", GossipStates: []levels.GossipState{{Node: "n2", Alive: isAlive, Version: version}}}
			if got := b.isTooOld("n2"); got != (want && isAlive) {
				t.Errorf("version %q, alive %t: got %t", version, isAlive, got)
			}
		}
	}
}
