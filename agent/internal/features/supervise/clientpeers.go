package supervise

import (
	"context"
	"net/netip"
	"slices"
	"syscall"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/checker"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/decide/clientnet"
	"github.com/cssc-ha/cssc/internal/decide/reach"
	"github.com/cssc-ha/cssc/internal/wire/checkwire"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// portTimeout bounds one connection or ping, and portsCallTimeout all tests of one node.
	portTimeout      = time.Second
	portsCallTimeout = 4 * time.Second
	// maxTesters bounds the nodes that one round asks.
	maxTesters = 3
)

// portsRequest asks a node to connect to ports of the master. It leaves out those that its own configuration does not name.
type portsRequest struct {
	Term    levels.Term      `json:"term"`
	Targets []netip.AddrPort `json:"targets"`
}

type portsResponse struct {
	Tests map[netip.AddrPort]reach.Test `json:"tests,omitempty"`
}

// selectTesters returns the nodes to ask: the eligible ones first, because their checker runs anyway.
func (p *clientPart) selectTesters() []levels.NodeView {
	var eligible, others []levels.NodeView
	for _, node := range p.Roster.Cluster().Nodes {
		switch {
		case node.Self || !node.Answers() || node.State.HasLeft():
		case node.Node == p.View.Vice:
			eligible = slices.Insert(eligible, 0, node.NodeView)
		case node.Eligible:
			eligible = append(eligible, node.NodeView)
		default:
			others = append(others, node.NodeView)
		}
	}

	return lists.Head(slices.Concat(eligible, others), maxTesters)
}

// portsRound is the task that collects the tests of one round.
type portsRound struct {
	*clientPart

	testers        []levels.NodeView
	followsFailure bool
	// ports are those of the round. wasOpen is a copy from the records of all ports, also of those whose service is down.
	ports   []clientPort
	wasOpen map[netip.AddrPort]bool
	// request has the ports that no node has reached yet.
	request portsRequest
	tests   map[netip.AddrPort][]reach.Test
}

// run asks one node first, so a healthy cluster needs one request. After a failure it asks all at once, since each may use its time limit.
func (r *portsRound) run(ctx context.Context) {
	r.testOwn(ctx)
	first := min(1, len(r.testers))
	if r.followsFailure {
		first = 0
	}
	r.ask(ctx, r.testers[:first])
	r.ask(ctx, r.testers[first:])
}

// ask adds the tests of some nodes, and leaves in the request the ports that none has reached.
func (r *portsRound) ask(ctx context.Context, nodes []levels.NodeView) {
	if len(r.request.Targets) == 0 {
		return
	}
	answers := async.MapParallel(nodes, len(nodes), func(node levels.NodeView) portsResponse {
		answer, _ := r.test.Call(ctx, node.Node, r.request)

		return answer
	})
	for i, node := range nodes {
		for _, target := range r.request.Targets {
			if test, isTested := answers[i].Tests[target]; isTested {
				test.Node = node.Node
				test.Failure = peer.Clean(test.Failure)
				r.tests[target] = append(r.tests[target], test)
			}
		}
	}
	r.request.Targets = slices.DeleteFunc(r.request.Targets, func(target netip.AddrPort) bool {
		return slices.ContainsFunc(r.tests[target], reach.Test.Passes)
	})
}

// testOwn connects from the master itself, and puts into the request the ports that do not refuse it. No other node could reach the rest.
func (r *portsRound) testOwn(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, portsCallTimeout)
	defer cancel()
	attempts, err := checker.OpenAttempts(ctx, r.dial, r.Units)
	if err != nil {
		return // the checks report a checker that fails
	}
	var refused []clientPort
	results, _ := attempts.Run(lists.Map(r.ports, func(port clientPort) config.HealthCheck { return connectCheck(port.target) })...)
	for i, result := range results {
		if result.Output == syscall.ECONNREFUSED.Error() {
			refused = append(refused, r.ports[i])
		} else {
			r.request.Targets = append(r.request.Targets, r.ports[i].target)
		}
	}
	accepts := func(targets ...netip.AddrPort) bool {
		results, _ := attempts.Run(lists.Map(targets, connectCheck)...)

		return slices.ContainsFunc(results, func(result checkwire.Result) bool { return result.State == levels.CheckPassing })
	}
	for _, port := range refused {
		refusal := reach.Refusal{
			WasOpen: r.wasOpen[port.target], IsOnNode: accepts(onNode(port.target)...), IsOnChecked: accepts(port.checked),
		}
		for other, wasOpen := range r.wasOpen {
			isNeighbor := (other.Port() == port.target.Port()) != (other.Addr() == port.target.Addr())
			refusal.HasOpenNeighbor = refusal.HasOpenNeighbor || isNeighbor && (wasOpen || accepts(other))
		}
		if refusal.ShutsOutClients() {
			r.tests[port.target] = []reach.Test{{Failure: syscall.ECONNREFUSED.Error(), IsRefusal: true}}
		}
	}
}

