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

// followVacancy notes each moment at which a probe would not find a master on the machine.
func (j *judge) followVacancy(m *machine) {
	if !m.isRunning() || m.isOffNetwork() || m.hasLease() && !m.system.holds(history.MasterAddress) {
		j.hiddenAt = j.world.now()
	}
}

// excusesTwoMasters reports whether a probe could lately have missed a master. A node without an agent cannot give up.
func (j *judge) excusesTwoMasters(a, b *machine) bool {
	isStopping := func(m *machine) bool {
		u := j.masterWork(m.system)

		return u != nil && u.state == unitDeactivating
	}
	if a.agent() == nil || b.agent() == nil || isStopping(a) || isStopping(b) {
		j.hiddenAt = j.world.now()
	}

	return j.world.now() < j.hiddenAt+j.longestLease+2*time.Second
}

// couldClaim reports whether the machine may take over by a probe.
func (j *judge) couldClaim(m *machine) bool {
	isInTheWay := func(other *machine) bool {
		return other != m && other.isRunning() && (other.system.holds(history.MasterAddress) || other.agent() != nil && other.reaches(m))
	}

	return j.always["available"] && !j.ever["blind"] && j.node(m).trustsProbe && !j.node(m).isWiped && j.world.find(isInTheWay) == nil
}

// followTrust notes whether the machine has lately been in touch with a master that had its address, so that it has tested the probe.
func (j *judge) followTrust(m *machine) {
	const testTime = 7 * time.Second
	record, master, now := j.node(m), j.lastMaster, j.world.now()
	isOther := func(other *machine) bool { return other != master && other.boots > 0 && other.talksTo(master) }
	var vice *machine
	if master != nil && master.hasLease() {
		vice = j.world.find(isOther)
	}
	switch {
	case vice == nil:
		record.testedSince = 0
	case !master.runsServices() || !master.sharesNetworkWith(vice) || !master.hasGoodDisk() || !vice.hasGoodDisk() || !vice.connectsTo(master):
		record.testedSince, record.trustsProbe = 0, false
	case record.testedSince == 0:
		record.testedSince = now
	case now > record.testedSince+testTime:
		record.trustsProbe = true
	}
}
