package simulation

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/simulation/history"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// lastRounds is how often the operator reads the status in the last phase.
const lastRounds = 4

// finish is the last phase of every history, to which no exception applies. All is repaired, every node boots, the operator takes back
// each pause, lock, stop and shutdown and follows the status, and then the cluster must be whole.
func (w *world) finish() {
	j := &w.judge
	o := &w.operator
	w.await(2*commandTime, func() bool {
		w.restoreAll()

		return !o.isBusy() && w.now()-j.lastStep >= j.calmTime()
	})
	j.isLastPhase = true
	w.log("the last phase begins")
	s := &session{isDone: j.isWhole}
	for range lastRounds {
		o.takeBackOrders()
		if w.awaitWhole(j.calmTime()) {
			return
		}
		for _, own := range w.worlds {
			s.makeWhole(own)
		}
		if w.awaitWhole(j.statedTime() / 2) {
			return
		}
	}
	if !w.awaitWhole(j.statedTime()) {
		m, lack := w.lack()
		if m == nil {
			m = j.lastMaster
			lack = "serves only at times"
		}
		text := fmt.Sprintf("all is repaired, but %s %s, after all commands that the status names: %v", m.name, lack, s.tried)
		m.world.judge.report(InvariantRecovers, m, text)
	}
}

// makeWhole follows the status of one group.
func (s *session) makeWhole(w *world) {
	j := &w.judge
	s.operator = &w.operator
	s.candidates = j.candidates(cmp.Or(j.helpless(), w.side))
	s.done = map[string]election.Term{}
	if len(s.candidates) == 0 || j.reference().Has("stopped") { // the service is stopped, and only a master can start it
		s.candidates = j.withBestData(func(m *machine) bool { return m.agent() != nil && j.reference().IsEligible(m.name) })
	}
	s.tryCommands()
}

// restoreAll is heal, and also ends each hang and each slow stop that is under way.
func (w *world) restoreAll() {
	w.heal()
	for _, own := range w.worlds {
		for _, m := range own.machines {
			if m.system != nil && m.system.systemd.hurry() {
				w.judge.noteStep()
			}
		}
	}
}

// awaitWhole reports whether the cluster becomes whole in time, and stays so. It boots each node that goes off meanwhile.
func (w *world) awaitWhole(limit time.Duration) bool {
	j := &w.judge
	for end := w.now() + limit; w.now() < end || j.isWhole() && w.now() < end+2*j.calmTime(); w.pass(time.Second) {
		w.restoreAll()
		if j.isWhole() && w.now()-max(j.lastOutage, j.lastStep) >= j.calmTime() {
			return true
		}
	}

	return false
}

func (j *judge) isWhole() bool {
	m, _ := j.world.lack()

	return m == nil
}

// lack returns the first lack of any group.
func (s *site) lack() (m *machine, text string) {
	for _, w := range s.worlds {
		if m, text = w.judge.lack(); m != nil {
			break
		}
	}

	return m, text
}

// lack returns a node that lacks something which the configuration gives it, and a description.
func (j *judge) lack() (m *machine, text string) {
	w := j.world
	reference := j.reference()
	if reference == nil {
		return nil, ""
	}
	if w.group != "" && !reference.Has("group") {
		return w.find(j.keepsGroup), "still runs the removed group"
	}
	for _, service := range history.Services() {
		if reference["stopped"] == service && reference.Role(service) != "" || !j.isServed(service) {
			return append(j.candidates(service), w.machine(reference.Nodes()[0]))[0], "does not serve " + service
		}
	}
	master := w.find(func(m *machine) bool { return m.hasLease() && reference.Lists(m.name) })
	for _, m := range w.machines {
		if master != nil && !w.operator.hasLied && reference.Lists(m.name) && m.boots > 0 {
			if text := j.lackOf(m, master.system.run.settings); text != "" {
				return m, text
			}
		}
	}

	return nil, ""
}

