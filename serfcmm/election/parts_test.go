package election

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
)

// partOwners maps the named parts of Machine to the prefix of the files that may write them.
func partOwners() map[string]string {
	return map[string]string{
		"powerOff": "fence_poweroff", "pausing": "register_pause", "register": "register.go", "vacancy": "vacancy",
		"retirements": "fence_retirement", "marking": "record_restore",
	}
}

// Goal: a reader finds every change of a part in its own files.
func TestOnlyItsOwnFilesWriteAPart(t *testing.T) {
	t.Parallel()
	for part := range partOwners() {
		if field, exists := reflect.TypeFor[Machine]().FieldByName(part); !exists || field.Anonymous {
			t.Errorf("%s is no named field of Machine, so that its writes cannot be found", part)
		}
	}
	files, err := filepath.Glob("*.go")
	if len(files) == 0 {
		t.Fatalf("no source files (%v)", err)
	}
	for _, file := range files {
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		for _, write := range foreignWrites(t, file, nil) {
			t.Errorf("%s; call a method in that part's own files instead", write)
		}
	}
}

func TestForeignWritesAreFound(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]int{
		"func f() { m.dirty, m.register.draft.voters[0] = true, v }": 1,
		"func f() { m.powerOff.failedAttempts++ }":                   1,
		"func f() { m.vacancy = vacancy{} }":                         1,
		"func f() { p := &m.register.draft }":                        1,
		"func f() { clear(m.retirements.retired) }":                  1,
		"func (v *vacancy) reset() {}":                               1,
		"func f() { m.pausing.boot = m.powerOff.attempt.ID }":        0,
		"func f() { m.vacancy.start(m.now) }":                        0,
	} {
		if got := foreignWrites(t, "register_pause.go", "package election\n"+text); len(got) != want {
			t.Errorf("%s: got %q, want %d", text, got, want)
		}
	}
}

// foreignWrites lists where a file changes the part of another one, takes its address, or gives it a method.
func foreignWrites(t *testing.T, name string, source any) (found []string) {
	t.Helper()
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, name, source, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	for node := range ast.Preorder(file) {
		for _, target := range writtenBy(node) {
			for _, part := range namesIn(target) {
				if owner, isPart := partOwners()[part]; isPart && !strings.HasPrefix(name, owner) {
					found = append(found, files.Position(target.Pos()).String()+" writes "+part)
				}
			}
		}
	}

	return found
}

func writtenBy(node ast.Node) []ast.Expr {
	switch node := node.(type) {
	case *ast.AssignStmt:
		if node.Tok != token.DEFINE {
			return node.Lhs
		}
	case *ast.IncDecStmt:
		return []ast.Expr{node.X}
	case *ast.UnaryExpr:
		if node.Op == token.AND {
			return []ast.Expr{node.X}
		}
	case *ast.CallExpr:
		if name, isName := node.Fun.(*ast.Ident); isName && slices.Contains([]string{"clear", "copy", "delete"}, name.Name) {
			return node.Args[:1]
		}
	case *ast.FuncDecl:
		if node.Recv != nil {
			return []ast.Expr{node.Recv.List[0].Type}
		}
	}

	return nil
}

// namesIn returns the names on the path to a variable, such as m, register and draft.
func namesIn(expr ast.Expr) []string {
	switch expr := ast.Unparen(expr).(type) {
	case *ast.Ident:
		return []string{expr.Name}
	case *ast.SelectorExpr:
		return append(namesIn(expr.X), expr.Sel.Name)
	case *ast.IndexExpr:
		return namesIn(expr.X)
	case *ast.SliceExpr:
		return namesIn(expr.X)
	case *ast.StarExpr:
		return namesIn(expr.X)
	}

	return nil
}
