package integration_test

import (
	"go/ast"
	"path"
	"slices"
	"strings"
	"testing"
)

// rule lists the packages that a package may import besides the standard library. A std that is not nil
// restricts the standard library too. "PATH/..." stands for a package and all below it.
type rule struct {
	std     []string
	imports []string
}

// features is the folder of the agent's features, which know only their host.
const features = "agent/internal/features/"

// families is the folder of the families of cssc's commands, which know only what lies below them.
const families = "cmd/cssc/commands/"

// The parts of the core. The events, actions and configuration of the machine name some types of the recovery.
const (
	machine  = "levels/machine"
	recovery = "levels/recovery"
	layout   = "levels/internal/layout"
)

// everywhere returns the small packages that any package may import.
func everywhere() []string {
	return []string{"internal/base/advice", "internal/base/shell", "internal/base/names", "internal/base/plaintext", "internal/base/lists", "internal/base/async", "internal/base/textfile"}
}

// matches reports whether a pattern of rules names the package.
func matches(pattern, name string) bool {
	root, isTree := strings.CutSuffix(pattern, "/...")

	return name == root || isTree && strings.HasPrefix(name, root+"/")
}

// ruleFor returns the rule of a package or its wing, or else that of the nearest tree that has one.
func ruleFor(folder string) (rule, bool) {
	if own, exists := rules()[folder]; exists {
		return own, true
	}
	if name := memberOf("internal/", folder); name != "" {
		wing, exists := wings()[name]
		wing.imports = append(wing.imports, "internal/"+name+"/...")

		return wing, exists
	}
	all := rules()
	found, exists := all[folder]
	for tree := folder; !exists && tree != "."; tree = path.Dir(tree) {
		found, exists = all[tree+"/..."]
	}

	return found, exists
}

func (r rule) allows(name string) bool {
	return slices.Contains(everywhere(), name) || slices.ContainsFunc(r.imports, func(pattern string) bool { return matches(pattern, name) })
}

// memberOf returns the feature or the family to which a package belongs, or "". group is their folder.
func memberOf(group, name string) string {
	below, isMember := strings.CutPrefix(name, group)
	if !isMember {
		return ""
	}
	member, _, _ := strings.Cut(below, "/")

	return member
}

func pureLibrary() []string {
	return []string{"cmp", "errors", "fmt", "iter", "maps", "slices", "strconv", "strings", "time"}
}

// wings has one rule for each folder of internal. A package may also import its own wing.
func wings() map[string]rule {
	const base, wire = "internal/base/...", "internal/wire/..."
	pure := append(pureLibrary(), "bytes", "compress/gzip", "encoding/json", "hash/fnv", "io", "math", "net/netip", "reflect", "unicode")

	return map[string]rule{
		"base":    {imports: []string{"toml", "x/text", "x/term"}},
		"wire":    {imports: []string{base, "levels", "agent/config", "agent/store", "serfcmm/keyring"}},
		"decide":  {std: pure, imports: []string{"levels", machine, recovery, "serfcmm/election", "internal/wire/addressunit", "internal/wire/checkwire", "internal/wire/serviceunit"}},
		"explain": {std: pure, imports: []string{"levels", machine, "internal/decide/...", "internal/wire/serviceunit"}},
		"linux": {imports: []string{
			base, wire, "levels", "units", "agent/config", "agent/resource", "internal/upgrade", "godbus", "github.com/mdlayher/ndp", "golang.org/x/net/ipv6", "x/sys",
		}},
		"move":    {imports: []string{base, "internal/decide/migration", "go-systemd"}},
		"upgrade": {imports: []string{base, wire, "levels", "agent/config", "procfs"}},
		"port": {imports: []string{
			wire, "levels", machine, "serfcmm/election", "agent/config", "agent/store", "internal/linux/needs",
		}},
		"witness":    {imports: []string{base, "serfcmm/election", "serfcmm/wire", "serfcmm/keyring", "internal/linux/ifaddr"}},
		"replicated": {imports: []string{base, "levels", "dbusapi", "units", "cobra"}},
		"simulation": {imports: []string{"agent/...", "levels/...", "serfcmm/...", "internal/...", "x/sys"}},
	}
}

