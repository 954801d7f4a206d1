package machine

import (
	"time"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/recovery"
)

// Config holds the settings of a Machine. It must be complete and valid: the machine applies no
// defaults, see DefaultConfig.
type Config struct {
	Node    levels.NodeID
	Cluster string
	// Eligible says whether this node may be master or vice.
	Eligible bool
	// Sequences is indexed by Sequence. The entry of SequenceUnknown is unused.
	Sequences [7]SequenceConfig
	// Components is indexed by the name of the component or unit. A component without settings has
	// no entry.
	Components map[string]ComponentConfig
	// GateVice makes the vice wait at the gate, too.
	GateVice bool
	// TakeoverLimit bounds the time without a master after a planned release. The machine waits at
	// least 30 seconds.
	TakeoverLimit time.Duration `json:"TakeOver"`
	// OnMemberFailure says what follows if a member fails after its start. The entry of the vice applies to every node but the master.
	OnMemberFailure map[levels.Role]recovery.FailureAction `json:",omitempty"`
	Recovery        RecoveryConfig
	// RegistrationTimeout bounds the wait of a level for its required components.
	RegistrationTimeout time.Duration
	// TracksCallbacks is only saved. Without it, release 0.7 would resume by the rules of 0.6.
	TracksCallbacks savedAsTrue
	// MaxRegistrations applies to the node, MaxRegistrationsPerClient to each connection.
	MaxRegistrations          int
	MaxRegistrationsPerClient int
}

// savedAsTrue is a setting that release 0.7 reads from the saved configuration, and that is always on here.
type savedAsTrue struct{}

// MarshalJSON returns true.
func (savedAsTrue) MarshalJSON() ([]byte, error) { return []byte("true"), nil }

// UnmarshalJSON ignores the saved value.
func (*savedAsTrue) UnmarshalJSON([]byte) error { return nil }

// SequenceConfig holds the settings of one sequence.
type SequenceConfig struct {
	LevelRange levels.LevelRange `json:"Ladder"`
	// Timeout bounds each participant, not the level or the run. See also RecoveryConfig.Untimed.
	Timeout time.Duration
	// OnFailure must not be PolicyInherit.
	OnFailure levels.Policy
	Levels    map[levels.Level]LevelConfig
}

// LevelConfig overrides the settings of the sequence for one level. Zero values inherit.
type LevelConfig struct {
	Timeout   time.Duration
	OnFailure levels.Policy
}

// ComponentConfig overrides all other settings for one component or one unit. Zero values inherit.
type ComponentConfig struct {
	Timeout   time.Duration
	OnFailure levels.Policy
	// Required lists the levels that wait for a registration of the component.
	Required []levels.Position
	// Unit is the unit to stop after the component's last shut level. If it is empty, the machine
	// uses the unit in which the client runs.
	Unit string
	// RestartOnDemote stops a unit of both roles with the master's units. The next role starts it again.
	RestartOnDemote bool `json:",omitempty"`
}

// defaultTimeout is the Timeout of a sequence without that setting.
const defaultTimeout = 90 * time.Second

// DefaultConfig returns the configuration of a single node without configuration files.
func DefaultConfig(node levels.NodeID) Config {
	config := Config{
		Node:       node,
		Cluster:    "local",
		Eligible:   true,
		Components: map[string]ComponentConfig{},
		OnMemberFailure: map[levels.Role]recovery.FailureAction{
			levels.RoleMaster: recovery.FailureSwitchover, levels.RoleVice: recovery.FailureRestart,
		},
		Recovery:                  RecoveryConfig{MoveLimit: 3, MoveWindow: 10 * time.Minute},
		RegistrationTimeout:       90 * time.Second,
		MaxRegistrations:          4096,
		MaxRegistrationsPerClient: 1024,
	}
	for _, sequence := range levels.Sequences() {
		config.Sequences[sequence] = SequenceConfig{
			LevelRange: levels.LevelRange{Top: 10},
			Timeout:    defaultTimeout,
			OnFailure:  defaultPolicy(sequence),
		}
	}

	return config
}

func defaultPolicy(sequence levels.Sequence) levels.Policy {
	switch sequence {
	case levels.Promote, levels.Demote:
		return levels.PolicyAbort
	case levels.Shut:
		return levels.PolicyContinue
	case levels.SequenceUnknown, levels.MasterChange, levels.Reconnect, levels.NodeChange, levels.Init, levels.Disqualify, levels.Qualify:
	}

	return levels.PolicyHold
}
