package history

import (
	"math/rand/v2"
	"slices"
)

// With address=apart, the master has MasterAddress on the first interface, and ApartAddress on SecondInterface.
const (
	ApartAddress    = "198.51.100.100"
	SecondInterface = "eth1"
)

// Gateway is the router of the first interface, which the setting ping checks.
const Gateway = "192.0.2.254"

// networkKinds are the faults of interfaces and of the clients' network. The percentage is that of the histories with such faults.
func networkKinds() []kind {
	const anyPort = " -|-|port=" + SecondInterface

	return []kind{
		{"no-carrier", 40, anyNode + anyPort + lasting},
		{"dead-port", 50, anyNode + anyPort + lasting},
		{"deaf", 25, anyNode + lasting},
		{"silent-gateway", 35, "all" + lasting},
		{"blind", 12, "all" + lasting},
		{"stranger", 12, "all" + lasting},
		{"proxy-arp", 12, "all" + lasting},
	}
}

// Parts of the episodes of half-dead nodes.
const (
	witnessed = strict + "nodes=n1,n2 two_node= witness= no_vote= keyring=yes cssc_witness=1 "
	halfDead  = " dead-port|dead-port|no-carrier|deaf "
	doubt     = " silent-gateway|silent-gateway|blind|stranger|proxy-arp all "
	ports     = "address=yes|address=yes|address=apart "
	probing   = available + "blind= cssc_witness= " + ports
)

// pairs returns the settings of a pair in each mode. The one that depends most on the network is the likeliest.
func pairs() []string {
	return []string{
		probing, probing, probing, witnessed + ports, witnessed + ports, fencing + "cssc_witness= " + ports,
		strict + "nodes=n1,n2 two_node= witness= no_vote= cssc_witness= " + ports,
	}
}

// halfDeadEpisodes returns episodes for any pair, unless they have the settings of one.
func halfDeadEpisodes() []episode {
	const second = "port=" + SecondInterface

	return []episode{
		{"", "0s settle; 0s" + halfDead + "master|master|vice; 0s settle; 0s power-cut|- n1|n1|n2; 0s settle"},
		{"network=own", "0s settle; 0s dead-port master; 3s|70s power-cut n1; 0s|8s power-cut|- n2 for=1s; 0s settle"},
		{"address=apart", "0s settle; 0s no-carrier|dead-port master|master|vice -|" + second + "; 0s settle"},
		{"address=apart network=shared", "0s settle; 0s no-carrier master -|for=25s; 0s settle"},
		{plain, "0s settle; 0s cut master from=vice -|-|one-way; 0s|8s fail|fail|no-carrier|dead-port n1 unit=web; 0s settle"},
		{"ping=yes", "0s settle; 0s silent-gateway all; 0s settle; 0s power-cut|no-carrier|- master|all -|for=1s; 0s settle"},
		{"ping=yes|ping=", "0s settle; 0s silent-gateway all; 1s|8s power-cut all; 1s boot n1|n2; 0s settle"},
		{"spanning_tree=yes", "0s settle; 0s power-cut|no-carrier|unplug vice|vice|master|all for=1s|for=8s; 45s settle"},
		{"", "0s settle; 0s disk-readonly vice; 1s|70s power-cut|unplug|dead-port n1; 0s settle"},
		{"", "0s settle; 0s stop-agent master; 1s|15s" + halfDead + "n1 for=8s; 20s settle"},
		{"", "0s settle; 0s" + halfDead + "master; 8s power-cut n1; 8s failover n2 fenced=n1; 0s settle"},
		{probing, "0s settle; 0s" + doubt + "-|for=70s; 3s|68s power-cut|unplug|cut master from=vice; 0s settle"},
		{probing, "0s settle; 0s" + doubt + "; 0s disk-readonly|- n2; 3s|68s power-cut n1; 8s failover n2 fenced=n1; 0s settle"},
	}
}

// withNetworks gives some clusters another network, a ping check and half-dead nodes. It has dice of its own, and leaves out those with
// an old tool, whose fake knows only a lost carrier.
func withNetworks(h History, seed uint64) History {
	d := dice{Rand: rand.New(rand.NewPCG(seed, 4)), focus: "none"}
	if !d.chance(25) || h.Settings.Has("old_tool") {
		return h
	}
	h.Settings = h.Settings.With(d.pick("network=shared|network=own"), d.pick("ping=|ping=|ping=yes"),
		d.pick("spanning_tree=|spanning_tree=|spanning_tree=|spanning_tree=yes"))
	if h.Settings.Has("address") && d.chance(30) {
		h.Settings = h.Settings.With("address=apart")
	}
	enabled := slices.DeleteFunc(networkKinds(), func(k kind) bool { return !d.chance(k.percent) })
	for range min(len(enabled)*2, d.IntN(5)) {
		h.Steps = slices.Insert(h.Steps, d.IntN(len(h.Steps)+1), d.step(enabled[d.IntN(len(enabled))], h.Settings))
	}
	if all, modes := halfDeadEpisodes(), pairs(); d.chance(50) {
		e := all[d.IntN(len(all))]
		e.settings = modes[d.IntN(len(modes))] + e.settings
		h = d.insertEpisode(h, e)
	}

	return h
}
