package main

import (
	"context"

	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/levels"
)

// The fake agent keeps no in-sync sets.

func (*fakeAgent) InSync(context.Context, string) ([]levels.NodeID, error) {
	return nil, dbusapi.ErrUnknownCall
}

func (*fakeAgent) ChangeInSync(context.Context, levels.InSyncChange) ([]levels.NodeID, error) {
	return nil, dbusapi.ErrUnknownCall
}

func (*fakeAgent) ReportReplicas(context.Context, string, []levels.ReplicaReport) error {
	return dbusapi.ErrUnknownCall
}

func (*fakeAgent) ReportStandby(context.Context, string, levels.StandbyReport) error {
	return dbusapi.ErrUnknownCall
}

func (*fakeAgent) ReportSetAside(context.Context, string, []levels.SetAside) error {
	return dbusapi.ErrUnknownCall
}
