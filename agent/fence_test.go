package agent

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/features/fencing"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/linux/fence"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// scriptedBoard is the device of n3 as one node sees it. It switches nothing, and needs a second for each request.
type scriptedBoard struct {
	mu sync.Mutex
	// status is its answer to that action. Unless err is nil, every action fails.
	status levels.FenceState
	err    error
	calls  []levels.FenceAction
	// delay adds to the time of each request.
	delay time.Duration
}

func (b *scriptedBoard) Run(ctx context.Context, request fence.Request) fence.Result {
	b.mu.Lock()
	delay := time.Second + b.delay
	b.mu.Unlock()
	async.Sleep(ctx, delay)
	b.mu.Lock()
	defer b.mu.Unlock()
	switch b.calls = append(b.calls, request.Action); {
	case b.err != nil:
		return fence.Failure(b.err)
	case request.Action == levels.FenceActionStatus:
		return fence.Result{State: b.status}
	default:
		return fence.Result{State: levels.FenceState(request.Action), Effect: levels.FenceSwitchedOff}
	}
}

func (b *scriptedBoard) set(status levels.FenceState, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.status, b.err = status, err
}

func (b *scriptedBoard) count(action levels.FenceAction) int {
	b.mu.Lock()
	defer b.mu.Unlock()

	return len(slices.DeleteFunc(slices.Clone(b.calls), func(call levels.FenceAction) bool { return call != action }))
}

// runBoardTest runs a formed cluster in which n3 has a device. The scenario gets n2 and its view of that device.
func runBoardTest(t *testing.T, scenario func(c *cluster, n2 *testEnv, board *scriptedBoard)) {
	t.Helper()
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		waitDevice(c.nodes["n2"], levels.FenceOn)
		scenario(c, c.nodes["n2"], c.nodes["n2"].fence.(*scriptedBoard))
	}, func(c *cluster) {
		for _, w := range c.nodes {
			w.fence = &scriptedBoard{status: levels.FenceOn}
			w.config.Fences = []config.Fence{{Node: "n3", Number: 1, Agent: "fence_x", Method: 1, Timeout: time.Minute}}
		}
	})
}

func waitDevice(w *testEnv, state levels.FenceState) *levels.Status {
	w.t.Helper()

	return w.waitStatus("the device is "+string(state), func(s *levels.Status) bool {
		return len(s.FenceDevices) == 1 && s.FenceDevices[0].State == state && !s.FenceDevices[0].IsChecking
	})
}

func withFencing(w *testEnv, do func(p *fencing.Feature)) {
	w.t.Helper()
	if err := w.agent.inLoop(w.t.Context(), func(l *loop) { do(l.features.fencing) }); err != nil {
		w.t.Fatal(err)
	}
}

func requestFence(w *testEnv, action levels.FenceAction, node levels.NodeID) error {
	_, err := w.agent.Fence(w.t.Context(), levels.FenceRequest{Action: action, Node: node, By: "test"})

	return err
}

// fenceOutcomes returns the history of n2, oldest first, as n1 reads it.
func fenceOutcomes(c *cluster) string {
	c.t.Helper()
	documents, err := c.nodes["n1"].agent.FenceHistory(c.t.Context(), "n2", 0)
	var outcomes []string
	for _, document := range slices.Backward(documents) {
		var attempt levels.FenceAttempt
		err = errors.Join(err, json.Unmarshal([]byte(document), &attempt))
		outcomes = append(outcomes, string(attempt.Action)+" "+string(attempt.Outcome))
	}
	if err != nil {
		c.t.Fatal(err)
	}

	return strings.Join(outcomes, ", ")
}

func TestFailedFenceDeviceIsReportedOnAllNodesUntilItAnswers(t *testing.T) {
	runBoardTest(t, func(c *cluster, n2 *testEnv, board *scriptedBoard) {
		if time.Sleep(59 * time.Minute); board.count(levels.FenceActionStatus) != 1 {
			t.Errorf("%d checks within an hour, want the one at the start", board.count(levels.FenceActionStatus))
		}
		time.Sleep(2 * time.Minute)
		board.set(levels.FenceOn, errors.New("wrong password"))
		if err := requestFence(c.nodes["n1"], levels.FenceActionStatus, ""); err != nil {
			t.Fatal(err)
		}
		hasProblem := func(s *levels.Status) bool {
			return slices.ContainsFunc(s.Diagnosis, func(p levels.Problem) bool { return p.Kind == levels.ProblemFenceDevice && p.Node == "n2" })
		}
		for _, w := range c.nodes {
			w.waitStatus("the problem of n2", hasProblem)
		}
		time.Sleep(80 * time.Second)
		if got := board.count(levels.FenceActionStatus); got != 4 {
			t.Errorf("%d checks, want 4: at the start, after an hour, on request and after 30 s", got)
		}
		board.set(levels.FenceOn, nil)
		for _, w := range c.nodes {
			w.waitStatus("no problem", func(s *levels.Status) bool { return !hasProblem(s) })
		}
		c.waitFormed()
	})
}

