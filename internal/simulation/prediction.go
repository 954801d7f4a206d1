package simulation

import (
	"context"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/decide/takeover"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/internal/simulation/history"
	"github.com/cssc-ha/cssc/levels"
)

// steadyTime is how long a cluster must have been left alone before its prediction counts. An agent tests its disk once a minute.
const steadyTime = 90 * time.Second

// prediction is the status of a master just before its power cut.
type prediction struct {
	at     time.Duration
	master *machine
	status *levels.Status
}

// notePrediction precedes a fault. It keeps the status if the master of a steady cluster is about to lose its power.
func (j *judge) notePrediction(m *machine, step history.Step) {
	w := j.world
	isSteady := w.now()-max(j.lastStep, j.lastOutage) >= steadyTime && !w.operator.isBusy() && !w.operator.mayBePaused()
	if step.Kind != "power-cut" || !isSteady || !m.isMaster() || m.agent() == nil {
		return
	}
	status := m.freshStatus(context.Background())
	if status == nil || status.Master != m.id() {
		return
	}
	j.prediction = &prediction{at: w.now(), master: m, status: w.plantPrediction(status)}
}

// checkPrediction compares the prediction with the outcome, unless another step has come first.
func (j *judge) checkPrediction() {
	w := j.world
	p := j.prediction
	if p == nil {
		return
	}
	isPromised := diagnose.SurvivesMasterLoss(p.status)
	successor := w.find(func(m *machine) bool {
		return m.isMaster() && m.runsServices() && m.system.run.roles[levels.RoleMaster] &&
			j.countServices(func(service string) bool { return !m.serves(service) }) == 0
	})
	switch {
	case j.lastStep > p.at:
		j.prediction = nil

		return
	case successor != nil:
		j.checkRefusal(p, successor, isPromised)
	case w.now()-p.at <= j.statedTime():
		return
	case isPromised && !j.excusesPromise(p):
		j.fail(InvariantPredicted, "predicted:failover", p.master, "has promised a failover, but no node has served for %v", j.statedTime())
	case j.lastMaster == p.master && diagnose.SurvivesMasterLoss(withoutFaults(p.status)) && !j.excusesPromise(p):
		j.fail(InvariantPredicted, "predicted:election", p.master, "has named an unfit successor, but no node has become master")
	}
	j.prediction = nil
	w.counts.Predictions++
}

// withoutFaults returns a copy in which all nodes are fit. An unfit node promises no service, but is said to take over.
func withoutFaults(status *levels.Status) *levels.Status {
	fit := *status
	fit.Nodes = slices.Clone(status.Nodes)
	for i := range fit.Nodes {
		fit.Nodes[i].Faults = nil
		fit.Nodes[i].Unproven = false
	}

	return &fit
}

// checkRefusal reports a node that serves although the status has ruled that out. The cluster's prediction speaks only of fit nodes.
func (j *judge) checkRefusal(p *prediction, successor *machine, isPromised bool) {
	node := diagnose.FindNode(p.status.Nodes, successor.id())
	switch obstacles := diagnose.Obstacles(p.status, node, takeover.Loss); {
	case successor == p.master: // its board has switched it on again
	case j.isBeyondPromise():
	case len(obstacles) > 0:
		j.fail(InvariantPredicted, "predicted:"+string(obstacles[0].Kind), successor, "serves, although the status has said that it %s",
			obstacles[0].Brief)
	case !isPromised && len(diagnose.Obstacles(p.status, node, takeover.Redundancy)) == 0:
		j.fail(InvariantPredicted, "predicted:no-failover", successor, "serves, although the status has ruled out a failover")
	}
}

// excusesPromise reports whether something that no status could know keeps a promised successor from serving.
func (j *judge) excusesPromise(p *prediction) bool {
	return j.world.find(func(m *machine) bool {
		if m.system == nil || m.isWitness() || len(diagnose.Obstacles(p.status, diagnose.FindNode(p.status.Nodes, m.id()), takeover.Loss)) > 0 {
			return false
		}

		return j.except("unseen-fault", m.isErratic() || j.countServices(m.hasLatentFault) > 0) || j.awaitsOperator(m) ||
			j.countServices(func(service string) bool { return j.excusesOutage(m, service) }) > 0
	}) != nil
}

// plantPrediction returns the status, or a copy with the planted mistake.
func (w *world) plantPrediction(status *levels.Status) *levels.Status {
	if w.plant != plantHiddenLocks && w.plant != plantFalseLocks {
		return status
	}
	planted := *status
	planted.Nodes = slices.Clone(status.Nodes)
	for i := range planted.Nodes {
		planted.Nodes[i].Qualified = w.plant == plantHiddenLocks
	}

	return &planted
}
