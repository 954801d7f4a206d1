package dbusapi

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/cssc-ha/cssc/internal/port/busport"
	"github.com/cssc-ha/cssc/levels"
)

// isUnknownOption reports whether an agent of version 0.3 has refused an option. It says so only in words.
func isUnknownOption(err error, option string) bool {
	return errors.Is(err, levels.ErrInvalid) && strings.Contains(err.Error(), "unknown option "+quote(option))
}

// completeBackend adapts a Backend that has only the released methods. lacks says for each bus method that must not be called why not.
func completeBackend(b Backend) (_ busport.Backend, lacks map[string]string) {
	if complete, isComplete := b.(busport.Backend); isComplete {
		return complete, nil
	}
	lacks = map[string]string{"ReportSetAside": "shows no data that were set aside"}

	return oldBackend{
		b,
		extension[ConfigBackend](b, lacks, "keeps no agreed configuration", "ApplyConfiguration", "ConfigHistory", "Rollout"),
		extension[PlanBackend](b, lacks, "has only the lines of a plan", "PlanConfiguration"),
		extension[CheckpointBackend](b, lacks, "keeps no checkpoints", "GetCheckpoint", "SetCheckpoint"),
		extension[FenceBackend](b, lacks, "uses no fence devices", "Fence", "FenceHistory"),
		extension[InSyncBackend](b, lacks, "keeps no in-sync sets", "GetInSync", "AddInSync", "RemoveInSync", "DeleteInSync", "ReportReplicas"),
		extension[LogBackend](b, lacks, "keeps no log", "NodeLog"),
		extension[MergeBackend](b, lacks, "cannot merge clusters", "MergeNode"),
		extension[MigrationBackend](b, lacks, "cannot migrate", "Migrate"),
		extension[PauseBackend](b, lacks, "cannot pause the cluster", "Pause", "Resume"),
		extension[ServiceBackend](b, lacks, "cannot start single units", "StartService"),
		extension[StandbyBackend](b, lacks, "follows no standby", "ReportStandby"),
	}, lacks
}

func extension[Extension any](b Backend, lacks map[string]string, reason string, members ...string) Extension {
	found, exists := b.(Extension)
	if !exists {
		for _, member := range members {
			lacks[member] = reason
		}
	}

	return found
}

// oldBackend has nil for an extension that its Backend lacks.
type oldBackend struct {
	Backend
	ConfigBackend
	PlanBackend
	CheckpointBackend
	FenceBackend
	InSyncBackend
	LogBackend
	MergeBackend
	MigrationBackend
	PauseBackend
	ServiceBackend
	StandbyBackend
}

func (oldBackend) EndCompat(context.Context, string, bool) ([]string, error) {
	return nil, fmt.Errorf("call EndCompat: %w: this agent has no compat files", ErrUnknownCall)
}

func (oldBackend) ReportSetAside(context.Context, string, []levels.SetAside) error {
	return ErrUnknownCall
}

// refuseLacking makes the methods that completeBackend has found lacking fail, as they do in an earlier release.
func refuseLacking(methods []method, lacks map[string]string) []method {
	for i, m := range methods {
		if reason, isLacking := lacks[m.name]; isLacking {
			methods[i].prepare = func(c *call) (preparedCall, error) {
				return preparedCall{}, fmt.Errorf("call %s: %w: this agent %s", c.member, ErrUnknownCall, reason)
			}
		}
	}

	return methods
}
