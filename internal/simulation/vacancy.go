package simulation

import (
	"time"

	"github.com/cssc-ha/cssc/internal/simulation/history"
)

// followVacancy notes each moment at which a probe would not find a master on the machine.
func (j *judge) followVacancy(m *machine) {
	if !m.isRunning() || m.isOffNetwork() || m.hasLease() && !m.system.holds(history.MasterAddress) {
		j.hiddenAt = j.world.now()
	}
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
