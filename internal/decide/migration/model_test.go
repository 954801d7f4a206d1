package migration

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

// The model explores every order of the steps of commands, agents, keepalived and cssc, with a limited number of faults. Its keepalived
// takes the address whenever no other keepalived has it. Its cssc takes it only if no machine has it, as cssc-address does.

type modelNode struct {
	isOff, isActive, isEnabled bool
	// oldHolds and csscHolds say which tool has the address here. isLoaded means that the node's configuration lists it.
	oldHolds, csscHolds, isLoaded bool
	// phase is empty without a record.
	phase                         Phase
	isBack, wasActive, wasEnabled bool
}

// commandState is a Command in a comparable form.
type commandState struct {
	isRunning, isBack, isSwitched, isApplied, isVerified, isReverted bool
	isProven, isPostponed, mustDrill                                 bool
	skipped                                                          [3]bool
	node                                                             int
}

type world struct { //nolint:recvcheck // a state is a value; only perform changes its own copy
	size  int
	nodes [3]modelNode
	// isAgreed means that the agreed configuration lists the address.
	isAgreed bool
	// wasProven means that a proof has passed, perhaps that of an earlier command.
	wasProven    bool
	command      commandState
	faults, runs int
}

func nodeName(i int) levels.NodeID { return []levels.NodeID{"n1", "n2", "n3"}[i] }

func (w world) plan() *Plan {
	return &Plan{
		Nodes: []levels.NodeID{"n1", "n2", "n3"}[:w.size], Holder: "n2", Addresses: []Address{{IP: netip.MustParsePrefix("192.0.2.100/24")}},
	}
}

func (w world) any(is func(modelNode) bool) bool { return slices.ContainsFunc(w.nodes[:w.size], is) }

func (w world) isVacant() bool {
	return !w.any(func(n modelNode) bool { return n.oldHolds || n.csscHolds })
}

func (w world) hasQuorum() bool {
	return 2*len(slices.DeleteFunc(slices.Clone(w.nodes[:w.size]), func(n modelNode) bool { return n.isOff })) > w.size
}

func (w world) report(i int) *Report {
	n := w.nodes[i]
	if n.isOff {
		return nil
	}
	r := &Report{Units: []Unit{{IsActive: n.isActive, IsEnabled: n.isEnabled}}, HasAddresses: n.isLoaded, Claims: n.isLoaded && w.isAgreed}
	if n.oldHolds || n.csscHolds {
		r.IPs = []netip.Addr{w.plan().Addresses[0].IP.Addr()}
	}
	if n.phase != "" {
		r.Record = &Record{Plan: *w.plan(), Phase: n.phase, IsBack: n.isBack, Found: []Unit{{IsActive: n.wasActive}}}
	}

	return r
}

func (w world) reports() Reports {
	reports := Reports{}
	for i := range w.size {
		if r := w.report(i); r != nil {
			reports[nodeName(i)] = r
		}
	}

	return reports
}

func (w world) withCommand(c *Command, node int) world {
	w.command = commandState{
		true, c.IsBack, c.isSwitched, c.isApplied, c.isVerified, c.isReverted,
		c.isProven, c.isPostponed, c.MustDrill,
		[3]bool{},
		node,
	}
	for i := range w.size {
		w.command.skipped[i] = slices.Contains(c.skipped, nodeName(i))
	}
	if c.isStuck {
		w.command = commandState{}
	}

	return w
}

func (w world) running() *Command {
	s := w.command
	c := &Command{Plan: w.plan(), IsBack: s.isBack, isSwitched: s.isSwitched, isApplied: s.isApplied, isVerified: s.isVerified}
	c.isReverted, c.isProven, c.isPostponed, c.MustDrill = s.isReverted, s.isProven, s.isPostponed, s.mustDrill
	for i := range w.size {
		if s.skipped[i] {
			c.skipped = append(c.skipped, nodeName(i))
		}
	}

	return c
}

// serve does what an agent does for a request, and reports whether it has accepted it.
func (n *modelNode) serve(action Action) bool {
	switch {
	case n.isOff, (n.phase == "") != (action == Begin):
		return false
	case action == Begin:
		n.phase, n.wasActive, n.wasEnabled = Open, n.isActive, n.isEnabled
	case action == Disable && n.phase == Open:
		n.isEnabled = false
	case action == Retire && n.phase == Open:
		n.isActive, n.isEnabled, n.oldHolds = false, false, false
	case action == Finish && !n.isBack:
		n.isActive, n.isEnabled, n.oldHolds, n.phase = false, false, false, Done
	case action == TurnBack:
		if n.isBack = true; n.phase == Done {
			n.phase = Open
		}
	case action == Restore && n.phase != Done && !n.isLoaded:
		n.isActive, n.isEnabled, n.phase = n.wasActive, n.wasEnabled, Restored
	case action == Forget && n.phase == Restored:
		n.phase, n.isBack, n.wasActive, n.wasEnabled = "", false, false, false
	default:
		return false
	}

	return true
}

