package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/cmd/cssc/doctor"
	"github.com/cssc-ha/cssc/internal/diagnose"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/keyring"
	"github.com/cssc-ha/cssc/units"
)

const (
	// doctorTimeout limits the whole command, nodeTimeout one request to another node.
	doctorTimeout = time.Minute
	nodeTimeout   = 3 * time.Second
	// clockSamples is the number of requests; the fastest response gives the most precise clock
	// reading.
	clockSamples = 3
	// clockSampleTime is the minimum time over which the rates of two lease clocks are compared.
	clockSampleTime = time.Second
)

// facts collects the input of the checks. Missing facts carry the reason.
func (a *app) facts(ctx context.Context) doctor.Facts {
	facts := doctor.Facts{CLI: version, Root: os.Geteuid() == 0}
	a.configFacts(ctx, &facts)
	members, err := a.agentFacts(ctx, &facts)
	if err != nil {
		facts.Agent.Why, facts.Keys.Why, facts.Members.Why = err.Error(), noAnswer, noAnswer
		if _, facts.Reach = classify(err); errors.Is(err, errNoAgent) {
			facts.Reach = []string{startAgentHint} // doctor adds the other hints itself
		}
	} else {
		facts.DryRunDenied = doctor.FactOf(a.checkOperations(ctx))
	}
	host, limits := a.host(ctx, hostRequest{members: members, address: ownAddress(facts.Config.Value)})
	if facts.Host = host; facts.Members.Why == "" {
		facts.Members, facts.MembersUnread = limits, max(0, len(members)-maxMembers)
	}

	return facts
}

// configFacts reads the configuration and checks what it names.
func (a *app) configFacts(ctx context.Context, facts *doctor.Facts) {
	loaded, err := loadUntilDone(ctx, configDir)
	facts.Config = doctor.FactOf(loaded, err)
	if invalid, ok := errors.AsType[*config.InvalidError](err); ok {
		for _, problem := range invalid.Problems {
			if !facts.Root && errors.Is(unix.Access(problem.File, unix.R_OK), fs.ErrPermission) {
				facts.Config.Why = "this user may not read " + problem.File + "; run as root"
			} else {
				facts.ConfigProblems = append(facts.ConfigProblems, problem.String())
			}
		}
	}
	if err != nil {
		return
	}
	ring, err := keyring.Load(loaded.Security.Keyring)
	facts.Keyring = doctor.FactOf(len(ring), err)
	for _, found := range a.graph(units.LevelRangesOf(loaded.Levels)) {
		facts.Units = append(facts.Units, doctor.Unit{Name: found.Key, Text: found.Text})
	}
	for _, found := range resourceFindings(ctx, loaded, true) {
		if found.Severity == "error" {
			facts.ResourceProblems = append(facts.ResourceProblems, found.line)
		} else {
			facts.ResourceWarnings = append(facts.ResourceWarnings, found.line)
		}
	}
}

const noAnswer = "the agent does not answer"

// agentFacts reads the facts from the agent and, through it, from the other nodes. It returns the
// members, or an error if the agent does not answer.
func (a *app) agentFacts(ctx context.Context, facts *doctor.Facts) ([]levels.MemberView, error) {
	agent, err := a.dial(ctx, a.address)
	if err != nil {
		return nil, err
	}
	defer func() { _ = agent.Close() }()
	asking, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	status, err := agent.Status(asking)
	if errors.Is(err, errNoAgent) {
		return nil, errNoAgent // the error of the bus has no useful details
	}
	if err != nil {
		return nil, err
	}
	facts.Agent.Value = doctor.Agent{
		Version: status.Version, Node: status.Node, State: status.State, Role: status.Role, Master: status.Master, Vice: status.Vice,
		Election: status.Election, Quorate: status.Quorate, Voters: status.Voters, VotersHeard: status.VotersHeard, Votes: status.Votes,
		Nodes: status.Nodes, Attention: diagnose.Local(status), Delayed: takeoverDelay(status),
	}
	if !diagnose.HasSeveralVoters(status) {
		return status.Members, nil
	}
	facts.Agent.Value.Obstacle = takeoverObstacle(asking, agent, status).Text
	var keys sync.WaitGroup // the request waits for missing nodes
	keys.Go(func() {
		facts.Keys = doctor.FactOf(a.readKeys(ctx))
	})
	facts.Others = a.readOtherNodes(ctx, agent, status)
	if status.Master == "" { // a new one may have been elected since
		if later, err := agent.Status(ctx); err == nil {
			facts.Agent.Value.Master, facts.Agent.Value.Quorate = later.Master, later.Quorate
		}
	}
	keys.Wait()

	return status.Members, nil
}