// TestConfirmationBelongsToItsAttempt cancels an attempt, lets one fail, and kills the agent during another.
func TestConfirmationBelongsToItsAttempt(t *testing.T) {
	runBoardTest(t, func(c *cluster, n2 *testEnv, board *scriptedBoard) {
		results := make(chan error, 4)
		powerOff := func() (cancel func()) {
			withFencing(n2, func(p *fencing.Feature) { cancel = p.PowerOff("n3", "test", func(err error) { results <- err }) })

			return cancel
		}
		cancel := powerOff()
		time.Sleep(time.Second / 2)
		withFencing(n2, func(*fencing.Feature) { cancel(); cancel() })
		time.Sleep(time.Second)
		board.set(levels.FenceOn, errors.New("dead"))
		powerOff()
		if err := <-results; err == nil || !strings.Contains(err.Error(), "n3/1 (fence_x): dead") {
			t.Errorf("the first result is %v, want the failure of the second attempt", err)
		}
		board.set(levels.FenceOn, nil)
		powerOff()
		if err := <-results; err != nil {
			t.Errorf("got %v, want a confirmation", err)
		}
		powerOff()
		time.Sleep(time.Second / 10)
		c.lives["n2"].end()
		c.lives["n2"] = n2.startAgent()
		waitDevice(n2, levels.FenceOn)
		if got, want := fenceOutcomes(c), "off canceled, off failed, off confirmed, off interrupted"; got != want || len(results) > 0 {
			t.Errorf("history %q and %d more results, want %q and none", got, len(results), want)
		}
	})
}

func TestPauseEndsAndRefusesPowerOff(t *testing.T) {
	runBoardTest(t, func(c *cluster, n2 *testEnv, board *scriptedBoard) {
		board.mu.Lock()
		board.delay = 20 * time.Second
		board.mu.Unlock()
		results := make(chan error, 2)
		powerOff := func() {
			withFencing(n2, func(p *fencing.Feature) { p.PowerOff("n3", "test", func(err error) { results <- err }) })
		}
		powerOff()
		if _, err := n2.agent.Pause(c.t.Context(), levels.PauseRequest{Length: time.Hour, By: "test"}); err != nil {
			t.Fatal(err)
		}
		running := <-results
		powerOff()
		if later := <-results; !errors.Is(running, fencing.ErrPaused) || !errors.Is(later, fencing.ErrPaused) || board.count(levels.FenceActionOff) > 1 {
			t.Errorf("got %v and %v after %d power-offs, want the pause for both, and no second one", running, later, board.count(levels.FenceActionOff))
		}
		if err := requestFence(n2, levels.FenceActionTest, "n3"); !errors.Is(err, fencing.ErrPaused) {
			t.Errorf("a test: %v, want it refused for the pause", err)
		}
	})
}

func TestMiswiredDeviceNeverConfirms(t *testing.T) {
	runBoardTest(t, func(c *cluster, n2 *testEnv, board *scriptedBoard) {
		board.set(levels.FenceOff, nil)
		if err := requestFence(n2, levels.FenceActionStatus, ""); err != nil {
			t.Fatal(err)
		}
		waitDevice(n2, levels.FenceMiswired)
		board.set(levels.FenceOn, nil) // the other machine was switched on
		c.lives["n2"].end()
		c.lives["n2"] = n2.startAgent()
		waitDevice(n2, levels.FenceMiswired)
		result := make(chan error, 1)
		withFencing(n2, func(p *fencing.Feature) { p.PowerOff("n3", "test", func(err error) { result <- err }) })
		if err := <-result; err == nil || board.count(levels.FenceActionOff) > 0 {
			t.Errorf("got %v after %d power-offs, want a failure and none", err, board.count(levels.FenceActionOff))
		}
	})
}

// TestFindingsReachNodeThatWasAway lets n2 find the fault and then pass a test, each while the agent of n1 restarts.
func TestFindingsReachNodeThatWasAway(t *testing.T) {
	runBoardTest(t, func(c *cluster, n2 *testEnv, _ *scriptedBoard) {
		for _, step := range []struct {
			evidence string
			want     levels.FenceState
		}{{"it switches n4", levels.FenceMiswired}, {"", levels.FenceOn}} {
			c.lives["n1"].end()
			if err := n2.agent.loop.features.fencing.SetMiswired(c.t.Context(), new(fence.Log).Methods(&n2.config, "n3")[0], step.evidence); err != nil {
				t.Fatal(err)
			}
			time.Sleep(5 * time.Second)
			c.lives["n1"] = c.nodes["n1"].startAgent()
			if got := waitDevice(c.nodes["n1"], step.want).FenceDevices[0].Error; got != step.evidence {
				t.Errorf("n1 shows %q, want %q", got, step.evidence)
			}
		}
	})
}

