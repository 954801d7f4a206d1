package configuring

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/internal/voting"
	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/internal/wire/peerwire"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// Join is agent.Agent.Join.
func (f *Feature) Join(ctx context.Context, request levels.JoinRequest) (steps []string, err error) {
	c := f.Config()
	status := f.Status()
	if c == nil || status == nil {
		return nil, fmt.Errorf("join: %w", core.ErrJustStarted)
	}
	seen, err := f.Election.Seen(ctx)
	if err != nil {
		return nil, err
	}
	switch {
	case !c.ClusterOfOne() && seen.Master != "":
		err = f.checkSameCluster(ctx, request, &seen)
	case !c.ClusterOfOne() && len(seen.Record.Voters) > 0:
		steps, err = f.joinAgain(ctx, request, &seen, status.Generation)
	default:
		steps, err = f.joinAsNew(ctx, request, c.ClusterOfOne() && status.State != levels.StateDown)
	}
	if err != nil {
		return nil, fmt.Errorf("join: %w", err)
	}

	return steps, nil
}

// TryJoin sends the first request of a join, which changes nothing, and returns its refusal.
func (f *Feature) TryJoin(ctx context.Context, address string) error {
	_, err := f.calls.file.CallAt(ctx, f.Config().Security.Keyring, address, peerwire.FileRequest{Joining: true})

	return err
}

// checkSameCluster refuses the join of a node that knows a master, unless the address belongs to the same cluster.
func (f *Feature) checkSameCluster(ctx context.Context, request levels.JoinRequest, seen *election.View) error {
	answer, err := f.calls.file.CallAt(ctx, request.Keyring, request.Address, peerwire.FileRequest{})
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
	return fmt.Sprintf(advice.LeaveAndJoin, shell.Quote(request.Address))
}

// joinAgain takes the newer configuration of this node's own cluster.
func (f *Feature) joinAgain(ctx context.Context, request levels.JoinRequest, seen *election.View, generation uint64) ([]string, error) {
	own := peerwire.FileRequest{Cluster: store.HexID(seen.Cluster), Generation: max(generation, 1) - 1}
	answer, err := f.calls.file.CallAt(ctx, request.Keyring, request.Address, own)
	switch {
	case err != nil:
		return nil, err
	case answer.Cluster != own.Cluster:
		return nil, fmt.Errorf("%w: this node belongs to a cluster with the voters %s; %s", levels.ErrRefused, seen.Record, leaveHint(request))
	case len(answer.File) == 0:
		return nil, fmt.Errorf(advice.JoinedAlready, levels.ErrRefused, request.Address)
	}
	next, err := f.CheckFile(ctx, string(answer.File))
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

	return steps, f.installJoined(ctx, answer)
}

// joinAsNew makes this node a member of another cluster. isServing reports that its services run as those of a cluster of one.
func (f *Feature) joinAsNew(ctx context.Context, request levels.JoinRequest, isServing bool) ([]string, error) {
	answer, err := f.calls.file.CallAt(ctx, request.Keyring, request.Address, peerwire.FileRequest{Joining: true})
	if err != nil {
		return nil, err
	}
	next, err := f.CheckFile(ctx, string(answer.File))
	switch {
	case err != nil:
		return nil, fmt.Errorf("the file of that cluster: %w", err)
	case next.ClusterOfOne():
		return nil, fmt.Errorf(advice.JoinTargetAlone, levels.ErrRefused)
	case next.Hash != answer.Hash:
		return nil, fmt.Errorf("%w: the settings differ although the file is the same: make /etc/cssc/conf.d and compat.toml as they are there",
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
		return nil, fmt.Errorf(advice.JoinerServes, levels.ErrRefused)
	}
	if err := f.Tasks.Try(ctx, func() error {
		refused := f.Election.Step(voting.ForgetRequest())
		f.Journal.Log(journal.Election, "topic", "join",
			"text", fmt.Sprintf("join the cluster of %s, requested by %s", request.Address, request.By), "error", problems.Text(refused))

		return voting.ToLevelsError(refused)
	}); err != nil {
		return nil, err
	}
	// The agent restarts next. With its old vote, it would lead a second cluster with the services of this one.
	if err := cmp.Or(f.Election.WaitSaved(ctx), f.Family.Forget(ctx, request.By)); err != nil {
		return nil, err
	}
	if err := f.ports.Files.AdoptCompatFiles(answer.Compat); err != nil {
		return nil, fmt.Errorf("%w: the compat files of that cluster cannot be written: %s", levels.ErrRefused, err.Error())
	}

	return steps, f.installJoined(ctx, answer)
}

func clusterName(c *config.Config) string {
	return cmp.Or(c.Levels.Cluster, "(without a name)")
}

// installJoined installs the file of a join. The installation continues if ctx ends first.
func (f *Feature) installJoined(ctx context.Context, answer peerwire.FileResponse) error {
	if err := f.ports.Files.MakePrivate(); err != nil {
		return fmt.Errorf("%w: cssc.toml cannot get the mode 0600: %s", levels.ErrRefused, err.Error())
	}
	failure, err := tasks.Query(ctx, f.Tasks, func(reply chan<- error) {
		work := f.files.newInstallation(configurationOf(answer), election.ClusterID(answer.Cluster))
		work.isJoin = true
		f.Tasks.Run(f.Units.ReloadTimeout(), func(ctx context.Context) tasks.Result {
			reply <- f.install(ctx, work, func() { f.files.noteInstalled(work) })

			return nil
		})
	})
	if errors.Is(failure, errRestarting) {
		return nil
	}

	return errors.Join(err, failure)
}
