package agent

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/resync"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

func TestApplyRefusesOnlyANewNameThatAnEligibleNodeLacks(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		time.Sleep(2 * time.Second)
		const alert, finding = "[[alert]]\nname = 'a'\ncommand = ['/missing/n2']\n", "alert a cannot work on n2: it is missing"
		text := tableOf(alert, "n1", "n2", "n3")
		if _, err := c.apply("n1", text); !errors.Is(err, levels.ErrRefused) || !strings.Contains(err.Error(), finding) {
			c.t.Errorf("a new name: %v", err)
		}
		requireWarning := func(text string, force bool, kind levels.ConfigStepKind) {
			plan, err := c.nodes["n1"].agent.PlanConfiguration(c.t.Context(), levels.ApplyRequest{File: []byte(text), Force: force})
			if !slices.ContainsFunc(plan.Steps, func(s levels.ConfigStep) bool { return s.Kind == kind && s.Text == levels.PlanWarning+finding }) {
				c.t.Errorf("no warning of the kind %q for\n%s\nin %v, %v", kind, text, plan.Steps, err)
			}
		}
		requireWarning(text, true, agreed.StepMissingName)
		requireWarning(strings.Replace(text, `name = "n2"`, "name = \"n2\"\neligible = false", 1), false, levels.ConfigStepOther)
		c.rolledOut("n1", c.applyAs("n1", text, levels.ApplyRequest{Force: true}).Generation)
		requireWarning(tableOf(alert+"delay = '9s'\n", "n1", "n2", "n3"), false, levels.ConfigStepOther)
	}, withFiles)
}

func TestEveryNodeShowsFailedHooksAndRoutes(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		time.Sleep(2 * time.Second)
		c.mustApply("n1", tableOf("[routing]\nrules = ['table 7']\n[[hook]]\nname = 'h'\nmaster = 'true'\n", "n1", "n2", "n3"))
		for _, texts := range []map[string]string{
			{names.HooksUnit: "hook h failed"},
			{names.HooksUnit: "hook i failed", names.RoutesUnit: strings.Repeat("long ", 20)},
			{},
		} {
			c.nodes["n2"].set(func() { c.nodes["n2"].statusTexts = texts })
			time.Sleep(resync.IdleInterval + 5*time.Second)
			for id := range c.nodes {
				status := c.clientStatus(id)
				shown := lists.Filter(status.Diagnosis, diagnose.IsOfHooksOrRoutes)
				isWrong := func(p levels.Problem) bool { return p.Node != "n2" || !strings.Contains(p.Text, texts[p.Unit]) }
				if len(shown) != len(texts) || slices.ContainsFunc(shown, isWrong) {
					c.t.Errorf("%s shows %v, want %q", id, shown, texts)
				}
				if slices.ContainsFunc(diagnose.Local(status), diagnose.IsOfHooksOrRoutes) != (id == "n2" && len(texts) > 0) {
					c.t.Errorf("%s has the local problems %v", id, diagnose.Local(status))
				}
			}
		}
	}, withFiles)
}
