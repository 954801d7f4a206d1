package integration_test

import (
	"go/ast"
	"regexp"
	"strings"
	"testing"
)

const adviceFolder = "internal/advice"

// TestOnlyTheTableWordsAdvice keeps the commands that can destroy data out of the messages of all other packages.
func TestOnlyTheTableWordsAdvice(t *testing.T) {
	t.Parallel()
	destructive := regexp.MustCompile(`cssc (failover|voter (reset|forget))|(^"|failover) *--(fenced|accept-data-loss)`)
	for _, s := range sources(t) {
		isReader := strings.HasPrefix(s.folder, "integration") || matches("internal/simulation/...", s.folder)
		definesThem := matches("cmd/cssc/...", s.folder) && s.name == "failover.go"
		if s.isTest() || s.folder == adviceFolder || isReader || definesThem {
			continue
		}
		ast.Inspect(s.file, func(node ast.Node) bool {
			if literal, ok := node.(*ast.BasicLit); ok && destructive.MatchString(literal.Value) {
				t.Errorf("%s words a command; move %s to %s/table.go", s.line(node), literal.Value, adviceFolder)
			}

			return true
		})
	}
}
