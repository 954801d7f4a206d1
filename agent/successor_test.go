package agent

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/internal/linux/fence"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

const testWindow = 30 * time.Second

// pairBoard is the board of one node. The test's goroutine switches the node, see fencedPair.run.
type pairBoard struct {
	isDead, wantsOff, wantsOn atomic.Bool
	powerOffs                 atomic.Int32
	// hasSuspended makes it a hypervisor that calls the node off.
	hasSuspended atomic.Bool
}

func (b *pairBoard) Run(ctx context.Context, request fence.Request) fence.Result {
	switch {
	case !async.Sleep(ctx, time.Second) || b.isDead.Load():
		return fence.Failure(errors.New("no answer"))
	case request.Action == levels.FenceActionOff && b.hasSuspended.Load():
		return fence.Result{State: levels.FenceOff, Effect: levels.FenceOffOrSuspended}
	case request.Action == levels.FenceActionOff:
		b.powerOffs.Add(1)
		for b.wantsOff.Store(true); b.wantsOff.Load(); {
			if !async.Sleep(ctx, 10*time.Millisecond) {
				return fence.Failure(ctx.Err())
			}
		}

		return fence.Result{State: levels.FenceOff, Effect: levels.FenceSwitchedOff}
	case request.Action == levels.FenceActionOn:
		b.wantsOn.Store(true)
	}

	return fence.Result{State: levels.FenceOn}
}

// fencedPair is the nodes n1 and n2 with two_node = "fence".
type fencedPair struct {
	*hardware

	boards map[levels.NodeID]*pairBoard
}

// runPairTest runs a test on the master n1 and its successor n2.
func runPairTest(t *testing.T, scenario func(p *fencedPair)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{t: t, network: newNetwork(), nodes: map[levels.NodeID]*testEnv{}, lives: map[levels.NodeID]*agentProcess{}}
		p := &fencedPair{c.machines(), map[levels.NodeID]*pairBoard{"n1": {}, "n2": {}}}
		p.off["n3"] = true
		for id, other := range map[levels.NodeID]levels.NodeID{"n1": "n2", "n2": "n1"} {
			w := c.newNode(id)
			w.fence, w.fenceRight, w.config.Nodes = p.boards[other], &fakeLease{}, w.config.Nodes[:2]
			w.config.Mastership.TwoNode, w.config.Fencing = config.TwoNodeFence, config.Fencing{Window: testWindow, PowerOn: true}
			for _, node := range w.config.Nodes {
				w.config.Fences = append(w.config.Fences, config.Fence{Node: node.Name, Number: 1, Agent: "fence_x", Method: 1, Timeout: time.Minute})
			}
			c.nodes[id], c.network.boxes[election.NodeID(id)] = w, make(chan election.Message, 1024)
		}
		p.boot("n1", "n2")
		defer c.end()
		p.waitReady("n1")
		scenario(p)
	})
}

// run lets time pass until the condition holds, and does what the boards were told.
func (p *fencedPair) run(what string, holds func() bool) {
	p.t.Helper()
	p.hardware.run(what, func() bool {
		for id, board := range p.boards {
			if board.wantsOff.Load() && !p.off[id] {
				p.cut(id)
			}
			if board.wantsOff.Store(false); board.wantsOn.Swap(false) && p.off[id] {
				p.boot(id)
			}
		}

		return holds()
	})
}

func (p *fencedPair) pass(span time.Duration) {
	p.t.Helper()
	end := time.Now().Add(span)
	p.run("the time has passed", func() bool { return time.Now().After(end) })
}

// waitReady waits until both nodes say that the cluster can fail over from the master, or from any one if that is empty.
func (p *fencedPair) waitReady(master levels.NodeID) {
	p.t.Helper()
	isReady := func(id levels.NodeID) bool {
		s := p.nodes[id].agent.Status()

		return !p.off[id] && s != nil && s.Succession != nil && s.Succession.Ready && (master == "" || s.Master == master) && s.Run == nil
	}
	p.run("the cluster can fail over", func() bool { return isReady("n1") && isReady("n2") })
}

// requirePowerOffs checks the number of power-offs of n1. No test costs n2 its power.
func (p *fencedPair) requirePowerOffs(count int32) {
	p.t.Helper()
	if got := [...]int32{p.boards["n1"].powerOffs.Load(), p.boards["n2"].powerOffs.Load()}; got != [...]int32{count, 0} {
		p.t.Errorf("got %v power-offs of n1 and n2, want %d and 0", got, count)
	}
}

