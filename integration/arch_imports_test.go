package integration_test

import (
	"go/ast"
	"slices"
	"strings"
	"testing"
)

// rule lists the packages that a package may import besides the standard library. A std that is not nil
// restricts the standard library too.
type rule struct {
	std     []string
	imports []string
}

func rules() map[string]rule {
	pure := []string{"cmp", "errors", "fmt", "iter", "maps", "slices", "strconv", "strings", "time"}

	return map[string]rule{
		"levels":  {std: pure},
		"units":   {imports: []string{"levels", "internal/alert", "internal/addressunit", "internal/serviceunit", "godbus", "go-systemd", "x/sys"}},
		"serfcmm": {imports: []string{"levels", "serfcmm/election", "serfcmm/keyring", "serfcmm/wire", "serf", "memberlist", "x/sys"}},
		"dbusapi": {imports: []string{"levels", "contrib/dist/dbus-1/interfaces", "godbus"}},
		"agent": {imports: []string{
			"levels", "levels/clusterops", "agent/config", "serfcmm/election", "agent/clusterview", "agent/lease", "agent/store",
			"internal/activeconfig", "internal/addressunit", "internal/agreed", "internal/alert", "internal/checkwire", "internal/diagnose", "x/sys",
			"internal/holder",
			"agent/internal/journal", "agent/internal/problems", "agent/internal/tasks", "agent/internal/timers",
			"agent/internal/disk", "agent/internal/publish", "agent/internal/resync", "agent/internal/liveness", "internal/serviceunit",
			"internal/fence",
			"internal/watchdog",
		}},

		"agent/internal/journal":  {imports: []string{"levels"}},
		"agent/internal/liveness": {std: slices.Concat(pure, []string{"encoding/binary", "hash/fnv"}), imports: []string{"agent/config", "serfcmm/election"}},
		"agent/internal/problems": {imports: []string{"levels", "agent/config"}},
		"agent/internal/tasks":    {imports: []string{"levels", "agent/internal/problems"}},
		"agent/internal/timers":   {imports: []string{"levels", "agent/lease"}},
		"agent/internal/resync":   {imports: []string{"levels", "agent/internal/timers"}},
		"agent/internal/disk":     {imports: []string{"levels", "serfcmm/election", "agent/store", "agent/internal/problems", "agent/internal/tasks", "agent/internal/timers"}},
		"agent/internal/publish":  {imports: []string{"levels", "agent/config", "agent/internal/journal", "agent/internal/problems", "agent/internal/timers"}},

		"internal/activeconfig": {imports: []string{"agent/config", "agent/store", "internal/serviceunit"}},
		"internal/downgrade":    {imports: []string{"levels", "agent/config", "internal/agreed", "internal/textfile", "internal/tomltext"}},
		"internal/serviceunit":  {imports: []string{"levels"}},
		"internal/addressunit":  {imports: []string{}},
		"internal/textfile":     {imports: []string{}},
		"internal/tomltext":     {imports: []string{"toml"}},
		"internal/nodecheck":    {imports: []string{"agent/config", "internal/activeconfig", "agent/resource", "internal/fence", "units"}},
		"internal/fence":        {imports: []string{"levels", "agent/config"}},
		"internal/token":        {imports: []string{"serfcmm/keyring"}},
		"internal/watchdog":     {imports: []string{"levels", "x/sys"}},
		"internal/checkwire":    {imports: []string{"levels", "agent/config"}},
		"internal/agreed": {
			std:     slices.Concat(pure, []string{"bytes", "compress/gzip", "encoding/json", "io", "reflect"}),
			imports: []string{"levels", "internal/holder", "serfcmm/election"},
		},
		"internal/alert":    {std: slices.Concat(pure, []string{"math", "unicode"}), imports: []string{"levels"}},
		"internal/diagnose": {std: pure, imports: []string{"levels"}},
		"internal/holder":   {std: pure, imports: []string{"serfcmm/election"}},
		"internal/shell":    {std: pure},
		"internal/release":  {imports: []string{}},

		"serfcmm/election":     {std: slices.Concat(pure, []string{"hash/fnv"})},
		"serfcmm/election/sim": {imports: []string{"internal/holder", "serfcmm/election"}},
		"serfcmm/serfcmmtest":  {imports: []string{"serfcmm", "memberlist"}},
		"serfcmm/keyring":      {imports: []string{"internal/textfile"}},
		"serfcmm/wire": {
			std:     slices.Concat(pure, []string{"encoding/binary"}),
			imports: []string{"serfcmm/election"},
		},

		"levels/clusterops": {std: pure, imports: []string{"levels"}},
		"levels/timeline":   {std: pure, imports: []string{"levels"}},

		"agent/config": {imports: []string{"levels", "internal/alert", "serfcmm/election", "internal/addressunit", "internal/textfile", "internal/tomltext", "toml"}},
		"agent/lease":  {imports: []string{"x/sys"}},

		"agent/sdnotify": {imports: []string{"x/sys"}},

		"agent/address":  {imports: []string{"internal/addressunit", "netlink"}},
		"agent/resource": {imports: []string{"levels", "agent/config"}},

		"agent/clusterview": {std: slices.Concat(pure, []string{"unicode/utf8"}), imports: []string{"levels", "agent/config", "serfcmm/election", "agent/internal/liveness"}},

		"agent/store": {imports: []string{"levels", "levels/clusterops", "agent/config", "serfcmm/election", "x/sys"}},

		"agent/releasetest": {imports: []string{}},

		"agent/endpoints": {imports: []string{"levels", "internal/diagnose", "go-metrics", "prometheus"}},

		"cmd/cssc/doctor": {std: pure, imports: []string{"levels", "agent/config", "internal/diagnose"}},
		"cmd/cssc/bundle": {imports: []string{}},
		"cmd/cssc/screen": {imports: []string{"bubbletea", "x/ansi"}},

		"cmd/cssc-postgresql/replica": {std: slices.Concat(pure, []string{"math"})},

		"contrib/dist/dbus-1/interfaces": {std: []string{"embed"}},

		"contrib/examples/tally":      {imports: []string{"levels", "dbusapi", "contrib/examples/tally/pair", "go-systemd"}},
		"contrib/examples/tally/pair": {imports: []string{}},
		"contrib/examples/porter/go":  {imports: []string{"levels", "dbusapi", "go-systemd"}},
	}
}