// perform reports whether a step succeeds, and whether it has ended at all.
func (w *world) perform(step Step) (isOK, hasEnded bool) {
	switch step.Action {
	case Switch:
		return true, true
	case Abandon:
		return false, true
	case Apply:
		w.isAgreed = w.hasQuorum()

		return w.isAgreed, true
	case Verify:
		isOK = w.any(func(n modelNode) bool { return n.csscHolds }) && !w.any(func(n modelNode) bool { return n.isActive })

		return isOK, isOK || !w.hasQuorum()
	case Prove:
		isOK = !w.any(func(n modelNode) bool { return n.isOff })
		w.wasProven = w.wasProven || isOK

		return isOK, true
	case Drill: // the address is vacant, and any node may take it
		for i := range w.size {
			w.nodes[i].csscHolds = false
		}

		return !w.any(func(n modelNode) bool { return n.isOff }), true
	case Revert:
		if !w.hasQuorum() {
			return false, true
		}
		w.isAgreed = false

		return true, !w.any(func(n modelNode) bool { return n.isLoaded && !n.isOff })
	default:
		return w.nodes[slices.Index(w.plan().Nodes, step.Node)].serve(step.Action), true
	}
}

// commandSteps returns the states after the next step of the command, and after each fault of that step.
func (w world) commandSteps() (sound, faulty []world) {
	if !w.command.isRunning {
		return nil, nil
	}
	gone, after, c := w, w, w.running()
	gone.command = commandState{}
	step, outcome := c.Next(w.reports())
	if outcome != Unfinished {
		return []world{gone}, nil
	}
	isOK, hasEnded := after.perform(step)
	switch {
	case hasEnded && isOK:
		c.Succeeded(step)
	case hasEnded:
		c.Failed(step, after.reports())
	}
	failed, interrupted := w.running(), w.running()
	failed.Failed(step, w.reports())
	interrupted.Interrupt()
	node := w.command.node

	return []world{after.withCommand(c, node)},
		[]world{gone, w.withCommand(interrupted, node), w.withCommand(failed, node), after.withCommand(failed, node)}
}

// nodeSteps returns the states after each thing that a node does by itself.
func (w world) nodeSteps(i int) (next []world) {
	n := w.nodes[i]
	add := func(isPossible bool, change func(*modelNode)) {
		if after := w; isPossible && !n.isOff {
			change(&after.nodes[i])
			next = append(next, after)
		}
	}
	add(n.isLoaded != w.isAgreed && w.hasQuorum(), func(n *modelNode) { n.isLoaded, n.csscHolds = w.isAgreed, false })
	add(n.isActive && !w.any(func(n modelNode) bool { return n.oldHolds }), func(n *modelNode) { n.oldHolds = true })
	add(n.isLoaded && w.isAgreed && w.isVacant() && (w.hasQuorum() || w.size == 2), func(n *modelNode) { n.csscHolds = true })
	if n.isOff {
		return nil
	}
	sight := &Sight{Self: nodeName(i), Own: *w.report(i), Record: w.report(i).Record}
	if !w.command.isRunning && (n.isLoaded == w.isAgreed || !w.hasQuorum()) { // a node begins to load a change within the delay
		sight.Quiet = time.Minute
	}
	for other := range w.size {
		if other != i {
			sight.Others = append(sight.Others, w.report(other))
		}
	}
	duty := Follow(sight)
	add(duty == MustRetire, func(n *modelNode) { n.phase = Open; n.serve(Retire) })
	add(duty == MustRestore, func(n *modelNode) { n.serve(Restore) })
	add(duty == StartIfVacant && w.isVacant(), func(n *modelNode) { n.isActive = true })

	return next
}

