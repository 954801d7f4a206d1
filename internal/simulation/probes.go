package simulation

import (
	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/wire/checkwire"
)

// faultWebClosed is a firewall that drops the connections of other machines to the web server. The judge's clients pass it, so the
// move that it causes must do them no lasting harm.
const faultWebClosed = "close-web"

// isProbe reports whether the order is one of the agent's probes of ports. Only the ping of the gateway shares a kind with them.
func (k *check) isProbe() bool {
	return k.Check.Kind == config.CheckTCP || k.Check.Kind == config.CheckPing || k.Check.Kind == checkwire.KindListener
}

// passesProbe connects to the web server on the master's address, or pings that address. No process listens outside its unit.
func (k *check) passesProbe(from *system) bool {
	holder := from.world.find(func(m *machine) bool {
		return m.isRunning() && m.system.holds(m.world.address()) &&
			(m.system == from || m.isOnNetwork(k.port()) && from.isOnNetwork(k.port()))
	})
	switch {
	case holder == nil || k.Check.Kind == checkwire.KindListener:
		return false
	case k.Check.Kind == config.CheckPing:
		return true
	default:
		isWebActive := holder.cluster().system.systemd.unit(unitOf("web")).isActive() // it listens on the address of a group too
		isListening := isWebActive || holder.system.systemd.unit(unitOf(from.world.side)).isActive()

		return isListening && (holder.system == from || !holder.has(faultWebClosed))
	}
}
