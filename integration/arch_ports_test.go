package integration_test

import (
	"go/ast"
	"go/types"
	"strings"
	"testing"
)

// qualified returns the name of a type with that of its package.
func (s source) qualified(typ ast.Expr) string {
	name := types.ExprString(typ)
	if strings.Contains(name, ".") {
		return name
	}

	return s.file.Name.Name + "." + name
}

// interfaceNames returns the qualified names of the project's interfaces.
func interfaceNames(all []source) map[string]bool {
	found := map[string]bool{}
	for _, s := range all {
		for node := range ast.Preorder(s.file) {
			if spec, isType := node.(*ast.TypeSpec); isType {
				if _, isInterface := spec.Type.(*ast.InterfaceType); isInterface {
					found[s.qualified(spec.Name)] = true
				}
			}
		}
	}

	return found
}

// assertedTypes returns the types of an assertion or of a case.
func assertedTypes(node ast.Node) []ast.Expr {
	if assertion, ok := node.(*ast.TypeAssertExpr); ok && assertion.Type != nil {
		return []ast.Expr{assertion.Type}
	}
	if clause, ok := node.(*ast.CaseClause); ok {
		return clause.List
	}

	return nil
}

// TestNoMethodIsOptional checks that the agent and its server look for no optional method, whose absence would switch a feature off.
func TestNoMethodIsOptional(t *testing.T) {
	t.Parallel()
	all := sources(t)
	interfaces := interfaceNames(all)
	delete(interfaces, "machine.Event") // data that the store decodes
	for _, s := range all {
		if s.isTest() || !matches("agent/...", s.folder) && s.folder != "dbusapi" && s.folder != "cmd/cssc-agent" {
			continue
		}
		for node := range ast.Preorder(s.file) {
			for _, typ := range assertedTypes(node) {
				if _, isLiteral := typ.(*ast.InterfaceType); isLiteral || interfaces[s.qualified(typ)] {
					t.Errorf("%s: an assertion to %s; add the method to internal/port or dbusapi.Backend", s.line(typ), types.ExprString(typ))
				}
			}
		}
	}
}
