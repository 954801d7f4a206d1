package dbusapi

import (
	"context"
	"fmt"
	"slices"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/levels"
)

// EventCheckpointChanged has the fields component and version, which is 0 after a deletion. Quick changes may give one event.
const EventCheckpointChanged = "CheckpointChanged"

func (s *Server) prepareGetCheckpoint(component string, _ *call) (preparedCall, error) {
	return componentCall(component, func(ctx context.Context) ([]any, error) {
		found, err := s.backend.Checkpoint(ctx, component)

		return []any{found.Data, found.Version, uint64(found.Term)}, err
	}), nil
}

func (s *Server) prepareSetCheckpoint(component string, c *call) (preparedCall, error) {
	term := levels.Term(c.body[1].(uint64))
	data := slices.Clone(c.body[2].([]byte))
	if err := checkCheckpoint(component, data); err != nil {
		return preparedCall{}, err
	}

	return componentCall(component, func(ctx context.Context) ([]any, error) {
		if err := s.checkNothingOwed(ctx, c.client(), component); err != nil {
			return nil, err
		}

		return result(s.backend.SetCheckpoint(ctx, component, term, data))
	}), nil
}

func checkCheckpoint(component string, data []byte) error {
	if len(data) > levels.MaxCheckpoint {
		return fmt.Errorf("save the checkpoint of %s: %w: it has more than %d bytes; keep larger data on a replicated disk or in a database",
			component, levels.ErrInvalid, levels.MaxCheckpoint)
	}

	return nil
}

// checkpointSignals returns a signal for each checkpoint that is new, changed or deleted. A new agent thus announces all of them.
func checkpointSignals(before, after *Status) (messages []*dbus.Message) {
	add := func(component string, version uint64) {
		messages = append(messages, managerSignal(EventCheckpointChanged, component, version, map[string]any{}))
	}
	for _, now := range after.Checkpoints {
		if !slices.Contains(before.Checkpoints, now) {
			add(now.Component, now.Version)
		}
	}
	for _, old := range before.Checkpoints {
		if !slices.ContainsFunc(after.Checkpoints, func(now levels.CheckpointView) bool { return now.Component == old.Component }) {
			add(old.Component, 0)
		}
	}

	return messages
}

// Checkpoint returns the newest checkpoint of a component, or the zero value. The call needs a master, which confirms the answer.
func (c *Client) Checkpoint(ctx context.Context, component string) (found levels.Checkpoint, err error) {
	err = c.manager(ctx, "GetCheckpoint", []any{component, noFlags}, &found.Data, &found.Version, (*uint64)(&found.Term))

	return found, err
}

// SetCheckpoint replaces the checkpoint of a component by up to levels.MaxCheckpoint bytes, or deletes it if there are none. It returns the
// new version when the next master is sure to read it, and levels.ErrRefused unless this node is the master of the term. After
// levels.ErrTryAgain or ErrTimeout the checkpoint may have been saved, and the call may be repeated.
func (c *Client) SetCheckpoint(ctx context.Context, component string, term levels.Term, data []byte) (version uint64, err error) {
	if err = checkCheckpoint(component, data); err == nil {
		err = c.manager(ctx, "SetCheckpoint", []any{component, uint64(term), data, noFlags}, &version)
	}

	return version, err
}
