package agent

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/linux/needs"
	"github.com/cssc-ha/cssc/internal/port"
	"github.com/cssc-ha/cssc/internal/upgrade/compatfiles"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
	"github.com/cssc-ha/cssc/levels"
)

// completePorts are Ports with the interfaces of package port instead of the released ones, which cannot gain methods.
type completePorts struct {
	Ports

	Units     port.Units
	RoleFiles port.RoleFiles
	System    port.System
	Store     port.Store
	Files     port.ConfigFiles
	NewPeers  func(c config.Config) (port.Connection[PeerRequest], error)
}

// complete adapts the ports that have only the released methods. active returns the active configuration.
func complete(given Ports, log journal.Writer, active func() *config.Config) completePorts {
	editable := extension[EditableFiles](given.Files, loadedFiles{active})

	return completePorts{
		Ports:     given,
		Units:     adapt[port.Units](log, given.Units, oldUnits{given.Units}),
		RoleFiles: adapt[port.RoleFiles](log, given.RoleFiles, oldRoleFiles{given.RoleFiles}),
		System:    adapt[port.System](log, given.System, oldSystem{given.System}),
		Store:     adapt[port.Store](log, given.Store, oldStore{given.Store}),
		Files:     adapt[port.ConfigFiles](log, given.Files, oldFiles{given.Files, editable}),
		NewPeers: func(c config.Config) (port.Connection[PeerRequest], error) {
			peers, err := given.NewPeers(c)
			if err != nil {
				return nil, err
			}

			return adapt[port.Connection[PeerRequest]](log, peers, oldPeers{peers, extension[PortProber](peers, noPortProber{})}), nil
		},
	}
}

// adapt returns given if it is nil or complete, and otherwise its adapter.
func adapt[Complete any](log journal.Writer, given any, adapter Complete) Complete {
	whole, isComplete := given.(Complete)
	if isComplete || given == nil {
		return whole
	}
	log.Log(journal.Problem, "problem", fmt.Sprintf("%T has only the methods of an earlier release, so the features that need more are off; "+
		"embed the implementation that cssc-agent uses", given))

	return adapter
}

func extension[Extension any](given any, fallback Extension) Extension {
	if found, exists := given.(Extension); exists {
		return found
	}

	return fallback
}

// oldUnits finds no resource outside its unit. A changed list of addresses takes effect at the next start.
type oldUnits struct{ Units }

func (oldUnits) Unanswered() []serviceunit.Unanswered                            { return nil }
func (oldUnits) ShareServers(serviceunit.Servers) map[string]serviceunit.Server  { return nil }
func (oldUnits) SetCompat(levels.Compat)                                         {}
func (oldUnits) WatchProgress(levels.TaskID, func(levels.TaskProgressed)) func() { return func() {} }
func (oldUnits) ReloadUnit(context.Context, string) (string, error)              { return "", nil }
func (oldUnits) Probe(context.Context, string, bool) (bool, string, error)       { return false, "", nil }
func (oldUnits) StartedResources(context.Context, []string) ([]string, error)    { return nil, nil }

func (oldUnits) Restart(context.Context, string) error {
	return fmt.Errorf("%w: this agent cannot restart units", levels.ErrRefused)
}

func (oldUnits) InspectServices(context.Context, serviceunit.List, []string) (map[string]serviceunit.State, error) {
	return nil, fmt.Errorf("%w: this agent cannot attach services", levels.ErrRefused)
}

func (u oldUnits) TypedUnstartable(ctx context.Context, units []string) (list []levels.Problem, _ error) {
	if typed, ok := u.Units.(TypedUnits); ok {
		return typed.TypedUnstartable(ctx, units)
	}
	reasons, err := u.Unstartable(ctx, units)
	for unit, reason := range reasons {
		list = append(list, levels.LegacyProblem(reason).WithUnit(unit))
	}

	return list, err
}

type oldRoleFiles struct{ RoleFiles }

func (oldRoleFiles) SetPrimaries([]string) error        { return nil }
func (oldRoleFiles) EndedPrimaries() (uint64, []string) { return 0, nil }
func (oldRoleFiles) SetDemoting(bool) error             { return nil }
func (oldRoleFiles) SetEnvironment([]string) error      { return nil }
func (oldRoleFiles) SetNonlocalBind(string, bool) error { return nil }

