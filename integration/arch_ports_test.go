package integration_test

import (
	"go/ast"
	"go/types"
	"regexp"
	"strings"
	"testing"
)

// isAdapter reports whether a file adapts released interfaces, or tests that.
func (s source) isAdapter() bool {
	return (s.folder == "agent" || s.folder == "dbusapi") && (s.name == "compat.go" || s.name == "compat_test.go")
}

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

// TestOnlyAdaptersAskForMethods checks that the agent and its server look for no optional method, whose absence would switch a feature off.
func TestOnlyAdaptersAskForMethods(t *testing.T) {
	t.Parallel()
	all := sources(t)
	interfaces := interfaceNames(all)
	delete(interfaces, "levels.Event") // data that the store decodes
	for _, s := range all {
		if s.isTest() || s.isAdapter() || !matches("agent/...", s.folder) && s.folder != "dbusapi" && s.folder != "cmd/cssc-agent" {
			continue
		}
		for node := range ast.Preorder(s.file) {
			for _, typ := range assertedTypes(node) {
				if _, isLiteral := typ.(*ast.InterfaceType); isLiteral || interfaces[s.qualified(typ)] {
					t.Errorf("%s: an assertion to %s; add the method to internal/port, and its fallback to compat.go", s.line(typ), types.ExprString(typ))
				}
			}
		}
	}
}

var portField = regexp.MustCompile(`^(agent\.Ports\.(Units|RoleFiles|System|Store|Files)|dbusapi\.Options\.Backend)$`)

// passedPorts returns the values that a node passes as released interfaces.
func passedPorts(s source, node ast.Node) (values []ast.Expr) {
	switch node := node.(type) {
	case *ast.CompositeLit:
		for _, element := range node.Elts {
			pair, isPair := element.(*ast.KeyValueExpr)
			if isPair && node.Type != nil && portField.MatchString(s.qualified(node.Type)+"."+types.ExprString(pair.Key)) {
				values = append(values, pair.Value)
			}
		}
	case *ast.AssignStmt: // cssc-agent adds the ports of the machine to those of a group
		for i, left := range node.Lhs {
			if field, isField := left.(*ast.SelectorExpr); isField && s.folder == "cmd/cssc-agent" && portField.MatchString("agent.Ports."+field.Sel.Name) {
				values = append(values, node.Rhs[i])
			}
		}
	case *ast.FuncDecl:
		return returnedPeers(s, node.Type, node)
	case *ast.FuncLit:
		return returnedPeers(s, node.Type, node)
	}

	return values
}

func returnedPeers(s source, signature *ast.FuncType, function ast.Node) (values []ast.Expr) {
	if signature.Results.NumFields() != 2 || s.qualified(signature.Results.List[0].Type) != "agent.Peers" {
		return nil
	}
	for node := range ast.Preorder(function) {
		if end, ok := node.(*ast.ReturnStmt); ok && len(end.Results) == 2 && types.ExprString(end.Results[0]) != "nil" {
			values = append(values, end.Results[0])
		}
	}

	return values
}

// TestOwnPortsAreComplete checks that the compiler compares each implementation and each fake with the complete interface.
func TestOwnPortsAreComplete(t *testing.T) {
	t.Parallel()
	conversion, wired := regexp.MustCompile(`^(bus|agent)?port\.\w+[\[(]`), 0
	for _, s := range sources(t) {
		if s.isAdapter() {
			continue
		}
		for node := range ast.Preorder(s.file) {
			for _, value := range passedPorts(s, node) {
				if text := types.ExprString(value); !conversion.MatchString(text) {
					t.Errorf("%s: %s may lack a method; convert it to its interface of internal/port, such as port.Units(x)", s.line(value), text)
				}
				if s.folder == "cmd/cssc-agent" && !s.isTest() {
					wired++
				}
			}
		}
	}
	if wired != 8 {
		t.Errorf("found %d released ports in cssc-agent, want 8; correct passedPorts", wired)
	}
}
