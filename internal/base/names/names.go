// Package names has the paths, unit names and bus names of cssc. The files in contrib/dist must agree with them.
//
// A file that one package alone reads and writes is named there, relative to a directory from here.
package names

import "strings"

// The configuration.
const (
	ConfigDir = "/etc/cssc"
	// ConfigName and DropInName are the main file and the directory of drop-ins in a configuration directory.
	ConfigName = "cssc.toml"
	DropInName = "conf.d"
	ConfigFile = ConfigDir + "/" + ConfigName
	Keyring    = ConfigDir + "/keyring"
	// SeenFilesName is the file that lists the configuration files whose mode now belongs to the operator.
	SeenFilesName = ".seen-files"
)

// The state of a node.
const (
	// StateDir outlasts a reboot, and RunDir does not.
	StateDir = "/var/lib/cssc"
	RunDir   = "/run/cssc"

	LeaseFile      = RunDir + "/lease"
	ViceLeaseFile  = RunDir + "/vice-lease"
	FenceRightFile = RunDir + "/fence-right"
	PauseFile      = RunDir + "/pause"
	AddressRunDir  = RunDir + "-address"
	CheckSocket    = RunDir + "-check/socket"
	SetupLock      = RunDir + "-setup.lock"
)

// The defaults of cssc-witness.
const (
	WitnessDir  = "/var/lib/cssc-witness"
	WitnessPort = 7948
)

// PortDir has the machines that each check of a port watches.
const PortDir = StateDir + "/ports"

// WitnessKeysName is a file in StateDir.
const WitnessKeysName = "witness-keys.json"

// The programs that other programs or generated units start.
const (
	ProgramDir      = "/usr/sbin"
	AddressProgram  = "cssc-address"
	CheckProgram    = "cssc-check"
	ResourceProgram = "cssc-resource"
)

// The units with a fixed name.
const (
	// UnitPrefix begins the name of every unit of cssc.
	UnitPrefix = "cssc-"

	AgentUnit      = UnitPrefix + "agent.service"
	GuardUnit      = UnitPrefix + "guard.service"
	LeaveUnit      = UnitPrefix + "leave.service"
	StandaloneUnit = UnitPrefix + "standalone.service"
	CheckUnit      = UnitPrefix + "check.service"
	HooksUnit      = UnitPrefix + "hooks.service"
	IPVSUnit       = UnitPrefix + "ipvs.service"
	RoutesUnit     = UnitPrefix + "routes.service"
	AddressHolder  = UnitPrefix + "address.service"
	ReadyTarget    = UnitPrefix + "ready.target"
)

// The beginnings of the units that belong to an entry of the configuration, or to a single job.
const (
	AddressPrefix  = UnitPrefix + "address@"
	SharedPrefix   = UnitPrefix + "addresses@"
	ResourcePrefix = UnitPrefix + "resource@"
	MonitorPrefix  = UnitPrefix + "monitor@"
	ProbePrefix    = UnitPrefix + "probe@"
	EvictPrefix    = UnitPrefix + "evict@"
	AlertPrefix    = UnitPrefix + "alert-"
	ConfigPrefix   = UnitPrefix + "config-"
	FencePrefix    = UnitPrefix + "fence-"
	ValidatePrefix = UnitPrefix + "validate-"
)

// The names on the system bus.
const (
	Bus                   = "org.cssc.Agent1"
	BusRoot               = "/org/cssc/Agent1"
	ManagerInterface      = Bus + ".Manager"
	NodeInterface         = Bus + ".Node"
	OperationInterface    = Bus + ".Operation"
	RegistrationInterface = Bus + ".Registration"
	ErrorPrefix           = Bus + ".Error."
	ActionPrefix          = "org.cssc.agent1."
	PolkitPolicy          = "/usr/share/polkit-1/actions/" + ActionPrefix + "policy"
)

// The files and units of cssc-postgresql.
const (
	PostgreSQLConfigDir = ConfigDir + "-postgresql"
	PostgreSQLStateDir  = StateDir + "-postgresql"
	PostgreSQLRunDir    = RunDir + "-postgresql"
	PostgreSQLDropIn    = ConfigDir + "/" + DropInName + "/cssc-postgresql.toml"
	PostgreSQLUnit      = UnitPrefix + "postgresql.service"
	PostgreSQLSpareUnit = UnitPrefix + "postgresql-spare.service"
)

// The files and units of cssc-drbd. The name of a disk follows a prefix.
const (
	DRBDConfigDir    = ConfigDir + "-drbd"
	DRBDStateDir     = StateDir + "-drbd"
	DRBDRunDir       = RunDir + "-drbd"
	DRBDDropInPrefix = ConfigDir + "/" + DropInName + "/cssc-drbd-"
	DRBDUnitPrefix   = UnitPrefix + "drbd@"
)

// LostConfigSuffix and a digest follow ConfigName in the copy of a file whose acknowledged change the cluster has lost.
const LostConfigSuffix = ".lost-"

// HooksRunDir has a file for each command of a hook that runs.
const HooksRunDir = RunDir + "-hooks"

// StopFailed begins the status text of a resource that repeats a failed stop.
const StopFailed = "stop failed"

// StoppedDropIn marks a service that is stopped on all nodes. It has a condition that never holds. systemctl status shows the path in that
// condition, which names the command that ends it.
const StoppedDropIn = "50-cssc-stopped.conf"

// JoinCommand returns the command that sets a new machine up for a component or a unit of one of the adapters, or "".
func JoinCommand(name string) string {
	for _, adapter := range []string{"postgresql", "drbd"} {
		if rest, _ := strings.CutPrefix(name, UnitPrefix); strings.HasPrefix(rest, adapter) {
			return UnitPrefix + adapter + " join"
		}
	}

	return ""
}
