package unitwork

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// SlowTime is how long a start or a stop takes before the status names it.
const SlowTime = 10 * time.Second

// Wait is a unit for which a task waits.
type Wait struct {
	Unit   string `json:"unit"`
	IsStop bool   `json:"stop,omitempty"`
	// IsQueued means that systemd has not begun its job, because that is ordered after another one.
	IsQueued bool `json:"queued,omitempty"`
}

type wait struct {
	Wait

	isSlow bool
}

// SlowWait returns what the oldest slow task waits for. Its unit is empty if there is none.
func (u *Units) SlowWait() Wait {
	for _, id := range slices.Sorted(maps.Keys(u.waits)) {
		if u.waits[id].isSlow {
			return u.waits[id].Wait
		}
	}

	return Wait{}
}

// watchProgress passes the progress of a task to the machine and calls extend for it, until end is called. It runs in the task.
func (u *Units) watchProgress(ctx context.Context, id levels.TaskID, isStop bool, extend func()) (end func()) {
	began := time.Now()

	return u.Port.WatchProgress(id, func(progress machine.TaskProgressed) {
		extend()
		progress.ShutdownTimeout = u.Config().Shutdown.Timeout
		now := wait{Wait{IsStop: isStop}, time.Since(began) >= SlowTime}
		if begun := slices.Concat(progress.InTime, progress.Overdue); len(begun) > 0 {
			now.Unit = begun[0]
		} else if len(progress.Queued) > 0 { // the finished units of a stop come first
			now.Unit = progress.Queued[len(progress.Queued)-1]
			now.IsQueued = true
		}
		u.Tasks.Send(ctx, func() {
			u.waits[id] = now
			progress.HasLease = u.hasLease()
			u.Push(progress)
		})
	})
}
