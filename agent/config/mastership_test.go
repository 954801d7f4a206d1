package config

import (
	"reflect"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
	"github.com/cssc-ha/cssc/levels/recovery"
)

// TestRecoveryFollowsTheSettings checks the limits and the timing that the recovery gets. The failback must not change the hash.
func TestRecoveryFollowsTheSettings(t *testing.T) {
	const checks = "[[check]]\nname = \"slow\"\nping = \"192.0.2.1\"\n[[check]]\nname = \"quick\"\nping = \"192.0.2.2\"\nfall = 1\n"
	const limits = "[sequence.promote]\non_failure = \"abort\"\ntimeout = \"90s\"\n[mastership]\nflap_limit = 5\nflap_window = \"1m\"\n"
	c := loaded(t, three+checks+limits+"failback = \"90s\"\n")
	want := machine.RecoveryConfig{
		MoveLimit: 5, MoveWindow: time.Minute, Failback: 90 * time.Second, Sequences: []levels.Sequence{levels.Init, levels.Demote},
		Untimed: []levels.Sequence{levels.Init, levels.Shut, levels.Demote, levels.Disqualify, levels.Qualify}, ShutdownTimeout: 55 * time.Minute,
		Checks: map[string]recovery.CheckTiming{"slow": {RiseLag: 2 * time.Second}, "quick": {RiseLag: 2 * time.Second}},
	}
	if !reflect.DeepEqual(c.Levels.Recovery, want) {
		t.Errorf("got %+v, want %+v", c.Levels.Recovery, want)
	}
	if without := loaded(t, three+checks+limits); without.Hash != c.Hash {
		t.Errorf("got the hash %s, want %s as without a failback", c.Hash, without.Hash)
	}
}
