package configuring

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/configchange"
	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/resync"
	"github.com/cssc-ha/cssc/agent/internal/roster"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// rolloutTimeout limits the request to one node, historyTimeout the wait for a quorum to confirm the history.
	rolloutTimeout = time.Second
	historyTimeout = 2 * time.Second
	// returnTimeout is how long a node that has checked a file may be unreachable while it loads it, before it counts as away.
	returnTimeout = 15 * time.Second
	// failureInterval is how long a failed start stays in the rollout after the node has reacted to it, for example by a demote.
	failureInterval = 10 * time.Second
)

// ConfigHistory is agent.Agent.ConfigHistory.
func (f *Feature) ConfigHistory(ctx context.Context) (levels.ConfigHistory, error) {
	var known []agreed.Configuration
	var loaded agreed.Configuration
	var mayConfirm bool
	if err := f.Tasks.Do(ctx, func() {
		c := f.Config()
		mayConfirm = c.ClusterOfOne() || f.files.hasMaster()
		loaded = agreed.Configuration{
			Generation: f.files.generation(), Text: configchange.SharedFile(c), By: "loaded on " + string(c.Levels.Node),
		}
		if f.Register.Committed() != nil {
			known = f.Register.Committed().Configurations()
		} else { // the newest ones may never be committed
			known = slices.DeleteFunc(f.Register.Stored().Configurations(), func(c agreed.Configuration) bool {
				return c.Generation > loaded.Generation
			})
		}
	}); err != nil {
		return levels.ConfigHistory{}, err
	}
	var history levels.ConfigHistory
	if mayConfirm {
		ctx, cancel := context.WithTimeout(ctx, historyTimeout)
		defer cancel()
		if state, err := f.Register.ReadUnderMaster(ctx); err == nil {
			known = state.Configurations()
			history.Confirmed = len(known) > 0
		}
	}
	if len(known) == 0 {
		known = append(known, loaded)
	}
	history.Entries = lists.Map(known, func(c agreed.Configuration) levels.ConfigEntry {
		return levels.ConfigEntry{
			Generation: c.Generation, Text: c.Text, By: c.By, Reason: c.Reason, At: c.At, Changes: c.Changes,
		}
	})

	return history, nil
}

// rolloutRequest asks a node how far it is with a generation.
type rolloutRequest struct {
	Generation uint64 `json:"generation"`
}

type rolloutResponse struct {
	State  levels.RolloutState `json:"state"`
	Detail string              `json:"detail,omitempty"`
	// Generation is the one that the node has installed. Digest is that of the text that it has loaded.
	Generation uint64 `json:"generation"`
	Digest     string `json:"digest"`
	// IsInstalling means that the node is about to load another text.
	IsInstalling bool `json:"installing,omitempty"`
}

// Rollout is agent.Agent.Rollout.
func (f *Feature) Rollout(ctx context.Context, generation uint64) ([]levels.NodeRollout, error) {
	f.WaitPublished(ctx)
	if f.Status() == nil {
		return nil, core.ErrJustStarted
	}
	var listed, expected []levels.NodeID
	var cluster *roster.Cluster
	if err := f.Tasks.Do(ctx, func() {
		listed = listedNodes(f.Config(), f.Register.Committed())
		expected = f.rollout.expectedNodes()
		cluster = f.Roster.Cluster()
	}); err != nil {
		return nil, fmt.Errorf("%w: %w", levels.ErrTryAgain, err) // the configuration may restart the agent
	}

	return async.MapParallel(listed, peer.MaxConcurrentCalls, func(node levels.NodeID) levels.NodeRollout {
		answer := f.askRollout(ctx, cluster.Find(node), rolloutRequest{generation})
		if answer.State == levels.RolloutAway && slices.Contains(expected, node) {
			answer.State = levels.RolloutPending
			answer.Detail = "it does not answer yet"
		}

		return levels.NodeRollout{Node: node, State: answer.State, Generation: answer.Generation, Detail: peer.Clean(answer.Detail)}
	}), nil
}

// listedNodes returns the nodes of the agreed configuration, which this node may not have loaded yet.
func listedNodes(c *config.Config, state *agreed.State) []levels.NodeID {
	var agreedNodes map[levels.NodeID][]string
	if state != nil {
		agreedNodes = state.Configuration.Addresses
	}
	listed := core.NodeNames(c.Nodes, func(node config.Node) bool {
		_, isAgreed := agreedNodes[node.Name]

		return isAgreed || len(agreedNodes) == 0 && !node.Unlisted
	})
	listed = lists.AppendNew(listed, c.Levels.Node)

	return lists.AppendNew(listed, slices.Sorted(maps.Keys(agreedNodes))...)
}

