package simulation

import "context"

// Conflicts finds nothing, because the simulated units have no dependencies.
func (unitsPort) Conflicts(context.Context, string) ([]string, error) { return nil, nil }
