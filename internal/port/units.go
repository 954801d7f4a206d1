package port

import (
	"context"
	"time"

	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// Units controls the units of systemd. All methods are safe for concurrent use and return when ctx ends. It is implemented by
// units.Driver, which documents the other methods.
type Units interface {
	// Members returns the units that each target of a level wants, without empty targets.
	Members(ctx context.Context) (map[levels.Target][]string, error)
	// Start starts units and returns when each of them is active or has failed. It calls report for each member.
	Start(ctx context.Context, action machine.StartUnits, report func(levels.Member)) ([]levels.Member, error)
	// Stop stops units, and what they have started as a socket, a timer or a path. It returns when all are inactive.
	Stop(ctx context.Context, action machine.StopUnits) ([]levels.Member, error)
	Restart(ctx context.Context, unit string) error
	WatchProgress(id levels.TaskID, report func(machine.TaskProgressed)) (end func())
	// Unstartable returns those of the units that systemd cannot start, with the reason and what to do.
	Unstartable(ctx context.Context, units []string) (map[string]string, error)
	// TypedUnstartable returns the result of Unstartable as one problem for each unit.
	TypedUnstartable(ctx context.Context, units []string) ([]levels.Problem, error)
	// Changed receives when Members, Lost, Ended or StatusTexts may have changed. It has capacity 1 and is never closed.
	Changed() <-chan struct{}
	// Reloads receives true when systemd begins a daemon-reload, and false at its end. It holds the newest state and is
	// never closed.
	Reloads() <-chan bool
	// Lost returns those of the expected targets that are not active.
	Lost(ctx context.Context, expected []levels.Target) ([]levels.Target, error)
	// Active returns the units that are active and have no job, and what they have started as a socket, a timer or a
	// path. The value reports whether systemd would refuse to start the unit without the file of its role.
	Active(ctx context.Context, units []string) (map[string]bool, error)
	// Conflicts returns the units that systemd stops when it starts this one.
	Conflicts(ctx context.Context, unit string) ([]string, error)
	// Starts describes the last start of each service. It omits one that cannot be read.
	Starts(ctx context.Context, units []string) map[string]levels.UnitStart
	// Ended returns those of the units that have ended and that systemd will not start again. See levels.MembersEnded.
	Ended(ctx context.Context, units []string) ([]levels.Member, error)
	// ForgetExits keeps the past exits of the units from adding up to a restart loop.
	ForgetExits(units []string)
	Unanswered() []serviceunit.Unanswered
	FailedReload(ctx context.Context, units []string) string
	SliceUses(ctx context.Context, members []string) ([]serviceunit.SliceUse, error)
	ShareServers(known serviceunit.Servers) map[string]serviceunit.Server
	// StatusTexts returns what those of the services that are active have reported by STATUS=, see sd_notify(3).
	StatusTexts(ctx context.Context, services []string) (map[string]string, error)
	InspectServices(ctx context.Context, list serviceunit.List, names []string) (map[string]serviceunit.State, error)
	// Reload makes systemd run its generators again, cssc-generator included.
	Reload(ctx context.Context) error
	ReloadUnit(ctx context.Context, unit string) (failure string, err error)
	Probe(ctx context.Context, name string, evict bool) (mayRun bool, doubt string, err error)
	StartedResources(ctx context.Context, names []string) ([]string, error)
}

// RoleFiles are the files without which systemd starts no unit of a role. It is implemented by units.RoleFiles, which documents the
// other methods.
type RoleFiles interface {
	// Create creates the directory of the files. It may be repeated.
	Create() error
	// Set creates or removes the file of a role. It may be repeated.
	Set(role levels.Role, exists bool) error
	SetDemoting(isDemoting bool) error
	SetPrimaries(units []string) error
	EndedPrimaries() (term uint64, units []string)
	// RecordGenerated records the members that other generators have added, such as Podman's. isNew means that systemd
	// must reload to order them by their levels.
	RecordGenerated() (isNew bool, err error)
	KeepConditions(marker string, isAlone bool, before time.Time) (keptFor time.Time, err error)
	LastRuns(timers []string) map[string]time.Time
	AdvanceRuns(runs map[string]time.Time) error
	SetEnvironment(environment []string) error
	SetNonlocalBind(family string, isAllowed bool) error
}

// System controls the operating system by logind and PID 1. It is implemented by units.System, which documents the other methods.
type System interface {
	// PreparingForShutdown reports whether logind has announced a shutdown.
	PreparingForShutdown(ctx context.Context) (bool, error)
	// Stopping reports whether PID 1 is stopping all units.
	Stopping(ctx context.Context) (bool, error)
	// Inhibitors returns the processes that block a shutdown now, and their reasons.
	Inhibitors(ctx context.Context) ([]string, error)
	Delayers(ctx context.Context) ([]string, error)
	// CanSoftReboot reports whether systemd has soft reboots.
	CanSoftReboot(ctx context.Context) (bool, error)
	// Running reports whether a service has started and is still active.
	Running(ctx context.Context, service string) (bool, error)
	HasStopJob(ctx context.Context, unit string) (bool, error)
	// Inhibit takes an inhibitor, which delays a shutdown. Release releases it; a second call does nothing.
	Inhibit(ctx context.Context) error
	Release() error
	// InhibitDelay returns the current InhibitDelayMaxUSec of logind.
	InhibitDelay(ctx context.Context) (time.Duration, error)
	// ShutdownAnnounced receives the mode when logind announces a shutdown. It has capacity 1 and is never closed.
	ShutdownAnnounced() <-chan levels.Mode
	// End shuts the system down by logind, then by a target, then by force, until one of them is accepted. It calls
	// report for each attempt.
	End(ctx context.Context, mode levels.Mode, report func(step string, err error)) error
	EndAtOnce(ctx context.Context, mode levels.Mode, report func(step string, err error)) error
	OneshotObstacle(ctx context.Context, service string) (string, error)
	RunOneshot(ctx context.Context, service, key string) error
	OneshotResult(ctx context.Context, service, key string) (isOver bool, failure string, err error)
}
