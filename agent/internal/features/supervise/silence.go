package supervise

import (
	"github.com/cssc-ha/cssc/agent/internal/roster"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/levels"
)

// compareSilence fails the check of a port that has lost all answers, if another node gets some from outside the cluster. That node would
// answer too, so the loss of other machines does not explain the silence. After an outage of the switch it may only be the first to ask, so
// this port gets portInterval to follow. Only an answer ends the failure.
func (p *checkPart) compareSilence(now levels.Instant, check *trackedCheck) {
	isAnswered := func(node *roster.Node) bool {
		return node.Alive && node.InStep && p.Levels.IsPortAnswered(check.order.Check.Name, node.Gossip.Standing)
	}
	switch result := &check.result; {
	case !result.HasLostAnswers || result.State == levels.CheckUnknown:
		check.failsAt = 0
	case check.failsAt != 0 && now >= check.failsAt:
		result.State = levels.CheckFailing
		result.Untested = false
		result.Output = "there is a carrier, but only other nodes get answers; check the switch port and its VLAN"
	case len(p.Roster.Cluster().Others(isAnswered)) == 0:
		check.failsAt = 0
	case check.failsAt == 0:
		check.failsAt = now.Add(portInterval)
	}
}

func (p *checkPart) silenceDeadline() levels.Instant {
	at := timers.Never
	for _, check := range p.tracked {
		at = min(at, timers.If(check.failsAt != 0 && check.result.State == levels.CheckPassing, check.failsAt))
	}

	return at
}
