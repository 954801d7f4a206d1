package migrate

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/decide/migration"
)

// TestClientMeasuresTheGap runs for 5 s. The requests of an outage hang for 2 s, which must not widen the gap.
func TestClientMeasuresTheGap(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		from, to time.Duration
		want     DrillTarget
	}{
		"no outage":     {0, 0, DrillTarget{Requests: 100, LongestGap: 50}},
		"in the middle": {time.Second, 1500 * time.Millisecond, DrillTarget{Requests: 100, Failures: 10, LongestGap: 550}},
		"until the end": {4 * time.Second, time.Hour, DrillTarget{Requests: 100, Failures: 20, LongestGap: 1040}},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 4990*time.Millisecond)
			defer cancel()
			began := time.Now()
			got := measure(ctx, func() error {
				if at := time.Since(began); at < c.from || at >= c.to {
					return nil
				}
				async.Sleep(t.Context(), probeTimeout)

				return errors.New("timeout")
			})
			if got != c.want {
				t.Errorf("%s: got %+v, want %+v", name, got, c.want)
			}
		})
	}
}

func TestSavedPlanHasNoSecret(t *testing.T) {
	t.Parallel()
	plan := &migration.Plan{Probes: []migration.Probe{
		{URL: "http://192.0.2.100/up"}, {URL: "http://192.0.2.100/up?auth=hunter2", IsRemote: true}, {URL: "https://me:hunter2@[2001:db8::1]/"},
	}}
	want := []migration.Probe{plan.Probes[0], {URL: "tcp://192.0.2.100:80", IsRemote: true}, {URL: "tcp://[2001:db8::1]:443"}}
	if got := withoutSecrets(plan).Probes; !slices.Equal(got, want) || slices.Equal(plan.Probes, want) {
		t.Errorf("got %v, and the command keeps %v; want %v, and the whole URLs", got, plan.Probes, want)
	}
}
