package units

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

func defaultLevelRanges() LevelRanges { return LevelRangesOf(machine.DefaultConfig("n1")) }

// writeTree writes files below a new root directory. The text "-> x" creates a symbolic link to x.
func writeTree(tb testing.TB, files map[string]string) string {
	tb.Helper()
	root := tb.TempDir()
	for name, text := range files {
		if !strings.HasPrefix(name, "/") {
			name = "/usr/lib/systemd/system/" + name
		}
		path := filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			tb.Fatal(err)
		}
		write := func() error { return os.WriteFile(path, []byte(text), 0o600) }
		if to, link := strings.CutPrefix(text, "-> "); link {
			write = func() error { return os.Symlink(to, path) }
		}
		if err := write(); err != nil {
			tb.Fatal(err)
		}
	}

	return root
}

// namesIn returns the names in all lines of one key of a unit file.
func namesIn(text, key string) []string {
	var out []string
	for line := range strings.Lines(text) {
		if value, ok := strings.CutPrefix(line, key+"="); ok {
			out = append(out, strings.Fields(value)...)
		}
	}

	return out
}

func TestGenerateRendersEveryTarget(t *testing.T) {
	t.Parallel()
	config := machine.DefaultConfig("n1")
	config.Sequences[levels.Init].LevelRange.Top = 2
	config.Sequences[levels.Promote].LevelRange.Top = 3
	config.Sequences[levels.Shut].LevelRange.Top = 0
	files := Generate(LevelRangesOf(config), &Installed{}).Files
	for unit, want := range map[string]bool{
		"cssc-init-0.target": true, "cssc-init-2.target": true, "cssc-init-3.target": false, "cssc-init-last.target": true,
		"cssc-master-3.target": true, "cssc-master-4.target": false, "cssc-vice-last.target": true, "cssc-promote-3.target": true,
		"cssc-shut-0.target": true, "cssc-shut-1.target": false, "cssc-shut-last.target": true, "cssc-demote-10.target": true,
		"cssc-ready.target": true, "cssc-master.target": true, "cssc-vice.target": true, "cssc-spare.target": true, "cssc-offline.target": true,
	} {
		if _, got := files[unit]; got != want {
			t.Errorf("%s: there %v, want %v", unit, got, want)
		}
	}
	for unit, want := range map[string]string{
		"cssc-init-0.target": "", "cssc-init-last.target": "cssc-init-2.target", "cssc-ready.target": "cssc-init-last.target",
		"cssc-master-1.target": "cssc-master-0.target cssc-init-1.target", "cssc-master-3.target": "cssc-master-2.target",
		"cssc-vice-last.target": "cssc-vice-3.target cssc-init-last.target", "cssc-vice.target": "cssc-vice-last.target", "cssc-shut-last.target": "cssc-shut-0.target",
	} {
		if got := strings.Join(namesIn(files[unit], "After"), " "); got != want {
			t.Errorf("%s: After=%q, want %q", unit, got, want)
		}
	}
	for unit, text := range files {
		target, isTarget := ParseTargetUnit(unit)
		if isTarget && target.Momentary() != strings.Contains(text, "StopWhenUnneeded=yes\n") {
			t.Errorf("%s: momentary %v, but\n%s", unit, target.Momentary(), text)
		}
		if isTarget && !strings.Contains(text, "SourcePath=/etc/cssc/cssc.toml\n") {
			t.Errorf("%s: no SourcePath=", unit)
		}
	}
}

func TestTargetWantsWhatItUpholds(t *testing.T) {
	t.Parallel()
	root := writeTree(t, map[string]string{
		"a.service": "", "b.service": "",
		"/etc/systemd/system/cssc-master.target.d/x.conf": "[Unit]\nUpholds=a.service\nRequires=b.service\n",
	})
	text := Generate(defaultLevelRanges(), Listed{}.Scan(root)).Files["cssc-master.target"]
	if got := strings.Join(namesIn(text, "Wants"), " "); got != "a.service" {
		t.Errorf("Wants=%s, want a.service", got)
	}
}

