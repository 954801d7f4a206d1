package configuring

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/resync"
	"github.com/cssc-ha/cssc/agent/internal/roster"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/agent/internal/unitwork"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/wire/activeconfig"
	"github.com/cssc-ha/cssc/levels"
)

// Each node loads a configuration at its own time. A service that it gives to another role would run twice until its former node has
// stopped it. So a node asks the others before it starts new members. It saves nothing, because a restarted agent asks again.

const (
	// askInterval separates two rounds of questions.
	askInterval = 250 * time.Millisecond
	// maxLoaded limits loadedConfigs. A node that is further behind must answer.
	maxLoaded = 16
)

// loadedConfigs are the configurations that this process has had, the newest first. A change makes a new list, so a task may read it.
type loadedConfigs []*config.Config

func (l loadedConfigs) with(active *config.Config) loadedConfigs {
	earlier := lists.Without(l, func(c *config.Config) bool { return c.Hash == active.Hash })

	return lists.Head(slices.Concat(loadedConfigs{active}, earlier), maxLoaded)
}

// keepsRoles reports whether the unit has had its roles since the configuration with this hash. A node that has loaded that one cannot
// run the unit in another role. The last change must have kept the roles too, because a node may still be stopping what it has moved.
func (l loadedConfigs) keepsRoles(unit, hash string) bool {
	for i := 1; i < len(l) && hasSameRoles(l[i], l[0], unit); i++ {
		if hash == l[i].Hash || hash == l[0].Hash {
			return true
		}
	}

	return false
}

// unstoppedRequest asks which of the services a node has yet to stop for the configuration with this hash, which gives them to Role.
type unstoppedRequest struct {
	Hash  string   `json:"hash"`
	Role  string   `json:"role"`
	Units []string `json:"units"`
}

type unstoppedResponse struct {
	Units []string `json:"units,omitempty"`
}

// awaitedStop is a service that another node may still run, or zero.
type awaitedStop struct {
	unit  string
	node  levels.NodeID
	since levels.Instant
}

func (a awaitedStop) String() string {
	return "it starts " + a.unit + " when " + string(a.node) + " has stopped it"
}

// hasRole reports whether the unit has an entry for the role.
func hasRole(c *config.Config, unit string, role levels.Role) bool {
	return slices.ContainsFunc(c.Services, func(s config.Service) bool { return s.Unit == unit && s.Role() == role.String() && !s.Stopped })
}

// unitsOf returns the services that run in the role.
func unitsOf(c *config.Config, role levels.Role) []string {
	return lists.Filter(config.ChangedServices(nil, c.Services), func(unit string) bool { return hasRole(c, unit, role) })
}

func hasSameRoles(a, b *config.Config, unit string) bool {
	rolesIn := func(c *config.Config) []string {
		return lists.Map(config.ServicesOf(c.Services, unit), config.Service.Role)
	}

	return slices.Equal(rolesIn(a), rolesIn(b))
}

// question has what a task needs to ask the nodes about the services of a role.
type question struct {
	loaded     loadedConfigs
	cluster    *roster.Cluster
	generation uint64
	nodes      []levels.NodeID
	role       levels.Role
}

func (f *Feature) newQuestion(cluster *roster.Cluster, nodes []levels.NodeID, role levels.Role) question {
	return question{loaded: f.loaded.with(f.Config()), cluster: cluster, generation: f.files.generation(), nodes: nodes, role: role}
}

// askOthers reports whether the sync must wait for other nodes. Their answers then request it, or set the time of the next attempt.
func (m *memberSyncPart) askOthers() bool {
	c := m.Config()
	role := m.View.Role
	if len(unitsOf(c, role)) == 0 || c.ClusterOfOne() || !m.Levels.HasNewMembers() {
		return false
	}
	cluster := m.Roster.Cluster()
	question := m.newQuestion(cluster, cluster.Others((*roster.Node).MayAnswer), role)
	m.isAsking = true
	m.Tasks.Run(resync.Timeout, func(ctx context.Context) tasks.Result {
		found, err := m.findUnstopped(ctx, question)

		return func() {
			m.isAsking = false
			isCurrent := m.Config() == c && m.View.Role == role && m.deadline() != timers.Never
			switch {
			case !isCurrent:
				m.awaitedStop = awaitedStop{}
			case err != nil:
				m.at = m.Clock().Add(resync.BusyInterval)
			case found.unit == "":
				m.requestSync()
			default:
				found.since = cmp.Or(m.awaitedStop.since, m.Clock())
				m.awaitedStop = found
				m.at = m.Clock().Add(askInterval)
			}
		}
	})

	return true
}

