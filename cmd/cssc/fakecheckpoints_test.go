package main

import (
	"context"
	"fmt"

	"github.com/cssc-ha/cssc/levels"
)

func (f *fakeAgent) Checkpoint(context.Context, string) (levels.Checkpoint, error) {
	f.mu.Lock()
	defer f.mu.Unlock()

	return f.checkpoint, nil
}

func (f *fakeAgent) SetCheckpoint(_ context.Context, component string, term levels.Term, data []byte) (uint64, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if term != f.status.Term {
		return 0, fmt.Errorf("%w: not the master of term %d", levels.ErrRefused, term)
	}
	var views []levels.CheckpointView
	if f.checkpoint = (levels.Checkpoint{}); len(data) > 0 {
		f.checkpoint = levels.Checkpoint{Data: data, Version: 7, Term: term}
		views = []levels.CheckpointView{{Component: component, Version: 7, Term: term, Size: len(data)}}
	}
	f.changeLocked(func(status *levels.Status) { status.Checkpoints = views })

	return f.checkpoint.Version, nil
}