// readKeys asks for the keys of all nodes on its own connection: the agent answers the calls of one connection in order,
// and this one waits for missing nodes.
func (a *app) readKeys(ctx context.Context) ([]levels.KeyView, error) {
	ctx, cancel := context.WithTimeout(ctx, keysTimeout)
	defer cancel()
	agent, err := a.dial(ctx, a.address)
	if err != nil {
		return nil, err
	}
	defer func() { _ = agent.Close() }()

	return agent.Keys(ctx, levels.KeyRequest{Verb: levels.KeysList})
}

// takeoverDelay says why the node would not take over from a lost master now. It is empty without a master, which
// another check reports.
func takeoverDelay(status *levels.Status) string {
	if status.Master == "" || status.Master == status.Node {
		return ""
	}

	return status.Why
}

// readOtherNodes reads the status of every reachable node twice, to compare the rates of the
// clocks.
func (a *app) readOtherNodes(ctx context.Context, agent agentPort, status *levels.Status) []doctor.Other {
	first := map[levels.NodeID]reading{}
	begun := a.boot()
	for _, node := range status.Nodes {
		if !node.Self && node.Alive {
			first[node.Node] = a.read(ctx, agent, node.Node)
		}
	}
	if len(first) > 0 {
		sleep(ctx, clockSampleTime-a.boot().Sub(begun))
	}
	var others []doctor.Other
	for _, node := range status.Nodes {
		before, asked := first[node.Node]
		if !asked {
			continue
		}
		other := doctor.Other{Node: node.Node}
		switch {
		case before.err != nil:
			other.Why = strings.TrimPrefix(before.err.Error(), "status of "+string(node.Node)+": ")
		default:
			other.Attention = diagnose.Local(before.status)
			other.Delayed, other.Master, other.Nodes = takeoverDelay(before.status), before.status.Master, before.status.Nodes
			after := a.read(ctx, agent, node.Node)
			other.Clock = compareClocks(before, after)
			if after.err == nil {
				other.Master = cmp.Or(other.Master, after.status.Master)
			}
		}
		others = append(others, other)
	}

	return others
}

// sleep waits for d or until ctx ends.
func sleep(ctx context.Context, d time.Duration) {
	timer := time.NewTimer(max(0, d))
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
}

// reading is the response of another node, with this node's clocks before and after it.
type reading struct {
	status         *levels.Status
	err            error
	sent, received int64
	calendarNow    time.Time // at the time of the response
}

// read sends clockSamples requests and returns the fastest response.
func (a *app) read(ctx context.Context, agent agentPort, node levels.NodeID) reading {
	ctx, cancel := context.WithTimeout(ctx, nodeTimeout)
	defer cancel()
	var best reading
	for try := range clockSamples {
		r := reading{sent: a.lease()}
		r.status, r.err = agent.NodeStatus(ctx, string(node))
		r.received, r.calendarNow = a.lease(), a.now()
		if errors.Is(r.err, context.DeadlineExceeded) {
			r.err = fmt.Errorf("no answer within %v", nodeTimeout)
		}
		if try == 0 || (r.err == nil && (best.err != nil || r.took() < best.took())) {
			best = r
		}
		if r.err != nil && !errors.Is(r.err, levels.ErrBusy) {
			break
		}
	}

	return best
}

func (r reading) took() time.Duration { return time.Duration(r.received - r.sent) }

// compareClocks compares the clocks in two readings. The other node read its clocks at some time
// between request and response.
func compareClocks(one, two reading) doctor.Fact[doctor.Clock] {
	switch {
	case two.err != nil:
		return doctor.Fact[doctor.Clock]{Why: two.err.Error()}
	case one.status.Clock == nil || two.status.Clock == nil:
		return doctor.Fact[doctor.Clock]{Why: "its agent is too old to report them"}
	}
	half := two.took() / 2
	here := two.calendarNow.Add(-half)
	passed := two.midpoint() - one.midpoint()
	there := two.status.Clock.Lease - one.status.Clock.Lease
	wrong := half + one.took()/2

	return doctor.Fact[doctor.Clock]{Value: doctor.Clock{
		Ahead: time.UnixMicro(two.status.Clock.CalendarUSec).Sub(here), Error: half,
		Rate:      float64(there-passed) / float64(passed) * 1000,
		RateError: float64(wrong) / float64(passed) * 1000,
	}}
}

// midpoint returns the middle between request and response, the best estimate for the time of the
// reading.
func (r reading) midpoint() int64 { return r.sent + int64(r.took())/2 }

// ownAddress returns the address of this node in the node table; empty in a cluster of one.
func ownAddress(c config.Config) string {
	for _, node := range c.Nodes {
		if node.Name == c.Local.Node {
			return node.Address
		}
	}

	return ""
}
