package levels

// Role is the role of a node in its cluster. The zero value is unknown.
type Role uint8

// The roles.
const (
	RoleUnknown Role = iota
	RoleMaster       // at most one per cluster
	RoleVice         // the hot standby, at most one
	RoleSpare        // qualified, without a role
	RoleOffline      // locked
	RoleNone         // not eligible by its configuration
)

func roleNames() []string {
	return []string{"unknown", "master", "vice", "spare", "offline", "none"}
}

// String returns the name that configuration, D-Bus and logs use.
func (r Role) String() string { return enumText(r, roleNames()) }

// ParseRole is the inverse of String, except for "unknown".
func ParseRole(text string) (Role, error) { return parseEnum[Role]("role", text, roleNames()) }

// MarshalText implements encoding.TextMarshaler.
func (r Role) MarshalText() ([]byte, error) { return []byte(r.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler. It also accepts "unknown".
func (r *Role) UnmarshalText(text []byte) error { return unmarshalEnum(r, text, ParseRole) }

// Leads reports whether r is master or vice, the roles with levels of their own.
func (r Role) Leads() bool { return r == RoleMaster || r == RoleVice }

// NodeState is the state of a node, see cssc-units(7). The zero value is down.
type NodeState uint8

// The states, in the order in which a node passes them.
const (
	StateDown         NodeState = iota
	StateJoining                // waiting for a master
	StateInitializing           // running init
	StateUp                     // init complete
	StateShuttingDown           // running the sequences of a shutdown
	StateLeaving                // shut is complete, the node is about to reboot or power off
)

func stateNames() []string {
	return []string{"down", "joining", "initializing", "up", "shutting-down", "leaving"}
}

// String returns the name that D-Bus and logs use.
func (s NodeState) String() string { return enumText(s, stateNames()) }

// HasLeft reports whether a node in this state has stopped its services and left the cluster. It is also
// true of the zero value, so callers check first that the state is known.
func (s NodeState) HasLeft() bool { return s == StateLeaving || s == StateDown }

// ParseNodeState is the inverse of String.
func ParseNodeState(text string) (NodeState, error) {
	if text == StateDown.String() {
		return StateDown, nil
	}

	return parseEnum[NodeState]("state", text, stateNames())
}

// MarshalText implements encoding.TextMarshaler.
func (s NodeState) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (s *NodeState) UnmarshalText(text []byte) error { return unmarshalEnum(s, text, ParseNodeState) }

// Policy says how the failure of a participant affects its run. The zero value inherits the setting
// of the component, the level, the registration or the sequence, in this order.
type Policy uint8

// The policies.
const (
	PolicyInherit  Policy = iota
	PolicyHold            // wait for an operator, or for a late success of the component
	PolicyAbort           // undo the run
	PolicyContinue        // continue without the participant
	PolicyFence           // kill the units of the role and continue
	PolicyRetry           // hold, and repeat the participant after a delay
)

func policyNames() []string {
	return []string{"inherit", "hold", "abort", "continue", "fence", "retry"}
}

// String returns the name that configuration, D-Bus and logs use.
func (p Policy) String() string { return enumText(p, policyNames()) }

// ParsePolicy is the inverse of String, except for "inherit".
func ParsePolicy(text string) (Policy, error) {
	return parseEnum[Policy]("policy", text, policyNames())
}

// MarshalText implements encoding.TextMarshaler.
func (p Policy) MarshalText() ([]byte, error) { return []byte(p.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler. It also accepts "inherit".
func (p *Policy) UnmarshalText(text []byte) error { return unmarshalEnum(p, text, ParsePolicy) }

// Mode says what happens to the node after a shutdown. The zero value is none.
type Mode uint8

// The modes.
const (
	ModeNone   Mode = iota
	ModeReboot      // the default
	ModePoweroff
	ModeHalt
	ModeNoboot     // the node stays up without the cluster
	ModeStandalone // reboot; the next boot runs without the cluster
	ModeSoftReboot // restart all services and not the kernel
)

// ModeNames returns the texts of the modes, by their values.
func ModeNames() []string {
	return []string{"none", "reboot", "poweroff", "halt", "noboot", "standalone", "soft-reboot"}
}

// String returns the name that D-Bus and logs use.
func (m Mode) String() string { return enumText(m, ModeNames()) }

// Returns reports whether the node comes back by itself and takes part in the cluster again, or will
// after one boot without it.
func (m Mode) Returns() bool { return m == ModeReboot || m == ModeStandalone || m == ModeSoftReboot }

// ParseMode is the inverse of String, except for "none".
func ParseMode(text string) (Mode, error) { return parseEnum[Mode]("mode", text, ModeNames()) }

// MarshalText implements encoding.TextMarshaler.
func (m Mode) MarshalText() ([]byte, error) { return []byte(m.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler. It also accepts "none".
func (m *Mode) UnmarshalText(text []byte) error { return unmarshalEnum(m, text, ParseMode) }

// OperationKind is what an operator can request of a node or a cluster. The zero value is unknown.
type OperationKind uint8

// The operations.
const (
	OperationUnknown OperationKind = iota
	OperationDisqualify
	OperationQualify
	OperationShutdown
	OperationSwitchover
	OperationStart           // return to the cluster after a shutdown with ModeNoboot
	OperationClusterShutdown // all nodes, the master last
	OperationRollingReboot   // all nodes, one after the other
)

// OperationNames returns the texts of the kinds, by their values.
func OperationNames() []string {
	return []string{"unknown", "disqualify", "qualify", "shutdown", "switchover", "start", "cluster-shutdown", "rolling-reboot"}
}

// String returns the name that D-Bus and logs use.
func (o OperationKind) String() string { return enumText(o, OperationNames()) }

// OfCluster reports whether the operation concerns all nodes. The Machine of a single node rejects
// such an operation, see cssc(1).
func (o OperationKind) OfCluster() bool {
	return o == OperationClusterShutdown || o == OperationRollingReboot
}

// ParseOperationKind is the inverse of String, except for "unknown".
func ParseOperationKind(text string) (OperationKind, error) {
	return parseEnum[OperationKind]("operation", text, OperationNames())
}

// MarshalText implements encoding.TextMarshaler.
func (o OperationKind) MarshalText() ([]byte, error) { return []byte(o.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler. It also accepts "unknown".
func (o *OperationKind) UnmarshalText(text []byte) error {
	return unmarshalEnum(o, text, ParseOperationKind)
}

// unmarshalEnum reads a saved enumeration value. Unlike parse, it accepts the zero value.
func unmarshalEnum[T interface {
	~uint8
	String() string
}](into *T, text []byte, parse func(string) (T, error)) error {
	var zero T
	*into = zero
	if zero.String() == string(text) {
		return nil
	}
	value, err := parse(string(text))
	*into = value

	return err
}

// ByClusterState is the requester of a lock or an unlock that the cluster has recorded and this node has missed. Such a lock may come
// before init, and then runs no sequence.
const ByClusterState = "cluster state"
