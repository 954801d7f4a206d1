package peer

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

// TestJobsEndWithoutTheirRequester fills a node with jobs, and never repeats their requests.
func TestJobsEndWithoutTheirRequester(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		jobs := peerJobs{jobs: map[string]*peerJob{}}
		start := func(name int) error {
			_, err := jobs.start(t.Context(), fmt.Sprint(name), func(ctx context.Context) []byte {
				<-ctx.Done()

				return nil
			})

			return err
		}
		for name := range maxJobs + 1 {
			if err := start(name); errors.Is(err, levels.ErrBusy) != (name == maxJobs) {
				t.Errorf("job %d: %v", name, err)
			}
		}
		begin := time.Now()
		if jobs.work.Wait(); time.Since(begin) != abandonTimeout || start(maxJobs) != nil {
			t.Errorf("the jobs have ended after %s, and %d are left", time.Since(begin), len(jobs.jobs))
		}
	})
}