// TestSuccessorTakesOverAfterItsOwnRestart checks that the right outlasts the agent, that a dead board is no confirmation, and that
// the fenced node waits behind the dead link.
func TestSuccessorTakesOverAfterItsOwnRestart(t *testing.T) {
	runPairTest(t, func(p *fencedPair) {
		p.boards["n1"].isDead.Store(true)
		p.network.isolate("n1")
		p.pass(3 * testLease)
		if status := p.nodes["n2"].agent.Status(); status.Master != "" || !status.Succession.Fencing {
			p.t.Errorf("with a dead board: got the master %q and %+v, want only attempts", status.Master, status.Succession)
		}
		p.killAgent("n2")
		p.boards["n1"].isDead.Store(false)
		p.boot("n2")
		p.run("n2 serves", func() bool { return slices.Equal(p.servingNodes(), []levels.NodeID{"n2"}) })
		p.pass(time.Minute)
		if why := p.nodes["n1"].agent.Status().Why; p.off["n1"] || !strings.Contains(why, "n1 has no permission to fence n2") {
			p.t.Errorf("n1 is off: %t, and says %q; want it on and waiting", p.off["n1"], why)
		}
		p.network.heal()
		p.waitReady("n2")
		p.requirePowerOffs(1)
	})
}

// TestRightEndsWithTheBoot lets only the successor return from a blackout.
func TestRightEndsWithTheBoot(t *testing.T) {
	runPairTest(t, func(p *fencedPair) {
		p.cut("n1")
		p.cut("n2")
		p.boot("n2")
		if p.pass(testWindow); len(p.servingNodes()) > 0 {
			p.t.Errorf("%v serves, want no master", p.servingNodes())
		}
		p.boot("n1")
		p.waitReady("")
		p.requirePowerOffs(0)
	})
}

// TestPlannedWorkOnTwoNodesCutsNoPower restarts the master's agent slowly, and reboots both nodes in turn and together.
func TestPlannedWorkOnTwoNodesCutsNoPower(t *testing.T) {
	runPairTest(t, func(p *fencedPair) {
		p.lives["n1"].end()
		p.requireSingleMaster(4 * testLease)
		p.boot("n1")
		p.waitReady("n1")
		for i, kind := range []levels.OperationKind{levels.OperationRollingReboot, levels.OperationClusterShutdown} {
			p.pass(2 * testLease)
			begin := time.Now()
			if _, err := p.requestOn("n1", "", machine.OperationRequested{Kind: kind}); err != nil {
				p.t.Fatal(err)
			}
			p.run("both have rebooted", func() bool { return len(p.down) == 2*(i+1) && len(p.off) == 1 })
			if p.waitReady(""); time.Since(begin) > 2*bootTime+testWindow/2 {
				p.t.Errorf("%v took %v, want no wait for a right", kind, time.Since(begin))
			}
		}
		p.requirePowerOffs(0)
	})
}

// TestChangeWaitsForLostSuccessor checks that a change is refused while the successor may take over, and succeeds afterwards.
func TestChangeWaitsForLostSuccessor(t *testing.T) {
	runPairTest(t, func(p *fencedPair) {
		change := func() error {
			_, err := p.nodes["n1"].agent.loop.Register.Change(p.t.Context(), func(*agreed.State) error { return nil })

			return err
		}
		p.cut("n2")
		p.pass(2 * testLease)
		if err := change(); !errors.Is(err, levels.ErrTryAgain) || errors.Is(err, agreed.ErrUnknownOutcome) ||
			!strings.Contains(err.Error(), "n2 is unreachable and may take over") {
			p.t.Errorf("got %v, want a refusal that names n2", err)
		}
		if p.pass(testWindow); change() != nil || !slices.Equal(p.servingNodes(), []levels.NodeID{"n1"}) {
			p.t.Errorf("after the window: got %v, and %v serves; want a change by n1", change(), p.servingNodes())
		}
		p.boot("n2")
		p.waitReady("n1")
		p.requirePowerOffs(0)
	})
}

// TestSuspendedMasterIsLeftToTheOperator checks the status also after a restart of the agent.
func TestSuspendedMasterIsLeftToTheOperator(t *testing.T) {
	runPairTest(t, func(p *fencedPair) {
		saysLeftOff := func() bool {
			status := p.nodes["n2"].agent.Status()

			return status != nil && slices.ContainsFunc(status.Diagnosis, func(problem levels.Problem) bool {
				return problem.Kind == levels.ProblemFenceLeftOff && strings.HasSuffix(problem.Text, "cssc fence on n1")
			})
		}
		p.boards["n1"].hasSuspended.Store(true)
		p.cut("n1")
		p.run("n2 serves and names n1", func() bool { return slices.Equal(p.servingNodes(), []levels.NodeID{"n2"}) && saysLeftOff() })
		p.pass(time.Minute)
		p.killAgent("n2")
		p.boot("n2")
		if p.pass(time.Minute); !p.off["n1"] || !saysLeftOff() {
			p.t.Fatalf("n1 is off: %t, and the status says so: %t; want both", p.off["n1"], saysLeftOff())
		}
		p.boot("n1")
		p.waitReady("n2")
		p.cut("n1")
		if p.pass(time.Minute); saysLeftOff() {
			p.t.Error("the status still says that n1 is left off, although it has run since")
		}
	})
}