// start returns the state in which a command has passed its checks on a node.
func (w world) start(node int, isBack bool) (_ world, isPossible bool) {
	c := Resume(w.reports(), w.plan().Nodes, w.isAgreed)
	switch {
	case w.command.isRunning || w.nodes[node].isOff:
		return w, false
	case c != nil:
		c.IsBack = c.IsBack || isBack
	case isBack || len(w.reports()) < w.size || !w.nodes[1].oldHolds:
		return w, false
	default:
		c = &Command{Plan: w.plan(), MustDrill: node == 0}
	}

	return w.withCommand(c, node), true
}

// steps returns what happens without an operator, and everything else.
func (w world) steps() (sound, other []world) {
	sound, faulty := w.commandSteps()
	// The model assumes that no boot ends in the three intervals for which a keepalived listens before it takes the address.
	isListening := w.isVacant() && w.any(func(n modelNode) bool { return n.isActive })
	for i := range w.size {
		sound = append(sound, w.nodeSteps(i)...)
		after, n := w, w.nodes[i]
		n.isOff, n.isActive, n.oldHolds, n.csscHolds = !n.isOff, n.isOff && n.isEnabled, false, false
		if after.nodes[i] = n; n.isOff && w.command.node == i {
			after.command = commandState{}
		}
		if n.isOff {
			faulty = append(faulty, after)
		} else if !isListening {
			other = append(other, after)
		}
		for _, isBack := range []bool{false, true} {
			if after, isPossible := w.start(i, isBack); isPossible && w.runs > 0 {
				after.runs--
				other = append(other, after)
			}
		}
	}
	for _, after := range faulty {
		if after.faults--; after.faults >= 0 {
			other = append(other, after)
		}
	}

	return slices.DeleteFunc(sound, func(after world) bool { return after == w }), other
}

// settle lets everything happen that needs no operator.
func (w world) settle() world {
	for range 100 {
		sound, _ := w.steps()
		if len(sound) == 0 {
			break
		}
		w = sound[0]
	}

	return w
}

// violation returns the rule that a state breaks. isQuiet means that nothing more happens by itself.
func (w world) violation(isQuiet bool) string {
	switch {
	case w.any(func(n modelNode) bool { return n.oldHolds }) && w.any(func(n modelNode) bool { return n.csscHolds }):
		return "both tools have the address"
	case w.any(func(n modelNode) bool { return n.phase == Done }) && !w.wasProven:
		return "the move is closed without its proof"
	case !isQuiet || w.any(func(n modelNode) bool { return n.isOff }):
		return ""
	case w.command.isRunning:
		return "the command hangs"
	case w.isVacant():
		return "neither tool has the address"
	}
	isBack := !w.isAgreed || w.any(func(n modelNode) bool { return n.isBack })
	last, _ := w.start(0, isBack)
	last = last.settle()
	for i, n := range last.nodes[:w.size] {
		isServer := i < 2
		if isBack && (n.phase != "" || n.isActive != isServer || n.isEnabled != isServer) ||
			!isBack && (n.phase != Done || n.isActive || n.isEnabled) || last.isVacant() {
			return fmt.Sprintf("another command does not end the job on %s: %+v", nodeName(i), last)
		}
	}

	return ""
}

// TestEveryFaultAtEveryStep runs two commands on two nodes, and one on three, with up to two faults: a step that fails before or after its
// effect, an interruption, a killed command, or a power cut. From each state at rest, one more command must end the job.
func TestEveryFaultAtEveryStep(t *testing.T) {
	t.Parallel()
	for size := 2; size <= 3; size++ {
		first := world{size: size, faults: 2, runs: 4 - size}
		first.nodes[0], first.nodes[1] = modelNode{isActive: true, isEnabled: true}, modelNode{isActive: true, isEnabled: true, oldHolds: true}
		parents, moves := map[world]world{first: first}, 0
		for queue := []world{first}; len(queue) > 0; queue = queue[1:] {
			w := queue[0]
			sound, other := w.steps()
			if rule := w.violation(len(sound) == 0); rule != "" {
				var history []string
				for ; w != first; w = parents[w] {
					history = slices.Insert(history, 0, fmt.Sprintf("%+v", w))
				}
				t.Fatalf("%s:\n%s", rule, strings.Join(history, "\n"))
			}
			if w.nodes[0].phase == Done {
				moves++
			}
			for _, next := range slices.Concat(sound, other) {
				if _, isKnown := parents[next]; !isKnown {
					parents[next], queue = w, append(queue, next)
				}
			}
		}
		if t.Logf("%d nodes: %d states", size, len(parents)); moves == 0 {
			t.Errorf("%d nodes: no move has succeeded", size)
		}
	}
}
