package agent

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/internal/agreed"
	"github.com/cssc-ha/cssc/internal/shell"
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

// ConfigHistory returns the agreed configuration and the earlier ones. Without a master it returns this node's copy, and before a
// text is agreed the one that this node has loaded. It never causes an election.
func (a *Agent) ConfigHistory(ctx context.Context) (levels.ConfigHistory, error) {
	var known []agreed.Configuration
	var loaded agreed.Configuration
	var mayConfirm bool
	if err := a.callAndWait(ctx, func(l *loop) {
		c := l.config.Load()
		mayConfirm = c.ClusterOfOne() || l.files.hasMaster()
		loaded = agreed.Configuration{Generation: l.files.generation(), Text: sharedFile(c), By: "loaded on " + string(c.Levels.Node)}
		if l.agreed.committed != nil {
			known = l.agreed.committed.Configurations()
		} else { // the newest ones may never be committed
			known = slices.DeleteFunc(l.agreed.stored().Configurations(), func(c agreed.Configuration) bool {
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
		if state, err := a.updateAgreed(ctx, func(*agreed.State) error { return agreed.ErrUnchanged }); err == nil {
			known = state.Configurations()
			history.Confirmed = len(known) > 0
		}
	}
	if len(known) == 0 {
		known = append(known, loaded)
	}
	for _, c := range known {
		history.Entries = append(history.Entries, levels.ConfigEntry{
			Generation: c.Generation, Text: c.Text, By: c.By, Reason: c.Reason, At: c.At, Changes: c.Changes,
		})
	}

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

// Rollout asks each listed node how far it is with a generation of the configuration.
func (a *Agent) Rollout(ctx context.Context, generation uint64) ([]levels.NodeRollout, error) {
	a.WaitPublished(ctx)
	status := a.tolerantStatus()
	if status == nil {
		return nil, errJustStarted
	}
	var listed, expected []levels.NodeID
	if err := a.callAndWait(ctx, func(l *loop) {
		listed, expected = listedNodes(l.config.Load(), l.agreed.committed), l.rollout.expectedNodes()
	}); err != nil {
		return nil, fmt.Errorf("%w: %w", levels.ErrTryAgain, err) // the configuration may restart the agent
	}

	return mapParallel(listed, maxConcurrentCalls, func(node levels.NodeID) levels.NodeRollout {
		answer := a.askRollout(ctx, status, node, rolloutRequest{generation})
		if answer.State == levels.RolloutAway && slices.Contains(expected, node) {
			answer.State, answer.Detail = levels.RolloutPending, "it does not answer yet"
		}

		return levels.NodeRollout{Node: node, State: answer.State, Generation: answer.Generation, Detail: clean(answer.Detail)}
	}), nil
}

// listedNodes returns the nodes of the agreed configuration, which this node may not have loaded yet.
func listedNodes(c *config.Config, state *agreed.State) []levels.NodeID {
	var agreedNodes map[levels.NodeID][]string
	if state != nil {
		agreedNodes = state.Configuration.Addresses
	}
	var listed []levels.NodeID
	for _, node := range c.Nodes {
		if _, isAgreed := agreedNodes[node.Name]; isAgreed || len(agreedNodes) == 0 && !node.Unlisted {
			listed = append(listed, node.Name)
		}
	}
	for _, node := range append([]levels.NodeID{c.Levels.Node}, slices.Sorted(maps.Keys(agreedNodes))...) {
		if !slices.Contains(listed, node) {
			listed = append(listed, node)
		}
	}

	return listed
}

func (a *Agent) askRollout(ctx context.Context, status *levels.Status, node levels.NodeID, request rolloutRequest) rolloutResponse {
	var answer rolloutResponse
	var err error
	switch {
	case node == status.Node:
		answer, err = a.ownRollout(ctx, request)
	case !slices.ContainsFunc(status.Nodes, func(n levels.NodeView) bool { return n.Node == node && n.Alive }):
		answer.State = levels.RolloutAway
	default:
		answer, err = callNode[rolloutResponse](ctx, a, outgoingCall{node, methodRollout, request, rolloutTimeout})
	}
	switch {
	case isUnknownRequest(err):
		return rolloutResponse{State: levels.RolloutFailed, Detail: "it runs an older release; upgrade it"}
	case err != nil:
		return rolloutResponse{State: levels.RolloutPending, Detail: "it does not answer yet"}
	}

	return answer
}

func (a *Agent) handleRollout(ctx context.Context, _ levels.NodeID, request rolloutRequest) (any, error) {
	return a.ownRollout(ctx, request)
}

func (a *Agent) ownRollout(ctx context.Context, request rolloutRequest) (rolloutResponse, error) {
	return query(ctx, a, func(l *loop, reply chan<- rolloutResponse) {
		reply <- l.rollout.describe(request.Generation, len(l.queue) > 0)
	})
}

// rolloutPart observes the start of the units that an installed configuration adds.
type rolloutPart struct {
	*common
	units      *unitPart
	files      *filePart
	memberSync *memberSyncPart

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
	p.before, p.members, p.failure = p.config.Load(), memberUnits(p.units.members), ""
}

func (p *rolloutPart) expect(nodes []levels.NodeID) {
	p.expected, p.expectedAt = nodes, p.ports.Clock()
}

func (p *rolloutPart) expectedNodes() []levels.NodeID {
	if p.ports.Clock().Sub(p.expectedAt) > returnTimeout {
		return nil
	}

	return p.expected
}

// noteFailures records the failed units that the last installation has added or restarted.
func (p *rolloutPart) noteFailures(now levels.Instant) {
	if p.before == nil || len(p.view.EndedMembers) == 0 {
		return
	}
	_, moved := config.ChangedAddresses(*p.before, *p.config.Load())
	var failures []string
	for _, member := range p.view.EndedMembers {
		isMoved := slices.ContainsFunc(moved, func(address config.Address) bool { return address.Unit() == member.Unit })
		text := fmt.Sprintf("%s did not start: %s; to find the cause, run there: journalctl -b -u %s",
			member.Unit, member.Reason, shell.Quote(member.Unit))
		if member.Outcome == levels.OutcomeFailed && member.Component == "" && (isMoved || !slices.Contains(p.members, member.Unit)) &&
			!slices.Contains(failures, text) {
			failures = append(failures, text)
		}
	}
	if len(failures) > 0 {
		p.failure, p.failedAt = strings.Join(failures, "; "), now
	}
}

// describe says how far this node is with a generation.
func (p *rolloutPart) describe(generation uint64, hasQueuedEvents bool) rolloutResponse {
	files, now := p.files, p.ports.Clock()
	p.noteFailures(now)
	answer := rolloutResponse{
		State: levels.RolloutPending, Generation: files.generation(), Digest: files.loadedDigest(),
		IsInstalling: files.err == nil && !files.isDeferred && files.isOutstanding(),
	}
	switch {
	case answer.Generation < generation && files.err != nil && files.current.Generation >= generation:
		answer.State, answer.Detail = levels.RolloutFailed, files.failure()
	case files.isRestarting() || !files.startup.acceptsRequests:
		answer.Detail = "its agent restarts"
	case answer.Generation < generation || files.awaitsUnits:
		answer.Detail = "it loads the file"
	case p.failure != "" && now.Sub(p.failedAt) < failureInterval:
		answer.State, answer.Detail = levels.RolloutFailed, p.failure
	case hasQueuedEvents || p.view.Syncing || p.memberSync.deadline() != timers.Never:
		answer.Detail = "it starts the added units"
	default:
		answer.State = levels.RolloutActive
		if answer.Digest != "" && answer.Generation == files.current.Generation && answer.Digest != files.current.Digest {
			answer.Detail = "it has loaded an edited cssc.toml since; to make that the agreed one, run there: cssc apply /etc/cssc/cssc.toml"
		}
	}

	return answer
}
