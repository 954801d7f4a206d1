package dbusapi

import (
	"context"
	"fmt"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

func (s *Server) preparePause(c *call) (preparedCall, error) {
	usec := c.body[0].(uint64)
	if usec < uint64(levels.MinPause/time.Microsecond) || usec > uint64(levels.MaxPause/time.Microsecond) {
		return preparedCall{}, fmt.Errorf("pause: %w: %d microseconds, want one second to 24 hours", levels.ErrInvalid, usec)
	}
	length := time.Duration(usec) * time.Microsecond
	_, reason, err := decodeRequest(c.body[2], []option{{"reason", "s"}})
	if err != nil {
		return preparedCall{}, fmt.Errorf("pause: %w", err)
	}

	return namedCall("pause", func(ctx context.Context) ([]any, error) {
		paused, err := s.backend.Pause(ctx, levels.PauseRequest{Length: length, Reason: reason, By: callerText(ctx)})

		return []any{uint64(max(paused.Until.UnixMicro(), 0)), lists.Convert[string](paused.Missed)}, err
	}), nil
}

func (s *Server) prepareResume(_ *call) (preparedCall, error) {
	return namedCall("resume", func(ctx context.Context) ([]any, error) { return result(s.backend.Resume(ctx, callerText(ctx))) }), nil
}

func pausedUntil(s *Status) uint64 {
	if s.Pause == nil {
		return 0
	}

	return uint64(max(s.Pause.Until.UnixMicro(), 0))
}

// Pause keeps the roles and services of the cluster as they are for the given time, or sets a new end for a pause. After ErrTimeout or
// ErrNoBus the outcome is unknown. The field By of the request is not sent.
func (c *Client) Pause(ctx context.Context, request levels.PauseRequest) (levels.PauseResult, error) {
	var (
		until  uint64
		missed []string
	)
	arguments := []any{uint64(max(request.Length.Microseconds(), 0)), noFlags, reasonOption(request.Reason)}
	if err := c.manager(ctx, "Pause", arguments, &until, &missed); err != nil {
		return levels.PauseResult{}, err
	}

	return levels.PauseResult{
		Until: time.UnixMicro(int64(until)), Missed: lists.Convert[levels.NodeID](missed), //nolint:gosec // the agent has converted an int64
	}, nil
}

// Resume ends the pause, and reports whether there was one.
func (c *Client) Resume(ctx context.Context) (wasPaused bool, err error) {
	return fetch[bool](ctx, c, "Resume", noFlags)
}
