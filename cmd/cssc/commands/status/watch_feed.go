package status

import (
	"context"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/render"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// overviewInterval is the interval at which cssc watch asks the other nodes without a signal.
const overviewInterval = 2 * time.Second

// overviewFeed asks the other nodes in the background, so that a lost one does not delay what this node knows. One goroutine
// may call its methods.
type overviewFeed struct {
	app *cli.App
	// updated receives after each round of requests. wake makes the next round begin early.
	updated, wake chan struct{}
	here          atomic.Pointer[levels.Status]
	others        atomic.Pointer[cli.NodeStatuses]
	ofGroups      atomic.Pointer[diagnose.Overview]
}

// startOverviewFeed returns a feed that runs until stop is called.
func startOverviewFeed(ctx context.Context, a *cli.App) (feed *overviewFeed, stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	feed = &overviewFeed{app: a, updated: make(chan struct{}, 1), wake: make(chan struct{}, 1)}
	var running sync.WaitGroup
	running.Go(func() { feed.run(ctx) })

	return feed, func() { cancel(); running.Wait() }
}

func (f *overviewFeed) run(ctx context.Context) {
	const minInterval = 250 * time.Millisecond
	for async.Sleep(ctx, minInterval) {
		select {
		case <-f.wake:
		case <-time.After(overviewInterval):
		case <-ctx.Done():
			return
		}
		if here := f.here.Load(); here != nil {
			f.ask(ctx, here)
			async.Wake(f.updated)
		}
	}
}

func (f *overviewFeed) ask(ctx context.Context, here *levels.Status) {
	f.others.Store(new(cli.AskNodes(ctx, f.app, here)))
	ofGroups, _ := render.GroupsOverview(ctx, f.app, here, "") // the status shows a group that has not started
	f.ofGroups.Store(&ofGroups)
}

// noteChange makes the feed ask the nodes soon.
func (f *overviewFeed) noteChange() { async.Wake(f.wake) }

// setStatus sets the status of this node, and drops the groups that are not selected. The first call waits for the other nodes.
func (f *overviewFeed) setStatus(ctx context.Context, here *levels.Status) {
	here.Groups = f.app.OtherGroups(here)
	if f.others.Load() == nil {
		f.ask(ctx, here)
	}
	f.here.Store(here)
}

// overview merges the status with the newest answers. An answer from before the last change of the master does not count.
func (f *overviewFeed) overview() diagnose.Overview {
	here := f.here.Load()
	others := maps.Clone(*f.others.Load())
	maps.DeleteFunc(others, func(_ levels.NodeID, there *levels.Status) bool { return there.Term < here.Term && there.Master != "" })

	return diagnose.Join(diagnose.NewOverview(here, others), *f.ofGroups.Load())
}
