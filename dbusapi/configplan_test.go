package dbusapi

import (
	"context"
	"fmt"
	"reflect"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

// PlanConfiguration describes the request in its first step.
func (a *fakeAgent) PlanConfiguration(ctx context.Context, request levels.ApplyRequest) (levels.ConfigPlan, error) {
	deadline, _ := ctx.Deadline()
	text := fmt.Sprintf("%s, dry=%v force=%v long=%v", request.File, request.DryRun, request.Force, time.Until(deadline) > backendTimeout)
	steps := []levels.ConfigStep{{Text: text}, {Kind: levels.ConfigStepStop, Nodes: []levels.NodeID{"n2", "n3"}, Text: "bad\x00text"}}

	return levels.ConfigPlan{Steps: steps, Base: 6}, a.recordCall("PlanConfiguration", nil)
}

func TestPlanConfigurationIsAlwaysADryRun(t *testing.T) {
	bus, _ := start(t)
	client, ctx := bus.client(t), testContext(t)
	want := levels.ConfigPlan{Base: 6, Steps: []levels.ConfigStep{
		{Text: "x, dry=true force=true long=true"}, {Kind: levels.ConfigStepStop, Nodes: []levels.NodeID{"n2", "n3"}, Text: "bad?text"},
	}}
	for _, isDry := range []bool{false, true} {
		got, err := client.PlanConfiguration(ctx, levels.ApplyRequest{File: []byte("x"), DryRun: isDry, Force: true})
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, %v; want %+v", got, err, want)
		}
	}
}

func TestEndCompatHasAnEmptyPlan(t *testing.T) {
	bus, _ := start(t)
	client, ctx := bus.client(t), testContext(t)
	for _, isDry := range []bool{false, true} {
		if got, err := client.EndCompat(ctx, isDry); err != nil || len(got) != 0 {
			t.Errorf("EndCompat(%t) = %q, %v", isDry, got, err)
		}
	}
}
