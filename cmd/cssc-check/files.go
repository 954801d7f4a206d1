package main

import (
	"context"
	"sync"

	"github.com/cssc-ha/cssc/cmd/cssc-check/written"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/wire/checkwire"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
	"github.com/cssc-ha/cssc/levels"
)

// fileWatches answers the orders of checkwire.KindData. Those for one unit share a watch, because the look after a stop needs the users
// and folders of the processes that have ended. It is safe for concurrent use.
type fileWatches struct {
	settings func(context.Context, *checkwire.DataOrder) (serviceunit.Writer, error)

	mounts written.MountTable

	mu  sync.Mutex
	all map[string]*fileWatch
}

type fileWatch struct {
	// orders needs the lock of fileWatches.
	orders int

	mu    sync.Mutex
	watch written.Watch
}

// run reports after each look, until ctx ends.
func (f *fileWatches) run(ctx context.Context, order checkwire.Order, report func(checkwire.Result)) {
	shared := f.join(order.Data.Unit)
	defer f.leave(order.Data.Unit)
	settings := func(ctx context.Context) (serviceunit.Writer, error) { return f.settings(ctx, order.Data) }
	for isFirst := true; isFirst || async.Sleep(ctx, untilNext(written.Interval)); isFirst = false {
		shared.mu.Lock()
		shared.watch.Settings = settings
		found, err := shared.watch.Look(ctx, *order.Data, isFirst)
		shared.mu.Unlock()
		if err != nil {
			report(checkwire.Result{ID: order.ID, State: levels.CheckFailing, Output: plainText(err.Error())})
		} else {
			report(checkwire.Result{ID: order.ID, State: levels.CheckPassing, Data: found})
		}
	}
}

func (f *fileWatches) join(unit string) *fileWatch {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.all == nil {
		f.all = map[string]*fileWatch{}
	}
	if f.all[unit] == nil {
		f.all[unit] = &fileWatch{watch: written.Watch{Mounts: &f.mounts}}
	}
	f.all[unit].orders++

	return f.all[unit]
}

func (f *fileWatches) leave(unit string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.all[unit].orders--
	if f.all[unit].orders == 0 {
		delete(f.all, unit)
	}
}
