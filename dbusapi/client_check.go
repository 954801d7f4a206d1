package dbusapi

import (
	"context"
	"errors"

	"github.com/cssc-ha/cssc/levels"
)

// CheckOperations tests with a dry run whether the agent identifies this client and serves operations. isDenied reports that
// the agent has identified the client, but that the user may not request the operation.
func (c *Client) CheckOperations(ctx context.Context) (isDenied bool, err error) {
	_, err = c.PlanOperation(ctx, OperationRequest{Kind: levels.OperationQualify})
	switch {
	case errors.Is(err, levels.ErrRefused), errors.Is(err, levels.ErrOperationInProgress): // the planner has answered
		return false, nil
	case errors.Is(err, ErrInteractionNeeded), errors.Is(err, ErrAccessDenied) && !errors.Is(err, errUnidentified):
		return true, nil
	default:
		return false, err
	}
}
