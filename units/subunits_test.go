package units

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

const mailUnit, mailDaemon = "mail.service", "mail@-.service"

// newMailFake has an empty member of the master that has started at time 100, with one subunit.
func newMailFake(t *testing.T, daemon *fakeUnit, isWanted bool) (*fake, *Driver) {
	t.Helper()
	member := &fakeUnit{state: state{activeState: "active", activeExit: 50, inactiveExit: 100, consistsOf: []string{mailDaemon}}}
	if isWanted {
		member.state.wants = member.state.consistsOf
	}
	f := newFake(t)
	f.target("cssc-master.target", map[string]*fakeUnit{mailUnit: member})
	f.set(func() { f.add(mailDaemon, daemon) })

	return f, newDriver(t, f)
}

func failedDaemon(at monotonic) *fakeUnit {
	return &fakeUnit{state: state{activeState: "failed", inactiveExit: at - 1, activeExit: at}, unitResult: "exit-code"}
}

func TestSubunitEndsItsMember(t *testing.T) {
	t.Parallel()
	const failed = "failed mail@-.service: exit status 4"
	for name, c := range map[string]struct {
		daemon   *fakeUnit
		isWanted bool
		want     string
	}{
		"runs":                  {&fakeUnit{state: state{activeState: "active"}}, true, ""},
		"died":                  {failedDaemon(200), true, failed},
		"started by hand, died": {failedDaemon(200), false, failed},
		"died in an older run":  {failedDaemon(40), false, ""},
		"never started":         {&fakeUnit{}, true, ""},
		"stopped":               {&fakeUnit{state: state{inactiveExit: 90}}, true, "done mail@-.service: " + advice.EndUnseen},
		"finished oneshot":      {&fakeUnit{state: state{inactiveExit: 90}, typed: map[string]any{"Type": "oneshot"}}, true, ""},
		"not needed":            {&fakeUnit{state: state{inactiveExit: 90}, unitResult: "exec-condition"}, true, ""},
	} {
		_, d := newMailFake(t, c.daemon, c.isWanted)
		ended, err := d.Ended(limited(t), []string{mailUnit})
		if got := outcomes(ended); err != nil || got[mailUnit] != c.want || got[mailDaemon] != "" {
			t.Errorf("%s: got %v, %v; want %q", name, got, err, c.want)
		}
	}
}

func TestStartIncludesSubunits(t *testing.T) {
	t.Parallel()
	for _, isWanted := range []bool{true, false} {
		for after, want := range map[string]string{"active": "done", "failed": "failed mail@-.service: exit status 4"} {
			daemon := failedDaemon(1 << 60) // the fake renews the time stamps of the active member
			daemon.after, daemon.hold, daemon.state.inactiveExit = after, true, 90
			f, d := newMailFake(t, daemon, isWanted)
			start := startInBackground(t, d, machine.StartUnits{Target: levels.PlainTarget("master"), Units: []string{mailUnit}})
			if isWanted {
				f.called(t, "ListUnitsByNames ["+mailDaemon, 1)
			} else {
				f.called(t, "EnqueueUnitJob "+mailDaemon, 1)
			}
			f.finish(mailDaemon)
			wantMembers(t, start.wait(t), map[string]string{mailUnit: want})
		}
	}
}

func TestSubunitThatDoesNotStopFailsItsMember(t *testing.T) {
	t.Parallel()
	_, d := newMailFake(t, &fakeUnit{state: state{activeState: "active"}, stopState: "active"}, true)
	got := background(t, func(ctx context.Context, _ func(levels.Member)) ([]levels.Member, error) {
		return d.Stop(ctx, machine.StopUnits{Units: []string{mailUnit}})
	}).wait(t)
	if !strings.HasPrefix(got[mailUnit], "failed mail@-.service: still active") {
		t.Errorf("got %v, want a failed member", got)
	}
	if active, err := d.Active(limited(t), []string{mailUnit}); err != nil || !slices.Equal(sortedUnits(active), []string{mailDaemon}) {
		t.Errorf("got the active units %v, %v; want the subunit", active, err)
	}
}

func TestSubunitsShareTheRole(t *testing.T) {
	t.Parallel()
	root := enabledTree(t, map[string]string{
		"worker@.service": "[Unit]\nPartOf=web.service\n", "log@.service": "[Unit]\nPartOf=db@%i.service\n",
		etcUnits + "job.timer.d/of.conf":                         "[Unit]\nPartOf=log@a.service\n",
		etcUnits + "cssc-ready.target.wants/worker@free.service": "-> x",
		etcUnits + "multi-user.target.wants/worker@boot.service": "-> x",
		normalOutput + "/side.service":                           "[Unit]\nPartOf=web.service\n",
		"/run/cssc/role/vice":                                    "",
	})
	if isNew, err := (RoleFiles{Root: root, RunDir: root + "/run/cssc"}).RecordGenerated(); !isNew || err != nil {
		t.Fatalf("record the generated subunit: %t, %v", isNew, err)
	}
	listed := listedForMaster("web.service", "db@a.service")
	installed := listed.Scan(root)
	conditions := RoleConditions(installed)
	for unit, isBound := range map[string]bool{
		"worker@.service": true, "log@a.service": true, "job.timer": true, "job.service": true, "side.service": true, "worker@free.service": false,
	} {
		if text := conditions[unit+".d/"+roleDropIn]; text == "" || strings.Contains(text, "role/master") != isBound {
			t.Errorf("%s has the drop-in %q; want a condition: %t", unit, text, isBound)
		}
	}
	if got := installed.tree.unstartedSubunits("web.service"); len(got) != 1 || !strings.Contains(got[0], "cssc service add worker@boot.service") {
		t.Errorf("got %q, want advice for the enabled instance", got)
	}
}

func TestGeneratedServiceIsListed(t *testing.T) {
	t.Parallel()
	root := writeTree(t, map[string]string{normalOutput + "/box.service": "[Service]", normalOutput + "/default.target.wants/box.service": "-> x"})
	listed := listedForMaster("box.service")
	for _, listed.IsWitness = range []bool{false, true} {
		_, masks := listed.Generate(root)
		if !slices.Contains(masks, "default.target.wants/box.service") || RoleConditions(listed.Scan(root))["box.service.d/"+roleDropIn] == "" {
			t.Errorf("witness %t: it has no condition, or its link is not in %q", listed.IsWitness, masks)
		}
		if got := listed.CheckGraph(root, LevelRangesOf(machine.DefaultConfig(""))); len(got) > 0 {
			t.Errorf("witness %t: got the findings %v", listed.IsWitness, got)
		}
	}
}
