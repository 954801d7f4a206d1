package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	older "github.com/cssc-ha/cssc/internal/upgrade/downgrade"
	"github.com/cssc-ha/cssc/levels"
)

// check fails with everything that an earlier release could not run on this node.
func check(ctx context.Context, s settings, _ io.Writer) error {
	state, err := clusterState(s)
	if err != nil {
		return fmt.Errorf("check the downgrade: %w", err)
	}
	callbacks, err := registrations(ctx, s, names.DefaultGroup)
	if err != nil {
		return fmt.Errorf("check the downgrade: ask the agent for its callbacks: %w", err)
	}
	found := slices.Concat(older.Settings(s.configDir, s.release), older.State(&state, s.release), older.Registrations(callbacks, s.release))
	if isSystemAgent(s) {
		for _, dir := range []string{"/etc/systemd/system", "/run/systemd/system", "/usr/local/lib/systemd/system"} {
			found = append(found, older.Units(dir, s.release)...)
		}
	}
	if len(found) == 0 {
		return nil
	}

	return fmt.Errorf("version %s cannot run this node, and nothing was changed:\n  %s\nto check again: cssc-agent check %[1]s",
		s.release, strings.Join(found, "\n  "))
}

func clusterState(s settings) (agreed.State, error) {
	value, err := store.New(store.Options{RunDir: s.runDir, StateDir: s.stateDir}).PeekClusterState()
	if errors.Is(err, fs.ErrNotExist) || err == nil && value.Data == "" {
		return agreed.State{}, nil
	}
	if err != nil {
		return agreed.State{}, err
	}
	value.Serial = 1 // any version but 0, which stands for no state

	return agreed.Decode(value)
}

// registrations returns the callbacks of a group, and with the default group those of all others. It returns nil if no agent runs.
func registrations(ctx context.Context, s settings, group string) ([]levels.Registration, error) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	client, err := dbusapi.Connect(ctx, dbusapi.ClientOptions{Address: s.bus, Group: group})
	if err != nil {
		return nil, nil // an image has no bus
	}
	defer func() { _ = client.Close() }()
	status, err := client.Status(ctx)
	switch {
	case errors.Is(err, dbusapi.ErrNoAgent):
		return nil, nil
	case err != nil:
		return nil, err
	}
	all := status.Registrations
	for _, other := range status.Groups {
		more, err := registrations(ctx, s, other.Name)
		if err != nil {
			return nil, err
		}
		all = append(all, more...)
	}

	return all, nil
}