// libraries returns short names for the import paths of libraries.
func libraries() map[string]string {
	return map[string]string{
		"github.com/godbus/dbus/v5":           "godbus",
		"github.com/coreos/go-systemd/v22":    "go-systemd",
		"github.com/hashicorp/memberlist":     "memberlist",
		"github.com/hashicorp/serf":           "serf",
		"golang.org/x/sys":                    "x/sys",
		"github.com/BurntSushi/toml":          "toml",
		"github.com/vishvananda/netlink":      "netlink",
		"charm.land/bubbletea/v2":             "bubbletea",
		"github.com/charmbracelet/x/ansi":     "x/ansi",
		"github.com/hashicorp/go-metrics":     "go-metrics",
		"github.com/prometheus/client_golang": "prometheus",
	}
}

// short returns the name of an import in rules, and whether the standard library has it.
func short(path string) (name string, standard bool) {
	if inside, found := strings.CutPrefix(path, module); found {
		return inside, false
	}
	for prefix, name := range libraries() {
		if path == prefix || strings.HasPrefix(path, prefix+"/") {
			return name, false
		}
	}
	first, _, _ := strings.Cut(path, "/")

	return path, !strings.Contains(first, ".")
}

// TestPackageImportsAreAllowed checks every import: the core is pure, shells do not import each other, only
// commands wire them, and only tests import the lab.
func TestPackageImportsAreAllowed(t *testing.T) {
	t.Parallel()
	seen := map[string]bool{}
	for _, s := range sources(t) {
		if s.isTest() {
			continue
		}
		seen[s.folder] = true
		allowed, ruled := rules()[s.folder]
		for _, path := range s.imports() {
			name, standard := short(path)
			switch {
			case strings.HasPrefix(name, "integration") && !strings.HasPrefix(s.folder, "integration"):
				t.Errorf("%s imports %s: only tests and tools of integration may", s, name)
			case strings.HasPrefix(name, "cmd/") && !strings.HasPrefix(name, s.folder+"/"):
				t.Errorf("%s imports %s: no package may import a command or a package below another command", s, name)
			case !ruled && (!strings.HasPrefix(s.folder, "cmd/") || strings.Count(s.folder, "/") > 1) && !strings.HasPrefix(s.folder, "integration"):
				t.Errorf("%s: package %s has no rule; add it here", s, s.folder)
			case ruled && standard && allowed.std != nil && !slices.Contains(allowed.std, name):
				t.Errorf("%s imports %s; %s may import of the standard library only %v", s, name, s.folder, allowed.std)
			case name == "internal/shell": // pure, and every package suggests commands
			case ruled && !standard && !slices.Contains(allowed.imports, name):
				t.Errorf("%s imports %s; %s may import %v", s, name, s.folder, allowed.imports)
			}
		}
	}
	for folder := range rules() {
		if !seen[folder] {
			t.Errorf("rule for %s, which does not exist", folder)
		}
	}
}

