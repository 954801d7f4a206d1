package dbusapi

import (
	"context"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

// flagExcluded is levels.StandbyReport.IsExcluded.
const flagExcluded uint64 = 1

func (s *Server) prepareReportStandby(component string, c *call) (preparedCall, error) {
	usec := c.body[1].(uint64)
	report := levels.StandbyReport{
		CurrentFor: time.Duration(min(usec, uint64(levels.MaxCurrentFor/time.Microsecond))) * time.Microsecond,
		IsExcluded: c.body[2].(uint64)&flagExcluded != 0,
	}

	return componentCall(component, func(ctx context.Context) ([]any, error) {
		return nil, s.backend.ReportStandby(ctx, component, report)
	}), nil
}

// ReportStandby says how long this node's copy of a component's data is recent enough for readers, up to levels.MaxCurrentFor. After
// the first report in a boot, the vice has its addresses only during that time.
func (c *Client) ReportStandby(ctx context.Context, component string, report levels.StandbyReport) error {
	flags := flagIf(report.IsExcluded, flagExcluded)

	return c.request(ctx, "ReportStandby", component, uint64(max(0, report.CurrentFor.Microseconds())), flags)
}
