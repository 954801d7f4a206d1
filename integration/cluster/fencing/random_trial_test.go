//go:build integration && trials

package fencing_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// pairSteps is the number of faults and commands in a sequence.
const pairSteps = 3

// randomPair plays random sequences on two nodes with boards.
type randomPair struct {
	*twoNodes

	machines map[*lab.Node]*sharedMachine
	// roles are the last ones that were ready. isReady reports that the status said so right before the present step.
	roles   harness.Roles
	isReady bool
	// isDisturbed reports that a fault of this sequence lasts, isBoardDead that it is one of a board.
	isDisturbed, isBoardDead bool
	// excuse names the listed case by which one node may stay without a master, or is empty.
	excuse string
	// losses counts the steps that may cost a node its power.
	losses int
	// takeovers counts those that were required during a fault, excused the sequences that have needed an excuse.
	takeovers, excused int
}

// sharedMachine lets a board and the test switch the same node.
type sharedMachine struct {
	lab.Machine

	mutex sync.Mutex
}

func (m *sharedMachine) Start(ctx context.Context) error {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	if m.IsOn() {
		return nil
	}

	return m.Machine.Start(ctx)
}

func (m *sharedMachine) Kill() {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	m.Machine.Kill()
}

// TestTrialTwoNodesRandom
//
// Goal: two nodes with boards never have two masters, do not power each other off in a loop, and have a master without an operator,
// except in the cases of docs/two-nodes.md. When the status says that they can fail over, they do.
// Method: CSSC_TRIALS sequences of random faults and commands, with fence_ipmilan and ipmi_sim. CSSC_SEED fixes the choices.
func TestTrialTwoNodesRandom(t *testing.T) {
	t.Parallel()
	r := &randomPair{twoNodes: newTwoNodes(t), machines: map[*lab.Node]*sharedMachine{}}
	for node, board := range r.boards {
		r.machines[node] = &sharedMachine{Machine: node.Machine()}
		board.WireTo(r.machines[node])
	}
	r.Boot(t)
	if r.roles = r.waitReady(); r.Random.IntN(2) == 0 {
		r.T.Log("with require_stopped")
		r.roles.Master.Run(t, "sh", "-c", "sed 's/^two_node = .*/&\\nrequire_stopped = true/' /etc/cssc/cssc.toml >/tmp/next.toml && "+
			"cssc apply --yes /tmp/next.toml")
	}
	for range harness.Trials() {
		begin := time.Now()
		r.playSequence()
		r.Printf("a sequence has passed after %v", time.Since(begin).Round(time.Second))
	}
	r.Printf("%s", r.roles.Master.Run(t, "cssc", "fence", "history", "--limit", "0"))
	t.Logf("%d sequences passed, with %d takeovers during a fault; %d ended in a listed case", harness.Trials(), r.takeovers, r.excused)
}

func (r *randomPair) playSequence() {
	r.roles, r.excuse, r.losses = r.waitReady(), "", 0
	before := r.allPowerOffs()
	steps := []func(){
		r.cutMasterPower, r.cutLink, r.cutLink, r.cutOneWay, r.flapLink, r.freezeMaster, r.stopAgent, r.cutAnyPower, r.blackout,
		r.hangBoard, r.restartAgent, r.killAgent, r.freezeVice, r.command, r.command, r.repair,
	}
	for range pairSteps {
		if !r.isDisturbed && r.Random.IntN(3) > 0 {
			r.requireMaster()
			r.restoreAll()
		}
		roles, err := r.readReady()
		if r.isReady = err == nil && !r.isDisturbed; r.isReady {
			r.roles = roles
		}
		steps[r.Random.IntN(len(steps))]()
		r.SleepLeases(r.Random.Float64() * r.Random.Float64() * 1.5)
	}
	r.repair()
	r.requireMaster()
	r.restoreAll()
	if got := r.allPowerOffs() - before; got > r.losses {
		r.T.Fatalf("the boards have cut the power %d times for %d faults", got, r.losses)
	}
}

func (r *randomPair) allPowerOffs() int {
	return r.powerOffs(r.Members()[0]) + r.powerOffs(r.Members()[1])
}

func (r *randomPair) anyNode() *lab.Node { return r.Members()[r.Random.IntN(2)] }

// try runs a command on a node that may lose its power at any time.
func (r *randomPair) try(node *lab.Node, argv ...string) {
	if !node.Running() {
		return
	}
	ctx, cancel := context.WithTimeout(r.T.Context(), 15*time.Second)
	defer cancel()
	if output, code, err := node.ExecContext(ctx, argv...); code != 0 || err != nil {
		r.Printf("%s: %q: status %d, %v: %.200s", node.Name, argv, code, err, output)
	}
}

// loss records a fault that may cost the master. Without the right, a takeover is not promised.
func (r *randomPair) loss(format string, args ...any) {
	r.Fault(format, args...)
	if r.losses++; !r.isReady {
		r.excuse = "a second fault came before the cluster could fail over again"
	}
}

// awaitTakeover requires the takeover during the fault, if the status has promised it.
func (r *randomPair) awaitTakeover() {
	if !r.isReady {
		return
	}
	r.takeovers++
	lab.Eventually(r.T, 45*time.Second, "the takeover by "+r.roles.Vice.Name, func() error { return r.CheckMaster(r.roles.Vice) })
}

func (r *randomPair) mayAwaitTakeover() {
	if r.Random.IntN(4) > 0 {
		r.awaitTakeover()
	}
}