// TestGenerateOrdersTargetsBeforeHigherMembers covers empty levels, role levels, drop-ins, masks,
// aliases, instances and broken links.
func TestGenerateOrdersTargetsBeforeHigherMembers(t *testing.T) {
	t.Parallel()
	etc := "/etc/systemd/system/"
	root := writeTree(t, map[string]string{
		"a.service": "", "b.service": "", "real.service": "", "i@.service": "", "m.service": "", "k.service": "", "off.service": "", "early.service": "", "r.service": "",
		"alias.service":                                 "-> real.service",
		"cssc-init-3.target.wants/a.service":            "-> ../a.service",
		etc + "cssc-init-5.target.wants/alias.service":  "-> /usr/lib/systemd/system/real.service",
		etc + "cssc-init-7.target.requires/i@x.service": "-> ../i@.service",
		"cssc-init-7.target.wants/off.service":          "-> ../off.service",
		etc + "cssc-init-7.target.wants/off.service":    "-> /dev/null",
		etc + "cssc-init-5.target.d/x.conf":             "[Unit]\nWants=b.service\n",
		etc + "cssc-master-3.target.wants/m.service":    "-> ../m.service",
		etc + "cssc-master-5.target.wants/k.service":    "-> ../k.service",
		etc + "cssc-ready.target.wants/r.service":       "-> ../r.service",
		// Members of two levels belong to the lower one.
		etc + "cssc-init-7.target.wants/a.service": "-> ../a.service",
		etc + "cssc-init-1.target.wants/m.service": "-> ../m.service",
	})
	got := Generate(defaultLevelRanges(), Listed{}.Scan(root))
	for unit, want := range map[string]string{
		"cssc-init-0.target":   "m.service a.service b.service real.service i@x.service r.service k.service",
		"cssc-init-1.target":   "a.service b.service real.service i@x.service r.service k.service",
		"cssc-init-3.target":   "b.service real.service i@x.service r.service k.service",
		"cssc-init-5.target":   "i@x.service r.service k.service",
		"cssc-init-7.target":   "r.service",
		"cssc-ready.target":    "",
		"cssc-master-2.target": "k.service", // m.service belongs to init-1, which starts before
		"cssc-shut-0.target":   "",
	} {
		if got := strings.Join(namesIn(got.Files[unit], "Before"), " "); got != want {
			t.Errorf("%s: Before=%q, want %q", unit, got, want)
		}
	}
	if len(got.Findings) != 0 {
		t.Errorf("findings: %v", got.Findings)
	}
	leave := got.Files["cssc-leave.service.d/50-cssc-levels.conf"]
	if after := namesIn(leave, "After"); !slices.Contains(after, "i@x.service") || !slices.Contains(after, "cssc-vice-last.target") {
		t.Errorf("cssc-leave.service: After=%v, want every target and member", after)
	}
}

// TestCheckGraphReportsEachKind checks a unit tree with every kind of mistake.
func TestSocketIsNotOrderedAfterLowerLevels(t *testing.T) {
	t.Parallel()
	root := writeTree(t, map[string]string{
		"a.socket": "", "late.socket": "[Unit]\nDefaultDependencies=no\n",
		"cssc-init-5.target.wants/a.socket": "-> ../a.socket", "cssc-init-5.target.wants/late.socket": "-> ../late.socket",
	})
	text := Generate(defaultLevelRanges(), Listed{}.Scan(root)).Files["cssc-init-4.target"]
	if got := namesIn(text, "Before"); !slices.Equal(got, []string{"late.socket"}) {
		t.Errorf("Before=%v", got)
	}
}

