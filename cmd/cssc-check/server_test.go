package main

import (
	"context"
	"encoding/json"
	"errors"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/wire/checkwire"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/units"
)

// TestChecksEndWithTheirRequest also checks that a command that hangs delays no other check, and that the service exits with its
// client.
func TestChecksEndWithTheirRequest(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "s")
	listener, err := new(net.ListenConfig).Listen(t.Context(), "unix", path)
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		serve(t.Context(), listener, &host{})
	}()
	conn, err := new(net.Dialer).DialContext(t.Context(), "unix", path)
	if err != nil {
		t.Fatal(err)
	}
	_ = conn.SetDeadline(time.Now().Add(time.Minute))
	order := func(id uint64, script string) checkwire.Order {
		check := shellCheck(t, script)
		check.Interval, check.Timeout, check.Fall = time.Hour, time.Hour, 1

		return checkwire.Order{ID: id, Check: check}
	}
	decoder := json.NewDecoder(conn)
	exchange := func(orders []checkwire.Order, want ...checkwire.Result) {
		err := json.NewEncoder(conn).Encode(checkwire.Request{Orders: orders})
		for report := (checkwire.Report{}); err == nil && !slices.Equal(report.Results, want); {
			report = checkwire.Report{}
			err = decoder.Decode(&report)
		}
		if err != nil {
			t.Fatalf("wait for %v: %v", want, err)
		}
	}
	exchange([]checkwire.Order{order(1, "sleep 600"), order(2, "true")}, checkwire.Result{ID: 2, State: levels.CheckPassing})
	failed := checkwire.Result{ID: 3, State: levels.CheckFailing, Failure: levels.CheckCommandFailed, Output: "exit status 1", ExitStatus: 1}
	exchange([]checkwire.Order{order(1, ""), order(3, "false")}, failed)
	_ = conn.Close()
	<-ended
}

func TestStateOfTheUnitDecidesWhetherAFailureCounts(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		unit     units.Activity
		err      error
		isMember bool
		want     string
	}{
		{unit: units.Activity{ActiveState: "active"}, want: "failure: exit status 1"},
		{err: errors.New("no bus"), want: "failure: exit status 1"},
		{unit: units.Activity{ActiveState: "deactivating"}, want: "idle: a.service is deactivating"},
		{unit: units.Activity{ActiveState: "activating", SubState: "auto-restart"}, want: "failure: a.service has exited"},
		{unit: units.Activity{ActiveState: "failed"}, isMember: true, want: "idle: a.service is failed"},
		{unit: units.Activity{ActiveState: "failed"}, want: "failure: a.service has failed"},
		{unit: units.Activity{ActiveState: "inactive", LoadState: "not-found"}, want: "failure: a.service does not exist"},
	} {
		h := host{unit: func(context.Context, string) (units.Activity, error) { return c.unit, c.err }}
		order := checkwire.Order{Check: shellCheck(t, "false"), IsMember: c.isMember}
		order.Check.Unit = "a.service"
		for _, state := range []levels.CheckState{levels.CheckPassing, levels.CheckUnknown} {
			result := h.attempt(t.Context(), order, &prober{check: order.Check}, state)
			got := "failure: " + result.Failure
			if result.Idle != "" {
				got = "idle: " + result.Idle
			}
			if !strings.HasPrefix(got, c.want) {
				t.Errorf("%+v while %s: got %q, want %q", c.unit, state, got, c.want)
			}
		}
	}
}

func TestWaitForARemovedCheckEnds(t *testing.T) {
	t.Parallel()
	var log strings.Builder
	if err := waitForCheck(t.Context(), []config.HealthCheck{{Name: "other"}}, "web", &log); err != nil || !strings.Contains(log.String(), "web") {
		t.Errorf("got %v and %q, want a message and no error", err, log.String())
	}
}