// TestRestrictedCalls checks that only run-callback, the journals of a report, resource agents, checks and the lab start processes,
// that goroutines start only where their end is awaited, and that the pure packages use no clock, channel or
// goroutine.
func TestRestrictedCalls(t *testing.T) {
	t.Parallel()
	for _, s := range sources(t) {
		if s.isTest() || strings.HasPrefix(s.folder, "integration") {
			continue
		}
		execs := slices.Contains(s.imports(), "os/exec")
		starts := s.folder == "cmd/cssc" && (s.name == "callbackexec.go" || s.name == "report_journal.go") ||
			s.folder == "agent/resource" || s.folder == "internal/fence" || s.folder == "cmd/cssc-resource" || s.folder == "cmd/cssc-check" ||
			s.folder == "cmd/cssc-postgresql" || s.folder == "cmd/cssc-address" && s.name == "detach.go" ||
			s.folder == "cmd/cssc-agent" && s.name == "downgrade_addresses.go"
		if execs && !starts {
			t.Errorf("%s imports os/exec: only cssc run-callback, the journals of cssc report (journalctl), resource agents, checks, "+
				"the preparation of a downgrade and the lab start processes", s)
		}
		ast.Inspect(s.file, func(node ast.Node) bool {
			switch node := node.(type) {
			case *ast.GoStmt:
				if slices.Contains([]string{"levels", "levels/clusterops", "agent", "agent/config", "agent/store", "dbusapi"}, s.folder) ||
					strings.HasPrefix(s.folder, "agent/internal/") {
					t.Errorf("%s: a bare go statement; use WaitGroup.Go, so that its end is awaited", s.line(node))
				}
			case *ast.ChanType, *ast.SelectStmt:
				if strings.HasPrefix(s.folder, "levels") {
					t.Errorf("%s: a channel in a pure package", s.line(node))
				}
			case *ast.SelectorExpr:
				checkSelector(t, s, node)
			}

			return true
		})
	}
}

func checkSelector(t *testing.T, s source, selector *ast.SelectorExpr) {
	t.Helper()
	pkg, ok := selector.X.(*ast.Ident)
	if !ok {
		return
	}
	call := pkg.Name + "." + selector.Sel.Name
	clock := []string{
		"time.Now", "time.Sleep", "time.After", "time.AfterFunc", "time.Tick",
		"time.NewTimer", "time.NewTicker", "time.Since", "time.Until",
	}
	if strings.HasPrefix(s.folder, "levels") && slices.Contains(clock, call) {
		t.Errorf("%s: %s in a pure package; take the time as data", s.line(selector), call)
	}
	if call == "time.Sleep" {
		t.Errorf("%s: time.Sleep; wait for the event", s.line(selector))
	}
	if call == "os.Exit" && s.file.Name.Name != "main" {
		t.Errorf("%s: os.Exit outside a command", s.line(selector))
	}
}

// TestTestsDoNotSleep checks that tests wait for events, or run in a synctest bubble.
func TestTestsDoNotSleep(t *testing.T) {
	t.Parallel()
	all, bubbles := sources(t), map[string]bool{}
	for _, s := range all {
		bubbles[s.folder] = bubbles[s.folder] || slices.Contains(s.imports(), "testing/synctest")
	}
	for _, s := range all {
		if !s.isTest() || bubbles[s.folder] {
			continue
		}
		ast.Inspect(s.file, func(node ast.Node) bool {
			if selector, ok := node.(*ast.SelectorExpr); ok && selector.Sel.Name == "Sleep" {
				if pkg, ok := selector.X.(*ast.Ident); ok && pkg.Name == "time" {
					t.Errorf("%s: time.Sleep; wait for the event (lab.Eventually), or use testing/synctest", s.line(node))
				}
			}

			return true
		})
	}
}
