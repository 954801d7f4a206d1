package integration_test

import (
	"go/ast"
	"go/constant"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
)

const (
	adviceFolder = "internal/base/advice"
	adviceFile   = adviceFolder + "/table.go"
	commandList  = adviceFolder + "/testdata/commands.txt"
)

// adviceTable returns the rows of the table by their names.
var adviceTable = sync.OnceValue(func() map[string]string {
	set := token.NewFileSet()
	file, err := parser.ParseFile(set, filepath.Join(top, adviceFile), nil, 0)
	if err != nil {
		panic(err)
	}
	checked, err := new(types.Config).Check("advice", set, []*ast.File{file}, nil)
	if err != nil {
		panic(err)
	}
	rows := map[string]string{}
	for _, name := range checked.Scope().Names() {
		rows[name] = constant.StringVal(checked.Scope().Lookup(name).(*types.Const).Val())
	}

	return rows
})

// adviceRow returns the row that an expression names. Both results are empty if it names none.
func adviceRow(node ast.Node) (name, row string) {
	selector, ok := node.(*ast.SelectorExpr)
	if !ok || types.ExprString(selector.X) != "advice" || adviceTable()[selector.Sel.Name] == "" {
		return "", ""
	}

	return selector.Sel.Name, adviceTable()[selector.Sel.Name]
}

// TestOnlyTheTableWordsAdvice allows no command in the messages of the agent and of its machines, and none that can destroy data in
// any other message.
func TestOnlyTheTableWordsAdvice(t *testing.T) {
	t.Parallel()
	destructive := regexp.MustCompile(`cssc (failover|voter (reset|forget))|(^"|failover) *--(fenced|accept-data-loss)`)
	anyCommand := regexp.MustCompile(`(^.|: |; |\\"|\()cssc [a-z]`)
	// These are sentences about cssc, the labels from which keys are derived, and the names to which package units adds the flags of a target.
	noCommand := regexp.MustCompile(`cssc (still has|runs one|(election|outside|witness) 1|(key|notice|origin) "|apply keeps it)|^"cssc (attach|service add|address add) ("$|%s --role)`)
	ofAgent := regexp.MustCompile(`^(agent|levels|serfcmm|internal|units|dbusapi|cmd/cssc-[a-z]+/[a-z]+)(/|$)`)
	for _, s := range sources(t) {
		isReader := strings.HasPrefix(s.folder, "integration") || matches("internal/simulation/...", s.folder)
		definesThem := matches("cmd/cssc/commands/...", s.folder) && (s.name == "failover.go" || s.name == "voter.go")
		if s.isTest() || s.folder == adviceFolder || isReader || definesThem {
			continue
		}
		forbidden := destructive
		if ofAgent.MatchString(s.folder) {
			forbidden = regexp.MustCompile(destructive.String() + "|" + anyCommand.String())
		}
		ast.Inspect(s.file, func(node ast.Node) bool {
			if literal, ok := node.(*ast.BasicLit); ok && forbidden.MatchString(noCommand.ReplaceAllString(literal.Value, "")) {
				t.Errorf("%s words a command; move %s to %s", s.line(node), literal.Value, adviceFile)
			}

			return true
		})
	}
}

// TestAdviceNamesListedCommands walks the table. The tests of cmd/cssc and of the simulation take its commands from the list.
func TestAdviceNamesListedCommands(t *testing.T) {
	t.Parallel()
	command := regexp.MustCompile(`(?:^|[^/])(cssc( (--)?[a-z][a-z-]*| [^ ;,:"})\n&|]+)+)`)
	operand := regexp.MustCompile(` (promote|-|[^a-z -][^ ]*)\b| -$`)
	named := map[string]bool{}
	for _, row := range adviceTable() {
		for _, match := range command.FindAllStringSubmatch(formatVerb.ReplaceAllString(row, "X"), -1) {
			named[operand.ReplaceAllString(match[1], "")] = true
		}
	}
	for line := range strings.Lines(read(t, commandList)) {
		listed, _, _ := strings.Cut(strings.TrimSpace(line), "  ")
		if strings.HasPrefix(listed, "cssc") && !named[listed] {
			t.Errorf("%s lists %q, which the table does not name", commandList, listed)
		}
		delete(named, listed)
	}
	for _, line := range slices.Sorted(maps.Keys(named)) {
		t.Errorf("the table names %q; add it to %s", line, commandList)
	}
}

// TestAdviceProblemsAreWellFormed checks the marks that advice.Problem reads.
func TestAdviceProblemsAreWellFormed(t *testing.T) {
	t.Parallel()
	form := regexp.MustCompile(`^\[([a-z-]+)\] ([^{}]|\{([^{}%]|%\[\d\])+\})+$`)
	kinds := read(t, "levels/problemkind.go")
	for name, row := range adviceTable() {
		match := form.FindStringSubmatch(row)
		switch {
		case match == nil && (row[0] == '[' || strings.ContainsAny(row, "{}\n")):
			t.Errorf("%s lacks its kind, a brace, or an index in a command: %q", name, row)
		case match != nil && !strings.Contains(kinds, `ProblemKind = "`+match[1]+`"`):
			t.Errorf("%s has the unknown kind %q", name, match[1])
		}
	}
}

// TestAdviceGetsItsArguments requires that each row is used, as a problem if it is one, and with as many arguments as it prints.
func TestAdviceGetsItsArguments(t *testing.T) {
	t.Parallel()
	readsMarks := regexp.MustCompile(`^(advise|problem|Of|problems\.Of|advice\.Problem|.+\.Advise)$`)
	used := map[string]bool{}
	for _, s := range sources(t) {
		called := map[ast.Node]bool{}
		ast.Inspect(s.file, func(node ast.Node) bool {
			if name, row := adviceRow(node); name != "" && !s.isTest() {
				used[name] = true
				if !called[node] && (row[0] == '[' || countArguments(row) > 0) {
					t.Errorf("%s: %s is used as plain text", s.line(node), name)
				}
			}
			call, ok := node.(*ast.CallExpr)
			for i := 0; ok && i < len(call.Args); i++ {
				name, row := adviceRow(call.Args[i])
				isProblem, isRead := strings.HasPrefix(row, "["), readsMarks.MatchString(types.ExprString(call.Fun))
				if called[call.Args[i]] = isProblem == isRead; !isProblem && countArguments(row) == 0 {
					continue
				}
				if got, want := len(call.Args)-i-1, countArguments(row); got != want {
					t.Errorf("%s: %s gets %d arguments, and prints %d", s.line(node), name, got, want)
				}
			}

			return true
		})
	}
	for name := range adviceTable() {
		if token.IsExported(name) && !used[name] {
			t.Errorf("no code uses advice.%s", name)
		}
	}
}

func countArguments(format string) (count int) {
	next := 1
	for _, verb := range formatVerb.FindAllStringSubmatch(format, -1) {
		if verb[1] != "" {
			next, _ = strconv.Atoi(verb[1])
		}
		count, next = max(count, next), next+1
	}

	return count
}
