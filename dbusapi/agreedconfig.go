package dbusapi

import (
	"context"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// configRow is a levels.ConfigEntry on the bus.
type configRow struct {
	Generation, AtUSec uint64
	By, Reason, Text   string
	Changes            []string
}

// rolloutRow is a levels.NodeRollout on the bus.
type rolloutRow struct {
	Node, State string
	Generation  uint64
	Detail      string
}

func configurationOptions() []option {
	return []option{{"reason", "s"}, {"base", "t"}, {"force", "b"}, {"keep-keys", "b"}}
}

func (s *Server) prepareApplyConfiguration(c *call) (preparedCall, error) {
	return prepareApplyWith(c, configurationOptions(), func(ctx context.Context, request levels.ApplyRequest) ([]any, error) {
		applied, err := s.backend.ApplyConfiguration(ctx, request)

		return []any{lists.Map(applied.Plan, printable), applied.Base, applied.Generation}, err
	})
}

func (s *Server) prepareConfigHistory(_ *call) (preparedCall, error) {
	return namedCall("config-history", func(ctx context.Context) ([]any, error) {
		history, err := s.backend.ConfigHistory(ctx)

		return []any{lists.Map(history.Entries, newConfigRow), history.Confirmed}, err
	}), nil
}

func newConfigRow(entry levels.ConfigEntry) configRow {
	return configRow{
		Generation: entry.Generation, AtUSec: uint64(max(entry.At.UnixMicro(), 0)), By: printable(entry.By), Reason: printable(entry.Reason),
		// The text is input for another apply, so only what D-Bus forbids is replaced.
		Text: strings.ReplaceAll(strings.ToValidUTF8(entry.Text, "?"), "\x00", "?"), Changes: lists.Map(entry.Changes, printable),
	}
}

func (s *Server) prepareRollout(c *call) (preparedCall, error) {
	generation := c.body[0].(uint64)

	return slowCall(func(ctx context.Context) ([]rolloutRow, error) {
		nodes, err := s.backend.Rollout(ctx, generation)

		return lists.Map(nodes, func(n levels.NodeRollout) rolloutRow {
			return rolloutRow{printable(string(n.Node)), printable(string(n.State)), n.Generation, printable(n.Detail)}
		}), err
	}), nil
}

// ApplyConfiguration replaces the configuration of the cluster, or with DryRun only returns the plan. It returns when a
// quorum has saved the text; Rollout tells when the nodes have loaded it. After ErrTimeout or ErrNoBus the outcome is
// unknown. The field By of the request is not sent.
func (c *Client) ApplyConfiguration(ctx context.Context, request levels.ApplyRequest) (levels.ApplyResult, error) {
	var applied levels.ApplyResult
	arguments, err := applyArguments(request)
	if err == nil {
		err = c.manager(ctx, "ApplyConfiguration", arguments, &applied.Plan, &applied.Base, &applied.Generation)
	}

	return applied, err
}

// ConfigHistory returns the agreed configuration and the earlier ones, the newest first.
func (c *Client) ConfigHistory(ctx context.Context) (levels.ConfigHistory, error) {
	var (
		rows    []configRow
		history levels.ConfigHistory
	)
	if err := c.manager(ctx, "ConfigHistory", []any{noFlags}, &rows, &history.Confirmed); err != nil {
		return levels.ConfigHistory{}, err
	}
	history.Entries = lists.Map(rows, func(row configRow) levels.ConfigEntry {
		entry := levels.ConfigEntry{Generation: row.Generation, Text: row.Text, By: row.By, Reason: row.Reason, Changes: row.Changes}
		if row.AtUSec != 0 {
			entry.At = time.UnixMicro(int64(row.AtUSec)).UTC() //nolint:gosec // the agent has converted an int64
		}

		return entry
	})

	return history, nil
}

// Rollout returns how far each node is with a generation of the configuration.
func (c *Client) Rollout(ctx context.Context, generation uint64) ([]levels.NodeRollout, error) {
	var rows []rolloutRow
	if err := c.manager(ctx, "Rollout", []any{generation, noFlags}, &rows); err != nil {
		return nil, err
	}

	return lists.Map(rows, func(row rolloutRow) levels.NodeRollout {
		return levels.NodeRollout{
			Node: levels.NodeID(row.Node), State: levels.RolloutState(row.State), Generation: row.Generation, Detail: row.Detail,
		}
	}), nil
}

// applyOptions returns the options of Apply and ApplyConfiguration. Apply rejects a base, so that it is never ignored.
func applyOptions(request levels.ApplyRequest) map[string]any {
	options := givenOptions(map[string]any{"reason": request.Reason, "force": request.Force, "keep-keys": request.KeepKeys})
	if request.Base != nil {
		options["base"] = *request.Base
	}

	return options
}
