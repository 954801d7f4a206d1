package supervise

import (
	"context"
	"fmt"
	"hash/fnv"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/resync"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/agent/internal/unitwork"
	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
	"github.com/cssc-ha/cssc/levels"
)

// The marks in the findings of gossip. No finding of package standby has these letters.
const (
	hooksMark  = "H"
	routesMark = "R"
	unitMark   = "K"
)

// failures are the status texts of cssc-hooks.service and cssc-routes.service on one node, a unit that keeps failing there, one
// that is slow to start or stop, and those that do not answer at their ports.
type failures struct {
	Hooks  string        `json:"hooks,omitempty"`
	Routes string        `json:"routes,omitempty"`
	Unit   string        `json:"unit,omitempty"`
	Wait   unitwork.Wait `json:"wait,omitzero"`

	Unanswered serviceunit.Unanswered `json:"unanswered,omitzero"`
	// MoreUnanswered follow the first. They are not in the digest, which nodes of 0.7 verify, so the other nodes keep asking for them.
	MoreUnanswered []serviceunit.Unanswered `json:"more_unanswered,omitempty"`
	// Reload is a unit whose last reload has failed. It is not in the digest either.
	Reload string `json:"reload,omitempty"`
	// EmptySlice is a service that runs although its slice has no process.
	EmptySlice serviceunit.SliceUse `json:"empty_slice,omitzero"`
}

// marks returns a mark for each text, and a digest by which the other nodes notice a change. Gossip may cut off the end.
func (f failures) marks() (marks string) {
	if f.Hooks != "" {
		marks += hooksMark
	}
	if f.Routes != "" {
		marks += routesMark
	}
	if f.Unit != "" || f.Wait.Unit != "" || f.Unanswered.Unit != "" || f.EmptySlice.Unit != "" || f.Reload != "" {
		marks += unitMark
	}
	if marks == "" {
		return ""
	}
	digest := fnv.New32a()
	_, _ = digest.Write([]byte(f.Hooks + "\n" + f.Routes + f.Unit)) // cannot fail
	if f.Wait.Unit != "" {
		_, _ = fmt.Fprint(digest, f.Wait)
	}
	if f.Unanswered.Unit != "" {
		_, _ = fmt.Fprint(digest, f.Unanswered)
	}
	_, _ = fmt.Fprint(digest, f.EmptySlice.Unit, f.EmptySlice.Slice)

	return fmt.Sprintf("%s%08x", marks, digest.Sum32())
}

// marksIn returns the marks, which end the findings of a node.
func marksIn(findings string) string {
	if at := strings.IndexAny(findings, hooksMark+routesMark+unitMark); at >= 0 {
		return findings[at:]
	}

	return ""
}

// unexplained returns what the marks alone tell.
func unexplained(marks string) (f failures) {
	if strings.Contains(marks, hooksMark) {
		f.Hooks = "a hook has failed"
	}
	if strings.Contains(marks, routesMark) {
		f.Routes = "cannot add a route or rule"
	}

	return f
}

// peerFailures is what this node knows of another one.
type peerFailures struct {
	failures

	marks string
	// askAt is the time of the next request for the texts, or timers.Never.
	askAt levels.Instant
}

// failurePart shows the failures of all nodes. Gossip has no room for the texts, so a node asks for them. They are no
// hold, because they bar no role.
type failurePart struct {
	*feature

	own failures
	// unitUntil is when own.Unit ends.
	unitUntil levels.Instant
	others    map[levels.NodeID]*peerFailures
	// version is that of the gossip from which others was made.
	version uint64
	ask     peer.Method[struct{}, failures]
}

func (p *failurePart) add(f *feature) {
	p.feature = f
	p.ask = peer.Register(f.Peers, peer.Spec{Name: "failures", Access: peer.Members(), Timeout: peer.RequestTimeout}, p.handleAsk)
	f.Add(host.Hooks{Follow: p.follow, Deadline: p.deadline, Describe: p.describe, Gossip: p.gossip})
}

// take moves the texts of the two services out of those that units have reported.
func (p *failurePart) take(reported map[string]string) {
	p.own.Hooks = peer.Clean(reported[names.UnitOf(p.Group, names.HooksUnit)])
	p.own.Routes = peer.Clean(reported[names.RoutesUnit])
	delete(reported, names.UnitOf(p.Group, names.HooksUnit))
	delete(reported, names.RoutesUnit)
}

// takeUnanswered keeps the units for which no check asks for an answer. Such a check knows better.
func (p *failurePart) takeUnanswered(all []serviceunit.Unanswered) {
	all = lists.Filter(all, func(found serviceunit.Unanswered) bool {
		return !slices.ContainsFunc(p.Config().Checks, func(check config.HealthCheck) bool {
			return check.Unit == found.Unit && (check.Kind != config.CheckTCP || found.IsClosed)
		})
	})
	p.own.Unanswered = serviceunit.Unanswered{}
	p.own.MoreUnanswered = nil
	if len(all) > 0 {
		p.own.Unanswered = all[0]
		p.own.MoreUnanswered = all[1:]
	}
}

func (p *failurePart) gossip(state *levels.GossipState) { state.Findings += p.own.marks() }

func (p *failurePart) handleAsk(ctx context.Context, _ levels.NodeID, _ struct{}) (failures, error) {
	return tasks.Get(ctx, p.Tasks, func() failures { return p.own })
}