func (f *Feature) askRollout(ctx context.Context, node *roster.Node, request rolloutRequest) rolloutResponse {
	if !node.MayAnswer() {
		return rolloutResponse{State: levels.RolloutAway}
	}
	answer, err := f.calls.rollout.Call(ctx, node.Node, request)
	if err != nil {
		return rolloutResponse{State: levels.RolloutPending, Detail: "it does not answer yet"}
	}

	return answer
}

func (f *Feature) ownRollout(ctx context.Context, _ levels.NodeID, request rolloutRequest) (rolloutResponse, error) {
	answer, err := tasks.Get(ctx, f.Tasks, func() rolloutResponse { return f.rollout.describe(request.Generation, len(f.Queue) > 0) })

	return f.withGroups(ctx, answer), err
}

// rolloutPart observes the start of the units that an installed configuration adds.
type rolloutPart struct {
	*Feature

	// before is the configuration before the last installation, or nil, and members are its units.
	before  *config.Config
	members []string
	// failure describes the added units that have failed, last seen at failedAt.
	failure  string
	failedAt levels.Instant
	// expected are the nodes that have checked the last file that was applied here, at expectedAt.
	expected   []levels.NodeID
	expectedAt levels.Instant
}

// begin records what the node has before an installation.
func (p *rolloutPart) begin() {
	p.before = p.Config()
	p.members = resync.MemberUnits(p.Units.Members)
	p.failure = ""
}

func (p *rolloutPart) expectedNodes() []levels.NodeID {
	if p.Clock().Sub(p.expectedAt) > returnTimeout {
		return nil
	}

	return p.expected
}

// fail records a failure of the last installation that no unit shows.
func (p *rolloutPart) fail(text string) {
	p.failure = text
	p.failedAt = p.Clock()
}

// noteFailures records the failed units that the last installation has added or restarted.
func (p *rolloutPart) noteFailures(now levels.Instant) {
	if p.before == nil || len(p.View.EndedMembers) == 0 {
		return
	}
	_, moved := config.ChangedAddresses(*p.before, *p.Config())
	var failures []string
	for _, member := range p.View.EndedMembers {
		isMoved := func(address config.Address) bool { return address.Unit() == member.Unit }
		hasFailed := member.Outcome == levels.OutcomeFailed && member.Component == ""
		if hasFailed && (slices.ContainsFunc(moved, isMoved) || !slices.Contains(p.members, member.Unit)) {
			failures = lists.AppendNew(failures, fmt.Sprintf("%s did not start: %s; to find the cause, run there: journalctl -b -u %s",
				member.Unit, member.Reason, shell.Quote(member.Unit)))
		}
	}
	if len(failures) > 0 {
		p.failure = strings.Join(failures, "; ")
		p.failedAt = now
	}
}

// awaitsSync leaves out the restart of a failed unit, which may take minutes, unless an added unit may depend on it.
func (p *rolloutPart) awaitsSync() bool {
	isAdded := func(unit string) bool { return !slices.Contains(p.members, unit) }

	return p.View.Syncing && (!p.Levels.SyncsOnlyRestart() || slices.ContainsFunc(resync.MemberUnits(p.Units.Members), isAdded))
}

// describe says how far this node is with a generation.
func (p *rolloutPart) describe(generation uint64, hasQueuedEvents bool) rolloutResponse {
	files := p.files
	now := p.Clock()
	p.noteFailures(now)
	answer := rolloutResponse{
		State: levels.RolloutPending, Generation: files.generation(), Digest: files.loadedDigest(),
		IsInstalling: files.err == nil && !files.isDeferred && files.isOutstanding(),
	}
	switch {
	case answer.Generation < generation && files.err != nil && files.current.Generation >= generation:
		answer.State = levels.RolloutFailed
		answer.Detail = files.failure()
	case p.Restart.IsPlanned() || !p.Startup.AcceptsRequests:
		answer.Detail = "its agent restarts"
	case answer.Generation < generation || files.awaitsUnits:
		answer.Detail = "it loads the file"
	case p.failure != "" && now.Sub(p.failedAt) < failureInterval:
		answer.State = levels.RolloutFailed
		answer.Detail = p.failure
	case p.memberSync.awaitedStop.unit != "":
		answer.Detail = p.memberSync.awaitedStop.String()
	case hasQueuedEvents || p.awaitsSync() || p.memberSync.isAsking || p.memberSync.deadline() != timers.Never:
		answer.Detail = "it starts the added units"
	default:
		answer.State = levels.RolloutActive
		if answer.Digest != "" && answer.Generation == files.current.Generation && answer.Digest != files.current.Digest {
			answer.Detail = advice.EditedSince
		}
	}

	return answer
}

// Expect notes that this node is about to write the text with that digest into the cluster state, and that the nodes will install it.
func (f *Feature) Expect(ctx context.Context, digest string, nodes []levels.NodeID) error {
	return f.Tasks.Do(ctx, func() {
		f.files.ownDigest = digest
		f.rollout.expected = nodes
		f.rollout.expectedAt = f.Clock()
	})
}