func TestCheckGraphReportsEachKind(t *testing.T) {
	t.Parallel()
	etc := "/etc/systemd/system/"
	root := writeTree(t, map[string]string{
		"two.service":        "[Unit]\nAfter=mid.service\n\nthis line is no option\n",
		"mid.service":        "[Unit]\n# a comment\nAfter=network.target \\\n  five.service\n",
		"five.service":       "",
		"twice.service":      "[Install]\nWantedBy=multi-user.target\n",
		"sock.service":       "",
		"sock.socket":        "[Socket]\nListenStream=/x\n",
		"timed.service":      "",
		"nightly.timer":      "[Timer]\nUnit=timed.service\n",
		"bus.service":        "",
		"boot.service":       "[Unit]\nBefore=cssc-agent.service\n",
		"cssc-agent.service": "",
		"/usr/share/dbus-1/system-services/org.x.service": "[D-BUS Service]\nName=org.x\nSystemdService=bus.service\n",
		etc + "cssc-init-2.target.wants/two.service":      "-> ../two.service",
		etc + "cssc-init-5.target.wants/five.service":     "-> ../five.service",
		etc + "cssc-init-6.target.wants/twice.service":    "-> ../twice.service",
		etc + "multi-user.target.wants/twice.service":     "-> ../twice.service",
		etc + "cssc-init-6.target.wants/sock.service":     "-> ../sock.service",
		etc + "sockets.target.wants/sock.socket":          "-> ../sock.socket",
		etc + "cssc-init-6.target.wants/timed.service":    "-> ../timed.service",
		etc + "timers.target.wants/nightly.timer":         "-> ../nightly.timer",
		etc + "cssc-init-6.target.wants/bus.service":      "-> ../bus.service",
		etc + "cssc-init-44.target.wants/five.service":    "-> ../five.service",
		etc + "cssc-init-1.target.wants/gone.service":     "-> ../gone.service",
		etc + "cssc-init-3.target.wants/boot.service":     "-> ../boot.service",
		etc + "cssc-master-3.target.wants/db.service":     "-> ../db.service",
		"db.service": "",
		"/run/systemd/system/db.service.d/zz-cssc-role.conf": "-> /dev/null",
		etc + "off.service.d/50-cssc.conf":                   "[Install]\nWantedBy=\nWantedBy=cssc-master-3.target\n",
	})
	findings := (Listed{}).CheckGraph(root, defaultLevelRanges())
	for _, want := range []string{
		"cycle: five.service: ", "five.service → mid.service → two.service", "cycle: boot.service: ",
		"double: twice.service: also enabled in multi-user.target",
		"; run: cssc attach twice.service --init 6",
		"double: sock.service: sock.socket starts it on demand, whatever its level; run: cssc attach sock.socket --init 6",
		"double: timed.service: nightly.timer starts it on demand", "double: bus.service: D-Bus starts it when a program calls org.x",
		"disabled: off.service: it was attached to cssc-master-3.target, but was disabled since, so the level does not start it; " +
			"run: cssc attach off.service --role master --level 3, or: cssc detach off.service",
		"level: five.service: wanted by cssc-init-44.target", "missing: gone.service: ",
		"masked: db.service: it starts without its role, and the agent does not stop it; when it is stopped, run: rm /run/systemd/system/db.service.d/zz-cssc-role.conf && systemctl daemon-reload",
	} {
		if !slices.ContainsFunc(findings, func(f Finding) bool { return strings.Contains(f.String(), want) }) {
			t.Errorf("no finding %q; all: %v", want, findings)
		}
	}
	if len(findings) != 10 {
		t.Errorf("got %d findings, want 10: %v", len(findings), findings)
	}
	text := Generate(defaultLevelRanges(), Listed{}.Scan(root)).Files["cssc-init-2.target"]
	if !strings.Contains(text, "# WARNING: Before=five.service is left out") || slices.Contains(namesIn(text, "Before"), "five.service") {
		t.Errorf("cssc-init-2.target:\n%s", text)
	}
	if got := (Listed{}).CheckGraph(t.TempDir(), defaultLevelRanges()); len(got) != 0 {
		t.Errorf("findings without any unit: %v", got)
	}
}

