package doctor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/lease"
	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/doctor/checks"
	"github.com/cssc-ha/cssc/cmd/cssc/configure"
	"github.com/cssc-ha/cssc/cmd/cssc/render"
	"github.com/cssc-ha/cssc/cmd/cssc/setup"
	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/release"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/internal/linux/nodecheck"
	"github.com/cssc-ha/cssc/internal/linux/watchdog"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/keyring"
	"github.com/cssc-ha/cssc/units"
)

const (
	// doctorTimeout limits the whole command, NodeTimeout one request to another node.
	doctorTimeout = time.Minute
	// clockSamples is the number of requests; the fastest response gives the most precise clock
	// reading.
	clockSamples = 3
	// clockSampleTime is the minimum time over which the rates of two lease clocks are compared.
	clockSampleTime = time.Second
)

// facts collects the input of the checks. Missing facts carry the reason.
func facts(ctx context.Context, a *cli.App) checks.Facts {
	facts := checks.Facts{CLI: release.Version(), Root: os.Geteuid() == 0}
	configFacts(ctx, a, &facts)
	selected := a
	a = a.InGroup("")
	err := a.WithAgent(ctx, 0, func(ctx context.Context, agent *cli.Agent) error { return agentFacts(ctx, a, agent, &facts) })
	if err != nil {
		facts.Agent.Why = err.Error()
		facts.Keys.Why = checks.NoAgent
		facts.Members.Why = checks.NoAgent
		_, facts.Reach = cli.Classify(err)
		if errors.Is(err, dbusapi.ErrNoAgent) {
			facts.Reach = []string{cli.StartAgentHint} // doctor adds the other hints itself
		}
	} else {
		facts.DryRunDenied = checks.FactOf(checkOperations(ctx, a))
		facts.NetworkNotes = configure.NetworkNotes(ctx, a, &facts.Agent.Value.Status, &facts.Config.Value)
	}
	members := facts.Agent.Value.Members
	self, _ := setup.OwnEntry(&facts.Config.Value) // a cluster of one has none
	host, limits := readHost(ctx, members, self.Address, "")
	facts.Host = host
	if facts.Members.Why == "" {
		facts.Members = limits
		facts.MembersUnread = max(0, len(members)-cli.MaxMembers)
	}
	facts.Groups = groupFacts(ctx, selected, facts)

	return facts
}

// groupFacts returns the facts of the machine with those of each group that the command covers.
func groupFacts(ctx context.Context, a *cli.App, machine checks.Facts) []checks.Facts {
	groups := lists.Filter(machine.Agent.Value.Groups, func(group levels.GroupView) bool { return a.Covers(group.Name) })

	return lists.Map(cli.AskGroups(ctx, a, groups, func(own *cli.App, status *levels.Status) (checks.Facts, error) {
		facts := machine
		loaded, _ := machine.Config.Value.OfGroup(own.Group)
		host, limits := readHost(ctx, status.Members, "", own.Group)
		facts.Config.Value = *loaded
		facts.Host = host
		facts.Members = limits
		err := own.WithAgent(ctx, 0, func(ctx context.Context, agent *cli.Agent) error { return agentFacts(ctx, own, agent, &facts) })

		return facts, err
	}), func(answer cli.GroupAnswer[checks.Facts]) checks.Facts {
		answer.Value.Group = answer.Group
		if answer.Err != nil {
			answer.Value.Agent.Why = answer.Err.Error()
		}

		return answer.Value
	})
}

// checkOperations tries a dry run on a connection of its own, on which polkit asks for no password.
func checkOperations(ctx context.Context, a *cli.App) (isDenied bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, cli.CallTimeout)
	defer cancel()
	client, err := dbusapi.Connect(ctx, dbusapi.ClientOptions{Address: a.Address, Group: cli.GroupName(a.Group)})
	if err != nil {
		return false, err
	}
	defer func() { _ = client.Close() }()

	return client.CheckOperations(ctx)
}

// configFacts reads the configuration and checks what it names.
func configFacts(ctx context.Context, a *cli.App, facts *checks.Facts) {
	loaded, err := loadUntilDone(ctx, names.ConfigDir)
	facts.Config = checks.FactOf(loaded, err)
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
	facts.MissingNames = lists.Map(nameFindings(ctx, loaded), func(found finding) string { return found.line })
	facts.Links = checks.FactOf(linkFacts(&loaded))
	if path := loaded.Mastership.Watchdog; path != "" {
		facts.Watchdog = checks.WatchdogDevice{
			Exists: cli.Exists(path), Identity: watchdog.Attribute(path, "identity"), CannotStop: watchdog.Attribute(path, "nowayout") == "1",
		}
	}
	ring, err := keyring.Load(loaded.Security.Keyring)
	facts.Keyring = checks.FactOf(len(ring), err)
	for _, found := range (verifier{App: a, find: nodecheck.Findings}).serviceFindings(ctx, loaded) {
		switch found.kind {
		case serviceunit.FindingDisk:
			facts.ResourceWarnings = append(facts.ResourceWarnings, found.line)
		case serviceunit.FindingAddress, serviceunit.FindingCheck, string(units.FindingMaybeOutside):
			facts.UnitNotes = append(facts.UnitNotes, found.Key+": "+found.Text)
		default:
			facts.Units = append(facts.Units, found.Key+": "+found.Text)
		}
	}
	for _, found := range ofGroups(a, loaded, func(c config.Config) []finding { return resourceFindings(ctx, c, true) }) {
		if found.Severity == "error" {
			facts.ResourceProblems = append(facts.ResourceProblems, found.line)
		} else {
			facts.ResourceWarnings = append(facts.ResourceWarnings, found.line)
		}
	}
}

