package simulation

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/internal/simulation/history"
)

// Each machine has two interfaces towards clients. The setting network says which one the cluster uses:
//
//	shared    the first
//	own       neither, so "isolate" concerns only the cluster
//	(none)    neither, and "isolate" splits all networks; each part keeps its clients and a gateway

// The faults of an interface. Their step names the second one by the option port.
const (
	faultNoCarrier = "no-carrier"
	faultDeadPort  = "dead-port" // it keeps its carrier, and passes nothing
	faultBlocked   = "blocked"   // the same after a new carrier, with the setting spanning_tree
)

// faultDeaf lets a machine receive nothing on any interface. Its own packets arrive.
const faultDeaf = "deaf"

// The faults of the clients' network, which are the same for all machines.
const (
	faultSilentGateway = "silent-gateway" // it still forwards
	faultBlind         = "blind"          // no probe finds another node
	faultStranger      = "stranger"       // a third machine has the master's address; the judge's clients do not reach it
	faultProxyARP      = "proxy-arp"      // the network answers each probe in place of any machine
)

// blockedTime is how long spanning tree keeps a port with a new carrier from forwarding.
const blockedTime = 30 * time.Second

// port is an interface towards clients, as a fault names it.
type port string

const (
	firstPort  port = ""
	secondPort port = history.SecondInterface
)

// portOf returns the interface of a name, an address or a network, with or without a TCP port.
func portOf(target string) port {
	if target == history.SecondInterface || strings.HasPrefix(target, history.ApartAddress) {
		return secondPort
	}

	return firstPort
}

// portsOf returns the interfaces through which clients reach a master with these settings.
func portsOf(settings history.Settings) []port {
	if settings["address"] == "apart" {
		return []port{firstPort, secondPort}
	}

	return []port{firstPort}
}

func isPortFault(kind string) bool {
	return kind == faultNoCarrier || kind == faultDeadPort || kind == faultBlocked
}

func (m *machine) hasCarrier(p port) bool { return !m.hasFor(faultNoCarrier, string(p)) }

func (m *machine) forwards(p port) bool {
	return m.hasCarrier(p) && !m.hasFor(faultDeadPort, string(p)) && !m.hasFor(faultBlocked, string(p))
}

// isOnNetwork reports whether the machine can ask and answer through an interface.
func (m *machine) isOnNetwork(p port) bool {
	return len(m.faults) == 0 || m.forwards(p) && !m.has(faultDeaf)
}

func (m *machine) reachesClients() bool {
	return len(m.faults) == 0 || !slices.ContainsFunc(portsOf(m.settings()), func(p port) bool { return !m.isOnNetwork(p) })
}

// lacksCarrier reports whether an interface that the machine needs for its clients has none.
func (m *machine) lacksCarrier() bool {
	return slices.ContainsFunc(portsOf(m.settings()), func(p port) bool { return !m.hasCarrier(p) })
}

// isSplitOff reports whether the machine is alone in its part of the clients' networks.
func (m *machine) isSplitOff() bool {
	return m.has(faultIsolated) && m.world.judge.initial["network"] != "own"
}

func (m *machine) sharesNetworkWith(other *machine, p port) bool {
	return m.isOnNetwork(p) && other.isOnNetwork(p) && !m.isSplitOff() && !other.isSplitOff()
}

// isOffCluster reports whether no packet of the cluster arrives or leaves.
func (m *machine) isOffCluster() bool {
	return m.has(faultIsolated) || !m.forwards(firstPort) && m.world.judge.initial["network"] == "shared"
}

func (m *machine) reachesGateway(p port) bool {
	return m.isOnNetwork(p) && !m.world.has(faultSilentGateway)
}

// passesPort asks the gateway and the other nodes. A silence that the loss of one node explains is no failure.
func (k *check) passesPort(s *system) bool {
	answers := 0
	for _, other := range s.world.machines {
		if other != s.machine && other.isRunning() && s.settings().IsEligible(other.name) && s.sharesNetworkWith(other, k.port()) {
			answers++
		}
	}
	k.hasHeardNode = k.hasHeardNode || answers > 0
	k.hasLostAnswers = answers == 0
	k.hasLostPeer = k.hasHeardNode && answers == 0 && s.world.isPairWithTwoPorts()
	if k.isUntested = !s.reachesGateway(k.port()); !k.isUntested {
		k.watchesOneNode = false

		return true
	}
	if answers > 0 {
		k.watchesOneNode = answers == 1
	}

	return answers > 0 || k.watchesOneNode
}

// isPairWithTwoPorts reports whether a master may lose one port, and see on the other one whether its peer is there.
func (w *world) isPairWithTwoPorts() bool {
	return w.judge.initial.Has("available") && len(portsOf(w.judge.initial)) > 1
}

// noteCarrier follows a new carrier. The first boot is exempt, so that a history begins with a working cluster.
func (m *machine) noteCarrier(p port) {
	w := m.world.worldOf(history.Step{})
	blocked := fault{faultBlocked, string(p)}
	if !w.judge.initial.Has("spanning_tree") || w.judge.isLastPhase || !slices.Contains(portsOf(w.judge.reference()), p) {
		return
	}
	until := w.now() + blockedTime
	for _, own := range m.views {
		own.faults[blocked] = until
	}
	w.after(blockedTime, func() {
		if m.faults[blocked] == until {
			w.log("%s: %s forwards", m.name, cmp.Or(string(p), "eth0"))
			w.judge.noteStep()
			m.endFault(blocked)
		}
	})
}

// has reports whether the clients' network has a fault.
func (w *world) has(kind string) bool { return slices.Contains(w.faults, kind) }

// addFault begins a fault of the clients' network, and ends it after the time that the step gives.
func (w *world) addFault(step history.Step) {
	if w.has(step.Kind) {
		return
	}
	w.setFaults(append(w.faults, step.Kind))
	w.hadFaults = append(w.hadFaults, "had:"+step.Kind)
	w.repairLater(step, func() { w.setFaults(slices.DeleteFunc(w.faults, func(kind string) bool { return kind == step.Kind })) })
}

func (w *world) setFaults(kinds []string) {
	w.faults = kinds
	for _, one := range w.worlds {
		one.followNetwork()
	}
}

// followNetwork lets the checks of all machines notice a change of the gateway or of a neighbor.
func (w *world) followNetwork() {
	for _, m := range w.machines {
		if s := m.system; s != nil && s.process != nil {
			s.process.followChecks()
		}
	}
}