// oldSystem lets the agent end without a handover, knows no delay inhibitors, and runs no unit.
type oldSystem struct{ System }

func (oldSystem) HasStopJob(context.Context, string) (bool, error) { return false, nil }
func (oldSystem) Delayers(context.Context) ([]string, error)       { return nil, nil }
func (oldSystem) OneshotObstacle(context.Context, string) (string, error) {
	return "", errors.ErrUnsupported
}
func (oldSystem) RunOneshot(context.Context, string, string) error { return errors.ErrUnsupported }

func (oldSystem) OneshotResult(context.Context, string, string) (bool, string, error) {
	return false, "", errors.ErrUnsupported
}

func (s oldSystem) EndAtOnce(ctx context.Context, mode levels.Mode, report func(string, error)) error {
	return s.End(ctx, mode, report)
}

// oldStore tests no disk, and what it cannot save ends with the process.
type oldStore struct{ Store }

func (oldStore) ProbeVote() error                           { return nil }
func (oldStore) LoadPreviousConfig() (config.Config, error) { return config.Config{}, fs.ErrNotExist }
func (oldStore) SavePreviousConfig(*config.Config) error    { return nil }
func (oldStore) LoadAlerts() ([]byte, bool, error)          { return nil, false, nil }
func (oldStore) SaveAlerts([]byte) error                    { return nil }
func (oldStore) LoadFencing() ([]byte, bool, error)         { return nil, false, nil }
func (oldStore) SaveFencing([]byte) error                   { return nil }
func (oldStore) LoadStandby() (map[string]store.Standby, error) {
	return map[string]store.Standby{}, nil
}
func (oldStore) SaveStandby(map[string]store.Standby) error { return nil }
func (oldStore) AppendLog([]string) error                   { return errors.ErrUnsupported } // the entries stay in memory
func (oldStore) LogDocuments() ([]string, error)            { return nil, nil }
func (oldStore) IsRunFull() bool                            { return false }
func (oldStore) IsStateFull() bool                          { return false }
func (oldStore) SetReserve(bool)                            {}

// oldFiles has only cssc.toml, and does not check the machine.
type oldFiles struct {
	ConfigFiles
	EditableFiles
}

func (f oldFiles) KeepLost(text string) (string, error)                   { return f.KeepEdit(text) }
func (oldFiles) Mode() fs.FileMode                                        { return 0 }
func (oldFiles) Restrict(fs.FileMode) error                               { return nil }
func (oldFiles) MissingAddresses(context.Context, config.Config) []string { return nil }
func (oldFiles) WriteCompat(compatfiles.Texts) error                      { return nil }
func (oldFiles) RemovedNodes() string                                     { return "" }
func (oldFiles) SetRemovedNodes(string) error                             { return nil }
func (oldFiles) CompatMark() string                                       { return "" }
func (oldFiles) SetCompatMark(string) error                               { return nil }

func (oldFiles) ValidateResources(context.Context, config.Config, []string) ([]config.Problem, error) {
	return nil, nil
}

func (oldFiles) Findings(context.Context, *config.Config, string) []serviceunit.Finding { return nil }

func (oldFiles) MissingNames(context.Context, config.Config) ([]needs.Missing, error) {
	return nil, nil
}

type loadedFiles struct{ active func() *config.Config }

func (f loadedFiles) Read() (string, error)         { return f.active().Main, nil }
func (loadedFiles) CheckReplace(string) error       { return nil }
func (loadedFiles) KeepEdit(string) (string, error) { return "", nil }
func (loadedFiles) KeptEdits() []string             { return nil }

type oldPeers struct {
	Peers
	PortProber
}

func (p oldPeers) Keyring() port.Keyring { return extension[KeyringPeers](p.Peers, nil) }

func (p oldPeers) PublishNotice(notice []byte) {
	if node, ok := p.Peers.(interface{ PublishNotice(notice []byte) }); ok { // it embeds a serfcmm.Node
		node.PublishNotice(notice)
	}
}

func (p oldPeers) TypedProblems() []levels.Problem {
	if typed, ok := p.Peers.(TypedPeers); ok {
		return typed.TypedProblems()
	}

	return lists.Map(p.Problems(), levels.LegacyProblem)
}

type noPortProber struct{}

func (noPortProber) ProbePort(context.Context, levels.NodeID) (isOpen, isKnown bool) {
	return true, true
}
func (noPortProber) HasAccepted() bool { return true }
