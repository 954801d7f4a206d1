package cli

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cssc-ha/cssc/internal/base/async"
)

func TestLongWaitsSayForWhat(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begin, told := time.Now(), make(chan string, 10)
		ctx := WithNotices(t.Context(), func(what string) { told <- fmt.Sprint(time.Since(begin), " ", what) })
		lasts := func(d time.Duration) func(context.Context) error {
			return func(ctx context.Context) error {
				async.Sleep(ctx, d)

				return nil
			}
		}
		_ = Await(ctx, "a quick answer", lasts(time.Second))
		wait := BeginWait(ctx, "a master")
		async.Sleep(ctx, 3*time.Second)
		wait.Set("the vote")
		async.Sleep(ctx, time.Minute)
		wait.Set("what has ended")
		wait.End()
		_ = Await(ctx, "a master", lasts(time.Minute))
		_ = Await(WithNotices(ctx, nil), "what the terminal shows", lasts(time.Minute))
		close(told)
		var got []string
		for text := range told {
			got = append(got, text)
		}
		if want := []string{"3s a master", "13s the vote"}; !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}
