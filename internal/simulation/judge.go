package simulation

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/internal/simulation/history"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// Invariant is something that a user relies on.
type Invariant string

// The invariants.
const (
	InvariantOnePlace    Invariant = "one-place"    // the master's work is never in two places
	InvariantNothingLost Invariant = "nothing-lost" // nothing acknowledged is lost
	InvariantServed      Invariant = "served"       // if a node could serve safely, a client is served in time
	InvariantNoHarm      Invariant = "no-harm"      // no step of cssc leaves clients worse off for longer than that
	InvariantTrueStatus  Invariant = "true-status"  // the status is true
	InvariantPredicted   Invariant = "predicted"    // the status says what the loss of the master would do
	InvariantAdvice      Invariant = "advice"       // the command that the status names brings the service back
	InvariantCurrentData Invariant = "current-data" // readers get current data or none
	InvariantPaused      Invariant = "paused"       // a paused cluster stops, starts and moves nothing
	InvariantLeftAlone   Invariant = "left-alone"   // nothing is stopped or powered off without a fault or a command
	InvariantInOrder     Invariant = "in-order"     // levels start in order and stop in reverse
	InvariantObeyed      Invariant = "obeyed"       // an old term saves no checkpoint; true statements and stops of keepalived count
	InvariantRecovers    Invariant = "recovers"     // the cluster is whole at the end of the last phase
	InvariantNoCrash     Invariant = "no-crash"     // no agent exits with an error
)

// isAboutService reports whether a violation is an outage. That of the last phase counts by itself, so that no earlier one hides it.
func (i Invariant) isAboutService() bool {
	return i == InvariantServed || i == InvariantNoHarm || i == InvariantAdvice
}

// Violation is a broken invariant.
type Violation struct {
	Invariant Invariant
	At        time.Duration
	Text      string
	// Facts describe the cluster at that moment, sorted. facts.go lists them.
	Facts []string
}

// String describes the violation.
func (v Violation) String() string {
	return fmt.Sprintf("%s at %v: %s\n  facts: %v", v.Invariant, v.At.Round(time.Millisecond), v.Text, v.Facts)
}

// judge watches the machines, and records the first violation of each invariant. All outages count as one invariant, because
// later ones mostly follow from the first. Two masters end the verdict.
type judge struct {
	*findings

	world   *world
	initial history.Settings
	// lastMaster is the last machine that got a lease.
	lastMaster *machine
	// changes are the times of the latest changes of master.
	changes []time.Duration
	// ever and always are the keys that some, and all, versions of cssc.toml have had.
	ever, always map[string]bool
	// hiddenAt is when a probe could last have missed a master.
	hiddenAt time.Duration
	// unseenUntil ends the time in which the tools may have missed each other. unsettledSince is 0 unless both or neither have the address.
	unseenUntil, unsettledSince time.Duration
	// longestLease is the longest of any version.
	longestLease time.Duration
	// prediction is nil unless the outcome of a power cut is awaited.
	prediction *prediction

	nodes    [history.MaxNodes]nodeRecord
	clients  []*client
	ledger   ledger
	files    []*localFiles
	removals []removal
}

// findings are what the judges of all groups share.
type findings struct {
	violations  []Violation
	isLastPhase bool
	// troubledAt is the time of the last fault, or of its last sight.
	troubledAt time.Duration
	// lastStep is the time of the last fault, repair or command, lastFault that of the last fault.
	// lastOutage is when a client was last not served.
	lastStep, lastFault, lastOutage time.Duration
	// faultSteps numbers the faults. isBeyond reports that several have met.
	faultSteps int
	isBeyond   bool
	// beyondAt is when isBeyond was last true.
	beyondAt time.Duration
	// isSingleFault reports that the last step is a fault that has met a whole and calm cluster.
	isSingleFault bool
	// isHandingOver reports the same of a switchover. isHandoverFault reports that the last step is a fault that has followed one.
	isHandingOver, isHandoverFault bool
	// isHolderRecorded reports that a master has started a unit. Only its record tells the next one that a watchdog was armed.
	isHolderRecorded bool
}

// nodeRecord is what the judge remembers about a machine.
type nodeRecord struct {
	// events are the times at which things last happened on it.
	events map[string]time.Duration
	// lostMajorityAt is when it last had no majority, silentAt when a node last could not hear it.
	lostMajorityAt, silentAt time.Duration
	// troubledAt is when it last had a fault, no majority or a rival.
	troubledAt time.Duration
	// keptOutAt is when its stand-in for keepalived was last stopped.
	keptOutAt time.Duration
	// blankAt is 0 unless it has lost its state, and has not been in contact with a master for two leases since that time.
	blankAt time.Duration
	// mayBeHolder reports that the next master needs its proof under require_stopped.
	mayBeHolder bool
	// ableAt is when it last had no fault that shows that it cannot serve.
	ableAt time.Duration
	// readableAt is when it was last excused from the age of its data.
	readableAt time.Duration
	// falseClaim is what its status has wrongly said since falseSince.
	falseClaim string
	falseSince time.Duration
}

