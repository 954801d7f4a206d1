package cli

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

func TestPollReturnsTheErrorOfItsLastTry(t *testing.T) {
	unknown := errors.New("the outcome is unknown")
	for name, c := range map[string]struct {
		patience time.Duration
		// second is the second try and each later one. The first is refused as busy.
		second func(context.Context) (bool, error)
		want   error
		took   time.Duration
	}{
		"done":                 {0, func(context.Context) (bool, error) { return true, nil }, nil, 0},
		"patience runs out":    {time.Second, func(context.Context) (bool, error) { return false, unknown }, unknown, time.Second},
		"time runs out":        {0, func(context.Context) (bool, error) { return false, unknown }, unknown, time.Minute},
		"the obstacle is gone": {time.Second, func(context.Context) (bool, error) { return false, nil }, context.DeadlineExceeded, time.Minute},
		"time runs out during an accepted request": {0, func(ctx context.Context) (bool, error) {
			<-ctx.Done()

			return true, unknown
		}, unknown, time.Minute},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			began, tries := time.Now(), 0
			err := Poll(ctx, "", c.patience, func(*Wait) (bool, error) {
				if tries++; tries == 1 {
					return false, levels.ErrBusy
				}

				return c.second(ctx)
			})
			if took := time.Since(began).Truncate(time.Second); !errors.Is(err, c.want) || took != c.took {
				t.Errorf("%s: got %v after %s, want %v after %s", name, err, took, c.want, c.took)
			}
		})
	}
}
