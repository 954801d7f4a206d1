package checker

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/unitwork"
	"github.com/cssc-ha/cssc/internal/wire/checkwire"
	"github.com/cssc-ha/cssc/levels"
)

// Attempts is a connection on which a task runs checks once each.
type Attempts struct {
	conn    net.Conn
	reports *json.Decoder
	nextID  uint64
}

// OpenAttempts connects to the checker. The connection ends with ctx.
func OpenAttempts(ctx context.Context, dial Dialer, units *unitwork.Units) (*Attempts, error) {
	conn, err := Connect(ctx, dial, units)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", checkwire.Service, err)
	}
	context.AfterFunc(ctx, func() { _ = conn.Close() })

	return &Attempts{conn: conn, reports: json.NewDecoder(conn)}, nil
}

// Run makes one attempt of each check at the same time, whatever the state of its unit. The results have the order of the checks.
func (a *Attempts) Run(checks ...config.HealthCheck) ([]checkwire.Result, error) {
	if len(checks) == 0 {
		return nil, nil
	}
	var request checkwire.Request
	first := a.nextID
	for _, check := range checks {
		check.Unit = ""
		check.Fall = 1
		check.Rise = 1
		check.Interval = time.Hour
		request.Orders = append(request.Orders, checkwire.Order{ID: a.nextID, Check: check})
		a.nextID++
	}
	err := json.NewEncoder(a.conn).Encode(request)
	for err == nil {
		var report checkwire.Report
		err = a.reports.Decode(&report)
		results := slices.DeleteFunc(report.Results, func(r checkwire.Result) bool { return r.ID < first || r.State == levels.CheckUnknown })
		if len(results) == len(checks) {
			return results, nil
		}
	}

	return nil, fmt.Errorf("%s: %w", checkwire.Service, err)
}
