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
