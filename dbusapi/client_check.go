package dbusapi

import (
	"context"
	"errors"
	"strings"

	"github.com/cssc-ha/cssc/levels"
)

// unidentified begins the error for a caller whose credentials the agent cannot read. All releases send it as AccessDenied,
// so only this text distinguishes it from a denial by polkit.
const unidentified = "identify the caller"

// CheckOperations tests with a dry run whether the agent identifies this client and serves operations. isDenied reports that
// the agent has identified the client, but that the user may not request the operation.
func (c *Client) CheckOperations(ctx context.Context) (isDenied bool, err error) {
	_, err = c.PlanOperation(ctx, OperationRequest{Kind: levels.OperationQualify})
	switch {
	case errors.Is(err, levels.ErrRefused), errors.Is(err, levels.ErrOperationInProgress): // the planner has answered
		return false, nil
	case errors.Is(err, ErrInteractionNeeded), errors.Is(err, ErrAccessDenied) && !strings.HasPrefix(err.Error(), unidentified):
		return true, nil
	default:
		return false, err
	}
}