func (r *randomPair) cutMasterPower() {
	r.loss("power cut of the master %s", r.roles.Master.Name)
	r.machines[r.roles.Master].Kill()
	r.mayAwaitTakeover()
}

func (r *randomPair) cutAnyPower() {
	node := r.anyNode()
	r.loss("short power cut of %s", node.Name)
	r.machines[node].Kill()
	r.SleepLeases(r.Random.Float64() * 1.5)
	r.start(node)
}

func (r *randomPair) blackout() {
	node := r.anyNode()
	r.loss("blackout, and %s returns", node.Name)
	r.excuse = "only one node has returned from a blackout"
	for _, machine := range r.machines {
		machine.Kill()
	}
	r.start(node)
}

func (r *randomPair) cutLink() {
	r.loss("the link is cut")
	r.Isolate(r.T, r.roles.Master)
	r.mayAwaitTakeover()
	r.isDisturbed = true
}

func (r *randomPair) cutOneWay() {
	from := r.anyNode()
	r.loss("the messages of %s are lost", from.Name)
	if r.Cut(r.T, from, r.Without(from)[0]); from == r.roles.Master {
		r.mayAwaitTakeover()
	}
	r.isDisturbed = true
}

// flapLink ends a cut at about the time of the power-off.
func (r *randomPair) flapLink() {
	r.loss("the link is cut for a moment")
	r.Isolate(r.T, r.roles.Master)
	r.SleepLeases(0.8 + r.Random.Float64())
	r.HealNetwork()
}

func (r *randomPair) freezeMaster() {
	if r.isReady {
		r.loss("the master %s is frozen", r.roles.Master.Name)
		r.roles.Master.Freeze(r.T)
		r.awaitTakeover()
	}
}

// freezeVice must cost no power, although the promise of the vice has expired when it continues.
func (r *randomPair) freezeVice() {
	if r.isReady {
		r.Fault("the vice %s is frozen for a moment", r.roles.Vice.Name)
		r.roles.Vice.Freeze(r.T)
		r.SleepLeases(2)
		r.roles.Vice.Thaw(r.T)
	}
}

func (r *randomPair) stopAgent() {
	node := r.anyNode()
	r.loss("the agent of %s is stopped", node.Name)
	r.try(node, "systemctl", "stop", "cssc-agent")
	r.isDisturbed = true
}

// restartAgent must cost no power.
func (r *randomPair) restartAgent() {
	node := r.anyNode()
	r.Fault("the agent of %s restarts", node.Name)
	r.try(node, "systemctl", "restart", "cssc-agent")
}

func (r *randomPair) killAgent() {
	node := r.anyNode()
	r.loss("the agent of %s is killed", node.Name)
	r.try(node, "systemctl", "kill", "--signal", "KILL", "--kill-whom", "main", "cssc-agent")
}

// hangBoard adds a loss that no board confirms until the repair.
func (r *randomPair) hangBoard() {
	r.Fault("the board of %s hangs", r.roles.Master.Name)
	r.boards[r.roles.Master].Hang(r.T)
	r.isDisturbed, r.isBoardDead = true, true
	if r.Random.IntN(2) == 0 {
		r.loss("power cut of the master %s", r.roles.Master.Name)
		r.machines[r.roles.Master].Kill()
	} else {
		r.loss("the link is cut")
		r.Isolate(r.T, r.roles.Master)
	}
	r.SleepLeases(1.5)
}

func (r *randomPair) command() {
	commands := []string{
		"cssc switchover --yes", "cssc lock --yes; cssc unlock", "cssc shutdown --yes --noboot; cssc start", "cssc pause --for 2s", "reboot",
	}
	node, command := r.anyNode(), commands[r.Random.IntN(len(commands))]
	if !r.isReady && command != commands[0] {
		return // a second half that fails would leave the node without a role
	}
	r.Fault("on %s: %s", node.Name, command)
	r.try(node, "sh", "-c", command)
}

// repair ends the lasting faults, and switches no node on.
func (r *randomPair) repair() {
	r.HealNetwork()
	for _, node := range r.Members() {
		if r.isBoardDead {
			r.boards[node].Recover(r.T)
		}
		if node.Running() {
			r.try(node, "systemctl", "start", "--no-block", "cssc-agent")
		}
	}
	r.isDisturbed, r.isBoardDead = false, false
}

// requireMaster requires a master among the nodes that have power, unless a listed case applies.
func (r *randomPair) requireMaster() {
	isOff := func(node *lab.Node) bool { return !node.Running() }
	lab.Eventually(r.T, harness.SettleLimit, "a master without an operator", func() error {
		running := slices.DeleteFunc(r.Members(), isOff)
		if slices.ContainsFunc(running, func(node *lab.Node) bool { return r.CheckMaster(node) == nil }) {
			return nil
		}
		if len(running) < 2 && r.excuse != "" {
			r.Printf("no master is required: %s", r.excuse)
			r.excused++

			return nil
		}

		return fmt.Errorf("no master among %s", harness.Names(running))
	})
}

func (r *randomPair) start(node *lab.Node) {
	if err := r.machines[node].Start(context.Background()); err != nil {
		r.Printf("switch on %s: %v", node.Name, err)
	}
}

// restoreAll switches the nodes on, also after a late power-off, and waits until the cluster can fail over.
func (r *randomPair) restoreAll() {
	lab.Eventually(r.T, harness.SettleLimit, "two nodes that can fail over", func() error {
		for _, node := range r.Members() {
			r.start(node)
		}
		roles, err := r.readReady()
		if err == nil {
			r.roles = roles
		}

		return err
	})
	r.excuse = ""
}
