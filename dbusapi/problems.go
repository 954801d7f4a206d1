package dbusapi

import (
	"context"
	"errors"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// problemRow is a levels.Problem on the bus.
type problemRow struct {
	Kind, Severity, Node, Unit, Text string
	Commands                         []string
	Forceable                        bool
}

func problemRows(problems []levels.Problem) []problemRow {
	return lists.Map(problems, func(p levels.Problem) problemRow {
		return problemRow{
			Kind: printable(string(p.Kind)), Severity: printable(string(p.Severity)), Node: printable(string(p.Node)),
			Unit: printable(p.Unit), Text: printable(p.Text), Commands: lists.Map(p.Commands, printable), Forceable: p.Forceable,
		}
	})
}

// prepareObstacles plans an operation and returns a refusal as data. The error reply of PlanOperation cannot carry it, because
// GDBus and dbus-python lose the text of an error that has a second argument.
func (s *Server) prepareObstacles(c *call) (preparedCall, error) {
	prepared, err := s.prepareOperation("plan", true)(c)
	if err != nil {
		return preparedCall{}, err
	}
	plan := prepared.run
	prepared.run = func(ctx context.Context) ([]any, error) {
		_, err := plan(ctx)
		if err != nil && !errors.Is(err, levels.ErrRefused) {
			return nil, err
		}

		return []any{problemRows(levels.ObstaclesOf(err))}, nil
	}

	return prepared, nil
}

// ListObstacles returns why the agent would refuse an operation, or nothing if it would start. It changes nothing.
func (c *Client) ListObstacles(ctx context.Context, request OperationRequest) ([]levels.Problem, error) {
	var rows []problemRow
	err := c.manager(ctx, "ListObstacles", request.arguments(), &rows)
	var obstacles []levels.Problem
	for _, row := range rows {
		obstacles = append(obstacles, levels.Problem{
			Kind: levels.ProblemKind(row.Kind), Severity: levels.Severity(row.Severity), Node: levels.NodeID(row.Node),
			Unit: row.Unit, Text: row.Text, Commands: row.Commands, Forceable: row.Forceable,
		})
	}

	return obstacles, err
}
