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
	const (
		doubled = "leaves out of an error of the agent what the line says already; nothing depends on the match"
		plan    = "rewords the plain output of a plan, which is stable, and decides nothing"
		program = "reads the output of another program"
	)

	return map[string]string{
		"internal/base/advice Fact":                 "a semicolon separates fact and advice in every message",
		"cmd/cssc/internal/wording Operation":       plan,
		"cmd/cssc/internal/wording actions":         plan,
		"cmd/cssc/internal/wording Change":          plan,
		"internal/explain/eventlog OfConfiguration": "takes the name of a command, which is stable, from a command line",
		"internal/base/advice InGroup":              "finds the names of commands, which are stable",
		"internal/base/secretarg Show":              "finds the flag in a command line, which is stable",
		"levels ClusterOperation":                   "the first word of the reason is a part of the protocol",
		"cmd/cssc/commands/migrate isFailureOf":     "compares with the function that words the step",
		"cmd/cssc/cli Why":                          doubled,
		"cmd/cssc/configure Refusal":                doubled,
		"agent probeCause":                          program,
		"agent replicaWarnings":                     program,
		"internal/linux/fence effectOf":             program,
	}
}

// TestDecisionsDoNotSearchMessages finds code that searches for a phrase, or in a field that holds a message. Such code breaks
// when the message is reworded.
func TestDecisionsDoNotSearchMessages(t *testing.T) {
	t.Parallel()
	exceptions, unused := textSearches(), textSearches()
	checked := regexp.MustCompile(`^(levels(/.*)?|internal/.*|agent(/clusterview|/endpoints|/internal/.*)?|dbusapi|cmd/cssc(/.*)?)$`)
	for _, s := range sources(t) {
		if s.isTest() || !checked.MatchString(s.folder) || strings.Contains(s.folder, "/importer") {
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
			name := ""
			if function, ok := declaration.(*ast.FuncDecl); ok {
				name = owner + " " + function.Name.Name
			}
			ast.Inspect(declaration, func(node ast.Node) bool {
				switch expression, ok := node.(ast.Expr); {
				case !ok || !searchesMessage(expression):
				case exceptions[name] != "":
					delete(unused, name)
				default:
					t.Errorf("%s: %s depends on the wording of a message; decide by a levels.ProblemKind or a field", s.line(node), types.ExprString(expression))
				}

				return true
			})
		}
	}
	for name := range unused {
		t.Errorf("%s searches no message; remove it from textSearches", name)
	}
}

var (
	searchCall = regexp.MustCompile(
		`^strings\.(Contains|(Has|Cut|Trim)(Prefix|Suffix)|Cut|(Last)?Index|Replace(All)?|Split\w*|NewReplacer)$|^regexp\.(MustCompile|MatchString)$`)
	patternCall  = regexp.MustCompile(`\.(Match|Find\w*|ReplaceAll\w*)String\w*$`)
	messageField = regexp.MustCompile(`(\.(Why|Trouble|Problem|Text|Step|Cause|\w*Reason|Error\(\))|\b[Oo]utage|^reason|^step)$`)
	phrase       = regexp.MustCompile(`"[^"]*([a-z]{2}:? | [a-z]{2})[^"]*"`)
	// noWording matches line breaks, the marks of formats, and patterns for secrets.
	noWording = regexp.MustCompile(`^"(\\n|\\x00|level |uid 0 | election=.*)"$|\bPlanWarning$|\[left out|\[(\\s)?"'`)
)

func searchesMessage(expression ast.Expr) bool {
	switch e := expression.(type) {
	case *ast.CallExpr:
		function := types.ExprString(e.Fun)
		if len(e.Args) == 0 || !searchCall.MatchString(function) && !patternCall.MatchString(function) {
			return false
		}
		subject, needle := types.ExprString(e.Args[0]), types.ExprString(e.Args[min(1, len(e.Args)-1)])
		cutsClause := needle == `"; "` && !strings.Contains(function, "Trim") && !strings.Contains(function, "Replace")

		return !noWording.MatchString(needle) && (messageField.MatchString(subject) || phrase.MatchString(needle) || cutsClause)
	case *ast.BinaryExpr:
		_, isJoined := e.Y.(*ast.BinaryExpr)
		literal, isLiteral := e.Y.(*ast.BasicLit)

		return (e.Op == token.EQL || e.Op == token.NEQ) && messageField.MatchString(types.ExprString(e.X)) &&
			(isJoined || isLiteral && literal.Kind == token.STRING && literal.Value != `""`)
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
