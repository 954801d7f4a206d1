package election_test

import (
	"testing"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// cutsPower reports whether the node begins a power-off of a running machine within three windows.
func (p *smallCluster) cutsPower(id election.NodeID) bool {
	for end := p.now.Add(3 * pairWindow); p.now < end; p.run(pairTick) {
		if attempt := p.machines[id].Attempt(); attempt.OnlyIfOff {
			_ = p.step(id, election.AttemptEnded{Attempt: attempt})
		} else if attempt.ID != 0 {
			return true
		}
	}

	return false
}

// Goal: a node that receives nothing loses its power only if clients do not reach it. Otherwise the other node says that it is unheard.
func TestOnlyAnUnreachableDeafNodeIsPoweredOff(t *testing.T) {
	t.Parallel()
	fit, broken := election.Readiness{Up: true, Qualified: true}, election.Readiness{Up: true, Qualified: true, Faults: 8}
	for name, c := range map[string]struct {
		deaf                    election.Readiness
		handsOver, writes, want bool
	}{
		"clients do not reach it":        {deaf: withoutGateway(), want: true},
		"as the successor in a handover": {deaf: withoutGateway(), handsOver: true, want: true},
		"during a write":                 {deaf: withoutGateway(), writes: true, want: true},
		"it has no fault":                {deaf: fit},
		"a service of it is broken":      {deaf: broken},
	} {
		p, deaf, sound := newFencedPair(t, 0), election.NodeID("n1"), election.NodeID("n2")
		if c.handsOver {
			deaf, sound = sound, deaf
		}
		p.mustStep(deaf, election.ReadinessChanged{Readiness: c.deaf})
		p.isLost = func(message election.Message) bool {
			return message.To == deaf && message.Kind != election.KindRelease
		}
		if c.handsOver {
			p.releaseTo(deaf)
		}
		if c.writes {
			p.write("")
		}
		if got := p.cutsPower(sound); got != c.want {
			t.Errorf("%s: it is powered off: %t\n%s", name, got, p.machines[sound].Describe())
		}
		if !c.want && p.machines[sound].DeafMaster() != deaf {
			t.Errorf("%s: the other node does not know that it is unheard", name)
		}
	}
}
