package main

import (
	"context"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"strings"
)

// sharedTests is one build of the election's tests for many bugs, because a build takes longer than the tests need to find a bug.
type sharedTests struct {
	binary string
	has    map[string]bool
}

// buildShared builds the tests with all bugs that lie in a function of the election. They must pass while no bug is switched on.
func buildShared(ctx context.Context, dir string, bugs []mutant) (sharedTests, error) {
	files, shared := alteredFiles{}, sharedTests{has: map[string]bool{}}
	switches := map[string]map[int]string{}
	for _, m := range bugs {
		path, original, err := files.read(m)
		if err != nil {
			return shared, err
		}
		if offset, code := switchFor(original, m); code != "" && filepath.Dir(m.file) == "." {
			if switches[path] == nil {
				files[path], switches[path] = original, map[int]string{}
			}
			switches[path][offset] += code
			shared.has[m.name] = true
		}
	}
	for path, codes := range switches {
		files[path] = insert(files[path], codes)
		files.addSwitch(path)
	}
	overlay, err := files.write(dir)
	if err != nil || len(switches) == 0 {
		return shared, err
	}
	if shared.binary, err = (planted{dir: dir, overlay: overlay}).buildTests(ctx, election); err != nil {
		return shared, err
	}
	var without result
	if runLayers(ctx, &without, election, shared.binary, electionLayers()...); without.layer != "" {
		return shared, fmt.Errorf("%s fails without a bug, so it would seem to find each; run: go test ./%s", without.by, election)
	}

	return shared, nil
}

// switchFor returns a statement for the start of the function that has the bug, which runs the altered body in place of the original
// one. It is empty if the bug does not lie within one function.
func switchFor(original string, m mutant) (offset int, code string) {
	begin := strings.Index(original, m.old)
	set := token.NewFileSet()
	file, err := parser.ParseFile(set, m.file, original, parser.SkipObjectResolution)
	if err != nil {
		return 0, "" // the bug's own build reports it
	}
	at := set.File(file.Pos()).Offset
	for _, declaration := range file.Decls {
		function, ok := declaration.(*ast.FuncDecl)
		if !ok || function.Body == nil || begin <= at(function.Body.Lbrace) || begin+len(m.old) > at(function.Body.Rbrace) {
			continue
		}
		call := "func()" + strings.Replace(original[at(function.Type.Params.End()):at(function.End())], m.old, m.new, 1) + "()"
		if function.Type.Results == nil {
			call += "; return"
		} else {
			call = "return " + call
		}

		return at(function.Body.Lbrace) + 1, fmt.Sprintf("\nif plantedBug == %q { %s }\n", m.name, call)
	}

	return 0, ""
}

// insert puts each code before its offset in the text.
func insert(text string, codes map[int]string) string {
	var altered strings.Builder
	for offset := range len(text) {
		altered.WriteString(codes[offset])
		altered.WriteByte(text[offset])
	}

	return altered.String()
}
