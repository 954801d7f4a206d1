package supervise

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/resync"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

const (
	// probeCallTimeout bounds a request to a node that was heard within the lease. silentCallTimeout is that for the others,
	// such as the master that has just failed.
	probeCallTimeout  = time.Second
	silentCallTimeout = 100 * time.Millisecond
	// freshProbeTimeout bounds the wait for a new probe on another node. After it, that node's previous result counts.
	freshProbeTimeout = 5 * time.Second
	// minProbeCallInterval and maxProbeCallInterval bound the interval between two requests.
	minProbeCallInterval = 20 * time.Millisecond
	maxProbeCallInterval = 500 * time.Millisecond
)

// probeRequest asks a node whether resources run there, in their units or outside. A new Key makes it probe again.
type probeRequest struct {
	Resources []string `json:"resources"`
	Key       string   `json:"key"`
}

type probeResponse struct {
	// Obstacles describe the resources that are not known to be stopped.
	Obstacles []string `json:"obstacles,omitempty"`
	// Pending means that the node still probes, or does not have one of the resources in its configuration yet.
	Pending bool `json:"pending,omitempty"`
}

// peerProbe is the key of a request, and the first round that begins after its arrival.
type peerProbe struct {
	key   string
	round int
}

func (f *feature) handleProbe(ctx context.Context, from levels.NodeID, request probeRequest) (probeResponse, error) {
	var answer probeResponse
	if err := f.Tasks.Do(ctx, func() { answer = f.probes.answerProbe(from, request) }); err != nil {
		return probeResponse{}, err
	}
	// Its stop may have failed, or this node's configuration may give it another role.
	started, err := f.Units.Port.StartedResources(ctx, request.Resources)
	if err != nil {
		return probeResponse{}, err
	}
	for _, name := range started {
		answer.Obstacles = append(answer.Obstacles, config.Resource{Name: name}.Unit()+" has not stopped")
	}

	return answer, nil
}

func (p *probePart) answerProbe(from levels.NodeID, request probeRequest) probeResponse {
	if p.requests[from].key != request.Key {
		p.wanted = p.begun + 1
		p.requests[from] = peerProbe{request.Key, p.wanted}
	}
	p.schedule()
	answer := probeResponse{Pending: p.ended < p.requests[from].round}
	for _, name := range request.Resources {
		switch result, isProbed := p.results[name]; {
		case !hasResource(p.Config().Resources, name):
			answer.Pending = true
		case result.mayRun:
			p.at = min(p.at, p.Clock().Add(resync.BusyInterval)) // the service is down until the next attempt
			answer.Obstacles = append(answer.Obstacles, result.describe(name))
		case !isProbed && p.begun > p.ended:
			answer.Obstacles = append(answer.Obstacles, "the first probe of resource "+name+" has not ended")
		}
	}

	return answer
}

// resourceGate returns a function for the task of the order. It waits until no reachable node runs one of the order's
// resources. After an error, the units must not be started.
func (p *probePart) resourceGate(order machine.StartUnits) func(context.Context) error {
	g := &startGate{feature: p.feature, target: order.Target, term: p.Role.Decision().Term}
	for _, r := range p.roleResources() {
		if r.Target == order.Target && (len(order.Units) == 0 || slices.Contains(order.Units, r.Unit())) {
			g.names = append(g.names, r.Name)
			g.units = append(g.units, r.Unit())
			g.limit = max(g.limit, p.Levels.StartTimeout(r.Unit()))
			p.applyProbe(r, p.results[r.Name]) // with the role, it is no longer a stray
		}
	}
	if len(g.names) == 0 {
		return nil
	}
	g.nodes = lists.Map(p.Election.Machine.Summary().Peers, func(other election.PeerView) levels.NodeID { return levels.NodeID(other.Node) })

	return g.wait
}

