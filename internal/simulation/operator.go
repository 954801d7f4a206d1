package simulation

import (
	"context"
	"errors"
	"slices"
	"strings"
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
	*memory

	world *world
	// lastPause is the last acknowledged pause, or nil after a command that may end it.
	lastPause *pause
}

// memory is what the operator knows about all groups.
type memory struct {
	nodes [history.MaxNodes]nodeOrders
	// pausedUntil is the end of the longest pause that may be in effect.
	pausedUntil time.Duration
	orders      []*order
	typed       []history.Step
	// edits numbers the versions of cssc.toml.
	edits int
	// move is the last run of cssc migrate, or nil.
	move *move
	// hasLied reports a false statement that no node could have noticed.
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
	// shutdowns are those that were not refused, and after which the node was neither booted nor started.
	shutdowns []*order
	// pausedUntil is the end of a pause whose resume no other node could pass on to this one.
	pausedUntil time.Duration
}

func (n *nodeOrders) mayHaveLeft() bool { return len(n.shutdowns) > 0 }

func (o *operator) init(w *world) {
	o.world = w
	o.memory = &w.memory
}

func (o *operator) facts() []string {
	list := slices.Concat(o.notes, o.adviceNotes)
	if o.mayBePaused() {
		list = append(list, "paused")
	}

	return list
}

func (o *operator) mayBePaused() bool { return o.world.now() < o.pausedUntil }

// noteResume ends the pause, except on the nodes that are cut off.
func (o *operator) noteResume() {
	for _, m := range o.world.machines {
		if m.isCutOff() {
			o.nodes[m.index].pausedUntil = max(o.nodes[m.index].pausedUntil, o.pausedUntil)
		}
	}
	o.pausedUntil = 0
}

// hasMissedResume reports whether the machine was cut off at a resume, still is, and has the pause on its disk.
func (o *operator) hasMissedResume(m *machine) bool {
	return o.world.now() < o.nodes[m.index].pausedUntil && m.isCutOff() && m.state.vote != nil && m.state.vote.Pause.End != 0
}

func (o *operator) noteBoot(m *machine) { o.nodes[m.index].shutdowns = nil }

// doubtLocks follows a step after which any earlier lock may be back or gone.
func (o *operator) doubtLocks() {
	for i := range o.nodes {
		if orders := &o.nodes[i]; orders.lockCommands > 0 {
			orders.lock = lockUnknown
			orders.lockCommands++
		}
	}
}

// shell is a command that the operator has typed on a node.
type shell struct {
	*operator

	process *process
	step    history.Step
	order   *order
}

// begin gives a command and does not wait for it.
func (o *operator) begin(m *machine, step history.Step) {
	o.world.spawn(func() { _ = o.run(m, step) }) // run logs the error
}

// run gives a command and returns its result.
func (o *operator) run(m *machine, step history.Step) error {
	if !isOfOneGroup(step) {
		m = m.cluster()
	}
	w := m.world
	p := m.agent()
	if p == nil {
		return errNoAgent
	}
	ctx, cancel := context.WithTimeout(p.life, commandTime)
	defer cancel()
	w.judge.noteCommand(step.Kind)
	s := shell{operator: &w.operator, process: p, step: step}
	s.order = s.open()
	err := commands()[step.Kind](s, ctx)
	s.close(err)
	w.log("%s# %v: %v", m.name, step, err)
	if err == nil {
		o.notes = append(o.notes, "did:"+step.Kind)
		o.typed = append(o.typed, step)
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
	o.world.after(bootTime+2*time.Second, func() {
		if m.isWitness() {
			o.world.renewToken()
		} else {
			o.begin(m, history.Step{Kind: "join"})
		}
	})
}

// pullPlugs switches off the nodes that a machine cannot reach, so that a statement about them is true.
func (o *operator) pullPlugs(m *machine) {
	for _, other := range m.world.machines {
		if other != m && other.system != nil && !other.talksTo(m) {
			o.world.judge.noteFault()
			other.powerOff()
		}
	}
}

// switchOffAsTold follows the refusal of a statement that says to switch a node off, if that has power without answering or a dead disk.
func (o *operator) switchOffAsTold(ctx context.Context, refusal error) bool {
	m := o.world.machine(nodePattern.FindString(refusal.Error()))
	if m == nil || !strings.Contains(refusal.Error(), "switch it off") || !strings.Contains(refusal.Error(), "has power") && m.hasGoodDisk() {
		return false
	}
	o.world.judge.noteFault()
	m.powerOff()

	return o.world.sleep(ctx, o.world.judge.calmTime())
}

// freshStatus returns what "cssc status" gets from the machine, or nil.
func (m *machine) freshStatus(ctx context.Context) *levels.Status {
	p := m.agent()
	if p == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	m.world.unlocked(func() { p.agent.WaitPublished(ctx) })
	if m.agent() != p {
		return nil
	}

	return p.agent.Status()
}