// rules covers the packages outside of internal, and one that is stricter than its wing.
func rules() map[string]rule {
	pure := pureLibrary()
	ofCommands := []string{"levels", "dbusapi", "cmd/cssc/cli", "internal/explain/diagnose", "cobra"}
	ofAgent := []string{
		"levels", machine, recovery, "levels/clusterops", "serfcmm/election", "agent/clusterview", "agent/config", "agent/lease", "agent/store", "agent/internal/...",
		"internal/decide/...", "internal/explain/...", "internal/wire/...", "internal/port", "internal/witness",
		"internal/base/atomicfile", "internal/linux/fence", "internal/linux/needs", "internal/linux/watchdog",
		"internal/upgrade", "internal/upgrade/outdated", "x/sys",
	}

	return map[string]rule{
		"levels":  {std: pure, imports: []string{"internal/decide/clientnet"}},
		machine:   {std: pure, imports: []string{"levels", recovery, layout}},
		recovery:  {std: slices.Concat(pure, []string{"hash/fnv"}), imports: []string{"levels", layout, "internal/decide/clientnet"}},
		layout:    {std: pure, imports: []string{"levels"}},
		"units":   {imports: []string{"levels", machine, "internal/explain/alert", "internal/wire/addressunit", "internal/base/atomicfile", "internal/linux/busconn", "internal/decide/migration", "internal/decide/listening", "internal/linux/packagelock", "internal/linux/process", "internal/linux/sockets", "internal/wire/serviceunit", "godbus", "go-systemd", "x/sys", "golang.org/x/sync/semaphore"}},
		"serfcmm": {imports: []string{"levels", "serfcmm/election", "serfcmm/keyring", "serfcmm/wire", "internal/linux/ifaddr", "serf", "memberlist", "x/sys"}},
		"dbusapi": {imports: []string{"levels", machine, "contrib/dist/dbus-1/interfaces", "internal/linux/busconn", "godbus"}},

		"agent":              {imports: ofAgent},
		"agent/internal/...": {imports: ofAgent},

		"agent/internal/liveness": {std: slices.Concat(pure, []string{"encoding/binary", "hash/fnv"}), imports: []string{"levels", "agent/config", "serfcmm/election"}},

		"serfcmm/election":     {std: slices.Concat(pure, []string{"hash/fnv"}), imports: []string{"internal/decide/absence"}},
		"serfcmm/election/sim": {imports: []string{"serfcmm/election", "internal/decide/absence"}},
		"serfcmm/serfcmmtest":  {imports: []string{"serfcmm", "memberlist"}},
		"serfcmm/keyring":      {imports: []string{"internal/base/atomicfile"}},
		"serfcmm/wire": {
			std:     slices.Concat(pure, []string{"encoding/binary"}),
			imports: []string{"serfcmm/election"},
		},

		"levels/clusterops": {std: pure, imports: []string{"levels", machine, "internal/decide/takeover"}},
		"levels/timeline":   {std: slices.Concat(pure, []string{"html"}), imports: []string{"levels"}},

		"agent/config":     {imports: []string{"levels", machine, recovery, "internal/explain/alert", "serfcmm/election", "internal/wire/addressunit", "internal/linux/ifaddr", "internal/linux/routing", "internal/wire/serviceunit", "internal/upgrade", "internal/base/tomltext", "toml"}},
		"internal/upgrade": {std: slices.Concat(pure, []string{"encoding/json"}), imports: []string{"serfcmm/election"}},
		"agent/lease":      {imports: []string{"x/sys"}},

		"agent/sdnotify": {imports: []string{"x/sys"}},

		"agent/address":  {imports: []string{"internal/wire/addressunit", "internal/linux/ifaddr", "netlink"}},
		"agent/resource": {imports: []string{"levels", "agent/config", "internal/wire/serviceunit", "x/sys"}},

		"agent/clusterview": {std: pure, imports: []string{"levels", "agent/config", "serfcmm/election", "agent/internal/liveness", "internal/decide/mastership", "internal/decide/standby", "internal/decide/takeover"}},

		"agent/store": {imports: []string{"levels", machine, "levels/clusterops", "agent/config", "serfcmm/election", "internal/upgrade", "internal/base/atomicfile", "internal/linux/fileid", "internal/linux/freespace", "x/sys"}},

		"agent/releasetest": {imports: []string{}},

		"agent/endpoints": {imports: []string{"levels", machine, "internal/explain/diagnose", "go-metrics", "prometheus"}},

		families + "...": {imports: slices.Concat(ofCommands, []string{
			"cmd/cssc/...", "units", "agent/...", "internal/...", "levels/timeline", "serfcmm/election", "serfcmm/keyring", "go-systemd", "x/sys", "x/term",
		})},
		families + "simulate": {imports: slices.Concat(ofCommands, []string{
			machine, "agent/config", "internal/base/release", "internal/decide/agreed", "internal/linux/process", "go-systemd", "x/sys",
		})},
		families + "doctor/checks": {std: pure, imports: []string{"levels", machine, "agent/config", "internal/explain/diagnose", "internal/linux/freespace", "internal/decide/takeover"}},

		"cmd/cssc/cli": {imports: slices.Concat(ofCommands, []string{
			"cmd/cssc/screen", machine, "units", "agent/config", "agent/lease", "internal/base/release", "internal/wire/serviceunit", "x/sys", "x/term",
			"cmd/cssc/internal/wording",
		})},

		"cmd/cssc/internal/wording": {imports: []string{}},

		"cmd/cssc/clitest": {imports: slices.Concat(ofCommands, []string{machine, "internal/wire/serviceunit"})},
		"cmd/cssc/render":  {imports: slices.Concat(ofCommands, []string{"internal/explain/eventlog", "internal/decide/grouping", "internal/decide/takeover", "x/ansi"})},
		"cmd/cssc/follow":  {imports: slices.Concat(ofCommands, []string{"cmd/cssc/render"})},
		"cmd/cssc/configure": {imports: slices.Concat(ofCommands, []string{
			"cmd/cssc/edit", "cmd/cssc/follow", "cmd/cssc/nodeaddr", "agent/config", "internal/decide/membership", "internal/base/tomltext",
			"internal/base/secretarg",
		})},
		"cmd/cssc/nodeaddr": {imports: []string{"agent/config", "cmd/cssc/cli"}},
		"cmd/cssc/edit": {imports: []string{
			"levels", "units", "agent/config", "cmd/cssc/cli", "cmd/cssc/nodeaddr", "internal/explain/diagnose", "internal/wire/serviceunit", "internal/base/tomltext",
			"internal/witness",
		}},
		"cmd/cssc/setup": {imports: []string{
			"levels", "units", "serfcmm", "serfcmm/election", "serfcmm/keyring", "agent/config", "agent/store", "cmd/cssc/cli", "cmd/cssc/nodeaddr",
			"internal/wire/activeconfig", "internal/base/atomicfile", "internal/upgrade", "internal/explain/diagnose", "internal/linux/needs", "internal/linux/nodecheck", "internal/wire/peerwire", "internal/wire/token", "toml",
		}},
		families + "migrate/importer": {imports: []string{"agent/config", "internal/base/tomltext", "toml"}},

		families + "migrate/importer/pacemaker": {imports: []string{"levels", "agent/config", families + "migrate/importer", "go-systemd"}},

		families + "migrate/importer/keepalived": {imports: []string{"agent/config", families + "migrate/importer", "internal/wire/addressunit", "internal/linux/routing", "internal/move/keepalivedconf"}},

		families + "callback/hooks": {imports: []string{"levels", "agent/config", "internal/move/scriptenv"}},
		families + "report/bundle":  {imports: []string{}},
		"cmd/cssc/screen":           {imports: []string{"bubbletea", "x/ansi"}},

		"cmd/cssc-postgresql/profile": {std: slices.Concat(pure, []string{"net/netip", "path"})},
		"cmd/cssc-postgresql/replica": {std: slices.Concat(pure, []string{"math"})},
		"cmd/cssc-drbd/mirror":        {std: pure},
		"cmd/cssc-check/written": {imports: []string{
			"internal/decide/localdata", "internal/linux/process", "internal/wire/...", "github.com/moby/sys/mountinfo", "x/sys",
		}},

		"contrib/dist/dbus-1/interfaces": {std: []string{"embed"}},

		"contrib/examples/tally":      {imports: []string{"levels", "dbusapi", "contrib/examples/tally/pair", "go-systemd"}},
		"contrib/examples/tally/pair": {imports: []string{}},
		"contrib/examples/porter/go":  {imports: []string{"levels", "dbusapi", "go-systemd"}},
		"contrib/examples/primary/go": {imports: []string{"dbusapi", "go-systemd"}},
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
		"golang.org/x/text":                   "x/text",
		"github.com/BurntSushi/toml":          "toml",
		"github.com/vishvananda/netlink":      "netlink",
		"github.com/spf13":                    "cobra",
		"golang.org/x/term":                   "x/term",
		"charm.land/bubbletea/v2":             "bubbletea",
		"github.com/charmbracelet/x/ansi":     "x/ansi",
		"github.com/hashicorp/go-metrics":     "go-metrics",
		"github.com/prometheus/client_golang": "prometheus",
		"github.com/prometheus/procfs":        "procfs",
	}
}

