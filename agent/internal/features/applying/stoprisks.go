package applying

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
)

// newStopRisks says what turns require_stopped on with the next configuration, and what a dead master then needs.
func (f *Feature) newStopRisks(ctx context.Context, next *config.Config) (added []serviceunit.Finding) {
	for _, own := range next.WithGroups() {
		before, existed := f.Config().OfGroup(own.Group)
		wasInferred := existed && before.InfersRequireStopped()
		if !own.InfersRequireStopped() || wasInferred && before.Hash == own.Hash && reflect.DeepEqual(before.Resources, own.Resources) {
			continue
		}
		risks := f.Work.StopRisks(ctx, own)
		if len(risks) > 0 && wasInferred {
			known := f.Work.StopRisks(ctx, before)
			risks = slices.DeleteFunc(risks, func(risk serviceunit.StopRisk) bool { return slices.Contains(known, risk) })
		}
		for _, risk := range risks {
			text := advice.InGroup(own.Group, describeRisk(own, risk))
			added = append(added, serviceunit.Finding{Kind: serviceunit.FindingStop, Subject: risk.Subject, Text: text})
		}
	}

	return lists.Head(added, maxFindings)
}

func describeRisk(c *config.Config, risk serviceunit.StopRisk) string {
	cause := "it works outside its unit"
	need := advice.StopNeedsOperator
	choice := "set exclusive_disk = true"
	switch {
	case risk.IsDisk && risk.IsCertain:
		cause = "its disk may be shared"
	case risk.IsDisk:
		cause = "unless its disk lies on DRBD or has ext4's multi-mount protection, it may be shared"
	case risk.Unit != "":
		cause = "unless it keeps a process in its unit, it works outside that unit"
	}
	switch {
	case len(c.FenceMethods(c.Levels.Node)) > 0:
		need = "the next master first powers a lost master off"
	case c.Mastership.Watchdog != "":
		need = "the next master first waits for the watchdog of a lost master"
	}
	if strings.HasSuffix(risk.Subject, ".mount") {
		choice = "add the mount option x-cssc.exclusive"
	}

	return fmt.Sprintf("%s, so require_stopped is on: %s; if two nodes can never write to the same data, %s", cause, need, choice)
}