func (j *judge) init(w *world, settings history.Settings) {
	j.findings = &w.findings
	j.world = w
	j.initial = settings
	j.ever = map[string]bool{}
	j.always = map[string]bool{}
	for key := range settings {
		j.always[key] = true
	}
	for i := range j.nodes {
		j.nodes[i] = nodeRecord{events: map[string]time.Duration{}, mayBeHolder: true}
	}
	for _, service := range history.Services() {
		j.clients = append(j.clients, &client{service: service})
	}
	j.ledger.edits = map[string]time.Duration{"": 0}
	j.ledger.applied = settings
}

func (j *judge) node(m *machine) *nodeRecord { return &j.nodes[m.index] }

// report records a violation. m is the node that it concerns. facts name its kind.
func (j *judge) report(invariant Invariant, m *machine, text string, facts ...string) {
	isRepeated := func(other Violation) bool {
		return other.Invariant == invariant || other.Invariant == InvariantOnePlace ||
			other.Invariant.isAboutService() && invariant.isAboutService()
	}
	isVoid := j.world.operator.hasLied && invariant != InvariantNoCrash && invariant != InvariantRecovers
	if !j.world.hasEnded && !isVoid && !slices.ContainsFunc(j.violations, isRepeated) {
		v := Violation{invariant, j.world.now(), text, j.facts(m, facts)}
		j.violations = append(j.violations, v)
		j.world.log("VIOLATION %v", v)
	}
}

// fail reports a violation by a machine, with the fact that names its kind.
func (j *judge) fail(invariant Invariant, fact string, m *machine, format string, values ...any) {
	j.report(invariant, m, m.name+" "+fmt.Sprintf(format, values...), fact)
}

// judgesService reports whether an outage can still be a violation.
func (j *judge) judgesService() bool {
	return !j.world.operator.hasLied && !slices.ContainsFunc(j.violations, func(v Violation) bool { return v.Invariant.isAboutService() })
}

// statedTime is the time within which a client must be served.
func (j *judge) statedTime() time.Duration {
	var start time.Duration
	for _, m := range j.world.machines {
		var own time.Duration
		for f, takes := range m.faults {
			if f.kind == faultSlowStart || f.kind == faultSlowListen || f.kind == faultSlowPromote || f.kind == faultSlowDemote {
				own += takes
			}
		}
		start = max(start, own)
	}

	return time.Minute + 4*j.longestLease + start
}

// calmTime is how long the service must last to count as steady.
func (j *judge) calmTime() time.Duration { return 2*j.longestLease + 8*time.Second }

// watch lets each client ask once a second.
func (j *judge) watch(ctx context.Context) {
	for j.world.sleep(ctx, time.Second+time.Nanosecond) {
		j.checkContacts()
		j.checkExclusion()
		j.checkReaders()
		j.checkPrograms()
		for _, c := range j.clients {
			j.ask(c)
		}
		j.checkPrediction()
		j.checkStatuses(ctx)
	}
}

// noteStep gives cssc the stated time anew.
func (j *judge) noteStep() {
	j.lastStep = j.world.now()
	j.isSingleFault = false
	j.isHandingOver = false
	j.isHandoverFault = false
}

func (j *judge) noteCommand(kind string) {
	isHandingOver := kind == "switchover" && j.isCalm()
	j.noteStep()
	j.isHandingOver = isHandingOver
}

func (j *judge) isCalm() bool {
	return j.world.now()-max(j.lastStep, j.troubledAt, j.lastOutage) >= j.calmTime() && j.isWhole()
}

// noteFault is noteStep for a step after which nobody knows what doing nothing would have brought.
func (j *judge) noteFault() {
	j.faultSteps++
	j.isSingleFault = j.isCalm() && !j.world.operator.mayBePaused()
	j.isHandoverFault = j.isHandingOver
	j.isHandingOver = false
	j.lastStep = j.world.now()
	j.lastFault = j.world.now()
	j.troubledAt = j.world.now()
	for _, w := range j.world.worlds {
		for _, c := range w.judge.clients {
			c.harm = nil
		}
	}
}

func (j *judge) noteEvent(m *machine, event string) { j.node(m).events[event] = j.world.now() }

func (j *judge) hasSeen(m *machine, event string) bool { return j.node(m).events[event] > 0 }

