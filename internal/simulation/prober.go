package simulation

import (
	"context"
	"time"

	"github.com/cssc-ha/cssc/internal/addressunit"
	"github.com/cssc-ha/cssc/internal/simulation/history"
)

// With two_node = "available", the fault "isolate" also separates a machine from the clients' network, and a cut does not.

// probeTime is the duration of a probe for an address.
const probeTime = 90 * time.Millisecond

// proberPort is the socket of cssc-address.service.
type proberPort struct{ p *process }

func (r proberPort) Probe(ctx context.Context, _ addressunit.ProbeRequest) (result addressunit.ProbeResult) {
	p := r.p
	err := p.do(func() error {
		result = addressunit.ProbeResult{HasLink: !p.has(faultNoCarrier), IsHeld: p.holds(history.MasterAddress)}
		user := p.world.find(func(other *machine) bool {
			return other != p.machine && other.isRunning() && other.system.holds(history.MasterAddress) && p.sharesNetworkWith(other)
		})
		switch {
		case p.world.plant == plantFalseAnswer && !p.hasLease():
			result.User = "a stranger"
		case user != nil && !p.settings().Has("blind") && (p.world.plant != plantDeafProbe || p.isLinked(user)):
			result.User = user.name
		}

		return p.sleep(ctx, probeTime)
	})
	if err != nil {
		return addressunit.ProbeResult{Doubt: err.Error()}
	}

	return result
}

func (m *machine) sharesNetworkWith(other *machine) bool {
	return !m.isOffNetwork() && !other.isOffNetwork()
}

func (m *machine) isOffNetwork() bool { return m.has(faultNoCarrier) || m.has(faultIsolated) }
