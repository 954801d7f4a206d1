package election_test

import (
	"testing"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// Goal: a node that receives nothing loses its power only if clients do not reach it, be it the master or the successor in a handover.
func TestOnlyAnUnreachableDeafNodeIsPoweredOff(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		deaf, sound   election.NodeID
		isUnreachable bool
	}{{"n1", "n2", true}, {"n1", "n2", false}, {"n2", "n1", true}} {
		p := newFencedPair(t, 0)
		if c.isUnreachable {
			p.mustStep(c.deaf, election.ReadinessChanged{Readiness: withoutGateway()})
		}
		p.isLost = func(message election.Message) bool {
			return message.To == c.deaf && message.Kind != election.KindRelease
		}
		if c.deaf == "n2" {
			p.releaseTo("n2")
		}
		isCut := false
		for end := p.now.Add(3 * pairWindow); p.now < end && !isCut; p.run(pairTick) {
			if attempt := p.machines[c.sound].Attempt(); attempt.OnlyIfOff {
				_ = p.step(c.sound, election.AttemptEnded{Attempt: attempt})
			} else {
				isCut = attempt.ID != 0
			}
		}
		if isCut != c.isUnreachable {
			t.Errorf("%+v: it is powered off: %t\n%s", c, isCut, p.machines[c.sound].Describe())
		}
	}
}