// TestManyUnitsAreCheckedOrCounted
// Goal: no mistake in the units stays unreported because there are many.
// Method: enable more units than are read, and one that is not installed, and count the findings.
func TestManyUnitsAreCheckedOrCounted(t *testing.T) {
	t.Parallel()
	const wants = "/etc/systemd/system/cssc-init-2.target.wants/"
	files := map[string]string{wants + "zz-gone.service": "-> ../zz-gone.service"}
	for i := range maxUnitFiles + 100 {
		name := fmt.Sprintf("many-%04d.service", i)
		files[name], files[wants+name] = "", "-> ../"+name
	}
	findings := Generate(defaultLevelRanges(), Listed{}.Scan(writeTree(t, files))).Findings
	if len(findings) != 2 || findings[0].Kind != FindingLimit || !strings.Contains(findings[0].Text, "the order of 104 units is not checked") ||
		findings[1].String() != "missing: zz-gone.service: a level wants it, but it has no unit file; install it, or run: cssc detach zz-gone.service" {
		t.Errorf("got %v, want the limit and the missing unit", findings)
	}
}

// TestTooManyUnitsOfTheMasterAreReported
// Goal: nobody trusts the guard with more units than it ends.
// Method: give the master's levels as many units as the limit allows beside two targets, and one more.
func TestTooManyUnitsOfTheMasterAreReported(t *testing.T) {
	t.Parallel()
	for count, want := range map[int]bool{maxMasterMembers - 2: false, maxMasterMembers - 1: true} {
		members := make([]string, count)
		for i := range members {
			members[i] = fmt.Sprintf("many-%d.service", i)
		}
		o := orderBuilder{
			specs:     []targetSpec{{target: levels.RoleTarget(levels.RoleMaster, 1)}, {target: levels.RoleTarget(levels.RoleMaster, 2)}},
			installed: &Installed{Wanted: map[string][]string{"cssc-master-1.target": members, "cssc-master-2.target": members[:5]}},
		}
		reported := slices.ContainsFunc(o.findings(), func(f Finding) bool { return f.Kind == FindingLimit && f.Unit == "cssc-guard.service" })
		if reported != want {
			t.Errorf("%d units: reported %v, want %v", count, reported, want)
		}
	}
}

// TestGenerateOrderIsAcyclicAndComplete checks that generated lines close no cycle. If none was
// dropped, each target must be ordered before every member of each higher level. Method: random
// installations.
func TestGenerateOrderIsAcyclicAndComplete(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		installed := &Installed{Wanted: map[string][]string{}, Before: map[string][]string{}}
		units := []string{"a.service", "b.service", "c.service", "d.service", "e.service"}
		for range rapid.IntRange(0, 6).Draw(t, "links") {
			target := TargetUnit(anyTarget(t))
			unit := rapid.SampledFrom(units).Draw(t, "unit")
			if !slices.Contains(installed.Wanted[target], unit) {
				installed.Wanted[target] = append(installed.Wanted[target], unit)
			}
		}
		for range rapid.IntRange(0, 3).Draw(t, "orders") {
			pair := rapid.Permutation(units).Draw(t, "pair")
			installed.Before[pair[0]] = append(installed.Before[pair[0]], pair[1])
		}
		w := newOrderBuilder(defaultLevelRanges(), installed)
		if second := newOrderBuilder(defaultLevelRanges(), installed); !maps.EqualFunc(w.before, second.before, slices.Equal[[]string]) {
			t.Fatal("not a function of its arguments")
		}
		order := w.graph()
		if cycle := order.cycle(); cycle != nil && w.existingCycle == nil {
			t.Fatalf("cycle %v", cycle)
		}
		for _, d := range w.droppedEdges {
			if len(d.cycle) < 2 || d.cycle[0] != d.earlier || d.cycle[len(d.cycle)-1] != d.earlier {
				t.Fatalf("dropped %v without a cycle", d)
			}
		}
		if len(w.droppedEdges) == 0 {
			checkComplete(t, w)
		}
	})
}