// agentFacts reads the facts from the agent and, through it, from the other nodes.
func agentFacts(ctx context.Context, a *cli.App, agent *cli.Agent, facts *checks.Facts) error {
	asking, cancel := context.WithTimeout(ctx, cli.CallTimeout)
	defer cancel()
	status, err := agent.Status(asking)
	if errors.Is(err, dbusapi.ErrNoAgent) {
		return dbusapi.ErrNoAgent // the error of the bus has no useful details
	}
	if err != nil {
		return err
	}
	facts.Agent.Value = checks.Agent{Status: *status, Attention: diagnose.Local(status), Delayed: takeoverDelay(status)}
	facts.Agent.Value.Recovery = recoveryTexts(a, status)
	if !diagnose.HasSeveralVoters(status) {
		return nil
	}
	facts.Agent.Value.Obstacle = render.TakeoverObstacle(asking, agent, status).Text
	// The keys need their own connection: the agent answers the calls of one connection in order, and this call waits
	// for missing nodes.
	var keys sync.WaitGroup
	defer keys.Wait()
	keys.Go(func() {
		ctx, cancel := context.WithTimeout(ctx, cli.KeysTimeout)
		defer cancel()
		if a.Group == "" {
			facts.Keys = checks.FactOf(a.ListKeys(ctx))
		}
	})
	facts.Others = readOtherNodes(ctx, a, status)
	if status.Master == "" { // a new one may have been elected since
		if later, err := agent.Status(ctx); err == nil {
			facts.Agent.Value.Master = later.Master
			facts.Agent.Value.Quorate = later.Quorate
		}
	}

	return nil
}

// takeoverDelay says why the node would not take over from a lost master now. It is empty without a master, which
// another check reports.
func takeoverDelay(status *levels.Status) string {
	if status.Master == "" || status.Master == status.Node {
		return ""
	}

	return status.Why
}

// readOtherNodes reads the status of every reachable node twice, to compare the rates of the clocks.
func readOtherNodes(ctx context.Context, a *cli.App, status *levels.Status) []checks.Other {
	nodes := diagnose.NodeNames(diagnose.Agents(status), func(node levels.NodeView) bool { return !node.Self && node.MayAnswer() })
	answers := cli.AskAll(ctx, a, nodes, func(ctx context.Context, agent *cli.Agent, node levels.NodeID) (other checks.Other, _ error) {
		var clock lease.Clock
		before := read(ctx, a, agent, node, &clock)
		if before.err != nil {
			return other, before.err
		}
		other.Attention = diagnose.Local(before.status)
		other.Recovery = recoveryTexts(a, before.status)
		other.Delayed = takeoverDelay(before.status)
		other.Master = before.status.Master
		other.Nodes = before.status.Nodes
		async.Sleep(ctx, clockSampleTime)
		after := read(ctx, a, agent, node, &clock)
		other.Clock = compareClocks(before, after)
		if after.err == nil {
			other.Master = cmp.Or(other.Master, after.status.Master)
		}

		return other, nil
	})

	return lists.Map(answers, func(one cli.Answer[checks.Other]) checks.Other {
		one.Value.Node = one.Node
		if one.Err != nil {
			one.Value.Why = one.Why()
		}

		return one.Value
	})
}

// reading is the response of another node, with this node's clocks before and after it.
type reading struct {
	status         *levels.Status
	err            error
	sent, received int64
	calendarNow    time.Time // at the time of the response
}

// read sends clockSamples requests and returns the fastest response.
func read(ctx context.Context, a *cli.App, agent *cli.Agent, node levels.NodeID, clock *lease.Clock) reading {
	ctx, cancel := context.WithTimeout(ctx, cli.NodeTimeout)
	defer cancel()
	var best reading
	for try := range clockSamples {
		r := reading{sent: clock.Now()}
		r.status, r.err = agent.NodeStatus(ctx, string(node))
		r.received = clock.Now()
		r.calendarNow = a.Now()
		if errors.Is(r.err, context.DeadlineExceeded) {
			r.err = fmt.Errorf("no answer within %v", cli.NodeTimeout)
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
func compareClocks(one, two reading) checks.Fact[checks.Clock] {
	switch {
	case two.err != nil:
		return checks.Fact[checks.Clock]{Why: two.err.Error()}
	case one.status.Clock == nil || two.status.Clock == nil:
		return checks.Fact[checks.Clock]{Why: "its agent does not report them"}
	}
	half := two.took() / 2
	here := two.calendarNow.Add(-half)
	passed := two.midpoint() - one.midpoint()
	there := two.status.Clock.Lease - one.status.Clock.Lease
	wrong := half + one.took()/2

	return checks.Fact[checks.Clock]{Value: checks.Clock{
		Ahead: time.UnixMicro(two.status.Clock.CalendarUSec).Sub(here), Error: half,
		Rate:      float64(there-passed) / float64(passed) * 1000,
		RateError: float64(wrong) / float64(passed) * 1000,
	}}
}

// midpoint returns the middle between request and response, the best estimate for the time of the
// reading.
func (r reading) midpoint() int64 { return r.sent + int64(r.took())/2 }

func recoveryTexts(a *cli.App, status *levels.Status) []string {
	return lists.Map(render.Explainer(a).Recovery(status), func(reason diagnose.Reason) string { return reason.Text })
}