// short returns the name of an import in rules, and whether the standard library has it.
func short(imported string) (name string, standard bool) {
	if inside, found := strings.CutPrefix(imported, module); found {
		return inside, false
	}
	for prefix, name := range libraries() {
		if matches(prefix+"/...", imported) {
			return name, false
		}
	}
	first, _, _ := strings.Cut(imported, "/")

	return imported, !strings.Contains(first, ".")
}

// program returns the folder of the command to which a package belongs, or "".
func program(name string) string {
	if parts := strings.Split(name, "/"); parts[0] == "cmd" {
		return "cmd/" + parts[1]
	}

	return ""
}

// importError says why a package must not have an import, or returns "".
func importError(folder, imported string) string {
	name, standard := short(imported)
	allowed, ruled := ruleFor(folder)
	switch {
	case matches("integration/...", folder):
		return ""
	case matches("integration/...", name):
		return "only tests and tools of integration may"
	case folder == "internal/simulation" && name == families+"doctor/checks": // its operator reads the advice of cssc doctor
		return ""
	case program(name) != "" && program(name) != program(folder):
		return "a package below a command serves that command alone"
	case memberOf(features, name) != "" && folder != "agent" && memberOf(features, name) != memberOf(features, folder):
		return "only package agent knows the features"
	case memberOf(families, name) != "" && folder != "cmd/cssc" && memberOf(families, name) != memberOf(families, folder):
		return "only the root of cssc knows the families of commands"
	case !ruled && folder != program(folder):
		return "the package has no rule; add it to rules"
	case standard && allowed.std != nil && !slices.Contains(allowed.std, name):
		return "of the standard library it may import only " + strings.Join(allowed.std, ", ")
	case ruled && !standard && !allowed.allows(name):
		return "it may import only " + strings.Join(allowed.imports, ", ")
	default:
		return ""
	}
}