// startGate is the wait for other nodes before one start of resources.
type startGate struct {
	*feature

	target       levels.Target
	term         levels.Term
	names, units []string
	nodes        []levels.NodeID
	// limit is the time limit of the level. No unit starts meanwhile, so systemd would not end the wait.
	limit time.Duration
}

func (g *startGate) wait(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, g.limit+probeCallTimeout)
	defer cancel()
	active, _ := g.Units.Port.Active(ctx, g.units) // without an answer, all are asked for
	request := probeRequest{Key: rand.Text()}
	for i, unit := range g.units {
		if _, isActive := active[unit]; !isActive { // a restarted agent repeats its starts
			request.Resources = append(request.Resources, g.names[i])
		}
	}
	if len(request.Resources) == 0 || len(g.nodes) == 0 {
		return nil
	}
	errs := async.MapParallel(g.nodes, peer.MaxConcurrentCalls, func(node levels.NodeID) error { return g.waitForNode(ctx, node, request) })
	if err := cmp.Or(errs...); err != nil {
		return err
	}

	return g.inLoop(ctx, func() {})
}

// waitForNode asks a node until it has no obstacle. A node that does not answer keeps its obstacles while it is heard.
func (g *startGate) waitForNode(ctx context.Context, node levels.NodeID, request probeRequest) error {
	topic := fmt.Sprint("start gate ", g.target, " ", node)
	begin := time.Now()
	defer func() {
		ending, cancel := context.WithTimeout(context.WithoutCancel(ctx), probeCallTimeout)
		defer cancel()
		_ = g.Tasks.Enter(ending, func() { g.Problems.Clear(topic) })
	}()
	var obstacle error
	for interval := minProbeCallInterval; ; interval = min(interval+interval/8, maxProbeCallInterval) {
		isHeard := false
		if err := g.inLoop(ctx, func() {
			g.Problems.Check(topic, levels.ProblemStartBlocked, obstacle)
			isHeard = g.Roster.IsHeard(node)
		}); err != nil {
			return errors.Join(obstacle, err)
		}
		answer, err := g.ask(ctx, node, request, isHeard)
		switch {
		case err != nil && (!isHeard || errors.Is(err, levels.ErrRefused)): // it is unreachable, or refuses the request
			return nil
		case err != nil:
			answer.Pending = true
		case len(answer.Obstacles) > 0:
			obstacle = fmt.Errorf("the start of %s waits for %s: %s", g.target, node, strings.Join(peer.CleanList(answer.Obstacles), "; "))
		default:
			obstacle = nil
		}
		if obstacle == nil && (!answer.Pending || time.Since(begin) > freshProbeTimeout) {
			return nil
		}
		async.Sleep(ctx, interval)
	}
}

func (g *startGate) ask(ctx context.Context, node levels.NodeID, request probeRequest, isHeard bool) (probeResponse, error) {
	if !isHeard {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, silentCallTimeout)
		defer cancel()
	}

	return g.probe.Call(ctx, node, request)
}

// inLoop calls do in the event loop. It returns an error if the start is no longer wanted.
func (g *startGate) inLoop(ctx context.Context, do func()) error {
	role, _ := levels.ParseRole(g.target.Group)

	return g.Tasks.Try(ctx, func() error {
		do()
		run := g.View.Run
		isMaster := role == levels.RoleMaster
		isEnding := run != nil && (run.Sequence == levels.Shut || run.Sequence == levels.Demote && (isMaster || g.Role.Decision().Role != role))
		outdated := g.Election.RequireLease(isMaster, "start "+g.target.String())
		if isEnding || !g.Levels.MayRunUnitsOf(role) || isMaster && g.Role.Decision().Term != g.term {
			outdated = fmt.Errorf("start %s: this node is giving up the role", g.target)
		}
		for _, name := range g.names {
			if !slices.ContainsFunc(g.Config().Resources, func(r config.Resource) bool { return r.Name == name && r.Target == g.target }) {
				outdated = fmt.Errorf("start %s: the configuration of resource %s has changed meanwhile", g.target, name)
			}
		}

		return outdated
	})
}
