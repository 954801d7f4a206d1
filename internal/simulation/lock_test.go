package simulation

import (
	"fmt"
	"testing"
)

// TestUnlockRightAfterALockLasts lets an unlock overtake the write with which a cluster of one publishes its lock.
func TestUnlockRightAfterALockLasts(t *testing.T) {
	for delay := 18; delay <= 22; delay++ {
		steps := fmt.Sprintf("settings nodes=n2\n+0s settle\n+0s lock n2 force\n+%dms unlock n2\n+5s boot n2", delay)
		if status := statusAfter(t, steps); !status.Qualified {
			t.Errorf("the node is locked, although it was unlocked %d ms after the lock began", delay)
		}
	}
}