// onNode returns the same port on the node's own addresses in the network of the target.
func onNode(target netip.AddrPort) (targets []netip.AddrPort) {
	all, _ := config.Interfaces() // the check of the link reports an error
	for _, one := range all {
		for _, own := range one.Addresses {
			if own.Contains(target.Addr()) && own.Addr() != target.Addr() {
				targets = append(targets, netip.AddrPortFrom(own.Addr(), target.Port()))
			}
		}
	}

	return targets
}

func connectCheck(target netip.AddrPort) config.HealthCheck {
	return config.HealthCheck{Kind: config.CheckTCP, Target: target.String(), Timeout: portTimeout}
}

func (p *clientPart) handleTest(ctx context.Context, _ levels.NodeID, request portsRequest) (answer portsResponse, _ error) {
	ctx, cancel := context.WithTimeout(ctx, portsCallTimeout)
	defer cancel()
	ports, err := tasks.Get(ctx, p.Tasks, func() []clientPort { return p.admitTest(request) })
	if err != nil || len(ports) == 0 {
		return answer, err
	}
	attempts, err := checker.OpenAttempts(ctx, p.dial, p.Units)
	if err != nil {
		return answer, err
	}
	tests, err := testPorts(attempts, ports)
	if err != nil {
		return answer, err
	}

	return tasks.Get(ctx, p.Tasks, func() portsResponse {
		for target, test := range tests {
			if !test.Passes() && !test.HasEcho && reach.Any(p.View.Checks, missesNeighbors) {
				delete(tests, target)
			} else if record := p.records[target]; record != nil {
				record.Note(request.Term, test)
				test.HasPassed = record.HasPassed(request.Term)
				tests[target] = test
			}
		}

		return portsResponse{tests}
	})
}

// missesNeighbors reports whether no machine answers this node. A failed test would then blame the master for a fault of this node.
func missesNeighbors(r clientnet.Reading) bool {
	return r.Sensor == clientnet.Neighbors && r.HasMissedReply
}

// admitTest returns the ports of a request that this node tests. On a witness it keeps the checker from exiting before the next round.
func (p *clientPart) admitTest(request portsRequest) []clientPort {
	ports := lists.Without(p.ports, func(port clientPort) bool { return !slices.Contains(request.Targets, port.target) })
	if len(ports) == 0 || !checker.IsInService(p.Units) {
		return nil
	}
	if !p.source.Levels.Eligible {
		p.Tasks.Run(2*portInterval, func(ctx context.Context) tasks.Result {
			if _, err := checker.OpenAttempts(ctx, p.dial, p.Units); err == nil {
				<-ctx.Done()
			}

			return nil
		})
	}

	return ports
}

// testPorts connects to the ports on whose network this node has a carrier, and pings the address of each that fails.
func testPorts(attempts *checker.Attempts, ports []clientPort) (map[netip.AddrPort]reach.Test, error) {
	var connects, pings []config.HealthCheck
	var linked, failed []netip.AddrPort
	links := lists.Map(ports, func(port clientPort) config.HealthCheck {
		return config.HealthCheck{Kind: config.CheckLink, Network: port.network, Timeout: portTimeout}
	})
	results, err := attempts.Run(links...)
	if err != nil {
		return nil, err
	}
	for i, result := range results {
		if result.State == levels.CheckPassing {
			linked = append(linked, ports[i].target)
			connects = append(connects, connectCheck(ports[i].target))
		}
	}
	if results, err = attempts.Run(connects...); err != nil {
		return nil, err
	}
	tests := map[netip.AddrPort]reach.Test{}
	for i, result := range results {
		tests[linked[i]] = reach.Test{Failure: result.Output}
		if result.State != levels.CheckPassing {
			failed = append(failed, linked[i])
			pings = append(pings, config.HealthCheck{Kind: config.CheckPing, Target: linked[i].Addr().String(), Timeout: portTimeout})
		}
	}
	results, err = attempts.Run(pings...)
	for i, result := range results {
		tests[failed[i]] = reach.Test{Failure: tests[failed[i]].Failure, HasEcho: result.State == levels.CheckPassing}
	}

	return tests, err
}
