package dbusapi

import (
	"context"
	"fmt"
	"path"
	"slices"
	"unicode"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/plaintext"
	"github.com/cssc-ha/cssc/levels"
)

// setAsideRow is a levels.SetAside on the bus.
type setAsideRow struct {
	Path, Reason string
	Bytes        int64
	IsOld        bool
}

// pathText marks what it replaces or cuts off, so that the result does not name another directory.
func pathText(given string) string {
	return shorten(plaintext.Replace(printable(given), unicode.IsControl, '?'), levels.MaxSetAsidePath)
}

func (s *Server) prepareReportSetAside(component string, c *call) (preparedCall, error) {
	var rows []setAsideRow
	if dbus.Store(c.body[1:2], &rows) != nil || len(rows) > levels.MaxSetAside ||
		slices.ContainsFunc(rows, func(row setAsideRow) bool { return !path.IsAbs(row.Path) }) {
		return preparedCall{}, fmt.Errorf("call %s: %w: want at most %d entries, with absolute paths",
			c.member, levels.ErrInvalid, levels.MaxSetAside)
	}
	list := lists.Map(rows, func(row setAsideRow) levels.SetAside {
		return levels.SetAside{Path: pathText(row.Path), Reason: replicaText(row.Reason), Bytes: max(row.Bytes, -1), IsOld: row.IsOld}
	})

	return componentCall(component, func(ctx context.Context) ([]any, error) {
		return nil, s.backend.ReportSetAside(ctx, component, list)
	}), nil
}

// ReportSetAside replaces the list of the data that a component has set aside on this node, for the status on all nodes. It sends the
// first levels.MaxSetAside entries, the old ones last. A report expires after 30 seconds.
func (c *Client) ReportSetAside(ctx context.Context, component string, list ...levels.SetAside) error {
	var recent, old []setAsideRow
	for _, data := range list {
		if row := (setAsideRow{pathText(data.Path), replicaText(data.Reason), data.Bytes, data.IsOld}); data.IsOld {
			old = append(old, row)
		} else {
			recent = append(recent, row)
		}
	}

	return c.request(ctx, "ReportSetAside", component, slices.Concat(recent, old)[:min(len(list), levels.MaxSetAside)], noFlags)
}
