package dbusapi

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"sort"
	"strings"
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

// TestLargestApplyFitsIntoACall makes a file longer until the client refuses it. The agent must accept all others.
func TestLargestApplyFitsIntoACall(t *testing.T) {
	bus, _ := start(t)
	client, ctx := bus.client(t), testContext(t)
	random := make([]byte, MaxCall)
	_, _ = rand.NewChaCha8([32]byte{}).Read(random)
	encoded := []byte(base64.StdEncoding.EncodeToString(random))
	for _, reason := range []string{"", strings.Repeat("r", MaxMessage)} {
		request := levels.ApplyRequest{Reason: reason, Base: new(uint64), Force: true}
		request.File = encoded[:sort.Search(len(encoded), func(size int) bool {
			_, err := applyArguments(levels.ApplyRequest{File: encoded[:size+1], Reason: reason})

			return errors.Is(err, ErrLimit)
		})]
		size := base64.StdEncoding.DecodedLen(len(request.File)) + len(reason)
		if _, err := client.ApplyConfiguration(ctx, request); err != nil || size < 15<<10 {
			t.Errorf("%d bytes with a reason of %d: %v; want that 15 KiB pass", size, len(reason), err)
		}
	}
}
