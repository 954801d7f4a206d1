package fencing

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/linux/fence"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// bootQueryTimeout is the time after which a node counts as silent in a check of the wiring.
	bootQueryTimeout = 2 * time.Second
	// rejoinTimeout bounds the wait of a test for the node to be ready for its next method.
	rejoinTimeout = time.Minute
)

type bootResponse struct {
	Incarnation string `json:"incarnation"`
}

type fenceHistoryResponse struct {
	Attempts []json.RawMessage `json:"attempts"`
}

func (f *Feature) handleBoot(context.Context, levels.NodeID, struct{}) (bootResponse, error) {
	return bootResponse{Incarnation: f.Incarnation}, nil
}

// bootOf returns the identifier of a node's current boot, or "" if the node does not answer.
func (f *Feature) bootOf(ctx context.Context, node levels.NodeID) string {
	answer, _ := f.boot.Call(ctx, node, struct{}{})

	return answer.Incarnation
}

// FenceHistory is agent.Agent.FenceHistory.
func (f *Feature) FenceHistory(ctx context.Context, node levels.NodeID, limit int) ([]string, error) {
	var answer fenceHistoryResponse
	_, err := f.IsLocal(node)
	if err == nil {
		answer, err = f.history.Call(ctx, cmp.Or(node, f.Self()), peer.ListRequest{Limit: limit})
	}
	if err != nil {
		return nil, fmt.Errorf("history of fencing: %w", err)
	}

	return peer.Documents(answer.Attempts), nil
}

func (f *Feature) handleHistory(ctx context.Context, _ levels.NodeID, request peer.ListRequest) (fenceHistoryResponse, error) {
	var answer fenceHistoryResponse
	attempts, err := tasks.Get(ctx, f.Tasks, func() []levels.FenceAttempt { return f.fence.log.Newest(max(0, request.Limit)) })
	size := 0
	for _, attempt := range attempts {
		document, encodeErr := json.Marshal(attempt)
		size += len(document) + 1
		if encodeErr != nil || size > peer.ResponseLimit-peer.TextLimit {
			return answer, encodeErr
		}
		answer.Attempts = append(answer.Attempts, document)
	}

	return answer, err
}

// Fence is agent.Agent.Fence.
func (f *Feature) Fence(ctx context.Context, request levels.FenceRequest) (uint64, error) {
	isLocal, err := f.IsLocal(request.Node)
	if err != nil {
		return 0, err
	}
	if request.Action == levels.FenceActionStatus {
		if request.DryRun {
			return 0, nil
		}

		return 0, f.checkFenceDevices(peer.WithRequester(ctx, request.By, ""))
	}
	var target levels.Status // gossip may not show a lock yet, or its end
	if request.Action == levels.FenceActionTest && !isLocal {
		if document, err := f.NodeStatus(ctx, request.Node); err == nil && json.Unmarshal([]byte(document), &target) != nil {
			target = levels.Status{}
		}
	}
	type result struct {
		id  uint64
		err error
	}
	started, err := tasks.Get(ctx, f.Tasks, func() result {
		nodes := f.Roster.Cluster().Shown()
		if i := slices.IndexFunc(nodes, func(n levels.NodeView) bool { return n.Node == target.Node }); i >= 0 {
			nodes[i].Qualified = target.Qualified
			nodes[i].Role = target.Role
		}
		id, err := f.fence.serve(request, nodes)

		return result{id, err}
	})
	f.WaitPublished(ctx)

	return started.id, cmp.Or(err, started.err)
}

// checkFenceDevices begins the checks on every eligible node. A node that does not answer shows that in its status.
func (f *Feature) checkFenceDevices(ctx context.Context) error {
	nodes := core.NodeNames(f.Config().Nodes, func(node config.Node) bool { return node.Eligible || node.Name == f.Self() })
	var errs []error
	for _, result := range f.checkDevices.All(ctx, nodes, struct{}{}) {
		// After a refusal, an old result would pass for a new one.
		if result.Node == f.Self() || errors.Is(result.Err, levels.ErrRefused) {
			errs = append(errs, result.Err)
		}
	}

	return errors.Join(errs...)
}

func (f *Feature) handleFenceCheck(ctx context.Context, _ levels.NodeID, _ struct{}) (struct{}, error) {
	f.LogRun(ctx, "check of the fence devices")
	err := f.Tasks.Do(ctx, f.fence.checkNow)
	f.WaitPublished(ctx)

	return struct{}{}, err
}

func (p *fencePart) serve(request levels.FenceRequest, nodes []levels.NodeView) (uint64, error) {
	methods := slices.DeleteFunc(p.log.Methods(p.Config(), request.Node), func(m fence.Method) bool {
		return request.Method != 0 && m.Number() != request.Method
	})
	err := p.refusal(request, len(methods))
	if err == nil && request.Action == levels.FenceActionTest {
		err = p.testObstacle(request.Node, nodes)
	}
	cause := "requested by " + request.By
	switch {
	case err != nil, request.DryRun:
		return 0, err
	case request.Action == levels.FenceActionOn:
		return p.powerOn(request.Node, p.log.Methods(p.Config(), request.Node), cause), nil
	default:
		test := func(ctx context.Context, driver fence.Driver) error { return p.testWiring(ctx, driver, methods) }

		return p.begin(request.Node, levels.FenceActionTest, cause, test).record.ID, nil
	}
}