// TestPackageImportsAreAllowed checks every import: the core is pure, shells do not import each other, only
// commands wire them, a feature knows no other feature, and only tests import the lab.
func TestPackageImportsAreAllowed(t *testing.T) {
	t.Parallel()
	seen := map[string]bool{}
	for _, s := range sources(t) {
		if s.isTest() {
			continue
		}
		seen[s.folder] = true
		for _, imported := range s.imports() {
			if why := importError(s.folder, imported); why != "" {
				t.Errorf("%s imports %s: %s", s, imported, why)
			}
		}
	}
	for folder := range rules() {
		if !seen[folder] && !strings.HasSuffix(folder, "/...") {
			t.Errorf("rule for %s, which does not exist", folder)
		}
	}
}

func TestImportRulesForTrees(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		folder, imported string
		isAllowed        bool
	}{
		{"agent", features + "keys", true},
		{features + "keys", "agent/internal/host", true},
		{features + "keys", features + "keys/ring", true},
		{features + "keys", features + "keysmith", false},
		{features + "keys/ring", features + "alerts/queue", false},
		{features + "keys", "agent", false},
		{features + "keys", "units", false},
		{"agent/internal/host", features + "keys", false},
		{"internal/simulation/world", "agent", true},
		{"internal/simulation/world", "integration/lab", false},
		{"internal/decide/mastership", "agent/store", false},
		{"cmd/cssc-agent", "cmd/cssc/cli", false},
		{"cmd/cssc", families + "keys", true},
		{families + "doctor", families + "doctor/checks", true},
		{families + "report", families + "doctor", false},
		{"cmd/cssc/render", families + "status", false},
		{"internal/unknown", "levels", false},
	} {
		if why := importError(c.folder, module+c.imported); (why == "") != c.isAllowed {
			t.Errorf("%s imports %s: got %q, want allowed = %t", c.folder, c.imported, why, c.isAllowed)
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
		starts := slices.Contains([]string{"callback/exec.go", "callback/hooks/run.go", "report/journal.go", "migrate/import_pacemaker.go"},
			strings.TrimPrefix(s.folder, families)+"/"+s.name) ||
			s.folder == "agent/resource" || s.folder == "internal/linux/fence" || s.folder == "cmd/cssc-resource" || s.folder == "cmd/cssc-check" ||
			s.folder == families+"simulate" || s.folder == "cmd/cssc-postgresql" || s.folder == "cmd/cssc-drbd" ||
			s.folder == "cmd/cssc-agent" && s.name == "outdated.go"
		if execs && !starts {
			t.Errorf("%s imports os/exec: only cssc run-callback and simulate, the journals of cssc report (journalctl), resource agents, checks, "+
				"the query of a CIB, cssc-agent outdated and the lab start processes", s)
		}
		ast.Inspect(s.file, func(node ast.Node) bool {
			switch node := node.(type) {
			case *ast.GoStmt:
				if slices.Contains([]string{"agent", "agent/config", "agent/store", "dbusapi"}, s.folder) || isMachine(s.folder) ||
					strings.HasPrefix(s.folder, "agent/internal/") {
					t.Errorf("%s: a bare go statement; use WaitGroup.Go, so that its end is awaited", s.line(node))
				}
			case *ast.ChanType, *ast.SelectStmt:
				if isMachine(s.folder) {
					t.Errorf("%s: a channel in a pure package", s.line(node))
				}
			case *ast.SelectorExpr:
				checkSelector(t, s, node)
			}

			return true
		})
	}
}

func isMachine(folder string) bool {
	return matches("levels/...", folder) || matches("internal/decide/...", folder) || matches("internal/explain/...", folder)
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
	if isMachine(s.folder) && slices.Contains(clock, call) {
		t.Errorf("%s: %s in a pure package; take the time as data", s.line(selector), call)
	}
	if call == "time.Sleep" && !matches("internal/simulation/...", s.folder) { // its time is virtual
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
