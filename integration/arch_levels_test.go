package integration_test

import (
	"go/ast"
	"go/types"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestFilesOfTheMachinesNameTheirPart keeps the large folders as their doc.go describes them.
func TestFilesOfTheMachinesNameTheirPart(t *testing.T) {
	t.Parallel()
	for _, s := range sources(t) {
		part, _, _ := strings.Cut(strings.TrimSuffix(s.name, ".go"), "_")
		isOfMachine := (s.folder == machine || s.folder == recovery || s.folder == "serfcmm/election") && !s.isTest() && part != "doc"
		if isOfMachine && !strings.Contains(read(t, s.folder+"/doc.go"), "\n//\t"+part+"  ") {
			t.Errorf("%v begins with none of the parts in doc.go", s)
		}
	}
}

// TestSequencesAskTheRecoveryInOnePlace allows them no method of the recovery but through the list in run_recovery.go.
func TestSequencesAskTheRecoveryInOnePlace(t *testing.T) {
	t.Parallel()
	ofSequences, ofRecovery := regexp.MustCompile(`^levels/machine/(run|operation|callback|notify)`), map[string]bool{}
	for _, s := range sources(t) {
		for _, declaration := range s.file.Decls {
			function, ok := declaration.(*ast.FuncDecl)
			if ok && strings.HasPrefix(s.String(), "levels/machine/recovery") && function.Recv != nil && !s.isTest() {
				ofRecovery["m."+function.Name.Name] = types.ExprString(function.Recv.List[0].Type) == "*Machine"
			}
		}
	}
	for _, s := range sources(t) {
		ast.Inspect(s.file, func(node ast.Node) bool {
			if selector, ok := node.(*ast.SelectorExpr); ok && ofRecovery[types.ExprString(selector)] {
				t.Errorf("%s calls %s; add it to recoveryPart, and call it through m.recovery()", s.line(node), selector.Sel.Name)
			}

			return ofSequences.MatchString(s.String()) && !s.isTest()
		})
	}
}

// TestCallbacksSeeNeitherTheMachineNorARun keeps their state out of the reach of all other code, and the other way round.
func TestCallbacksSeeNeitherTheMachineNorARun(t *testing.T) {
	t.Parallel()
	for _, s := range sources(t) {
		if s.folder != machine || !strings.HasPrefix(s.name, "callback") || s.isTest() {
			continue
		}
		for node := range ast.Preorder(s.file) {
			if name, ok := node.(*ast.Ident); ok && slices.Contains([]string{"Machine", "Snapshot", "RunState"}, name.Name) {
				t.Errorf("%s names %s; add a fact to tracker instead", s.line(node), name.Name)
			}
		}
	}
}
