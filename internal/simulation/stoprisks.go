package simulation

import (
	"context"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
)

// StopRisks finds nothing, because the simulated file system has exclusive_disk.
func (filesPort) StopRisks(context.Context, *config.Config) []serviceunit.StopRisk { return nil }

func (filesPort) KeepsProcess(context.Context, string) bool { return false }
