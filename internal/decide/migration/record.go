package migration

import (
	"net/netip"
	"slices"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// Plan describes a move. All nodes save the same one, so that the command can continue on any of them.
type Plan struct {
	Tool string `json:"tool"`
	// Nodes are all nodes of the cluster. Holder has had the master's address under the old tool.
	Nodes     []levels.NodeID `json:"nodes"`
	Holder    levels.NodeID   `json:"holder"`
	Addresses []Address       `json:"addresses"`
	// Services are the units that the new configuration lists.
	Services []string `json:"services,omitempty"`
	// Previous is the text of the configuration before the move.
	Previous string `json:"previous"`
	// Probes have answered before the move, and must answer after it.
	Probes []Probe `json:"probes,omitempty"`
	// NoFailover says why the cluster need not survive the loss of its master after the move, or is empty.
	NoFailover string `json:"no_failover,omitempty"`
	// Unfit are the standbys on which a check has failed before the move, such as one that asks for the database's leader.
	Unfit []levels.NodeID `json:"unfit,omitempty"`
	// Groups are the named groups of the new configuration.
	Groups []Group `json:"groups,omitempty"`
}

// Group has the Holder and the Unfit of one group.
type Group struct {
	Name   string          `json:"name"`
	Holder levels.NodeID   `json:"holder"`
	Unfit  []levels.NodeID `json:"unfit,omitempty"`
}

// Group returns a named group, or else the default one.
func (p *Plan) Group(name string) Group {
	if group, exists := lists.Find(p.Groups, func(g Group) bool { return g.Name == name }); exists {
		return group
	}

	return Group{Holder: p.Holder, Unfit: p.Unfit}
}

// AllUnfit returns the nodes that are unfit in any group.
func (p *Plan) AllUnfit() []levels.NodeID {
	all := slices.Clone(p.Unfit)
	for _, group := range p.Groups {
		all = lists.AppendNew(all, group.Unfit...)
	}

	return all
}

// Address is an address of the new configuration.
type Address struct {
	IP        netip.Prefix `json:"ip"`
	Interface string       `json:"interface,omitempty"`
	OfVice    bool         `json:"of_vice,omitempty"`
	Group     string       `json:"group,omitempty"`
}

// Probe is a URL of the scheme http, https or tcp.
type Probe struct {
	URL string `json:"url"`
	// OnlyOn is the node that alone has listened on the port. The probe does not count while another node has IP.
	OnlyOn levels.NodeID `json:"only_on,omitempty"`
	IP     netip.Addr    `json:"ip,omitzero"`
	// IsRemote means that a node without the address has reached the port, so one must do so again.
	IsRemote bool `json:"remote,omitempty"`
}

// Phase says what an agent does about its old tool.
type Phase string

// The phases of a Record.
const (
	// Open: the agent makes the old tool follow the configuration.
	Open Phase = "open"
	// Restored: the old tool is as it was. The agent stops it again only if cssc gets addresses, here or on another node.
	Restored Phase = "restored"
	// Done: the move has succeeded. The agent leaves the old tool alone, and keeps the record for the way back.
	Done Phase = "done"
)

// Record is what a node saves before it changes anything.
type Record struct {
	Plan

	Phase Phase `json:"phase"`
	// IsBack means that a command has begun to undo the move.
	IsBack bool `json:"back,omitempty"`
	// Found are the old tool's units as they were before the move, and Running those of Services that ran then.
	Found   []Unit   `json:"found"`
	Running []string `json:"running,omitempty"`
	// File is Report.File as it was before the move.
	File string `json:"file,omitempty"`
}

// Unit is the state of a systemd unit.
type Unit struct {
	Name string `json:"name"`
	// IsActive includes a unit that starts or stops, and IsStopping is the latter.
	IsActive   bool `json:"active,omitempty"`
	IsStopping bool `json:"stopping,omitempty"`
	IsEnabled  bool `json:"enabled,omitempty"`
	// IsMissing means that the unit is not installed, or is masked.
	IsMissing bool `json:"missing,omitempty"`
}

// Action is what a command asks of one agent.
type Action string

// The actions. Each may be repeated.
const (
	// Inspect changes nothing. Peek is Inspect without the record and the ports.
	Inspect Action = "inspect"
	Peek    Action = "peek"
	// KeepAlive tells the agent that the command still runs.
	KeepAlive Action = "keep-alive"
	// Connect tries the Targets as a client would.
	Connect Action = "connect"
	// TestProbe tests the ARP probe of two_node = "available" on the addresses of a Plan, which the old tool has on another node.
	TestProbe Action = "test-probe"
	// Expect lets the dry run of an apply accept the addresses of a Plan for a short time, or no longer without one.
	Expect Action = "expect"
	// Begin saves the record.
	Begin Action = "begin"
	// NoteUnfit saves Plan.Unfit, which is complete only after the trial of the scripts.
	NoteUnfit Action = "note-unfit"
	// Disable keeps the old tool from starting at boot, and Retire also stops it.
	Disable Action = "disable"
	Retire  Action = "retire"
	// Finish sets the phase Done.
	Finish Action = "finish"
	// TurnBack sets IsBack, and opens a record that is done.
	TurnBack Action = "turn-back"
	// Restore puts the old tool and the services back as they were. It is refused while the node's configuration has addresses.
	Restore Action = "restore"
	// Forget removes a restored record.
	Forget Action = "forget"
)

// MaxTargets bounds the connections of one request Connect.
const MaxTargets = 32

// Request is the argument of the D-Bus method Migrate. Only Expect, TestProbe, Begin and NoteUnfit have a Plan.
type Request struct {
	Action Action `json:"action"`
	Tool   string `json:"tool"`
	Plan   *Plan  `json:"plan,omitempty"`
	// WithFiles asks for Report.Files.
	WithFiles bool `json:"with_files,omitempty"`
	// Targets are the ports for Connect.
	Targets []netip.AddrPort `json:"targets,omitempty"`
}

// Report is the state of a node after a request.
type Report struct {
	// RunsHook means that the command of a hook has not ended.
	RunsHook bool    `json:"runs_hook,omitempty"`
	Record   *Record `json:"record,omitempty"`
	// Files is a packed keepalivedconf.Supply. Its scripts may contain passwords.
	Files []byte `json:"files,omitempty"`
	// Units are those of the old tool.
	Units []Unit `json:"units"`
	// File is the configuration that the old tool's command line names, or empty.
	File string `json:"file,omitempty"`
	// Outside has the old tool's processes before a move, if none of Units runs, as with a container.
	Outside []Process `json:"outside,omitempty"`
	// IPs are the addresses on the node's interfaces, and Listeners its TCP sockets.
	IPs       []netip.Addr     `json:"ips"`
	Listeners []netip.AddrPort `json:"listeners,omitempty"`
	// Balanced are the TCP services of its IPVS table that have a real server.
	Balanced []netip.AddrPort `json:"balanced,omitempty"`
	// Loopback repeats those of IPs that are the node's own on lo. It has 127.0.0.1.
	Loopback []netip.Addr `json:"loopback,omitempty"`
	// HasAddresses means that the node's active configuration lists addresses, and Claims that it has started the unit of one.
	// For a tool that runs the services, the unit of a resource is a claim too.
	HasAddresses bool `json:"has_addresses,omitempty"`
	Claims       bool `json:"claims,omitempty"`
	// IsApplying means that the node prepares or loads a configuration. It is set only for a tool that runs the services.
	IsApplying bool `json:"applying,omitempty"`
	// Reached answers Connect.
	Reached []netip.AddrPort `json:"reached,omitempty"`
	// ProbeFlaw answers TestProbe. It is empty if the probe has found the other node.
	ProbeFlaw string `json:"probe_flaw,omitempty"`
}

// IsActive reports whether a unit of the old tool runs.
func (r *Report) IsActive() bool {
	return slices.ContainsFunc(r.Units, func(u Unit) bool { return u.IsActive })
}

// IsEnabled reports whether a unit of the old tool starts at boot.
func (r *Report) IsEnabled() bool {
	return slices.ContainsFunc(r.Units, func(u Unit) bool { return u.IsEnabled })
}

// Holds reports whether the node has one of the addresses.
func (r *Report) Holds(addresses []Address) bool {
	return slices.ContainsFunc(addresses, r.Has)
}

// Has reports whether the node has an address, other than as a copy on lo. IPs has an entry for each interface.
func (r *Report) Has(address Address) bool {
	count := lists.Count(r.IPs, func(ip netip.Addr) bool { return ip == address.IP.Addr() })

	return count > 1 || count == 1 && !r.HasCopy(address)
}

// HasCopy reports whether the node has an address of another interface on lo, as a real server for direct routing does.
func (r *Report) HasCopy(address Address) bool {
	return address.Interface != "lo" && slices.Contains(r.Loopback, address.IP.Addr())
}
