package main

import (
	"context"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

// Pause pauses at once. The nodes that are not alive miss it.
func (f *fakeAgent) Pause(_ context.Context, asked levels.PauseRequest) (result levels.PauseResult, err error) {
	if err := f.refusal(); err != nil {
		return result, err
	}
	since := time.Now().Round(time.Second)
	result.Until = since.Add(asked.Length)
	f.change(func(status *levels.Status) {
		status.Pause = &levels.PauseView{Master: status.Master, By: "alice on n1", Reason: asked.Reason, Since: since, Until: result.Until}
		for _, node := range status.Nodes {
			if !node.Alive {
				result.Missed = append(result.Missed, node.Node)
			}
		}
	})

	return result, nil
}

func (f *fakeAgent) Resume(context.Context, string) (wasPaused bool, err error) {
	f.change(func(status *levels.Status) { wasPaused, status.Pause = status.Pause != nil, nil })

	return wasPaused, nil
}
