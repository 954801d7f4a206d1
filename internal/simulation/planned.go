package simulation

import (
	"context"

	"github.com/cssc-ha/cssc/levels"
)

// IsSilent is false, because a simulated program reads the bus also during a slow call.
func (busPort) IsSilent(context.Context, levels.ClientID) bool { return false }
