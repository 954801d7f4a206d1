package simulation

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/simulation/history"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// commandTime is how long the operator waits for a command.
	commandTime = 90 * time.Second
	// requester is the user who gives the commands.
	requester = "uid 0"
)

var errNoAgent = errors.New("no agent runs")

// lockState is what the operator knows about the lock of a node.
type lockState uint8

const (
	lockClear lockState = iota
	lockUnknown
	lockSet
)

// operator gives commands, and remembers what they have asked for and stated.
type operator struct {
	world *world
	nodes [history.MaxNodes]nodeOrders
	// pausedUntil is the end of the longest pause that may be in effect.
	pausedUntil time.Duration
	// edits numbers the versions of cssc.toml.
	edits int
	// hasLied reports that a node has run against the statement that it is off.
	hasLied bool
	// notes are facts about the commands so far, adviceNotes about those of the present attempt to follow the status.
	notes, adviceNotes []string
}

// nodeOrders is what the operator has done to a node.
type nodeOrders struct {
	lock lockState
	// lockCommands counts its locks and unlocks, and the steps that may have undone one.
	lockCommands int
	// locksOpen counts those that have not returned.
	locksOpen int
	// mayHaveLeft reports a shutdown, after which the node was neither booted nor started.
	mayHaveLeft bool
	// dismissedAt is the time of the last command that may stop its services.
	dismissedAt time.Duration
	// declaredOffBy is the node that was told that this one stays off until they are in contact, which began at contactSince.
	declaredOffBy *machine
	contactSince  time.Duration
}

func (o *operator) init(w *world) { o.world = w }

func (o *operator) facts() []string {
	list := slices.Concat(o.notes, o.adviceNotes)
	if o.mayBePaused() {
		list = append(list, "paused")
	}

	return list
}

func (o *operator) mayBePaused() bool { return o.world.now() < o.pausedUntil }

func (o *operator) dismiss(m *machine) { o.nodes[m.index].dismissedAt = o.world.now() }

func (o *operator) isDismissed(m *machine) bool {
	orders := &o.nodes[m.index]

	return orders.mayHaveLeft || orders.dismissedAt != 0 && o.world.now()-orders.dismissedAt < commandTime
}

func (o *operator) noteBoot(m *machine) { o.nodes[m.index].mayHaveLeft = false }

// doubtLocks follows a step after which any earlier lock may be back or gone.
func (o *operator) doubtLocks() {
	for i := range o.nodes {
		if orders := &o.nodes[i]; orders.lockCommands > 0 {
			orders.lock = lockUnknown
			orders.lockCommands++
		}
	}
}

// pullPlugs switches off the nodes that a machine cannot reach, so that a statement about them is true.
func (o *operator) pullPlugs(m *machine) {
	for _, other := range o.world.machines {
		if other != m && other.system != nil && !other.talksTo(m) {
			o.world.judge.noteFault()
			other.powerOff()
		}
	}
}

// declareOff records the statement that the nodes which the machine does not reach are off, and stay off until they reach it.
func (o *operator) declareOff(m *machine) {
	for _, other := range o.world.resolve("all") {
		if other != m && !other.talksTo(m) {
			o.nodes[other.index].declaredOffBy, o.nodes[other.index].contactSince = m, 0
			o.world.judge.noteEvent(other, "declared-off")
			o.hasLied = o.hasLied || other.system != nil
		}
	}
	o.world.judge.forgetClusterState()
}

// checkStatements notices a node that runs although it was declared off, and cannot reach the node that was told so.
func (o *operator) checkStatements() {
	for _, m := range o.world.machines {
		orders := &o.nodes[m.index]
		switch by := orders.declaredOffBy; {
		case by == nil:
		case m.system == nil || m.system.process == nil:
			orders.contactSince = 0
		case by.agent() == nil || by.system.process.hasLeft() || !m.hasClearLink(by) || m.has(faultPortClosed) || by.has(faultPortClosed):
			o.world.log("%s runs although it was declared off, and cannot reach %s", m.name, by.name)
			o.hasLied, orders.declaredOffBy = true, nil
		case orders.contactSince == 0:
			orders.contactSince = o.world.now()
		case o.world.now()-orders.contactSince > o.world.judge.calmTime():
			orders.declaredOffBy = nil
		}
	}
}

// shell is a command that the operator has typed on a node.
type shell struct {
	*operator

	process *process
	step    history.Step
}

// begin gives a command and does not wait for it.
func (o *operator) begin(m *machine, step history.Step) {
	o.world.spawn(func() { _ = o.run(m, step) }) // run logs the error
}

// run gives a command and returns its result.
func (o *operator) run(m *machine, step history.Step) error {
	w, p := o.world, m.agent()
	if p == nil {
		return errNoAgent
	}
	ctx, cancel := context.WithTimeout(p.life, commandTime)
	defer cancel()
	w.judge.noteStep()
	err := commands()[step.Kind](shell{o, p, step}, ctx)
	if w.log("%s# %v: %v", m.name, step, err); err == nil {
		o.notes = append(o.notes, "did:"+step.Kind)
	}

	return err
}

// call calls the agent. An answer of a killed one never arrives.
func (s shell) call(method func() error) (err error) {
	if s.world.plant == plantLostCommands {
		return levels.ErrRefused
	}
	s.world.unlocked(func() { err = method() })
	if s.process.isKilled() {
		return errKilled
	}

	return err
}

// hadNoEffect reports whether an error says that a command has changed nothing.
func hadNoEffect(err error) bool {
	return !errors.Is(err, levels.ErrUnknownOutcome) && slices.ContainsFunc([]error{
		levels.ErrRefused, levels.ErrInvalid, levels.ErrNoSuchNode, levels.ErrOperationInProgress,
	}, func(kind error) bool { return errors.Is(err, kind) })
}

// joinAfterBoot runs "cssc join" on a machine without a configuration.
func (o *operator) joinAfterBoot(m *machine) {
	o.world.after(bootTime+2*time.Second, func() { o.begin(m, history.Step{Kind: "join"}) })
}
