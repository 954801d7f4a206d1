package simulation

import (
	"cmp"
	"context"
	"io"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/simulation/history"
	"github.com/cssc-ha/cssc/levels"
)

// Result is the outcome of a history.
type Result struct {
	Counts

	Violations []Violation
	// Span is the virtual time that the history took.
	Span time.Duration
	// HasLied reports that the operator has made a false statement. Only the last phase was judged afterwards.
	HasLied bool
	// Typed are the commands that have succeeded.
	Typed []history.Step `json:"-"`
}

// calendarAge moves the clock of a bubble, which begins in 2000, to a date that the agent finds plausible.
const calendarAge = 27 * 365 * 24 * time.Hour

// Run runs a history, and then the last phase. It must be called in a synctest bubble of its own. trace,
// unless nil, receives what happens, with the journals of the agents.
func Run(h history.History, trace io.Writer) Result { return run(h, trace, plantNone) }

func run(h history.History, trace io.Writer, planted plant) Result {
	time.Sleep(calendarAge)
	w := newWorld(h, trace)
	w.plant = planted
	w.mu.Lock()
	defer w.mu.Unlock()
	ctx, stopJudge := context.WithCancel(context.Background())
	for _, own := range w.worlds {
		w.spawn(func() { own.judge.watch(ctx) })
	}
	w.install(h.Settings.Installed())
	for _, own := range w.worlds {
		w.spawn(func() { own.keepScore(ctx) })
	}
	for _, step := range h.Steps {
		w.pass(step.After + time.Microsecond)
		for _, m := range w.worldOf(step).resolve(cmp.Or(step.Node, "master")) {
			w.counts.Situations["step "+step.Kind]++
			m.world.noteSituations(step.Kind, m)
		}
		w.perform(step)
	}
	w.settleAll()
	w.perform(history.Step{Kind: "heal"})
	w.settleAll()
	w.finish()
	result := Result{Counts: w.counts, Violations: w.judge.violations, Span: w.now(), HasLied: w.operator.hasLied, Typed: w.operator.typed}
	stopJudge()
	w.end()

	return result
}

// install boots the listed nodes. Unless the setting cold is set, it waits until they serve.
func (w *world) install(settings history.Settings) {
	for _, name := range settings.Nodes() {
		m := w.machine(name)
		if settings.Has("keyring") {
			m.etc.keys = []string{"000000000000"}
		}
		m.etc.startsOldTool = settings.Has("old_tool")
		m.writeConfig(settings.TOML())
		m.powerOn()
	}
	w.giveToken(w.machine(settings.Nodes()[0]), settings)
	w.pass(bootTime)
	if !settings.Has("cold") {
		for _, own := range w.worlds {
			w.await(time.Minute, own.judge.isAllServed)
		}
		w.pass(settings.Lease())
	}
}

func (w *world) perform(step history.Step) {
	w.log("STEP %v", step)
	switch command := commands()[step.Kind]; {
	case step.Kind == "settle":
		w.settleAll()
	case step.Kind == "heal":
		w.heal()
	case step.Kind == "back-up":
		for _, m := range w.resolve(step.Node) {
			m.backUp()
		}
	case step.Kind == "write":
		for _, m := range w.worldOf(step).resolve(step.Node) {
			m.write(step)
		}
	case command != nil:
		for _, m := range w.worldOf(step).resolve(step.Node) {
			w.operator.begin(m, step)
		}
	default:
		for _, m := range w.worldOf(step).resolve(step.Node) {
			for _, own := range m.views {
				own.world.judge.notePrediction(own, step)
			}
			w.judge.noteFault()
			m.inject(step)
			for _, own := range w.worlds {
				own.judge.checkContacts()
			}
		}
	}
}

// resolve returns the machines that a word of a step stands for now. It leaves out those that never were installed.
func (w *world) resolve(word string) []*machine {
	installed := slices.DeleteFunc(slices.Clone(w.machines), func(m *machine) bool { return m.boots == 0 })
	master := w.judge.lastMaster
	isVice := func(m *machine) bool { return m != master && m.system != nil && m.system.run.roles[levels.RoleVice] }
	var matches func(*machine) bool
	switch word {
	case "all":
		return installed
	case "master":
		matches = func(m *machine) bool { return m == master || master == nil }
	case "vice":
		matches = func(m *machine) bool { return isVice(m) || m != master && w.find(isVice) == nil && m.system != nil }
	case "spare":
		matches = func(m *machine) bool { return m != master && !isVice(m) && m.system != nil }
	case "off":
		matches = func(m *machine) bool { return m.system == nil }
	default:
		matches = func(m *machine) bool { return m.name == word }
	}
	if i := slices.IndexFunc(installed, matches); i >= 0 {
		return installed[i : i+1]
	}

	return nil
}

// heal repairs all faults, and boots all machines.
func (w *world) heal() {
	isBooting := func(m *machine) bool {
		return m.boots > 0 && !m.isDeclaredOff() && (m.system == nil || m.system.uptime() < bootTime)
	}
	if len(w.faults) > 0 {
		w.judge.noteStep()
		w.setFaults(nil)
	}
	for _, m := range w.resolve("all") {
		if slices.ContainsFunc(m.views, func(own *machine) bool { return len(own.faults) > 0 }) || !m.isRunning() {
			w.judge.noteStep()
			m.repair()
		}
		if m.system == nil && m.isDeclaredOff() && w.find(isBooting) != nil {
			w.after(time.Second, m.powerOn) // the operator has promised to keep it off until it can reach the cluster

			continue
		}
		m.powerOn()
		if m.settings() == nil && !m.isWitness() && !m.system.isInvited {
			m.system.isInvited = true
			w.judge.noteStep()
			w.operator.joinAfterBoot(m)
		}
	}
	if w.judge.reference().Has("cssc_witness") {
		w.renewToken()
	}
}

// await waits for a condition, and reports whether it holds.
func (w *world) await(limit time.Duration, holds func() bool) bool {
	for end := w.now() + limit; !holds(); w.pass(time.Second) {
		if w.now() >= end {
			return false
		}
	}

	return true
}

func (s *site) settleAll() {
	for _, w := range s.worlds {
		w.settle()
	}
}

// settle waits until the service is steady or the judge has decided. If cssc cannot bring the service back by itself, the operator
// does what the status says.
func (w *world) settle() {
	j := &w.judge
	hasAsked := false
	for end := w.now() + 6*j.statedTime(); w.now() < end; w.pass(time.Second) {
		quiet := w.now() - j.lastStep
		switch {
		case quiet < j.calmTime():
		case j.isAllServed() && w.now()-j.lastOutage >= j.calmTime() && !j.doubtsStatus() && j.unsettledSince == 0:
			return
		case j.isAllServed():
			if quiet > j.statedTime() {
				return
			}
		case !j.judgesService():
			if quiet > j.statedTime()/2+j.calmTime() { // a sole voter elects itself after 35 s
				return
			}
		case slices.ContainsFunc(j.clients, (*client).isOwed) || w.hasUnit((*unit).takesItsTime) && quiet < 2*stopTimeout:
		case quiet < j.statedTime()/2 && slices.ContainsFunc(j.clients, func(c *client) bool { return c.couldBeServed }): // for the score
		case hasAsked || j.helpless() == "":
			return
		case quiet > j.statedTime()/2:
			lastStep := j.lastStep
			w.pass(time.Microsecond) // a command of this instant has not begun yet, and the operator first waits for its effect
			if hasAsked = j.lastStep == lastStep; hasAsked {
				w.operator.followAdvice()
			}
		}
	}
}