func (j *judge) noteFile(m *machine) {
	settings := m.settings()
	if settings == nil {
		return
	}
	j.noteListed()
	j.longestLease = max(j.longestLease, settings.Lease())
	for key, value := range settings {
		j.ever[key] = true
		j.ever[key+"="+value] = true
	}
	for key := range j.always {
		j.always[key] = j.always[key] && settings.Has(key)
	}
	for key := range j.ever {
		if service, isOfRun := strings.CutPrefix(key, "ran="); isOfRun && settings.Role(service) == "" && j.reference().Role(service) == "" {
			delete(j.ever, key) // it is new if it is added again
		}
	}
}

// noteWipe follows the loss of the votes of all groups.
func (h *hardware) noteWipe() {
	for _, m := range h.views {
		m.world.judge.noteWipe(m)
	}
}

func (j *judge) noteWipe(m *machine) {
	j.noteEvent(m, "wiped")
	j.noteLostFiles(m, false)
	j.node(m).blankAt = j.world.now()
	m.absence = nil
	j.noteSetChange(nil, []levels.NodeID{m.id()})
	kept := 0
	for _, other := range j.world.machines {
		if j.reference().Lists(other.name) && other.state.vote != nil && j.node(other).blankAt == 0 {
			kept++
		}
	}
	if 2*kept <= len(j.reference().Nodes()) {
		j.forgetClusterState()
	}
	j.ledger.isSetLost = j.ledger.isSetLost || kept == 0
}

// checkContacts records who can talk to whom.
func (j *judge) checkContacts() {
	w := j.world
	j.checkMasters()
	for _, m := range w.resolve("all") {
		record := j.node(m)
		master := j.lastMaster
		if m.agent() == nil || w.find(func(other *machine) bool { return other.system != nil && !m.hasClearLink(other) }) != nil {
			record.silentAt = w.now()
		}
		if !j.hasMajority(m) {
			record.lostMajorityAt = w.now()
		}
		switch {
		case j.hasLostUnsavedVote(m):
			record.blankAt = w.now()
		case record.blankAt == 0:
		case master == nil || !master.hasLease() || !m.worksWith(master) || !m.isMemberWith(master) || m != master && !j.hasMajority(master):
			record.blankAt = w.now()
		case w.now() > record.blankAt+2*j.longestLease:
			record.blankAt = 0
		}
		j.followTrouble(m)
	}
	j.followOverlap()
	j.followFiles()
}

// hasLostUnsavedVote reports whether the record lists a vote that a read-only disk has never had, and that has ended with its agent.
func (j *judge) hasLostUnsavedVote(m *machine) bool {
	return m.agent() == nil && m.state.vote == nil && m.has(faultDiskReadOnly) &&
		slices.ContainsFunc(j.voters(), func(v election.Voter) bool { return string(v.Node) == m.name })
}

// followTrouble notes the state of a machine that gives cssc a reason to act.
func (j *judge) followTrouble(m *machine) {
	w := j.world
	s := m.system
	record := j.node(m)
	isFaulty := len(m.faults) > 0 || m.lacksAdapter() || s != nil && slices.ContainsFunc(s.systemd.units, func(u *unit) bool {
		return u.isOutOfOrder() || u.hasOutlastedStop && m.hasLease() && u.isService() && isWanted(s.run.settings, u.short)
	})
	if isFaulty || len(w.faults) > 0 {
		j.troubledAt = w.now()
	}
	isKnownUnable := func(service string) bool {
		return !j.isHealthy(m, service) && (!m.hasLatentFault(service) || m.isMarked())
	}
	if !isFaulty || j.countServices(isKnownUnable) == 0 {
		record.ableAt = w.now()
	}
	if m.isKeptOut() {
		record.keptOutAt = w.now()
	}
	if !isFaulty && s != nil {
		s.hasSkipped = false
	}
	hasRival := m.hasLease() && w.find(func(other *machine) bool { return other != m && other.isMaster() }) != nil
	hearsNobody := w.has(faultSilentGateway) && m.isCutOff() // as with a dead port
	if isFaulty || m.lacksServiceOfAllNodes() || hasRival || hearsNobody || w.has(faultStranger) || !m.isRunning() ||
		m.agent() != nil && record.lostMajorityAt == w.now() {
		record.troubledAt = w.now()
	}
}

// lacksServiceOfAllNodes reports a fault of every group, although only the default group has the unit. The unit is out of order, or waits
// for the level of an adapter that does not run.
func (h *hardware) lacksServiceOfAllNodes() bool {
	m := h.views[0]

	return m.system != nil && slices.ContainsFunc(m.system.systemd.units, func(u *unit) bool {
		awaitsAdapter := m.lacksAdapter() && !u.isRunning()

		return (u.isOutOfOrder() || awaitsAdapter) && m.system.systemd.isOf("init", u.name)
	})
}
