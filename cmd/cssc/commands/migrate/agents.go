package migrate

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/follow"
	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/decide/migration"
	"github.com/cssc-ha/cssc/levels"
)

// restartTimeout is how long a request is repeated, because an agent may restart for a new configuration.
const restartTimeout = 3 * time.Second

// askAll returns the answer of each node to a request, in the order of the nodes.
func askAll(ctx context.Context, a *cli.App, nodes []levels.NodeID, request migration.Request) []cli.Answer[*migration.Report] {
	return cli.AskAll(ctx, a, nodes, func(ctx context.Context, agent *cli.Agent, node levels.NodeID) (*migration.Report, error) {
		data, err := json.Marshal(request)
		if err != nil {
			return nil, err
		}
		var report migration.Report

		return &report, cli.Poll(ctx, "", restartTimeout, func(*cli.Wait) (bool, error) {
			text, err := agent.Migrate(ctx, node, data)
			if err == nil {
				err = json.Unmarshal([]byte(text), &report)
			}

			return !cli.IsTransient(err), err
		})
	})
}

// send returns the reports of the nodes that answer, and the error of one that does not.
func send(ctx context.Context, a *cli.App, nodes []levels.NodeID, request migration.Request) (_ migration.Reports, err error) {
	ctx, cancel := a.Limited(ctx, cli.OperationTimeout)
	defer cancel()
	reports := migration.Reports{}
	for _, answer := range askAll(ctx, a, nodes, request) {
		if answer.Err == nil {
			reports[answer.Node] = answer.Value
		} else {
			err = cmp.Or(err, fmt.Errorf("%s: %w", answer.Node, answer.Err))
		}
	}

	return reports, err
}

// keepAlive tells the nodes of a plan that the command runs, until stop is called.
func keepAlive(ctx context.Context, a *cli.App, plan *migration.Plan) (stop func()) {
	alive, stop := context.WithCancel(ctx)
	for _, node := range plan.Nodes {
		go func() {
			for ; alive.Err() == nil; async.Sleep(alive, migration.KeepAliveInterval) {
				// A step finds out that the node is lost.
				_, _ = send(alive, a, []levels.NodeID{node}, migration.Request{Action: migration.KeepAlive, Tool: plan.Tool})
			}
		}()
	}

	return stop
}

// inspect returns the reports of the nodes of a plan that answer.
func inspect(ctx context.Context, a *cli.App, plan *migration.Plan) (migration.Reports, error) {
	return send(ctx, a, plan.Nodes, migration.Request{Action: migration.Inspect, Tool: plan.Tool})
}

// retry repeats an attempt until it succeeds, and returns its last error after the limit.
func retry(ctx context.Context, what string, limit time.Duration, attempt func() error) error {
	return cli.Poll(ctx, what, limit, func(*cli.Wait) (bool, error) {
		err := attempt()

		return err == nil, err
	})
}

// masterStatus returns the master's own status.
func masterStatus(ctx context.Context, a *cli.App) (*levels.Status, error) {
	own, err := a.Status(ctx)
	switch {
	case err != nil:
		return nil, err
	case own.Master == "":
		return nil, errors.New("the cluster has no master" + cli.Optional(": ", own.Why))
	default:
		return a.NodeStatus(ctx, own.Master)
	}
}

// switchover returns when the services work on another node.
func switchover(ctx context.Context, a *cli.App, to levels.NodeID, reason string) error {
	return a.WithAgent(ctx, cli.OperationTimeout, func(ctx context.Context, agent *cli.Agent) error {
		return follow.Step(ctx, a.Silent(), agent, dbusapi.OperationRequest{Kind: levels.OperationSwitchover, To: to, Reason: reason})
	})
}