// lackOf describes what a listed node lacks under the master's configuration, or is empty.
func (j *judge) lackOf(m *machine, settings history.Settings) string {
	w := j.world
	lacksService := func(service string) bool {
		return settings.Role(service) == "all" && !m.system.systemd.unit(unitOf(service)).works()
	}
	isVice := func(one *machine) bool {
		s := one.system

		return s != nil && !one.hasLease() && s.run.roles[levels.RoleVice] && (!settings.Has("vice_address") || s.holds(history.ViceAddress)) &&
			(settings["dns"] != "vice" || s.systemd.unit(unitOf("dns")).works())
	}
	switch {
	case m.agent() == nil || m.system.run.settings.String() != settings.String():
		return "does not run with the master's configuration"
	case len(settings.Nodes()) > 1 && settings["no_vote"] != m.name && !j.isVoter(m):
		return "has no vote"
	case slices.ContainsFunc(m.system.systemd.units, (*unit).isLeftOver):
		return "runs a unit that the configuration no longer gives it"
	case settings.IsEligible(m.name) && slices.ContainsFunc(history.Services(), lacksService):
		return "lacks a service of all nodes"
	case settings.IsEligible(m.name) && settings["resource"] == "all" && !m.system.systemd.unit(resourceUnit).works():
		return "lacks the resource of all nodes"
	case j.lacksOptional(m):
		return "lacks the optional service"
	case j.sharesKeyWithRemoved(m):
		return "accepts the key of a removed node"
	case settings.IsEligible(m.name) && !m.hasLease() && w.find(isVice) == nil:
		return "does not do the work of the vice"
	default:
		return ""
	}
}

// followAdvice switches off the nodes with a dead disk, and gives the commands that the status and its refusals name. If the service is
// not back within the stated time, it reads the status once more. While a machine with power has a fault, the status may leave it at
// naming that, and then the last resort must help.
func (o *operator) followAdvice() {
	w := o.world
	j := &o.world.judge
	service := o.world.judge.helpless()
	s := &session{operator: o, isDone: func() bool { return j.isServed(service) }, done: map[string]election.Term{}}
	defer func() { o.adviceNotes = nil }()
	for _, m := range w.machines {
		if m.isRunning() && m.has(faultDiskReadOnly) && !s.isDone() {
			j.noteFault()
			m.powerOff()
			w.await(j.calmTime(), s.isDone)
		}
	}
	for range 2 {
		s.candidates = j.candidates(service)
		s.tryCommands()
		if w.hasUnit(func(u *unit) bool { return u.isSaving }) { // the status says to wait for it
			w.await(3*stopTimeout, func() bool { return !w.hasUnit(func(u *unit) bool { return u.isSaving }) })
			s.tryCommands()
		}
		hasFault := w.find(func(m *machine) bool { return m.system != nil && (len(m.faults) > 0 || !m.isRunning()) }) != nil
		mustNameWayOut := j.hasFailedWithStop() && !j.isBeyond // only that stop keeps the role from a healthy node
		if hasFault && !s.isWayOutNamed && !mustNameWayOut && !s.useLastResort(service) {
			return
		}
		if !j.judgesService() || w.await(j.statedTime(), s.isDone) {
			return
		}
	}
	m := s.soundNode(service)
	isSound := m != nil && j.countServices(func(other string) bool { return !j.isHealthy(m, other) }) == 0
	if isSound && j.helpless() != "" && w.now()-j.lastStep >= j.statedTime() && !j.excusesOutage(m, service) {
		j.report(InvariantAdvice, m, fmt.Sprintf("%s is healthy, but %s is down after the advice %v", m.name, service, s.tried))
	}
}

// soundNode returns a candidate that has nothing to lose against the present master, or nil.
func (s *session) soundNode(service string) *machine {
	j := &s.world.judge

	return s.world.find(func(m *machine) bool {
		return slices.Contains(s.candidates, m) && j.isHealthy(m, service) && j.isPlainChoice(m)
	})
}

// useLastResort follows docs/troubleshooting.md: it switches off the silent nodes and each master that does not serve. It reports
// whether it has given the command.
func (s *session) useLastResort(service string) bool {
	w := s.world
	j := &s.world.judge
	m := s.soundNode(service)
	if m == nil || j.helpless() == "" || j.excusesOutage(m, service) || !j.judgesService() {
		return false
	}
	s.pullPlugs(m)
	for range w.machines {
		if w.await(j.calmTime(), s.isDone) {
			return false
		}
		master := w.find(func(other *machine) bool {
			return other != m && other.system != nil && (other.isMaster() || other.system.masterWork() != nil)
		})
		if master == nil {
			break
		}
		j.noteFault()
		master.powerOff()
	}
	a := advice{machine: m, step: history.Step{Kind: "failover", Words: []string{"last-resort"}}}.inGroup(w.group != "")
	s.adviceNotes = append(s.adviceNotes, "tried:last-resort")
	s.tried = append(s.tried, fmt.Sprintf("%v: %v", a, s.run(a.machine, a.step)))

	return true
}
