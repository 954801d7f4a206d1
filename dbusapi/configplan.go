package dbusapi

import (
	"context"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// configStepRow is a levels.ConfigStep on the bus.
type configStepRow struct {
	Kind  string
	Nodes []string
	Text  string
}

func (s *Server) preparePlanConfiguration(c *call) (preparedCall, error) {
	return prepareApplyWith(c, configurationOptions(), func(ctx context.Context, request levels.ApplyRequest) ([]any, error) {
		request.DryRun = true
		plan, err := s.backend.PlanConfiguration(ctx, request)

		return []any{lists.Map(plan.Steps, func(step levels.ConfigStep) configStepRow {
			nodes := lists.Map(lists.Convert[string](step.Nodes), printable)

			return configStepRow{string(step.Kind), nodes, printable(step.Text)}
		}), plan.Base}, err
	})
}

// PlanConfiguration is a dry run of ApplyConfiguration that returns the kind of each line.
// The fields By and DryRun of the request are not sent.
func (c *Client) PlanConfiguration(ctx context.Context, request levels.ApplyRequest) (levels.ConfigPlan, error) {
	var (
		rows []configStepRow
		plan levels.ConfigPlan
	)
	request.DryRun = false
	arguments, err := applyArguments(request)
	if err == nil {
		err = c.manager(ctx, "PlanConfiguration", arguments, &rows, &plan.Base)
	}
	for _, row := range rows {
		step := levels.ConfigStep{Kind: levels.ConfigStepKind(row.Kind), Text: row.Text}
		for _, node := range row.Nodes {
			step.Nodes = append(step.Nodes, levels.NodeID(node))
		}
		plan.Steps = append(plan.Steps, step)
	}

	return plan, err
}
