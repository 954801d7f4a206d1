package config

import (
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// Config is a complete configuration with all defaults.
type Config struct {
	// Levels is the configuration of package levels.
	Levels machine.Config
	// Nodes are the configured nodes in order of preference for roles. It is empty in a cluster of
	// one without a node table.
	Nodes      []Node
	Witness    Witness `json:",omitzero"`
	Mastership Mastership
	Security   Security
	Local      Local
	Shutdown   Shutdown
	Limits     Limits
	Endpoints  Endpoints
	// Services are the [[service]] entries, in the order of the files. See also [Config.NodeServices].
	Services []Service `json:",omitempty"`
	// Addresses are the addresses of the roles, in the order of the files.
	Addresses []Address `json:",omitempty"`
	// Routing is the [routing] table. Unless it is empty, Services has the unit that installs it.
	Routing Routing `json:",omitzero"`
	// Resources are the resources of the roles, in the order of the files.
	Resources []Resource `json:",omitempty"`
	// Checks are the [[check]] entries, in the order of the files. See also [Config.NodeChecks].
	Checks []HealthCheck `json:",omitempty"`
	// Hooks are in the order of the files. If there is one, Services has the unit that runs them.
	Hooks []Hook `json:",omitempty"`
	// Alerts are the alerts, in the order of the files.
	Alerts []Alert `json:",omitempty"`
	// Fences are the [[fence]] entries, in the order of the files. See also [Config.FenceMethods].
	Fences  []Fence `json:",omitempty"`
	Fencing Fencing `json:",omitzero"`
	// Groups has a configuration for each [[group]], with its name in Group. The entries above are only those without a group, and
	// the preferred node of a group is the first of its Nodes.
	Groups []Config `json:",omitempty"`
	Group  string   `json:",omitempty"`
	// OfNode is zero without groups. A named group has only its Checks.
	OfNode NodeEntries `json:",omitzero"`
	// Hash covers the settings that must be equal on every node. If hashes differ, [Differences]
	// names the settings from the fingerprints.
	Hash        string
	Fingerprint string
	// Digest covers the bytes of all files. That of a group covers only its settings.
	Digest string
	// Main is the text of cssc.toml. Settings holds the value of every key in the files except
	// nodes, services and [local], for [Changes].
	Main     string            `json:",omitempty"`
	Settings map[string]string `json:",omitempty"`
	// CompatFiles holds the texts of the files compat*.toml by their names, unless they are missing or empty.
	CompatFiles map[string]string `json:",omitempty"`
	// CompatSettings are the paths of those compat files that have a setting with an effect.
	CompatSettings []string `json:",omitempty"`
	// IgnoredKeys are the keys of [compat] that have no effect, sorted.
	IgnoredKeys []string `json:",omitempty"`
	// Warnings are allowed settings with unexpected effects.
	Warnings []Problem
	// Files are the names of the files in the order in which they were read.
	Files []string
}

// ClusterOfOne reports whether the cluster has only this node.
func (c Config) ClusterOfOne() bool { return len(c.Nodes) <= 1 }

// EligibleNodes returns the nodes that may take a role, in the order of preference.
func (c Config) EligibleNodes() []Node {
	return lists.Filter(c.Nodes, func(node Node) bool { return node.Eligible })
}

// Voters returns the nodes that have a vote, and then the witness.
func (c Config) Voters() []Node {
	return lists.Filter(c.NodesAndWitness(), func(node Node) bool { return node.Vote })
}

// NamesOf returns the names of the nodes.
func NamesOf(nodes []Node) []levels.NodeID {
	return lists.Map(nodes, func(node Node) levels.NodeID { return node.Name })
}

// WithVoters adds the nodes of an earlier configuration that still vote, because removing a node
// from the file does not remove its vote. A configuration without a node table stays a cluster of
// one, because this node could not reach the others.
func (c Config) WithVoters(before Config, votes func(levels.NodeID) bool) Config {
	if len(c.Nodes) == 0 {
		return c
	}
	c.Nodes = slices.Clone(c.Nodes)
	for _, node := range before.Nodes {
		if votes(node.Name) && nodeIndex(c.NodesAndWitness(), node.Name) < 0 {
			node.Eligible = false
			node.Vote = true
			node.Unlisted = true
			c.Nodes = append(c.Nodes, node)
		}
	}
	isNode := nodeIndex(c.Nodes, before.Witness.Name) >= 0
	if c.Witness.Name == "" && before.Witness.Name != "" && votes(before.Witness.Name) && !isNode {
		c.Witness = before.Witness
		c.Witness.Unlisted = true
	}

	return c
}

// Node is one [[node]] entry.
type Node struct {
	Name levels.NodeID
	// Address is host:port, with DefaultPort if the file names no port. It may be empty only in a
	// cluster of one.
	Address string
	// MoreAddresses are the addresses on further networks. Other nodes identify this one by Address.
	MoreAddresses MoreAddresses `json:",omitzero"`
	// Eligible reports whether the node may hold a role, Vote whether it counts for the quorum.
	// Both default to true.
	Eligible bool
	Vote     bool
	// Unlisted reports that the node is no longer in the file but still votes.
	Unlisted bool `json:",omitempty"`
}

// DefaultPort is the port for cluster traffic if an address names none.
const DefaultPort = 7946

// Mastership is the [mastership] table. It has no effect in a cluster of one.
type Mastership struct {
	// Profile is "default", "fast", "floor" or "wide", or "custom" if the lease is set.
	Profile string
	// Lease is the time for which a master may act without an answer from a majority. The minimum
	// is 250 ms, because a busy machine would lose a shorter lease too often.
	Lease time.Duration
	// ClockErrorPermille bounds the error of the clock rate of every node, in thousandths. The
	// default is 10. A larger actual error can lead to two masters.
	ClockErrorPermille int
	// RenewEvery is the base interval for lease renewals, see
	// [election.Config]. The default is an eighth of the lease.
	RenewEvery time.Duration
	// CeaseAfter is the time without an answer from a majority after which the master begins to
	// give up the role. The default is 0.6 of the lease.
	CeaseAfter time.Duration
	// KillMargin is the time before the end of the lease at which remaining members are killed. The
	// default is a tenth of the lease, but at least 50 ms and at most a fifth.
	KillMargin time.Duration
	// Stagger is the delay between the candidates in their order of preference. The default is a
	// sixteenth of the lease. If it is too short, candidates split the votes.
	Stagger time.Duration
	// RestartGrace is the length of the promise that the agent requests before a planned restart,
	// or 0 for none. The default is 10 s, or the lease if that is longer.
	RestartGrace time.Duration
	// FormationTimeout has no effect. It is a part of the hash, which must not change in an upgrade.
	FormationTimeout time.Duration
	// FlapLimit is the number of unplanned changes of the master that are allowed within
	// FlapWindow. The next one is delayed. The default is 3; 0 means no limit.
	FlapLimit int
	// FlapWindow is the period for FlapLimit. The default is 10 min.
	FlapWindow time.Duration
	// TwoNode is "hold", "fence" or "available". With each, the master of two voters continues alone. With "fence", the other node
	// switches a lost master off and takes over. With "available", it takes over if nobody answers for the master's addresses.
	TwoNode string
	// SelfFence is "off" or "reboot".
	SelfFence string
	// Stray is "stop" or "report": what happens to a unit that runs without its role. Nodes may have
	// different values.
	Stray string `json:",omitempty"`
	// RequireStopped makes a new master wait for a proof that the services of the previous one have stopped.
	RequireStopped bool `json:",omitempty"`
	// TrustsLease is require_stopped = false. It is not in the hash, which is the same as without the key; see InfersRequireStopped.
	TrustsLease bool `json:",omitempty"`
	// Watchdog is the path of the hardware watchdog that cssc-guard arms, or "". Nodes may have different values.
	Watchdog string `json:",omitempty"`
	// WatchdogTimeout is the timeout to request from its driver, in whole seconds. The default is 10 s with a
	// watchdog, and 0 without. Nodes may have different values.
	WatchdogTimeout time.Duration `json:",omitempty"`
}

// Security is the [security] table.
type Security struct {
	// Keyring is the file with the encryption keys for cluster traffic.
	Keyring string
	// Insecure allows a cluster of more than one node without encryption.
	Insecure bool
	// RemoteOperations are the operations that other nodes may request on this one. The default is
	// all.
	RemoteOperations []levels.OperationKind
	// RemoteApply allows other nodes to replace the configuration of this one. The default is true.
	// If remote_operations is set, it must list "apply".
	RemoteApply bool `json:",omitempty"`
	// RemoteRequests says for pause, keys, fence and failover whether remote_operations lists it. If it is nil, as by default, only an
	// empty list refuses them. Use Allows.
	RemoteRequests map[string]bool `json:",omitempty"`
}

// Local is the [local] table. Only its keys may differ between nodes.
type Local struct {
	// Node is the name of this node. The default is the host name.
	Node levels.NodeID
	// LogLevel is "debug", "info", "warn" or "error". The default is "info".
	LogLevel string
}

// Shutdown is the [shutdown] table.
type Shutdown struct {
	// Timeout bounds all sequences of a shutdown that the operating system waits for. The default
	// is 55 min, enough for every default level to reach its time limit. It must be shorter than
	// logind's InhibitDelayMaxSec=.
	Timeout time.Duration
	// Margin is the time between the release of the delay inhibitor and logind's limit. The default
	// is 5 s. If it is too short, the system goes down before the node has left the cluster.
	Margin time.Duration
	// Emergency bounds the callbacks of a shutdown that bypasses logind, during which systemd
	// already stops all units. The default is 45 s. It must be shorter than TimeoutStopSec= of
	// cssc-leave.service.
	Emergency time.Duration
}

// Limits is the [limits] table.
type Limits struct {
	// HistoryRuns is the number of finished runs to store. The default is 200.
	HistoryRuns int
	// ARPRate is 0 unless a file sets it; see [Config.ARPRate].
	ARPRate int `json:",omitempty"`
	// NoPortCheck is set by port_check = false.
	NoPortCheck bool `json:",omitempty"`
}

// Endpoints is the [endpoints] table.
type Endpoints struct {
	// Listen is the IP address and port for health checks and metrics. It is empty by default, so
	// that nothing listens.
	Listen string
	// Exposed allows an address that other machines can reach.
	Exposed bool
}

func defaults(node levels.NodeID) Config {
	return Config{
		Levels: machine.DefaultConfig(node),
		Mastership: Mastership{
			Profile:            "default",
			Lease:              profileLease("default"),
			ClockErrorPermille: 10,
			FlapLimit:          3,
			FlapWindow:         10 * time.Minute,
			TwoNode:            TwoNodeHold,
			SelfFence:          "off",
			Stray:              "stop",
		},
		Fencing:  Fencing{Window: defaultFenceWindow, PowerOn: true},
		Security: Security{RemoteOperations: operations(), RemoteApply: true},
		Local:    Local{Node: node, LogLevel: "info"},
		Shutdown: Shutdown{Timeout: 55 * time.Minute, Margin: 5 * time.Second, Emergency: 45 * time.Second},
		Limits:   Limits{HistoryRuns: 200},
	}
}

func operations() []levels.OperationKind {
	return []levels.OperationKind{
		levels.OperationDisqualify, levels.OperationQualify, levels.OperationShutdown,
		levels.OperationSwitchover, levels.OperationStart,
		levels.OperationClusterShutdown, levels.OperationRollingReboot,
	}
}

func profileLease(profile string) time.Duration {
	return map[string]time.Duration{
		"default": 2 * time.Second, "fast": 560 * time.Millisecond, "floor": 250 * time.Millisecond, "wide": 10 * time.Second,
	}[profile]
}
