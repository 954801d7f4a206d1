package simulation

import (
	"context"

	"github.com/cssc-ha/cssc/levels"
)

// IsSilent is false, because a simulated program reads the bus also during a slow call. The ping tells the judge of a planned end.
func (b busPort) IsSilent(_ context.Context, client levels.ClientID) bool {
	b.p.world.locked(func() {
		for _, g := range b.p.programs() {
			if g.client == client {
				g.unit.pinged = g
			}
		}
	})

	return false
}

// notePlannedEnd precedes a stop or restart for an operator. A primary that has had time to answer its last call must have got its demote.
func (j *judge) notePlannedEnd(u *unit) {
	m := u.system.machine
	g := u.program
	if !u.isExclusivePrimary() || !u.isActive() || !g.isRegistered || !j.keepsLease(m) || m.agent() == nil {
		return
	}
	last := g.calls[len(g.calls)-1]
	isSettled := last.isOK && last.acceptedAt != 0 && j.world.now()-last.acceptedAt > ownStatusTime
	if status := m.agent().agent.Status(); isSettled && last.leadsToMaster() && status != nil && status.Run == nil {
		j.fail(InvariantInOrder, "skipped-call", m, "ends the primary %s on purpose without its demote", u.short)
	}
}

// noteUnlistedStop precedes a stop outside the levels. It is planned if the configuration no longer has the service.
func (j *judge) noteUnlistedStop(u *unit) {
	if u.isProgram() && !isWanted(u.system.settings(), u.short) {
		j.notePlannedEnd(u)
	}
}
