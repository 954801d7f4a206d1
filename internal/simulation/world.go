package simulation

import (
	"context"
	"fmt"
	"io"
	"strconv"
	"sync"
	"time"

	"github.com/cssc-ha/cssc/internal/simulation/history"
	"github.com/cssc-ha/cssc/internal/witness"
)

// site is a cluster with everything around it. It must be made and used in a synctest bubble.
//
// One lock guards the site and all that it refers to. The ports, the functions of after and the goroutines of spawn take it;
// every other function expects it. Nothing waits while it holds the lock, because the virtual clock would stop.
type site struct {
	mu       sync.Mutex
	begin    time.Time
	hasEnded bool
	running  sync.WaitGroup
	// trace receives what happens. It can be nil.
	trace io.Writer
	plant plant

	// worlds has one for each group that the history may have, the default one first.
	worlds []*world
	// faults are those of the clients' network. hadFaults has a fact for each that has ever begun.
	faults, hadFaults []string
	// keysMade numbers the keys.
	keysMade int
	// votersMade numbers the voters of the witness. credentials is the cache of credentialOf.
	votersMade  uint64
	credentials map[string]witness.Credential

	counts   Counts
	meetings map[string]meeting
	memory   memory
	findings findings
}

// world is the site as one group has it, see groups.go.
type world struct {
	*site

	// group is empty for the default group. side is its first service, web or app.
	group, side string
	machines    []*machine
	// isGossipDue reports that a round of gossip is scheduled.
	isGossipDue bool

	operator operator
	judge    judge
}

// plant is a deliberate fault in a port, with which a test shows that an invariant can fail.
type plant string

const (
	plantNone            plant = ""
	plantBlindStandIn    plant = "the check of the stand-in always passes"
	plantIdleGuard       plant = "the guard does nothing"
	plantLyingBoard      plant = "a board confirms a power-off without doing it"
	plantRefusedPowerOff plant = "a board that answers refuses each power-off"
	plantEarlyAck        plant = "the database acknowledges before a removal from its set"
	plantLostVotes       plant = "requests for votes get lost after the first election"
	plantHiddenEnds      plant = "systemd reports no unit as ended"
	plantLostCommands    plant = "commands do not reach the agent"
	plantOldFile         plant = "a boot restores the first cssc.toml and loses the cluster state"
	plantFailedRestarts  plant = "the second start of a unit fails"
	plantAlwaysCurrent   plant = "a standby always says that it is current"
	plantDeafProbe       plant = "a probe that has worked finds nobody"
	plantFalseAnswer     plant = "a probe always finds somebody on a node that is not master"
	plantForgottenKeys   plant = "a node forgets the former keys of its witness"
	plantTrustedCopy     plant = "the witness takes a copy for its file"
	plantNoMark          plant = "a node does not tell the witness what it has seen"
	plantEnabledTool     plant = "the old tool starts at boot although it is disabled"
	plantEarlyCheckpoint plant = "a checkpoint counts as saved although the write has failed"
	plantHiddenLocks     plant = "a prediction overlooks that nodes are locked"
	plantFalseLocks      plant = "a prediction calls all nodes locked"
	plantUnreadableVote  plant = "a saved vote cannot be read"
	plantSharedTargets   plant = "the stop of a group's service also stops that of the other group"
	plantEarlyResult     plant = "an operation counts as done when it has begun"
	plantEarlyAnswer     plant = "a program answers before it has done its work"
	plantLostOptions     plant = "the bus drops the options of a registration"
	plantKeptUnits       plant = "systemd reports the units of a named group as stopped, and lets them run"
	plantNoFiles         plant = "the checker finds no file"
	plantNoLastLook      plant = "the first look of an order finds no file"
	plantFalseFiles      plant = "the checker finds a file that nobody has written"
	plantNoRisks         plant = "a shared disk counts as no risk"
	plantKeptKeys        plant = "a removal does not ask for a rotation of the keys"
)

// newWorld returns the world of the default group.
func newWorld(h history.History, trace io.Writer) *world {
	s := &site{begin: time.Now(), trace: trace, credentials: map[string]witness.Credential{}}
	s.counts = Counts{Exceptions: map[string]int{}, Situations: map[string]int{}}
	s.meetings = meetings()
	s.counts.Rules = map[string]int{}
	s.counts.RulesOfOneFault = map[string]int{}
	s.addWorld("", h.Settings)
	if h.HasGroup() {
		s.addWorld(history.Group, h.Settings)
	}

	return s.cluster()
}

func (s *site) addWorld(group string, settings history.Settings) {
	w := &world{site: s, group: group, side: settings.SideOf(group)}
	s.worlds = append(s.worlds, w)
	for i := range history.MaxNodes {
		w.machines = append(w.machines, newMachine(w, i))
	}
	w.operator.init(w)
	w.judge.init(w, settings.Of(group))
}

// now returns the time since the start.
func (w *world) now() time.Duration { return time.Since(w.begin) }

func (w *world) log(format string, values ...any) {
	if w.trace != nil && !w.hasEnded {
		if w.group != "" {
			format = "[" + w.group + "] " + format
		}
		_, _ = fmt.Fprintf(w.trace, "%9.4f "+format+"\n", append([]any{w.now().Seconds()}, values...)...)
	}
}

// locked runs a function with the lock.
func (w *world) locked(do func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	do()
}

// unlocked runs a function that waits, or calls an agent.
func (w *world) unlocked(do func()) {
	w.mu.Unlock()
	defer w.mu.Lock()
	do()
}

// after runs a function later, unless the world has ended.
func (w *world) after(delay time.Duration, do func()) {
	time.AfterFunc(delay, func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		if !w.hasEnded {
			do()
		}
	})
}

// spawn runs a function in a goroutine, for which end waits.
func (w *world) spawn(do func()) { w.running.Go(func() { w.locked(do) }) }

// sleep lets time pass. It returns false if ctx ends first.
func (w *world) sleep(ctx context.Context, span time.Duration) bool {
	timer := time.NewTimer(span)
	defer timer.Stop()
	w.unlocked(func() {
		select {
		case <-timer.C:
		case <-ctx.Done():
		}
	})

	return ctx.Err() == nil
}

// pass lets time pass.
func (w *world) pass(span time.Duration) { w.unlocked(func() { time.Sleep(span) }) }

// machine returns the machine of a node name, or nil.
func (w *world) machine(name string) *machine {
	if len(name) != len("n1") || name[0] != 'n' {
		return nil
	}
	if number, _ := strconv.Atoi(name[1:]); number >= 1 && number <= len(w.machines) {
		return w.machines[number-1]
	}

	return nil
}

// find returns the first machine that meets a condition, or nil.
func (w *world) find(meets func(*machine) bool) *machine {
	for _, m := range w.machines {
		if meets(m) {
			return m
		}
	}

	return nil
}

// end switches everything off, and waits for all goroutines.
func (w *world) end() {
	w.hasEnded = true
	for _, m := range w.machines {
		m.powerOff()
	}
	w.unlocked(w.running.Wait)
}

// notify makes a channel of capacity 1 readable.
func notify(channel chan struct{}) {
	select {
	case channel <- struct{}{}:
	default:
	}
}
