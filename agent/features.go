package agent

import (
	"github.com/cssc-ha/cssc/agent/internal/features/alerts"
	"github.com/cssc-ha/cssc/agent/internal/features/applying"
	"github.com/cssc-ha/cssc/agent/internal/features/buswatch"
	"github.com/cssc-ha/cssc/agent/internal/features/checkpoints"
	"github.com/cssc-ha/cssc/agent/internal/features/configuring"
	"github.com/cssc-ha/cssc/agent/internal/features/eventlog"
	"github.com/cssc-ha/cssc/agent/internal/features/fencing"
	"github.com/cssc-ha/cssc/agent/internal/features/groups"
	"github.com/cssc-ha/cssc/agent/internal/features/history"
	"github.com/cssc-ha/cssc/agent/internal/features/inquiring"
	"github.com/cssc-ha/cssc/agent/internal/features/keys"
	"github.com/cssc-ha/cssc/agent/internal/features/lifecycle"
	"github.com/cssc-ha/cssc/agent/internal/features/migrating"
	"github.com/cssc-ha/cssc/agent/internal/features/nodewatch"
	"github.com/cssc-ha/cssc/agent/internal/features/operations"
	"github.com/cssc-ha/cssc/agent/internal/features/pausing"
	"github.com/cssc-ha/cssc/agent/internal/features/programs"
	"github.com/cssc-ha/cssc/agent/internal/features/replication"
	"github.com/cssc-ha/cssc/agent/internal/features/services"
	"github.com/cssc-ha/cssc/agent/internal/features/standbys"
	"github.com/cssc-ha/cssc/agent/internal/features/supervise"
	"github.com/cssc-ha/cssc/agent/internal/features/twins"
	"github.com/cssc-ha/cssc/agent/internal/features/voters"
	"github.com/cssc-ha/cssc/agent/internal/features/witnessing"
	"github.com/cssc-ha/cssc/agent/internal/host"
)

// features are those that the loop or a method of Agent calls by name.
type features struct {
	pausing     *pausing.Feature
	configuring *configuring.Feature
	applying    *applying.Feature
	inquiring   *inquiring.Feature
	replication *replication.Feature
	checkpoints *checkpoints.Feature
	fencing     *fencing.Feature
	operations  *operations.Feature
	keys        *keys.Feature
	voters      *voters.Feature
	history     *history.Feature
	lifecycle   *lifecycle.Feature
	services    *services.Feature
	migrating   *migrating.Feature
	eventlog    *eventlog.Feature
	witness     *witnessing.Feature
}

// addFeatures is the list of the features. The loop calls their hooks in this order, so each sees the host.Facts of those above it.
func addFeatures(h *host.Host, ports *Ports, options *Options) (f features) {
	f.pausing = pausing.New(h, ports.Pause) // first, so that the levels learn of a pause before a sync is requested
	f.configuring = configuring.New(h, configuring.Ports{
		Files: ports.Files, Store: ports.Store, System: ports.System, Load: options.Load, Digest: options.Digest,
	})
	f.applying = applying.New(h, applying.Ports{Files: ports.Files, Dial: ports.DialChecker, DialObserver: ports.DialObserver}, f.configuring)
	f.inquiring = inquiring.New(h, inquiring.Ports{Files: ports.Files, TryJoin: f.configuring.TryJoin})
	f.replication = replication.New(h, ports.Store, ports.DialObserver)
	f.checkpoints = checkpoints.New(h) // after replication, for whose writes the clients of a database wait
	f.fencing = fencing.New(h, fencing.Ports{Fence: ports.Fence, Watchdog: ports.Watchdog, Store: ports.Store})
	f.operations = operations.New(h, ports.System, ports.Addresses)
	f.keys = keys.New(h)
	f.voters = voters.New(h)
	f.history = history.New(h, ports.Store)
	f.lifecycle = lifecycle.New(h, lifecycle.Ports{System: ports.System, Store: ports.Store})
	f.services = services.New(h)
	f.migrating = migrating.New(h, migrating.Ports{
		Units: ports.OldTools, Store: ports.Migration, Files: ports.OldFiles, IsVacant: f.applying.IsVacant,
		Prober: ports.Addresses, Connect: ports.Connect, RunsHook: ports.RunsHook, Processes: ports.OldProcesses, Loopback: ports.Loopback,
		Balanced: ports.Balanced, MarkRetired: ports.MarkRetired, MarkMoving: ports.MarkMoving,
	})
	twins.Add(h, ports.Addresses) // after fencing, whose report it completes
	supervise.Add(h, ports.DialChecker)
	alerts.Add(h, ports.Alerts, ports.Store)
	groups.Add(h)
	buswatch.Add(h, ports.Bus)
	nodewatch.Add(h)
	standbys.Add(h)
	programs.Add(h, ports.Programs)
	f.witness = witnessing.New(h, ports.Witness)
	f.eventlog = eventlog.New(h, ports.Store)

	return f
}