func TestFenceTestNeedsLockedNodeAndFindsThatItRunsOn(t *testing.T) {
	runBoardTest(t, func(c *cluster, n2 *testEnv, board *scriptedBoard) {
		for node, want := range map[levels.NodeID]string{"n3": "must be locked", "n2": "its own power", "n1": "has no [[fence]] entry"} {
			if err := requestFence(n2, levels.FenceActionTest, node); !errors.Is(err, levels.ErrRefused) || !strings.Contains(err.Error(), want) {
				t.Errorf("test of %s: %v, want a refusal with %q", node, err, want)
			}
		}
		if err := requestFence(n2, levels.FenceActionOff, "n3"); !errors.Is(err, levels.ErrInvalid) {
			t.Errorf("a client's power-off: %v, want it invalid", err)
		}
		if _, _, err := n2.agent.OperationOn(c.t.Context(), "n3", machine.OperationRequested{Kind: levels.OperationDisqualify, By: "test"}); err != nil {
			t.Fatal(err)
		}
		n2.waitStatus("n3 is locked", func(s *levels.Status) bool { return !s.Nodes[2].Qualified })
		if err := requestFence(n2, levels.FenceActionTest, "n3"); err != nil {
			t.Fatal(err)
		}
		waitDevice(n2, levels.FenceMiswired)
		time.Sleep(time.Second)
		if got := fenceOutcomes(c); got != "test failed" || board.count(levels.FenceActionOn) != 1 {
			t.Errorf("history %q, %d power-ons; want a failed test that has restored the power", got, board.count(levels.FenceActionOn))
		}
		c.killAgent("n1")
		defer func() { c.lives["n1"] = c.nodes["n1"].startAgent() }()
		n2.waitStatus("n1 is silent", func(s *levels.Status) bool { return !s.Nodes[0].Alive })
		if err := requestFence(n2, levels.FenceActionTest, "n3"); err == nil || !strings.Contains(err.Error(), "no quorum") {
			t.Errorf("test of a voter that the quorum needs: %v, want a refusal", err)
		}
	})
}

func TestPlanHasTheWarningsAboutFenceDevices(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		time.Sleep(2 * time.Second)
		const device = "agent = 'fence_apc'\noptions = { plug = 1 }\n"
		text := tableOf("", "n1", "n2", "n3") + "[[fence]]\nnode = 'n1'\n" + device + "[[fence]]\nnode = 'n2'\n" + device
		plan, err := c.nodes["n3"].agent.Apply(c.t.Context(), levels.ApplyRequest{File: []byte(text), DryRun: true})
		isWarning := func(line string) bool {
			return strings.HasPrefix(line, levels.PlanWarning) && strings.Contains(line, "have the same agent and options")
		}
		if err != nil || !slices.ContainsFunc(plan, isWarning) {
			t.Errorf("got the plan %q, %v; want a warning about the plug", plan, err)
		}
	}, withFiles)
}

func TestFailoverAfterABootWaitsForTheFirstAnswers(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		machines := c.machines()
		machines.cut("n1")
		machines.cut("n2")
		c.network.isolate("n2")
		machines.boot("n2")
		c.nodes["n2"].waitStatus("a qualified node", func(s *levels.Status) bool { return s.Qualified })
		time.Sleep(testLease / 4)
		time.AfterFunc(testLease/2, c.network.heal)
		if err := c.confirmOff("n2", "n1"); err != nil {
			c.t.Errorf("n3 runs, but the statement about n1 is refused: %v", err)
		}
	}, withFiles)
}

func TestFailoverAsksTheFenceDeviceFirst(t *testing.T) {
	for name, c := range map[string]struct {
		state     levels.FenceState
		err       error
		force     bool
		isRefused bool
	}{
		"on":        {state: levels.FenceOn, isRefused: true},
		"forced":    {state: levels.FenceOn, force: true},
		"off":       {state: levels.FenceOff},
		"no answer": {err: errors.New("no answer")},
	} {
		runBoardTest(t, func(cluster *cluster, n2 *testEnv, board *scriptedBoard) {
			machines := cluster.machines()
			machines.cut("n1")
			machines.cut("n3")
			n2.waitStatus("no master", func(s *levels.Status) bool { return s.Headless })
			board.set(c.state, c.err)
			err := n2.agent.Failover(cluster.t.Context(), levels.FailoverRequest{Fenced: "n1,n3", Force: c.force})
			if isRefused := errors.Is(err, levels.ErrRefused) && strings.Contains(err.Error(), "n3 reports that it has power"); isRefused !=
				c.isRefused || !isRefused && err != nil {
				t.Errorf("%s: got %v", name, err)
			}
			if err == nil {
				cluster.waitRole("n2", levels.RoleMaster)
			}
		})
	}
}
