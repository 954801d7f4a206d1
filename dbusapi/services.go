package dbusapi

import (
	"context"
	"fmt"

	"github.com/cssc-ha/cssc/levels"
)

// flagRestart makes StartService restart a unit that runs.
const flagRestart uint64 = 1

// maxUnitName is the limit of systemd.
const maxUnitName = 255

func (s *Server) prepareStartService(c *call) (preparedCall, error) {
	_, reason, err := decodeRequest(c.body[3], []option{{"reason", "s"}})
	request := levels.ServiceRequest{Unit: c.body[1].(string), Restart: c.body[2].(uint64)&flagRestart != 0, Reason: reason}
	if err == nil {
		request.Node, err = parseNode(c.body[0].(string))
	}
	if err != nil {
		return preparedCall{}, fmt.Errorf("call %s: %w", c.member, err)
	}
	if request.Unit == "" || len(request.Unit) > maxUnitName {
		return preparedCall{}, fmt.Errorf("call %s: %w: %s is not a unit name", c.member, levels.ErrInvalid, quote(request.Unit))
	}

	return preparedCall{
		details: map[string]string{"operation": "start-service", "node": string(request.Node), "unit": request.Unit},
		run: func(ctx context.Context) ([]any, error) {
			request.By = callerText(ctx)

			return nil, s.backend.StartService(ctx, request)
		},
	}, nil
}

// StartService starts or restarts a unit on a node that runs it in its role. It returns when the status of that node shows the result.
// The field By of the request is not sent.
func (c *Client) StartService(ctx context.Context, request levels.ServiceRequest) error {
	flags := flagIf(request.Restart, flagRestart)

	return c.request(ctx, "StartService", string(request.Node), request.Unit, flags, reasonOption(request.Reason))
}
