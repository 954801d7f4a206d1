package dbusapi

import (
	"context"
	"fmt"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

// StandbyBackend is the optional part of a Backend that follows the verdicts of standbys. Without it, ReportStandby returns
// ErrUnknownCall, as an agent of version 0.3 does.
type StandbyBackend interface {
	// ReportStandby replaces a service's verdict on the copy of this node.
	ReportStandby(ctx context.Context, component string, report levels.StandbyReport) error
}

// flagExcluded is levels.StandbyReport.IsExcluded.
const flagExcluded uint64 = 1

func (s *Server) prepareReportStandby(c *call) (preparedCall, error) {
	backend, ok := s.backend.(StandbyBackend)
	if !ok {
		return preparedCall{}, fmt.Errorf("call %s: %w: this agent follows no standby", c.member, ErrUnknownCall)
	}
	component, usec := c.body[0].(string), c.body[1].(uint64)
	if err := checkComponent(component); err != nil {
		return preparedCall{}, fmt.Errorf("call %s: %w", c.member, err)
	}
	report := levels.StandbyReport{
		CurrentFor: time.Duration(min(usec, uint64(levels.MaxCurrentFor/time.Microsecond))) * time.Microsecond,
		IsExcluded: c.body[2].(uint64)&flagExcluded != 0,
	}

	return preparedCall{
		details: map[string]string{"component": component},
		run:     func(ctx context.Context) ([]any, error) { return nil, backend.ReportStandby(ctx, component, report) },
	}, nil
}

// ReportStandby says how long this node's copy of a component's data is recent enough for readers, up to levels.MaxCurrentFor. After
// the first report in a boot, the vice has its addresses only during that time.
func (c *Client) ReportStandby(ctx context.Context, component string, report levels.StandbyReport) error {
	var flags uint64
	if report.IsExcluded {
		flags = flagExcluded
	}

	return c.manager(ctx, "ReportStandby", []any{component, uint64(max(0, report.CurrentFor.Microseconds())), flags})
}
