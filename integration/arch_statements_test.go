package integration_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"slices"
	"testing"
)

// squeezed returns the statements of a function or file that share their line with another one:
//
//   - a list of assignments, unless it swaps two values, or declares two in the header of an if, switch or for;
//   - a statement in such a header that neither declares a variable nor assigns what the rest of the header tests.
func squeezed(root ast.Node) (found []ast.Stmt) {
	isHeader := map[ast.Stmt]bool{}
	header := func(init ast.Stmt, tests ...ast.Node) {
		isHeader[init] = true
		if init != nil && !preparesTest(init, tests) {
			found = append(found, init)
		}
	}
	ast.Inspect(root, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.IfStmt:
			header(node.Init, node.Cond)
		case *ast.SwitchStmt:
			header(node.Init, node.Tag, node.Body)
		case *ast.ForStmt:
			header(node.Init, node.Cond, node.Post, node.Body)
			isHeader[node.Post] = true
		case *ast.AssignStmt:
			if len(node.Rhs) > 2 || len(node.Rhs) == 2 && !isHeader[node] && !isSwap(node) {
				found = append(found, node)
			}
		}

		return true
	})

	return found
}

func preparesTest(init ast.Stmt, tests []ast.Node) bool {
	assignment, isAssignment := init.(*ast.AssignStmt)
	if !isAssignment || assignment.Tok == token.DEFINE {
		return isAssignment
	}
	isTested := func(target ast.Expr) bool {
		return slices.ContainsFunc(tests, func(test ast.Node) bool { return test != nil && reads(test, target) })
	}

	return assignment.Tok == token.ASSIGN && len(assignment.Rhs) == 1 && slices.ContainsFunc(assignment.Lhs, isTested)
}

func reads(root ast.Node, target ast.Expr) bool {
	for node := range ast.Preorder(root) {
		if expression, ok := node.(ast.Expr); ok && types.ExprString(expression) == types.ExprString(target) {
			return true
		}
	}

	return false
}

func isSwap(pair *ast.AssignStmt) bool {
	return types.ExprString(pair.Lhs[0]) == types.ExprString(pair.Rhs[1]) && types.ExprString(pair.Lhs[1]) == types.ExprString(pair.Rhs[0])
}

// TestProductHasOneStatementToALine keeps a reader, a diff and a debugger from missing the second one.
func TestProductHasOneStatementToALine(t *testing.T) {
	t.Parallel()
	for _, s := range sources(t) {
		if s.isTest() || matches("integration/...", s.folder) {
			continue
		}
		for _, statement := range squeezed(s.file) {
			t.Errorf("%s: give each statement and each assignment its own line", s.line(statement))
		}
	}
}

func TestSqueezedStatementsAreFound(t *testing.T) {
	t.Parallel()
	for code, want := range map[string]int{
		"if f(); x {}":                   1,
		"if m.a = 1; m.b {}":             1,
		"switch n++; {}":                 1,
		"for n -= 2; n < 0; {}":          1,
		"a, b = 1, 2":                    1,
		"a, b, c := 1, 2, 3":             1,
		"a, b = b, a":                    0,
		"a, b := f()":                    0,
		"if x, err = f(); err != nil {}": 0,
		"if a, b := f(), g(); a < b {}":  0,
	} {
		function, err := parser.ParseExpr("func() { " + code + " }")
		if err != nil {
			t.Fatal(err)
		}
		if got := len(squeezed(function)); got != want {
			t.Errorf("%s: got %d squeezed statements, want %d", code, got, want)
		}
	}
}
