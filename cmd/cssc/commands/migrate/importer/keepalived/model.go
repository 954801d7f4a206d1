package keepalived

import (
	"net/netip"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc/commands/migrate/importer"
)

const (
	defaultPriority = 100
	// ownerPriority marks the owner of an address, which ignores weights and always preempts.
	ownerPriority = 255
)

// machine is the configuration of one node.
type machine struct {
	importer.Place

	// name is that of the node in cssc. isNamed means that it is not a guess.
	name    string
	isNamed bool

	routerID, scriptUser, defaultInterface string
	vmacPrefix                             string
	mail                                   mail
	pacesAnnouncements                     bool
	// probes has the scripts and processes by their kind and name.
	probes    map[[2]string]*probe
	instances []*instance
	groups    []*group
	// balancer is the place of the first virtual_server.
	balancer importer.Place
}

type mail struct {
	importer.Place

	recipients     []string
	sender, server string
	isDefault      bool
}

// unit is what instances and sync groups have in common.
type unit struct {
	importer.Place

	name     string
	tracks   []track
	notifies map[string]script
	// sendsMail is nil without smtp_alert.
	sendsMail *bool
}

type instance struct {
	unit

	machine *machine
	group   *group

	device, source        string
	peers                 []string
	id, priority          int
	startsAsMaster        bool
	noPreempt, noTracking bool
	advert, preemptDelay  time.Duration
	// places has the line of each keyword.
	places map[string]importer.Place

	// vmac is nil without use_vmac.
	vmac          *statement
	hasVMACs      bool
	addresses     []address
	routes, rules []*statement
}

// at returns the line of the first of the keywords that the instance has, or else its first line.
func (i *instance) at(keywords ...string) importer.Place {
	for _, keyword := range keywords {
		if place, ok := i.places[keyword]; ok {
			return place
		}
	}

	return i.Place
}

func (i *instance) preempts() bool {
	return !i.noPreempt || i.startsAsMaster || i.priority == ownerPriority
}

type group struct {
	unit

	members     []*statement
	keepsWeight bool
}

type address struct {
	importer.Place

	ip            netip.Prefix
	device, label string
	hasVMAC       bool
	// isDeprecated keeps an IPv6 address from being the source.
	isDeprecated bool
}

// script is a command line. user is empty for the default.
type script struct {
	importer.Place

	command []string
	user    string
}

// The kinds of probes.
const (
	scriptProbe  = "script"
	processProbe = "process"
	linkProbe    = "interface"
)

// probe is a vrrp_script, a vrrp_track_process or an interface.
type probe struct {
	script

	kind, name        string
	interval, timeout time.Duration
	rise, fall        int
	isMentioned       bool
	weighting
}

func (p *probe) String() string { return p.kind + " " + p.name }

type weighting struct {
	weight    int
	isReverse bool
}

// bonus is what the track adds to the priority in its better state, and penalty what the worse state takes from that.
func (w weighting) bonus() int {
	if w.isReverse {
		return max(-w.weight, 0)
	}

	return max(w.weight, 0)
}

func (w weighting) penalty() int { return max(w.weight, -w.weight) }

// track is the use of a probe.
type track struct {
	*statement
	weighting

	kind  string
	probe *probe
}
