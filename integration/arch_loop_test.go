package integration_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// loopCode is package agent with the types that it declares itself. Those of its imports are unknown, and not needed: the
// compiler protects the parts in agent/internal.
type loopCode struct {
	set   *token.FileSet
	files []*ast.File
	info  *types.Info
	// parts are the struct types of the fields of loop, in their order.
	parts []*types.Named
	// owners maps each field of a part to the type whose methods may assign it.
	owners map[types.Object]string
}

func loadLoop(t *testing.T) *loopCode {
	t.Helper()
	code := &loopCode{
		set: token.NewFileSet(), info: &types.Info{Selections: map[*ast.SelectorExpr]*types.Selection{}}, owners: map[types.Object]string{},
	}
	for _, s := range sources(t) {
		if s.folder != "agent" || s.isTest() {
			continue
		}
		file, err := parser.ParseFile(code.set, filepath.Join(top, s.String()), nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		code.files = append(code.files, file)
	}
	pkg, _ := (&types.Config{Error: func(error) {}}).Check("agent", code.set, code.files, code.info)
	for field := range pkg.Scope().Lookup("loop").Type().Underlying().(*types.Struct).Fields() {
		part := namedStruct(field.Type())
		if part == nil {
			continue
		}
		code.parts = append(code.parts, part)
		for inner := range part.Underlying().(*types.Struct).Fields() {
			if code.owners[inner] = part.Obj().Name(); field.Embedded() {
				code.owners[inner] = "loop"
			}
		}
	}
	if len(code.parts) < 10 {
		t.Fatalf("only %d parts found", len(code.parts))
	}

	return code
}

// namedStruct returns the struct type that a type is or points to, or nil.
func namedStruct(of types.Type) *types.Named {
	if pointer, ok := of.(*types.Pointer); ok {
		of = pointer.Elem()
	}
	if _, isStruct := of.Underlying().(*types.Struct); !isStruct {
		return nil
	}
	named, _ := of.(*types.Named)

	return named
}

// written returns the expressions that a node assigns, or whose address it takes.
func written(node ast.Node) []ast.Expr {
	switch node := node.(type) {
	case *ast.AssignStmt:
		return node.Lhs
	case *ast.IncDecStmt:
		return []ast.Expr{node.X}
	case *ast.UnaryExpr:
		if node.Op == token.AND {
			return []ast.Expr{node.X}
		}
	case *ast.CallExpr:
		if name, ok := node.Fun.(*ast.Ident); ok && (name.Name == "delete" || name.Name == "clear") {
			return node.Args[:1]
		}
	}

	return nil
}

// owner returns the part to which the last field of a part in an expression belongs, or "".
func (c *loopCode) owner(expression ast.Expr) string {
	switch expression := ast.Unparen(expression).(type) {
	case *ast.SelectorExpr:
		if selection := c.info.Selections[expression]; selection != nil && c.owners[selection.Obj()] != "" {
			return c.owners[selection.Obj()]
		}

		return c.owner(expression.X)
	case *ast.IndexExpr:
		return c.owner(expression.X)
	case *ast.StarExpr:
		return c.owner(expression.X)
	default:
		return ""
	}
}

// TestOnlyAPartAssignsItsFields checks that each part of the event loop owns its state.
func TestOnlyAPartAssignsItsFields(t *testing.T) {
	t.Parallel()
	code := loadLoop(t)
	for _, file := range code.files {
		for _, declaration := range file.Decls {
			receiver := ""
			if function, ok := declaration.(*ast.FuncDecl); ok && function.Recv != nil {
				receiver = strings.TrimPrefix(types.ExprString(function.Recv.List[0].Type), "*")
			}
			for node := range ast.Preorder(declaration) {
				for _, target := range written(node) {
					if owner := code.owner(target); owner != "" && owner != receiver {
						t.Errorf("%s: only a method of %s may assign %s", code.set.Position(target.Pos()), owner, types.ExprString(target))
					}
				}
			}
		}
	}
}

// TestPartsFormNoCycle checks that a part points only to parts that loop declares before it, and never to the loop.
func TestPartsFormNoCycle(t *testing.T) {
	t.Parallel()
	parts := loadLoop(t).parts
	for i, part := range parts {
		for field := range part.Underlying().(*types.Struct).Fields() {
			if used := namedStruct(field.Type()); used != nil && (used.Obj().Name() == "loop" || slices.Index(parts, used) >= i) {
				t.Errorf("%s uses %s; what spans both belongs in a method of loop", part.Obj().Name(), used.Obj().Name())
			}
		}
	}
}