// findUnstopped returns one of the services that do not run here yet, and that one of the nodes with another role has not stopped.
func (f *Feature) findUnstopped(ctx context.Context, q question) (awaitedStop, error) {
	c := q.loaded[0]
	own := unitsOf(c, q.role)
	states, err := f.Units.Port.InspectServices(ctx, activeconfig.Services(c), own)
	if err != nil {
		return awaitedStop{}, err
	}
	for _, node := range q.nodes {
		other := q.cluster.Find(node)
		units := lists.Filter(own, func(unit string) bool { return !states[unit].IsActive && !hasRole(c, unit, other.Role) })
		if len(units) == 0 {
			continue
		}
		running, isKnown := f.askUnstopped(ctx, node, unstoppedRequest{Hash: c.Hash, Role: q.role.String(), Units: units}, q.generation)
		if !isKnown {
			running = lists.Without(units, func(unit string) bool { return q.loaded.keepsRoles(unit, other.ConfigHash) })
		}
		if len(running) > 0 {
			return awaitedStop{unit: peer.Clean(running[0]), node: node}, nil
		}
	}

	return awaitedStop{}, nil
}

// askUnstopped returns the units that the node has yet to stop. A node of 0.7 only says whether it still installs a generation.
func (f *Feature) askUnstopped(
	ctx context.Context, node levels.NodeID, request unstoppedRequest, generation uint64,
) (units []string, isKnown bool) {
	answer, err := f.calls.unstopped.Call(ctx, node, request)
	if !peer.IsAnswer(err) {
		return answer.Units, err == nil
	}
	rollout, err := f.calls.rollout.Call(ctx, node, rolloutRequest{Generation: generation})

	return nil, err == nil && (rollout.Generation >= generation || rollout.State == levels.RolloutFailed)
}

// handleUnstopped names no unit once this node has loaded the same configuration. What still runs then is not the result of a change.
// It also leaves out a unit that its own configuration runs in the role of the sender, because that one is meant to run on both.
func (f *Feature) handleUnstopped(ctx context.Context, _ levels.NodeID, request unstoppedRequest) (unstoppedResponse, error) {
	running, err := tasks.Get(ctx, f.Tasks, func() *config.Config { return cmp.Or(f.activation.previous, f.Config()) })
	if err != nil || running.Hash == request.Hash {
		return unstoppedResponse{}, err
	}
	states, err := f.Units.Port.InspectServices(ctx, activeconfig.Services(f.Config()), request.Units)
	isShared := func(s config.Service) bool {
		return !s.Stopped && (s.Role() == request.Role || s.Role() == config.RoleAll)
	}
	isUnstopped := func(unit string) bool {
		return states[unit].IsActive && !slices.ContainsFunc(config.ServicesOf(running.Services, unit), isShared)
	}

	return unstoppedResponse{Units: lists.Filter(request.Units, isUnstopped)}, err
}

func (m *memberSyncPart) describe(report *host.Report) {
	if a := m.awaitedStop; a.unit != "" && m.View.State == levels.StateUp && m.Clock().Sub(a.since) >= unitwork.SlowTime {
		text := a.unit + " starts here when " + string(a.node) + " has loaded the same configuration and stopped it; see the status there"
		report.Found.Put("stop on another node", levels.NewProblem(levels.ProblemConfigNotInstalled, text))
		if m.View.Role == levels.RoleMaster && !m.Levels.IsOptionalOnMaster(a.unit) {
			wait := levels.Outage{Kind: levels.OutageFailure, Node: report.Node, Text: string(report.Node) + ": " + a.String(), IsWait: true}
			report.Wait = cmp.Or(report.Wait, wait)
			report.WaitElsewhere = cmp.Or(report.WaitElsewhere, wait)
		}
	}
}
