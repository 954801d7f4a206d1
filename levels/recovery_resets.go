package levels

import "time"

// ResetsCounted reports that so many boots in a row have ended while the node's hardware watchdog was armed. The node takes no role for a
// moment, and then has a minor fault before Until. So it goes after every node that could serve, but does not leave clients without one.
type ResetsCounted struct {
	Resets int
	Until  Instant
}

func (ResetsCounted) event() {}

// ReasonResets is the reason of the back-off that ResetsCounted begins.
const ReasonResets = "the node was reset with an armed watchdog"

// resetsDelay is the head start of the nodes that boot at the same time.
const resetsDelay = 15 * time.Second

// backOffAfterResets leaves Since unset, so that Until stays as it is.
func (m *Machine) backOffAfterResets(ev ResetsCounted) {
	m.state.Backoff = &PromoteBackoff{
		Failures: ev.Resets, Role: RoleMaster, Active: true, Until: min(ev.Until, m.now.Add(resetsDelay)), Reason: ReasonResets,
		IsRecent: true, LastUntil: ev.Until,
	}
}

// faultEnd returns when the back-off no longer counts as a fault.
func (p *PromoteBackoff) faultEnd() Instant {
	if p.LastUntil != 0 {
		return p.LastUntil
	}

	return p.end()
}

// handicap ranks the back-off. Resets weigh less than any service that does not work.
func (p *PromoteBackoff) handicap() Handicap {
	if p.LastUntil != 0 {
		return handicapErrors - handicapMinor
	}

	return handicapService
}
