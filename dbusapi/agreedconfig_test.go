package dbusapi

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

// ApplyConfiguration describes the request in its plan.
func (a *fakeAgent) ApplyConfiguration(ctx context.Context, request levels.ApplyRequest) (levels.ApplyResult, error) {
	base := "none"
	if request.Base != nil {
		base = fmt.Sprint(*request.Base)
	}
	deadline, _ := ctx.Deadline()
	plan := fmt.Sprintf("%s, %s, dry=%v base=%s by=%v long=%v",
		request.File, request.Reason, request.DryRun, base, request.By != "", time.Until(deadline) > backendTimeout)

	return levels.ApplyResult{Plan: []string{plan}, Base: 6, Generation: 7}, a.recordCall("ApplyConfiguration", nil)
}

func fakeConfigHistory() levels.ConfigHistory {
	return levels.ConfigHistory{Confirmed: true, Entries: []levels.ConfigEntry{
		{Generation: 7, Text: "# \u0085\t\n", By: "root", Reason: "r", At: time.Unix(1800000000, 5000).UTC(), Changes: []string{"a", "b"}},
		{Generation: 6, Text: "x", Changes: []string{"c"}},
	}}
}

func (a *fakeAgent) ConfigHistory(context.Context) (levels.ConfigHistory, error) {
	return fakeConfigHistory(), a.recordCall("ConfigHistory", nil)
}

func (*fakeAgent) Rollout(_ context.Context, generation uint64) ([]levels.NodeRollout, error) {
	return []levels.NodeRollout{{Node: "n2", State: levels.RolloutFailed, Generation: generation - 1, Detail: "bad\x00text"}}, nil
}

// TestApplyConfigurationCarriesTheBase distinguishes a base of 0 from none.
func TestApplyConfigurationCarriesTheBase(t *testing.T) {
	bus, _ := start(t)
	client, ctx := bus.client(t), testContext(t)
	for plan, request := range map[string]levels.ApplyRequest{
		"x, r, dry=true base=none by=true long=true": {File: []byte("x"), Reason: "r", DryRun: true},
		"y, , dry=false base=0 by=true long=true":    {File: []byte("y"), Base: new(uint64)},
	} {
		got, err := client.ApplyConfiguration(ctx, request)
		if want := (levels.ApplyResult{Plan: []string{plan}, Base: 6, Generation: 7}); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, %v; want %+v", got, err, want)
		}
	}
	if _, err := client.Apply(ctx, levels.ApplyRequest{File: []byte("x"), Base: new(uint64)}); !errors.Is(err, levels.ErrInvalid) {
		t.Errorf("Apply with a base gave %v, want it rejected", err)
	}
}

func TestConfigHistoryAndRolloutCrossTheBus(t *testing.T) {
	bus, _ := start(t)
	client, ctx := bus.client(t), testContext(t)
	if got, err := client.ConfigHistory(ctx); err != nil || !reflect.DeepEqual(got, fakeConfigHistory()) {
		t.Errorf("got %+v, %v; want %+v", got, err, fakeConfigHistory())
	}
	want := []levels.NodeRollout{{Node: "n2", State: levels.RolloutFailed, Generation: 6, Detail: "bad?text"}}
	if got, err := client.Rollout(ctx, 7); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
	if _, name, _ := ask(t, bus.Connect(t), RootPath, ManagerInterface+".Rollout", uint64(7), uint64(1)); name != standardErrors+"InvalidArgs" {
		t.Errorf("an undefined flag gave %q, want InvalidArgs", name)
	}
}
