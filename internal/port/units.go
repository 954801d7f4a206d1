package port

import (
	"context"
	"time"

	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
	"github.com/cssc-ha/cssc/levels"
)

// Units is implemented by units.Driver, which documents the methods.
type Units interface {
	Members(ctx context.Context) (map[levels.Target][]string, error)
	Start(ctx context.Context, action levels.StartUnits, report func(levels.Member)) ([]levels.Member, error)
	Stop(ctx context.Context, action levels.StopUnits) ([]levels.Member, error)
	Restart(ctx context.Context, unit string) error
	WatchProgress(id levels.TaskID, report func(levels.TaskProgressed)) (end func())
	Unstartable(ctx context.Context, units []string) (map[string]string, error)
	TypedUnstartable(ctx context.Context, units []string) ([]levels.Problem, error)
	Changed() <-chan struct{}
	Reloads() <-chan bool
	Lost(ctx context.Context, expected []levels.Target) ([]levels.Target, error)
	Active(ctx context.Context, units []string) (map[string]bool, error)
	Ended(ctx context.Context, units []string) ([]levels.Member, error)
	Unanswered() []serviceunit.Unanswered
	ShareServers(known serviceunit.Servers) map[string]serviceunit.Server
	StatusTexts(ctx context.Context, services []string) (map[string]string, error)
	InspectServices(ctx context.Context, list serviceunit.List, names []string) (map[string]serviceunit.State, error)
	Reload(ctx context.Context) error
	ReloadUnit(ctx context.Context, unit string) (failure string, err error)
	Probe(ctx context.Context, name string, evict bool) (mayRun bool, doubt string, err error)
	StartedResources(ctx context.Context, names []string) ([]string, error)
	SetCompat(keys levels.Compat)
}

// RoleFiles is implemented by units.RoleFiles, which documents the methods.
type RoleFiles interface {
	Create() (isNew bool, err error)
	Set(role levels.Role, exists bool) error
	SetDemoting(isDemoting bool) error
	SetPrimaries(units []string) error
	EndedPrimaries() (term uint64, units []string)
	RecordGenerated() (isNew bool, err error)
	SetEnvironment(environment []string) error
	SetNonlocalBind(family string, isAllowed bool) error
}

// System is implemented by units.System, which documents the methods.
type System interface {
	PreparingForShutdown(ctx context.Context) (bool, error)
	Stopping(ctx context.Context) (bool, error)
	Inhibitors(ctx context.Context) ([]string, error)
	Delayers(ctx context.Context) ([]string, error)
	CanSoftReboot(ctx context.Context) (bool, error)
	Running(ctx context.Context, service string) (bool, error)
	HasStopJob(ctx context.Context, unit string) (bool, error)
	Inhibit(ctx context.Context) error
	Release() error
	InhibitDelay(ctx context.Context) (time.Duration, error)
	ShutdownAnnounced() <-chan levels.Mode
	End(ctx context.Context, mode levels.Mode, report func(step string, err error)) error
	EndAtOnce(ctx context.Context, mode levels.Mode, report func(step string, err error)) error
	OneshotObstacle(ctx context.Context, service string) (string, error)
	RunOneshot(ctx context.Context, service, key string) error
	OneshotResult(ctx context.Context, service, key string) (isOver bool, failure string, err error)
}