func (p *failurePart) deadline() levels.Instant {
	at := timers.If(p.own.Unit != "", p.unitUntil)
	for _, other := range p.others {
		at = min(at, other.askAt)
	}

	return at
}

func (p *failurePart) follow(now levels.Instant) {
	p.own.Unit, p.unitUntil = p.Levels.KeepsFailing(now)
	p.own.Wait = p.Units.SlowWait()
	if units := strings.Join(p.Levels.FailedStarts(), " "); units != p.Disk.Durable().FailedStarts {
		p.Disk.ChangeDurable(func(s *store.DurableState) { s.FailedStarts = units })
	}
	if version := p.Roster.GossipVersion(); version != p.version {
		p.version = version
		p.readGossip()
	}
	for node, other := range p.others {
		if now >= other.askAt {
			p.fetch(node, other)
		}
	}
}

func (p *failurePart) readGossip() {
	before := p.others
	p.others = map[levels.NodeID]*peerFailures{}
	for _, state := range p.GossipStates() {
		switch marks, known := marksIn(state.Findings), before[state.Node]; {
		case marks == "" || !state.Alive || state.Node == p.Self():
		case known != nil && known.marks == marks:
			p.others[state.Node] = known
		default:
			p.others[state.Node] = &peerFailures{failures: unexplained(marks), marks: marks}
		}
	}
}

// fetch asks a node for its texts. An answer that does not fit the marks is newer than the gossip, or follows a restart of that agent.
func (p *failurePart) fetch(node levels.NodeID, other *peerFailures) {
	other.askAt = timers.Never
	p.Tasks.Run(peer.RequestTimeout, func(ctx context.Context) tasks.Result {
		answer, err := p.ask.Call(ctx, node, struct{}{})

		return func() {
			if err != nil || !strings.HasPrefix(answer.marks(), other.marks) {
				other.askAt = p.Clock().Add(resync.ProblemInterval)

				return
			}
			other.failures = answer
			other.askAt = timers.If(answer.Unanswered.Unit != "" || answer.Reload != "", p.Clock().Add(resync.ProblemInterval))
			for _, text := range []*string{
				&other.Hooks, &other.Routes, &other.Unit, &other.Wait.Unit, &other.EmptySlice.Unit, &other.EmptySlice.Slice, &other.Reload,
			} {
				*text = peer.Clean(*text)
			}
		}
	})
}

func (p *failurePart) describe(report *host.Report) {
	p.own.put(report.Found, p.Self(), p.Group)
	for node, other := range p.others {
		other.put(report.Found, node, p.Group)
	}
}

func (f failures) put(found *problems.Registry, node levels.NodeID, group string) {
	if unit := names.UnitOf(group, names.HooksUnit); f.Hooks != "" {
		found.Put("hooks on "+string(node), problems.Of(advice.HookFailed, node, f.Hooks).WithNode(node).WithUnit(unit))
	}
	if f.Routes != "" {
		found.Put("routes on "+string(node), problems.Of(advice.RouteFailed, node, f.Routes).WithNode(node).WithUnit(names.RoutesUnit))
	}
	if f.Unit != "" {
		problem := problems.Of(advice.KeepsFailing, node, f.Unit, shell.Quote(f.Unit))
		found.Put("restarts on "+string(node), problem.WithNode(node).WithUnit(f.Unit))
	}
	for _, u := range append([]serviceunit.Unanswered{f.Unanswered}, f.MoreUnanswered...) {
		u.Unit = peer.Clean(u.Unit)
		if u.Unit == "" {
			break
		}
		problem := problems.Of(advice.AcceptsNobody, node, u.Unit, u.Port, shell.Quote(u.Unit))
		if u.IsClosed {
			problem = problems.Of(advice.ListensNoMore, node, u.Unit, u.Port, shell.Quote(u.Unit))
		} else if u.IsStarting {
			problem = problems.Of(advice.ListensNotYet, node, u.Unit, u.Port, shell.Quote(u.Unit))
		}
		found.Put("port of "+u.Unit+" on "+string(node), problem.WithNode(node).WithUnit(u.Unit))
	}
	if f.Reload != "" {
		problem := problems.Of(advice.ReloadFailed, node, f.Reload, shell.Quote(f.Reload))
		found.Put("reload on "+string(node), problem.WithNode(node).WithUnit(f.Reload))
	}
	if use := f.EmptySlice; use.Unit != "" {
		found.Put("slice on "+string(node), problems.Of(advice.SliceEmpty, node, use.Unit, use.Slice).WithNode(node).WithUnit(use.Unit))
	}
	if unit := f.Wait.Unit; unit != "" {
		var problem levels.Problem
		verb := map[bool]string{false: "start", true: "stop"}[f.Wait.IsStop]
		switch {
		case f.Wait.IsQueued:
			problem = problems.Of(advice.WaitsForJob, node, unit, verb)
		case strings.HasPrefix(unit, names.ResourcePrefix): // a kill would end its stop command, and leave it running
			problem = problems.Of(advice.WaitsForResource, node, unit, verb, shell.Quote(unit))
		case f.Wait.IsStop:
			problem = problems.Of(advice.WaitsForStop, node, unit, shell.Quote(unit))
		default:
			problem = problems.Of(advice.WaitsForStart, node, unit, shell.Quote(unit))
		}
		found.Put("wait on "+string(node), problem.WithNode(node).WithUnit(unit))
	}
}
