package port

import (
	"context"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/internal/linux/needs"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// Store keeps the state that must outlive the process. It is implemented by store.Store, which documents the methods.
type Store interface {
	LoadBoot() (*store.BootState, error)
	Append(events []store.LoggedEvent) error
	Snapshot(state *store.BootState) error
	LoadDurable() (*store.DurableState, error)
	SaveDurable(state *store.DurableState) error
	LoadVote() (*election.State, error)
	SaveVote(state *election.State) error
	ProbeVote() error
	LoadApplied() (store.AppliedState, error)
	SaveApplied(state store.AppliedState) error
	LoadConfig() (config.Config, error)
	SaveConfig(c config.Config) error
	LoadPreviousConfig() (config.Config, error)
	SavePreviousConfig(c *config.Config) error
	LoadAlerts() (alerts []byte, isSameBoot bool, err error)
	SaveAlerts(alerts []byte) error
	LoadFencing() (log []byte, isSameBoot bool, err error)
	SaveFencing(log []byte) error
	LoadStandby() (map[string]store.Standby, error)
	SaveStandby(components map[string]store.Standby) error
	LoadUnreported() (map[string]string, error)
	SaveUnreported(files map[string]string) error
	AppendHistory(entry store.HistoryEntry) error
	History(limit int) ([]store.HistoryEntry, error)
	HistoryDocuments(limit int) ([]string, error)
	AppendLog(documents []string) error
	LogDocuments() ([]string, error)
	SetStandalone() error
	IsRunFull() bool
	IsStateFull() bool
	SetReserve(isHeld bool)
}

// Work looks at what the master would mount and run on this machine.
type Work interface {
	// StopRisks returns the work of a group that may outlast a lost lease.
	StopRisks(ctx context.Context, c *config.Config) []serviceunit.StopRisk
	// KeepsProcess reports whether the unit of a resource has started, and has a process.
	KeepsProcess(ctx context.Context, unit string) bool
}

// ConfigFiles are the configuration files of a node.
type ConfigFiles interface {
	Work

	// Check returns the configuration that results from a new text of cssc.toml. It returns an error if the agent could
	// not start with it.
	Check(ctx context.Context, text string) (config.Config, error)
	// Replace replaces cssc.toml atomically.
	Replace(text string) error
	// HasNewKeys reports whether a keyring file has other keys than the agent uses. It returns an error if the agent could
	// not start with the file.
	HasNewKeys(path string) (bool, error)
	// Read returns the text of cssc.toml.
	Read() (string, error)
	// CheckReplace returns an error if Replace would fail or must not be called. It changes nothing.
	CheckReplace(text string) error
	// KeepEdit saves a text beside cssc.toml, synced, and returns its path. KeptEdits returns those that still exist.
	KeepEdit(text string) (string, error)
	KeptEdits() []string
	// KeepLost is KeepEdit for a change that the cluster has acknowledged and then lost. KeptEdits also returns those copies, whose
	// names contain names.LostConfigSuffix.
	KeepLost(text string) (string, error)
	// MakePrivate gives cssc.toml the mode 0600.
	MakePrivate() error
	// AdoptCompatFiles replaces the compat files by those of a member, given by name.
	AdoptCompatFiles(texts map[string]string) error
	// MissingAddresses returns the addresses of this node that the machine does not have.
	MissingAddresses(ctx context.Context, c config.Config) []string
	// MissingNames returns the needs of a configuration that this machine does not meet.
	MissingNames(ctx context.Context, c config.Config) ([]needs.Missing, error)
	// Findings returns what this machine finds about the services of a group.
	Findings(ctx context.Context, c *config.Config, group string) []serviceunit.Finding
	// ValidateResources lets the resource agents check this node. changed names the resources that differ from the active ones.
	ValidateResources(ctx context.Context, next config.Config, changed []string) ([]config.Problem, error)
	// RemovedNodes returns the text that SetRemovedNodes has saved beside cssc.toml, or "".
	RemovedNodes() string
	SetRemovedNodes(text string) error
}