// refusal returns why this node cannot use the devices of a request, which has that many methods.
func (p *fencePart) refusal(request levels.FenceRequest, methods int) error {
	switch c := p.Config(); {
	case request.Action != levels.FenceActionOn && request.Action != levels.FenceActionTest:
		return fmt.Errorf("%w: unknown action %.40q; want status, test or on", levels.ErrInvalid, request.Action)
	case request.Node == "" || request.Node == c.Levels.Node:
		return fmt.Errorf("%w: a node does not switch its own power; run the command on another node", levels.ErrRefused)
	case !p.hasDevice(request.Node):
		return fmt.Errorf("%w: %s has no [[fence]] entry, see cssc.toml(5)", levels.ErrRefused, request.Node)
	case methods == 0:
		return fmt.Errorf(advice.NoSuchMethod, levels.ErrRefused, request.Node, request.Method)
	case !c.Levels.Eligible:
		return fmt.Errorf("%w: this node takes no role, so it fences no node; run the command on one that does", levels.ErrRefused)
	case len(p.running) > 0:
		return fmt.Errorf(advice.SwitchingAlready, levels.ErrOperationInProgress)
	default:
		return nil
	}
}

// testObstacle returns why a node may not lose its power for a test now.
func (p *fencePart) testObstacle(target levels.NodeID, nodes []levels.NodeView) error {
	i := slices.IndexFunc(nodes, func(n levels.NodeView) bool { return n.Node == target })
	if i < 0 {
		return fmt.Errorf("%w: %q", levels.ErrNoSuchNode, target)
	}
	reachable, all := levels.CountVotes(nodes)
	switch node := &nodes[i]; {
	case p.Election.Machine.IsPaused():
		return fmt.Errorf(advice.TestInPause, levels.ErrRefused, ErrPaused)
	case !node.Alive:
		return fmt.Errorf(advice.TestOfSilentNode, levels.ErrRefused, target)
	case node.Qualified && node.Eligible || node.Role.Leads():
		return fmt.Errorf(advice.TestNeedsLock, levels.ErrRefused, target)
	case node.Version == "":
		return fmt.Errorf("%w: the state of %s has not arrived yet", levels.ErrTryAgain, target)
	case node.TroubleKind == levels.ProblemLeftoverUnits:
		return fmt.Errorf(advice.TestOfServingNode, levels.ErrRefused, target)
	case 2*(reachable-node.Votes()) <= all:
		return fmt.Errorf(advice.TestLosesQuorum, levels.ErrRefused, target)
	default:
		return nil
	}
}

// testWiring tests the methods one after the other, until one fails.
func (f *Feature) testWiring(ctx context.Context, driver fence.Driver, methods []fence.Method) error {
	for _, method := range methods {
		if err := f.testMethod(ctx, driver, method); err != nil {
			return fmt.Errorf("method %d: %w", method.Number(), err)
		}
	}

	return nil
}

func (f *Feature) testMethod(ctx context.Context, driver fence.Driver, method fence.Method) error {
	c := f.Config()
	target := method.Devices[0].Node
	bystanders := core.NodeNames(c.Nodes, func(node config.Node) bool { return node.Name != target && node.Name != c.Levels.Node })
	unmark := func() { _ = f.Tasks.Enter(ctx, func() { f.fence.setUnderTest("") }) }
	defer unmark()
	if err := f.markUnderTest(ctx, method); err != nil {
		return err
	}
	err := driver.Test(ctx, method, bystanders, unmark)
	if miswired, ok := errors.AsType[*fence.MiswiredError](err); ok {
		_ = f.SetMiswired(ctx, method, miswired.Evidence)
	} else if err == nil {
		err = f.SetMiswired(ctx, method, "")
	}

	return err
}

// markUnderTest waits until the node may be switched off, and saves the mark by which this node would notice after its next boot
// that it has switched itself off.
func (f *Feature) markUnderTest(ctx context.Context, method fence.Method) error {
	const interval = 250 * time.Millisecond
	for until := time.Now().Add(rejoinTimeout); ; {
		var obstacle error
		err := f.Tasks.Do(ctx, func() {
			nodes := f.Roster.Cluster().Shown()
			if obstacle = f.fence.testObstacle(method.Devices[0].Node, nodes); obstacle == nil {
				f.fence.setUnderTest(method.Key())
			}
		})
		switch {
		case err != nil:
			return err
		case obstacle == nil:
			return f.fence.flush()
		case time.Now().After(until), !async.Sleep(ctx, interval):
			return obstacle
		}
	}
}

func (p *fencePart) setUnderTest(key string) {
	if p.log.UnderTest != key {
		p.log.UnderTest = key
		p.save()
	}
}
