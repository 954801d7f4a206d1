package agent

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/internal/shell"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// Join installs the configuration of a cluster, named by the address of a member, and returns the steps. A new member restarts its
// agent, and is refused while its services run. A node that already belongs to that cluster keeps its vote. There are no
// steps if it also knows its master.
func (a *Agent) Join(ctx context.Context, request levels.JoinRequest) (steps []string, err error) {
	c, status := a.config.Load(), a.Status()
	if c == nil || status == nil {
		return nil, fmt.Errorf("join: %w", errJustStarted)
	}
	var seen election.View
	if err := a.callAndWait(ctx, func(l *loop) { seen = l.election.machine.View() }); err != nil {
		return nil, err
	}
	switch {
	case !c.ClusterOfOne() && seen.Master != "":
		err = a.checkSameCluster(ctx, request, &seen)
	case !c.ClusterOfOne() && len(seen.Record.Voters) > 0:
		steps, err = a.joinAgain(ctx, request, &seen, status.Generation)
	default:
		steps, err = a.joinAsNew(ctx, request, c.ClusterOfOne() && status.State != levels.StateDown)
	}
	if err != nil {
		return nil, fmt.Errorf("join: %w", err)
	}

	return steps, nil
}

// checkSameCluster refuses the join of a node that knows a master, unless the address belongs to the same cluster.
func (a *Agent) checkSameCluster(ctx context.Context, request levels.JoinRequest, seen *election.View) error {
	answer, err := askAddress[fileResponse](ctx, a, addressCall{request.Keyring, request.Address, methodFile, fileRequest{}})
	switch {
	case errors.Is(err, levels.ErrUnreachable):
		return err
	case err == nil && answer.Cluster == store.HexID(seen.Cluster):
		return nil
	default:
		return fmt.Errorf("%w: this node is a member of the cluster whose master is %s; %s", levels.ErrRefused, seen.Master, leaveHint(request))
	}
}

func leaveHint(request levels.JoinRequest) string {
	return "to stop its services and leave that cluster: cssc join " + shell.Quote(request.Address) + " --force"
}

// joinAgain takes the newer configuration of this node's own cluster.
func (a *Agent) joinAgain(ctx context.Context, request levels.JoinRequest, seen *election.View, generation uint64) ([]string, error) {
	own := fileRequest{Cluster: store.HexID(seen.Cluster), Generation: max(generation, 1) - 1}
	answer, err := askAddress[fileResponse](ctx, a, addressCall{request.Keyring, request.Address, methodFile, own})
	switch {
	case err != nil:
		return nil, err
	case answer.Cluster != own.Cluster:
		return nil, fmt.Errorf("%w: this node belongs to a cluster with the voters %s; %s", levels.ErrRefused, seen.Record, leaveHint(request))
	case len(answer.File) == 0:
		return nil, fmt.Errorf("%w: this node already belongs to that cluster, and %s has no newer configuration; see: cssc explain",
			levels.ErrRefused, request.Address)
	}
	next, err := a.checkFile(ctx, string(answer.File))
	if err != nil {
		return nil, fmt.Errorf("the file of that cluster: %w", err)
	}
	steps := []string{
		fmt.Sprintf("take generation %d of the configuration of cluster %s from %s", answer.Generation, clusterName(&next), request.Address),
		fmt.Sprintf("%s is a member already, and keeps its vote", next.Levels.Node),
	}
	if request.DryRun {
		return steps, nil
	}

	return steps, a.installJoined(ctx, answer)
}

// joinAsNew makes this node a member of another cluster. isServing reports that its services run as those of a cluster of one.
func (a *Agent) joinAsNew(ctx context.Context, request levels.JoinRequest, isServing bool) ([]string, error) {
	answer, err := askAddress[fileResponse](ctx, a, addressCall{request.Keyring, request.Address, methodFile, fileRequest{Joining: true}})
	if err != nil {
		return nil, err
	}
	next, err := a.checkFile(ctx, string(answer.File))
	switch {
	case err != nil:
		return nil, fmt.Errorf("the file of that cluster: %w", err)
	case next.ClusterOfOne():
		return nil, fmt.Errorf("%w: that node is alone; list this one in its file and run \"cssc apply FILE\" there", levels.ErrRefused)
	case next.Hash != answer.Hash:
		return nil, fmt.Errorf("%w: the settings differ although the file is the same: make /etc/cssc/conf.d as it is there",
			levels.ErrRefused)
	}
	steps := []string{
		fmt.Sprintf("take the configuration of cluster %s from %s", clusterName(&next), request.Address),
		"restart the agent with it",
		fmt.Sprintf("%s joins, runs init, and gets a vote when the file gives it one", next.Levels.Node),
	}
	switch {
	case request.DryRun && isServing:
		return slices.Insert(steps, 0, "stop the services that this node runs alone, in order"), nil
	case request.DryRun:
		return steps, nil
	case isServing:
		return nil, fmt.Errorf("%w: its services run as those of a cluster of one; stop them first: cssc shutdown --noboot", levels.ErrRefused)
	}
	var refused error
	forget := forgetRequest()
	if err := a.callAndWait(ctx, func(l *loop) {
		refused = l.stepElection(forget)
		l.journal.Log(journal.Election, "topic", "join",
			"text", fmt.Sprintf("join the cluster of %s, requested by %s", request.Address, request.By), "error", errorText(refused))
	}); err != nil {
		return nil, err
	}
	if refused != nil {
		return nil, toLevelsError(refused)
	}

	return steps, a.installJoined(ctx, answer)
}

func clusterName(c *config.Config) string {
	if c.Levels.Cluster == "" {
		return "(without a name)"
	}

	return c.Levels.Cluster
}

// privateFiles is an optional part of [ConfigFiles], with which a join passes on the permissions of cssc.toml.
type privateFiles interface {
	Mode() fs.FileMode
	// Restrict takes away the permissions that the file of a member lacks.
	Restrict(member fs.FileMode) error
}

// installJoined installs the file of a join. The installation continues if ctx ends first.
func (a *Agent) installJoined(ctx context.Context, answer fileResponse) error {
	if files, ok := a.options.Ports.Files.(privateFiles); ok {
		if err := files.Restrict(answer.Mode); err != nil {
			return fmt.Errorf("%w: cssc.toml cannot get the mode of the member's file: %s", levels.ErrRefused, err.Error())
		}
	}
	failure, err := query(ctx, a, func(l *loop, reply chan<- error) {
		work, before := l.files.newInstallation(answer.configuration(), election.ClusterID(answer.Cluster)), l.config.Load()
		work.isJoin = true
		l.tasks.Run(l.units.reloadTimeout(), func(ctx context.Context) tasks.Result {
			reply <- a.install(ctx, work, func(l *loop) { l.files.noteInstalled(work, before) })

			return nil
		})
	})
	if errors.Is(failure, errRestarting) {
		return nil
	}

	return errors.Join(err, failure)
}
