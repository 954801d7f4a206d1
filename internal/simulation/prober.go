package simulation

import (
	"context"
	"time"

	"github.com/cssc-ha/cssc/internal/simulation/history"
	"github.com/cssc-ha/cssc/internal/wire/addressunit"
)

// probeTime is the duration of a probe for an address.
const probeTime = 90 * time.Millisecond

// proberPort is the socket of cssc-address.service.
type proberPort struct{ p *process }

func (r proberPort) Probe(ctx context.Context, request addressunit.ProbeRequest) (result addressunit.ProbeResult) {
	p := r.p
	err := p.do(func() error {
		for _, address := range request.Addresses {
			p.ownerOf(address.IP.Addr().String()).probe(address.IP.Addr().String(), &result)
		}

		return p.sleep(ctx, probeTime)
	})
	if err != nil {
		return addressunit.ProbeResult{Doubt: err.Error()}
	}

	return result
}

// probe adds what it finds out about one address.
func (p *process) probe(address string, result *addressunit.ProbeResult) {
	w := p.world
	via := portOf(address)
	result.HasLink = result.HasLink || p.hasCarrier(via)
	result.IsHeld = result.IsHeld || p.holds(address)
	result.IsCounted = true
	if p.isOnNetwork(via) { // its clients never rest
		result.Received += uint64(w.now())
	}
	switch user := p.otherHolder(address); {
	case w.plant == plantFalseAnswer && !p.hasLease(), p.findsStranger(address):
		result.User = "a stranger"
		result.IsConflict = true
	case w.has(faultProxyARP) && p.isOnNetwork(via):
		result.Doubt = address + ": the network answers in place of any machine"
	case user != nil && !p.settings().Has("blind") && !w.has(faultBlind) && (w.plant != plantDeafProbe || p.isLinked(user)):
		result.User = user.name
		result.IsConflict = true
	}
}

// otherHolder returns another node that has the address in the machine's part of the network, by either tool, or nil.
func (m *machine) otherHolder(address string) *machine {
	return m.world.find(func(other *machine) bool {
		holds := other.isRunning() && other.system.holds(address) || address == history.MasterAddress && other.holdsByOldTool()

		return other != m && holds && m.sharesNetworkWith(other, portOf(address))
	})
}

func (m *machine) findsStranger(address string) bool {
	return m.world.has(faultStranger) && address == history.MasterAddress && m.isOnNetwork(firstPort)
}

// hidesHolders reports whether the network keeps a probe from finding another node.
func (w *world) hidesHolders() bool { return w.has(faultBlind) || w.has(faultProxyARP) }

// isOffNetwork reports whether a probe of another machine misses one of the addresses that this one has as master.
func (m *machine) isOffNetwork() bool { return !m.reachesClients() || m.isSplitOff() }
