package dbusapi

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/cssc-ha/cssc/levels"
)

// The fake agent is the master of term 3, and has room for one checkpoint.

func (a *fakeAgent) Checkpoint(context.Context, string) (levels.Checkpoint, error) {
	if found := a.checkpoint.Load(); found != nil {
		return *found, nil
	}

	return levels.Checkpoint{}, nil
}

func (a *fakeAgent) SetCheckpoint(_ context.Context, component string, term levels.Term, data []byte) (uint64, error) {
	if term != 3 {
		return 0, fmt.Errorf("%w: not the master of term %d", levels.ErrRefused, term)
	}
	var next levels.Checkpoint
	var views []levels.CheckpointView
	if len(data) > 0 {
		next = levels.Checkpoint{Data: data, Version: uint64(len(data)), Term: term}
		views = append(views, levels.CheckpointView{Component: component, Version: next.Version})
	}
	a.checkpoint.Store(&next)
	a.update(func(status *Status) { status.Checkpoints = views })

	return next.Version, nil
}

func TestClientSavesCheckpoints(t *testing.T) {
	t.Parallel()
	bus, _ := start(t)
	ctx := testContext(t)
	client, err := Connect(ctx, ClientOptions{Address: bus.address})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = client.Close() }()
	events, err := client.Events(ctx)
	if err != nil {
		t.Fatal(err)
	}
	for _, data := range [][]byte{bytes.Repeat([]byte{0, 0xff}, levels.MaxCheckpoint/2), nil} {
		version, err := client.SetCheckpoint(ctx, "app", 3, data)
		if event := receive(t, "a signal", events); err != nil || event.Name != EventCheckpointChanged || event.Fields["version"] != version {
			t.Errorf("got %v and %+v, want a signal of version %d", err, event, version)
		}
		if got, err := client.Checkpoint(ctx, "app"); err != nil || !bytes.Equal(got.Data, data) || got.Version != version {
			t.Errorf("got %d bytes of version %d and %v, want %d of %d", len(got.Data), got.Version, err, len(data), version)
		}
	}
	if _, err := client.SetCheckpoint(ctx, "app", 2, nil); !errors.Is(err, levels.ErrRefused) {
		t.Errorf("an old term: got %v", err)
	}
	err = client.manager(ctx, "SetCheckpoint", []any{"app", uint64(3), make([]byte, levels.MaxCheckpoint+1), uint64(0)}, new(uint64))
	if !errors.Is(err, levels.ErrInvalid) {
		t.Errorf("too much data: got %v", err)
	}
}

func TestLibcsscSavesCheckpoints(t *testing.T) {
	bus, _ := start(t)
	p := bus.startProgram(t)
	p.Exchange("checkpoint get app 8", "checkpoint ENOENT .*")
	p.Exchange("checkpoint set app 3 hello", "checkpoint OK")
	p.Exchange("checkpoint get app 8", "checkpoint OK hello")
	p.Exchange("checkpoint get app 4", "checkpoint E2BIG .*")
	p.Exchange("checkpoint set app 2 late", "checkpoint ENOTSUP .*not the master of term 2")
	p.Exchange("checkpoint notify", "checkpoint OK")
	p.ReadLine("changed -")
	p.Exchange("checkpoint set app 3", "checkpoint OK")
	p.ReadLine("changed app")
}