// graph returns the order of the installed units together with the generated lines.
func (o *orderBuilder) graph() graph {
	g := graph{}
	for earlier, later := range o.installed.Before {
		g[earlier] = append(g[earlier], later...)
	}
	for target, earlier := range o.after {
		for _, e := range earlier {
			g.add(edge{e, target})
		}
	}
	for target, members := range o.before {
		for _, member := range members {
			g.add(edge{target, member})
		}
	}
	for _, r := range o.specs {
		for _, member := range o.installed.Wanted[TargetUnit(r.target)] {
			g.add(edge{member, TargetUnit(r.target)})
		}
	}

	return g
}

// checkComplete compares the order of the init targets with a direct implementation of the rule.
func checkComplete(t *rapid.T, w *orderBuilder) {
	levelRange := levels.LevelRange{Top: 10}
	below := map[string]bool{}
	for low := range levelRange.All() {
		unit := TargetUnit(level(low))
		for _, member := range w.installed.Wanted[unit] {
			below[member] = true
		}
		lowIndex, _ := levelRange.Index(low)
		for high := range levelRange.All() {
			highIndex, _ := levelRange.Index(high)
			for _, member := range w.installed.Wanted[TargetUnit(level(high))] {
				if highIndex > lowIndex && !below[member] && !slices.Contains(w.before[unit], member) {
					t.Fatalf("%s is not before %s of level %v", unit, member, high)
				}
			}
		}
	}
}

func TestAddAcyclicDropsOnlyCycleEdges(t *testing.T) {
	t.Parallel()
	g := graph{"a": {"b"}, "b": {"c"}}
	dropped := g.addAcyclic([]edge{{"c", "d"}, {"d", "a"}, {"a", "d"}})
	if len(dropped) != 1 || dropped[0].text() != "d → a → b → c → d" {
		t.Errorf("dropped: %v", dropped)
	}
	if got := g.cycle(); got != nil {
		t.Errorf("cycle %v", got)
	}
	if got := (graph{"x": {"x"}}).cycle(); !slices.Equal(got, []string{"x", "x"}) {
		t.Errorf("self: %v", got)
	}
}

// FuzzScan checks that no content of a unit file causes a panic, an endless loop or a missing
// target.
func FuzzScan(f *testing.F) {
	f.Add("[Unit]\nAfter=b.service\n", "[Install]\nWantedBy=\\\n\n")
	f.Add("[Unit", "=\n[Unit]\nBefore=%i a.service cssc-init-2.target\nDefaultDependencies=NO\n")
	f.Fuzz(func(t *testing.T, one, other string) {
		root := writeTree(t, map[string]string{
			"a.service": one, "b.service": other, "cssc-init-2.target.d/x.conf": other,
			"cssc-init-2.target.wants/a.service": "-> ../a.service", "cssc-init-5.target.wants/b.service": "-> ../b.service",
		})
		if got := Generate(defaultLevelRanges(), Listed{}.Scan(root)); len(got.Files) != 104 {
			t.Fatalf("%d files", len(got.Files))
		}
	})
}

// FuzzUnitFile checks that no parsed unit file makes Generate panic, loop or add a cycle.
func FuzzUnitFile(f *testing.F) {
	f.Add("[Unit]\nAfter=b.service\n")
	f.Add("[Unit]\nBefore=%i a.service cssc-init-2.target \\\n ; x\n d.service\nDefaultDependencies=NO\n[")
	f.Add("\xff\x00[Unit]=\n\n\\")
	f.Fuzz(func(t *testing.T, text string) {
		options := parseUnitFile([]byte(text))
		installed := &Installed{
			Wanted: map[string][]string{"cssc-init-1.target": {"a.service"}, "cssc-init-2.target": {"b.service"}},
			Before: map[string][]string{"a.service": unitsIn(options, "Before")},
		}
		for _, earlier := range unitsIn(options, "After") {
			installed.order(earlier, "a.service")
		}
		w := newOrderBuilder(LevelRanges{}, installed)
		if cycle := w.graph().cycle(); cycle != nil && w.existingCycle == nil {
			t.Fatalf("cycle %v", cycle)
		}
	})
}
