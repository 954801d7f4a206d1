package integration_test

import (
	"flag"
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/levels"
)

var updateKinds = flag.Bool("update-kinds", false, "write the kinds of problems to org.cssc.Agent1(5)")

// TestManualListsEveryProblemKind compares the list in the manual with levels/problemkind.go, so that a renamed kind shows.
func TestManualListsEveryProblemKind(t *testing.T) {
	const page = "contrib/man/org.cssc.Agent1.5.scd"
	var lines []string
	kinds := regexp.MustCompile(`(?m)ProblemKind = "(.*?)" *(?:// )?(.*)$`).FindAllStringSubmatch(read(t, "levels/problemkind.go"), -1)
	for _, kind := range kinds {
		if kind[2] == "" || slices.ContainsFunc(lines, func(line string) bool { return strings.HasPrefix(line, kind[1]+" ") }) {
			t.Errorf("the kind %q has no comment, or is declared twice", kind[1])
		}
		lines = append(lines, fmt.Sprintf("%-19s %-8s %s\n", kind[1], levels.ProblemKind(kind[1]).Severity(), kind[2]))
	}
	slices.Sort(lines)
	text := read(t, page)
	at := regexp.MustCompile("(?s); kinds:[^\n]*\n```\n(.*?)```\n").FindStringSubmatchIndex(text)
	if at == nil {
		t.Fatalf("%s has no list of kinds", page)
	}
	switch got, want := text[at[2]:at[3]], strings.Join(lines, ""); {
	case *updateKinds:
		if err := os.WriteFile(filepath.Join(top, page), []byte(text[:at[2]]+want+text[at[3]:]), 0o644); err != nil {
			t.Fatal(err)
		}
	case got != want:
		t.Errorf("%s lists\n%swant\n%srun: go test ./integration -run ProblemKind -update-kinds", page, got, want)
	}
}

// textSearches returns the functions that may search a message, with the reason.
func textSearches() map[string]string {
	const display = "only shortens a text for display"

	return map[string]string{
		"levels noTakeoverReason":            display,
		"agent/clusterview ShortReason":      display,
		"agent/clusterview fitReason":        display,
		"internal/diagnose whyText":          display,
		"levels IsWarning":                   "PlanWarning is a part of the bus interface",
		"agent probeCause":                   display,
		"agent asApplyError":                 "only avoids a repeated prefix",
		"cmd/cssc/cli Prefixed":              "only avoids a repeated prefix",
		"cmd/cssc/follow awaitedByOperation": "only avoids a repeated prefix",
		"cmd/cssc/configure Refusal":         "only replaces the prefix",
		"internal/fence effectOf":            "fence agents say it only in words; with other words, a virtual machine stays off",

		"cmd/cssc/commands/migrate reviewApply":  "the steps of a plan do not name their address or node yet",
		"cmd/cssc/commands/migrate describe":     display,
		"cmd/cssc/commands/migrate describeBack": display,
	}
}

// TestDecisionsDoNotSearchMessages finds code that searches for a phrase, or in a field that holds a message. Such code breaks
// when the message is reworded. Only the compat.go of a package does that, for the texts of earlier releases.
func TestDecisionsDoNotSearchMessages(t *testing.T) {
	t.Parallel()
	checked := regexp.MustCompile(`^(levels(/.*)?|internal/.*|agent(/clusterview|/endpoints|/internal/.*)?|dbusapi|cmd/cssc(/.*)?)$`)
	for _, s := range sources(t) {
		if s.isTest() || !checked.MatchString(s.folder) || s.name == "compat.go" || strings.Contains(s.folder, "/importer") {
			continue
		}
		if matches("internal/simulation/...", s.folder) { // its operator reads the advice, as a person does
			continue
		}
		owner := s.folder
		if matches("agent/internal/...", owner) {
			owner = "agent"
		}
		for _, declaration := range s.file.Decls {
			if function, ok := declaration.(*ast.FuncDecl); ok && textSearches()[owner+" "+function.Name.Name] != "" {
				continue
			}
			ast.Inspect(declaration, func(node ast.Node) bool {
				if expression, ok := node.(ast.Expr); ok && searchesMessage(expression) {
					t.Errorf("%s: %s depends on the wording of a message; decide by a levels.ProblemKind or a field", s.line(node), types.ExprString(expression))
				}

				return true
			})
		}
	}
}

var (
	searchCall   = regexp.MustCompile(`^strings\.(Contains|HasPrefix|HasSuffix|Cut|CutPrefix|CutSuffix|Index|LastIndex)$`)
	messageField = regexp.MustCompile(`\.(Why|Trouble|Problem|Text|Step|Cause|\w*Reason|Error\(\))$`)
	phrase       = regexp.MustCompile(`"[^"]*([a-z]{2}:? | [a-z]{2})[^"]*"`)
)

func searchesMessage(expression ast.Expr) bool {
	switch e := expression.(type) {
	case *ast.CallExpr:
		if !searchCall.MatchString(types.ExprString(e.Fun)) {
			return false
		}
		needle := types.ExprString(e.Args[1])

		return messageField.MatchString(types.ExprString(e.Args[0])) || phrase.MatchString(needle) && needle != `"level "` // a row of a timeline
	case *ast.BinaryExpr:
		literal, ok := e.Y.(*ast.BasicLit)

		return ok && (e.Op == token.EQL || e.Op == token.NEQ) && literal.Kind == token.STRING && literal.Value != `""` &&
			messageField.MatchString(types.ExprString(e.X))
	default:
		return false
	}
}

// TestCockpitDoesNotSearchMessages is the same for the page of Cockpit.
func TestCockpitDoesNotSearchMessages(t *testing.T) {
	t.Parallel()
	search := regexp.MustCompile("\\.(includes|startsWith|endsWith|indexOf)\\([\"`]|\\b(text|why|reason|message)(\\??\\.(match|search)\\(| [!=]== \"\\w)")
	files, err := filepath.Glob(filepath.Join(top, "contrib/cockpit/*.js"))
	if err != nil || len(files) == 0 {
		t.Fatalf("no scripts of the page: %v", err)
	}
	for _, file := range files {
		for line := range strings.Lines(readFile(t, file)) {
			if search.MatchString(line) {
				t.Errorf("%s depends on the wording of a message; decide by the kind or the commands of a problem:\n%s", file, line)
			}
		}
	}
}
