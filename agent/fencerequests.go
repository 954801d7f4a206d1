package agent

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/fence"
	"github.com/cssc-ha/cssc/levels"
)

const (
	methodBoot         = "boot"
	methodFenceHistory = "fence-history"
	methodFenceCheck   = "check-fence-devices"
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

func (a *Agent) handleBoot(context.Context, levels.NodeID, struct{}) (any, error) {
	return bootResponse{Incarnation: a.options.Incarnation}, nil
}

// bootOf returns the identifier of a node's current boot, or "" if the node does not answer.
func (a *Agent) bootOf(ctx context.Context, node levels.NodeID) string {
	answer, _ := callNode[bootResponse](ctx, a, outgoingCall{node, methodBoot, struct{}{}, bootQueryTimeout})

	return answer.Incarnation
}

// FenceHistory returns the newest attempts that a node has made first, as JSON documents of levels.FenceAttempt. An empty name
// means this node, and a limit of 0 all that fit into one response.
func (a *Agent) FenceHistory(ctx context.Context, node levels.NodeID, limit int) ([]string, error) {
	var answer fenceHistoryResponse
	isLocal, err := a.isLocal(node)
	if err == nil && isLocal {
		answer, err = a.fenceHistory(ctx, limit)
	} else if err == nil {
		answer, err = callIfAlive[fenceHistoryResponse](ctx, a, outgoingCall{node, methodFenceHistory, historyRequest{limit}, requestTimeout})
	}
	if err != nil && !isUnknownRequest(err) { // an earlier release has fenced no node
		return nil, fmt.Errorf("history of fencing: %w", err)
	}
	documents := make([]string, len(answer.Attempts))
	for i, attempt := range answer.Attempts {
		documents[i] = strings.ToValidUTF8(string(attempt), "?")
	}

	return documents, nil
}

func (a *Agent) handleFenceHistory(ctx context.Context, _ levels.NodeID, request historyRequest) (any, error) {
	return a.fenceHistory(ctx, max(0, request.Limit))
}

func (a *Agent) fenceHistory(ctx context.Context, limit int) (fenceHistoryResponse, error) {
	var answer fenceHistoryResponse
	attempts, err := query(ctx, a, func(l *loop, reply chan<- []levels.FenceAttempt) { reply <- l.fence.log.Newest(limit) })
	size := 0
	for _, attempt := range attempts {
		document, encodeErr := json.Marshal(attempt)
		if size += len(document) + 1; encodeErr != nil || size > responseLimit-textLimit {
			return answer, encodeErr
		}
		answer.Attempts = append(answer.Attempts, document)
	}

	return answer, err
}

// Fence begins a check of the devices on all nodes, a test or a power-on. It returns the ID of the attempt in FenceHistory, or 0
// for a check.
func (a *Agent) Fence(ctx context.Context, request levels.FenceRequest) (uint64, error) {
	isLocal, err := a.isLocal(request.Node)
	if err != nil {
		return 0, err
	}
	if request.Action == levels.FenceActionStatus {
		if request.DryRun {
			return 0, nil
		}

		return 0, a.checkFenceDevices(withRequester(ctx, request.By, ""))
	}
	var target levels.Status // gossip may not show a lock yet, or its end
	if request.Action == levels.FenceActionTest && !isLocal {
		_, err := callIfAlive[bootResponse](ctx, a, outgoingCall{request.Node, methodBoot, struct{}{}, bootQueryTimeout})
		if isUnknownRequest(err) {
			return 0, fmt.Errorf("%w: %s runs an earlier release, which cannot report its boot; upgrade it first", levels.ErrRefused, request.Node)
		}
		if document, err := a.NodeStatus(ctx, request.Node); err == nil && json.Unmarshal([]byte(document), &target) != nil {
			target = levels.Status{}
		}
	}
	type result struct {
		id  uint64
		err error
	}
	started, err := query(ctx, a, func(l *loop, reply chan<- result) {
		observed, _ := l.clusterViewWith(l.view, l.health.verdict)
		nodes := slices.Clone(observed.Nodes)
		if i := slices.IndexFunc(nodes, func(n levels.NodeView) bool { return n.Node == target.Node }); i >= 0 {
			nodes[i].Qualified, nodes[i].Role = target.Qualified, target.Role
		}
		id, err := l.fence.serve(request, nodes)
		reply <- result{id, err}
	})
	a.WaitPublished(ctx)

	return started.id, cmp.Or(err, started.err)
}

// checkFenceDevices begins the checks on every eligible node. A node that does not answer shows that in its status.
func (a *Agent) checkFenceDevices(ctx context.Context) error {
	c := a.config.Load()

	return errors.Join(mapParallel(c.Nodes, maxConcurrentResponses, func(node config.Node) (err error) {
		if node.Name == c.Levels.Node {
			_, err = a.handleFenceCheck(ctx, node.Name, struct{}{})
		} else if node.Eligible {
			_, err = callIfAlive[struct{}](ctx, a, outgoingCall{node.Name, methodFenceCheck, struct{}{}, requestTimeout})
			if !errors.Is(err, levels.ErrRefused) || isUnknownRequest(err) { // after a refusal, an old result would pass for a new one
				err = nil
			}
		}

		return err
	})...)
}

func (a *Agent) handleFenceCheck(ctx context.Context, _ levels.NodeID, _ struct{}) (any, error) {
	a.logRun(ctx, "check of the fence devices")
	err := a.callAndWait(ctx, func(l *loop) { l.fence.checkNow() })
	a.WaitPublished(ctx)

	return struct{}{}, err
}

func (p *fencePart) serve(request levels.FenceRequest, nodes []levels.NodeView) (uint64, error) {
	methods := slices.DeleteFunc(p.log.Methods(p.config.Load(), request.Node), func(m fence.Method) bool {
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
		return p.powerOn(request.Node, p.log.Methods(p.config.Load(), request.Node), cause), nil
	default:
		test := func(ctx context.Context, driver fence.Driver) error { return p.agent.testWiring(ctx, driver, methods) }

		return p.begin(request.Node, levels.FenceActionTest, cause, test).record.ID, nil
	}
}

// refusal returns why this node cannot use the devices of a request, which has that many methods.
func (p *fencePart) refusal(request levels.FenceRequest, methods int) error {
	switch c := p.config.Load(); {
	case request.Action != levels.FenceActionOn && request.Action != levels.FenceActionTest:
		return fmt.Errorf("%w: unknown action %.40q; want status, test or on", levels.ErrInvalid, request.Action)
	case request.Node == "" || request.Node == c.Levels.Node:
		return fmt.Errorf("%w: a node does not switch its own power; run the command on another node", levels.ErrRefused)
	case !p.hasDevice(request.Node):
		return fmt.Errorf("%w: %s has no [[fence]] entry, see cssc.toml(5)", levels.ErrRefused, request.Node)
	case methods == 0:
		return fmt.Errorf("%w: %s has no method %d; to list its methods: cssc fence list", levels.ErrRefused, request.Node, request.Method)
	case !c.Levels.Eligible:
		return fmt.Errorf("%w: this node takes no role, so it fences no node; run the command on one that does", levels.ErrRefused)
	case len(p.running) > 0:
		return fmt.Errorf("%w: this node is switching a node already; see: cssc fence history", levels.ErrOperationInProgress)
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
	case p.election.machine.IsPaused():
		return fmt.Errorf("%w: %w; to end the pause: cssc resume", levels.ErrRefused, errFencingPaused)
	case !node.Alive:
		return fmt.Errorf("%w: %s does not answer, so the test would prove nothing; to switch it on: cssc fence on %[2]s",
			levels.ErrRefused, target)
	case node.Qualified && node.Eligible || node.Role.Leads():
		return fmt.Errorf("%w: the test cuts the power of %s, so it must be locked; run: cssc lock %[2]s", levels.ErrRefused, target)
	case node.Version == "":
		return fmt.Errorf("%w: the state of %s has not arrived yet", levels.ErrTryAgain, target)
	case node.TroubleKind == levels.ProblemLeftoverUnits:
		return fmt.Errorf("%w: %s still runs services of the master; to find the cause: cssc explain %[2]s", levels.ErrRefused, target)
	case 2*(reachable-node.Votes()) <= all:
		return fmt.Errorf("%w: without %s the cluster has no quorum; first bring the other voters back, see: cssc nodes",
			levels.ErrRefused, target)
	default:
		return nil
	}
}

// testWiring tests the methods one after the other, until one fails.
func (a *Agent) testWiring(ctx context.Context, driver fence.Driver, methods []fence.Method) error {
	for _, method := range methods {
		if err := a.testMethod(ctx, driver, method); err != nil {
			return fmt.Errorf("method %d: %w", method.Number(), err)
		}
	}

	return nil
}

func (a *Agent) testMethod(ctx context.Context, driver fence.Driver, method fence.Method) error {
	c, target := a.config.Load(), method.Devices[0].Node
	var bystanders []levels.NodeID
	for _, node := range c.Nodes {
		if node.Name != target && node.Name != c.Levels.Node {
			bystanders = append(bystanders, node.Name)
		}
	}
	unmark := func() { _ = a.call(ctx, func(l *loop) { l.fence.setUnderTest("") }) }
	defer unmark()
	if err := a.markUnderTest(ctx, method); err != nil {
		return err
	}
	err := driver.Test(ctx, method, bystanders, unmark)
	if miswired, ok := errors.AsType[*fence.MiswiredError](err); ok {
		_ = a.call(ctx, func(l *loop) { l.fence.setMiswired(method.Key(), miswired.Evidence) })
	} else if err == nil {
		err = a.call(ctx, func(l *loop) { l.fence.setMiswired(method.Key(), "") })
	}

	return err
}

// markUnderTest waits until the node may be switched off, and saves the mark by which this node would notice after its next boot
// that it has switched itself off.
func (a *Agent) markUnderTest(ctx context.Context, method fence.Method) error {
	const interval = 250 * time.Millisecond
	for until := time.Now().Add(rejoinTimeout); ; {
		var obstacle error
		var flush func() error
		err := a.callAndWait(ctx, func(l *loop) {
			observed, _ := l.clusterViewWith(l.view, l.health.verdict)
			if obstacle, flush = l.fence.testObstacle(method.Devices[0].Node, observed.Nodes), l.fence.flush; obstacle == nil {
				l.fence.setUnderTest(method.Key())
			}
		})
		switch {
		case err != nil:
			return err
		case obstacle == nil:
			return flush()
		case time.Now().After(until), !sleep(ctx, interval):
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
