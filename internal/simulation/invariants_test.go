package simulation

import (
	"slices"
	"testing"
	"time"
)

// TestEachInvariantCanFail plants a fault in a port. The history must violate the invariant with it, and nothing without it.
func TestEachInvariantCanFail(t *testing.T) {
	const (
		witnessed    = "settings nodes=n1,n2 keyring=yes cssc_witness=1"
		grouped      = "settings nodes=n1,n2,n3 address=yes group=app app=master"
		files        = "settings nodes=n1,n2,n3 files=yes"
		pair         = "settings nodes=n1,n2 address=yes available=yes"
		missedWrites = " db=master\n+130s power-cut n2 for=25s\n+15s power-cut n1\n+1s restore n6 "
	)
	for _, test := range []struct {
		plant     plant
		invariant Invariant
		history   string
	}{
		{plantIdleGuard, InvariantOnePlace, "settings nodes=n1,n2,n3\n+1s hang-agent master"},
		{plantLyingBoard, InvariantOnePlace, "settings nodes=n1,n2 two_node=fence\n+5s isolate vice"},
		{plantEarlyAck, InvariantNothingLost, "settings nodes=n1,n2,n3 db=master\n+1s replica-lags vice\n+5s power-cut master"},
		{plantEnabledTool, InvariantOnePlace, "settings nodes=n1,n2,n3 address=yes old_tool=yes\n+5s migrate n1\n+20s os-reboot vice"},
		{plantEarlyCheckpoint, InvariantNothingLost, "settings nodes=n1,n2,n3 checkpoints=yes lease=10s\n+9s isolate master\n+30s switchover n2"},
		{plantOldFile, InvariantNothingLost, "settings nodes=n1\n+1s apply n1 dns=master\n+5s power-cut n1 for=1s"},
		{plantLostVotes, InvariantServed, "settings nodes=n1,n2,n3\n+1s power-cut master"},
		{plantLostVotes, InvariantServed, "settings nodes=n1,n2,n3\n+1s disk-readonly all for=5s\n+30s power-cut master"},
		{plantRefusedPowerOff, InvariantServed, "settings nodes=n1,n2 two_node=fence\n+0s settle\n+0s power-cut master"},
		{plantFailedRestarts, InvariantNoHarm, "settings nodes=n1,n2 node_check=yes\n+15s check-fails n1 for=5s\n+40s check-fails n2"},
		{plantHiddenEnds, InvariantTrueStatus, "settings nodes=n1,n2,n3\n+1s crash master unit=web"},
		{plantHiddenLocks, InvariantPredicted, "settings nodes=n1,n2,n3\n+1s lock vice\n+9s lock vice\n+99s power-cut master\n+99s settle"},
		{plantFalseLocks, InvariantPredicted, "settings nodes=n1,n2,n3\n+99s power-cut master"},
		{plantLostCommands, InvariantAdvice, "settings nodes=n1,n2\n+1s power-cut master"},
		{plantAlwaysCurrent, InvariantCurrentData, "settings nodes=n1,n2 db=master vice_address=yes\n+9s replica-lags n2\n+20s kill-agent n2"},
		{plantDeafProbe, InvariantOnePlace, "settings nodes=n1,n2 address=yes available=yes\n+10s cut n1 from=n2\n+30s settle"},
		{plantFalseAnswer, InvariantServed, "settings nodes=n1,n2 address=yes available=yes\n+10s power-cut master"},
		{plantForgottenKeys, InvariantServed, witnessed + "\n+1s power-cut n6 for=25s\n+3s keys-rotate n1\n+60s power-cut master"},
		{plantTrustedCopy, InvariantNothingLost, witnessed + missedWrites + "age=16s"},
		{plantNoMark, InvariantNothingLost, witnessed + missedWrites + "age=100s snapshot"},
		{plantBlindStandIn, InvariantObeyed, "settings nodes=n1,n2,n3 stand_in=yes\n+1s stop-keepalived all\n+20s power-cut n1"},
		{plantIdleGuard, InvariantOnePlace, grouped + " prefer=n2\n+1s hang-agent n2"},
		{plantLostVotes, InvariantServed, grouped + " prefer=n2\n+1s power-cut n2"},
		{plantSharedTargets, InvariantLeftAlone, grouped + "\n+15s switchover n1 side=app\n+1s settle"},
		{plantEarlyResult, InvariantObeyed, grouped + " prefer=n2\n+1s slow-stop n2 unit=app takes=3s\n+1s lock n2"},
		{
			plantKeptUnits, InvariantOnePlace,
			grouped + " prefer=n2 dns=master with_app=dns\n+1s apply n1 dns=\n+5s apply n1 dns=master with_app=",
		},
		{plantEarlyAnswer, InvariantInOrder, "settings nodes=n1,n2 store=all front=all\n+15s switchover n1\n+1s settle"},
		{plantLostOptions, InvariantTrueStatus, "settings nodes=n1 store=all store_has=catch-up\n+1s crash n1 unit=store"},
		{plantLostOptions, InvariantLeftAlone, "settings nodes=n1,n2,n3 store=all store_has=optional\n+1s hang-agent n1"},
		{plantNoFiles, InvariantNothingLost, files + "\n+1s write master unit=web once\n+11s power-cut master"},
		{plantNoFiles, InvariantNothingLost, files + " stats=master\n+1s write master unit=stats always\n+12s switchover n1\n+1s settle"},
		{plantNoFiles, InvariantNothingLost, pair + " files=yes\n+10s write master unit=web once\n+11s power-cut master"},
		{plantNoFiles, InvariantTrueStatus, files + "\n+1s write master unit=web once\n+60s settle"},
		{plantNoLastLook, InvariantNothingLost, files + "\n+1s write master unit=web at-stop\n+1s switchover n1"},
		{plantFalseFiles, InvariantServed, files + "\n+5s power-cut master"},
		{plantFalseFiles, InvariantObeyed, files + "\n+15s switchover n1"},
		{plantFalseFiles, InvariantTrueStatus, files + "\n+60s settle"},
		{plantNoRisks, InvariantOnePlace, "settings nodes=n1,n2,n3 resource=yes shared=yes\n+5s freeze master for=25s"},
		{plantKeptKeys, InvariantRecovers, "settings nodes=n1,n2,n3 keyring=yes\n+1s power-cut n3\n+9s node-remove n1 node=n3 rotate"},
		{plantUnreadableVote, InvariantNoCrash, "settings nodes=n1,n2\n+1s kill-agent n1"},
	} {
		t.Run(string(test.plant), func(t *testing.T) {
			h := parse(t, test.history)
			if found := simulate(t, h, nil, plantNone).Violations; len(found) > 0 {
				t.Errorf("without the fault: %v, want no violation", found)
			}
			found := simulate(t, h, nil, test.plant).Violations
			i := slices.IndexFunc(found, func(v Violation) bool { return v.Invariant == test.invariant })
			if i < 0 {
				t.Fatalf("with the fault: %v, want a violation of %s", found, test.invariant)
			}
			for _, k := range loadKnown(t) {
				if k.Explains(found[i]) {
					t.Errorf("the known failure %s hides %v", k.Name, found[i])
				}
			}
		})
	}
}

// TestFalseStatementEndsTheVerdict checks that two masters are the operator's fault if a node that was declared off runs.
func TestFalseStatementEndsTheVerdict(t *testing.T) {
	result := simulate(t, parse(t, "settings nodes=n1,n2\n+1s isolate n1\n+10s failover n2 fenced=n1 unchecked"), nil, plantNone)
	if !result.HasLied || len(result.Violations) > 0 {
		t.Errorf("result = %+v, want a false statement and no violation", result)
	}
}

// TestServiceIsJudgedUnderOneFault also checks that a step with several effects is one fault, and that a slow service is none.
func TestServiceIsJudgedUnderOneFault(t *testing.T) {
	for steps, isJudged := range map[string]bool{
		"+1s unplug master": true,
		"+1s slow-start all unit=web takes=3s\n+1s power-cut master": true,
		"+1s break spare unit=web\n+1s power-cut master":             false,
	} {
		found := simulate(t, parse(t, "settings nodes=n1,n2,n3\n"+steps), nil, plantLostVotes).Violations
		if (len(found) > 0 && found[0].At < 90*time.Second) != isJudged {
			t.Errorf("%q: got %v, want a violation before the repair: %t", steps, found, isJudged)
		}
	}
}
