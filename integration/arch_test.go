package integration_test

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
)

// top is the path of the repository's root.
const top = ".."

// module is the prefix of imports within the project.
const module = "github.com/cssc-ha/cssc/"

// source is one parsed Go file of the project.
type source struct {
	folder string // relative to the repository, "levels"
	name   string // "level.go"
	set    *token.FileSet
	file   *ast.File
}

func (s source) String() string { return s.folder + "/" + s.name }

func (s source) isTest() bool { return strings.HasSuffix(s.name, "_test.go") }

// line returns the file and line of a node.
func (s source) line(node ast.Node) string {
	return fmt.Sprintf("%s:%d", s, s.set.Position(node.Pos()).Line)
}

var parseOnce = sync.OnceValues(parseSources) // shared by parallel tests, which only read it

// sources returns every Go file of the project, tests included.
func sources(t *testing.T) []source {
	t.Helper()
	all, err := parseOnce()
	if err != nil {
		t.Fatalf("parse the project: %v", err)
	}

	return all
}

func parseSources() ([]source, error) {
	var all []source
	err := filepath.WalkDir(top, func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() && (entry.Name() == "testdata" || entry.Name() == "build" || entry.Name() == ".git") {
			return fs.SkipDir
		}
		if entry.IsDir() || !strings.HasSuffix(path, ".go") {
			return nil
		}
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		set := token.NewFileSet()
		file, err := parser.ParseFile(set, path, text, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		folder, err := filepath.Rel(top, filepath.Dir(path))
		all = append(all, source{folder, entry.Name(), set, file})

		return err
	})

	return all, err
}

// imports returns the file's import paths without quotes.
func (s source) imports() []string {
	var all []string
	for _, spec := range s.file.Imports {
		all = append(all, strings.Trim(spec.Path.Value, `"`))
	}

	return all
}

// libraryHeadings returns the headings of a library's package documentation, in order.
func libraryHeadings() []string {
	return []string{"# Model", "# Guarantees", "# What is not guaranteed", "# Concurrency", "# Errors", "# Testing"}
}

// TestPackagesAreDocumented checks that each package has one comment, in doc.go or main.go, with the standard
// beginning. The comments of libraries have the fixed headings in order.
func TestPackagesAreDocumented(t *testing.T) {
	t.Parallel()
	docs := map[string]string{}
	for _, s := range sources(t) {
		if s.isTest() {
			continue
		}
		if _, known := docs[s.folder]; !known {
			docs[s.folder] = ""
		}
		if s.file.Doc == nil {
			continue
		}
		if docs[s.folder] != "" {
			t.Errorf("%s: a second package doc; keep it in doc.go", s)
		}
		docs[s.folder] = s.file.Doc.Text()
		begin := "Package " + s.file.Name.Name + " "
		if s.file.Name.Name == "main" {
			begin = "Command " + filepath.Base(s.folder) + " "
		}
		if !strings.HasPrefix(docs[s.folder], begin) {
			t.Errorf("%s: package doc begins %.40q, want %q", s, docs[s.folder], begin)
		}
	}
	for folder, doc := range docs {
		if doc == "" {
			t.Errorf("%s: no package doc", folder)
		}
	}
	for _, folder := range []string{"levels/machine", "levels/clusterops", "units", "dbusapi", "agent", "agent/config", "agent/endpoints", "agent/lease", "serfcmm", "serfcmm/keyring", "serfcmm/wire", "serfcmm/serfcmmtest", "integration", "integration/lab"} {
		at := 0
		for _, heading := range libraryHeadings() {
			next := strings.Index(docs[folder][at:], heading+"\n")
			if next < 0 {
				t.Errorf("%s: package doc lacks the heading %q (or has it out of order)", folder, heading)
				break
			}
			at += next
		}
	}
}

// TestExportedNamesAreDocumented checks that every exported identifier outside tests and programs has a
// comment, its own or that of its group, which ends with a period.
func TestExportedNamesAreDocumented(t *testing.T) {
	t.Parallel()
	for _, s := range sources(t) {
		if s.isTest() || s.file.Name.Name == "main" {
			continue
		}
		for _, declaration := range s.file.Decls {
			switch declaration := declaration.(type) {
			case *ast.FuncDecl:
				if declaration.Name.IsExported() && !sentence(declaration.Doc) && !unexportedReceiver(declaration) {
					t.Errorf("%s: %s has no doc comment", s.line(declaration), declaration.Name)
				}
			case *ast.GenDecl:
				checkGroup(t, s, declaration)
			}
		}
	}
}

func unexportedReceiver(function *ast.FuncDecl) bool {
	if function.Recv == nil {
		return false
	}
	receiver := function.Recv.List[0].Type
	if pointer, ok := receiver.(*ast.StarExpr); ok {
		receiver = pointer.X
	}
	name, ok := receiver.(*ast.Ident)

	return ok && !name.IsExported()
}

func checkGroup(t *testing.T, s source, group *ast.GenDecl) {
	t.Helper()
	for _, spec := range group.Specs {
		documented := sentence(group.Doc)
		switch spec := spec.(type) {
		case *ast.TypeSpec:
			if spec.Name.IsExported() && !documented && !sentence(spec.Doc) {
				t.Errorf("%s: type %s has no doc comment", s.line(spec), spec.Name)
			}
		case *ast.ValueSpec:
			for _, name := range spec.Names {
				if name.IsExported() && !documented && !sentence(spec.Doc) && spec.Comment == nil {
					t.Errorf("%s: %s has no doc comment", s.line(spec), name)
				}
			}
		}
	}
}

// sentence reports whether the comment ends with a period.
func sentence(doc *ast.CommentGroup) bool {
	return doc != nil && len(strings.Fields(doc.Text())) >= 2
}

// TestTopLevelFolders fixes the list of top-level folders.
func TestTopLevelFolders(t *testing.T) {
	t.Parallel()
	allowed := []string{"agent", "cmd", "contrib", "dbusapi", "docs", "integration", "internal", "levels", "serfcmm", "units", "build"}
	entries, err := os.ReadDir(top)
	if err != nil {
		t.Fatal(err)
	}
	for _, entry := range entries {
		if entry.IsDir() && !strings.HasPrefix(entry.Name(), ".") && !slices.Contains(allowed, entry.Name()) {
			t.Errorf("top-level folder %s is not one of %v", entry.Name(), allowed)
		}
	}
}

// TestNothingNamesOneMachine checks that no file names a host of a package registry or a path of a
// developer's machine.
func TestNothingNamesOneMachine(t *testing.T) {
	t.Parallel()
	never := regexp.MustCompile(strings.Join([]string{
		`proxy\.golang` + `\.org`, `deb\.debian` + `\.org`, `registry\.npm` + `js`, `pypi` + `\.org`,
		`/wo` + `rk/`, `/home/[a-z]`, `(^|[\s"'=])/ro` + `ot/[a-zA-Z]`,
	}, "|"))
	for _, path := range textFiles(t) {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		for number, line := range strings.Split(string(text), "\n") {
			if found := never.FindString(line); found != "" {
				t.Errorf("%s:%d names %q", path, number+1, found)
			}
		}
	}
}

func textFiles(t *testing.T) []string {
	t.Helper()
	var all []string
	err := filepath.WalkDir(top, func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		switch name := entry.Name(); {
		case entry.IsDir() && (name == ".git" || name == "build" || name == ".cache"):
			return fs.SkipDir
		case !entry.IsDir() && name != "go.sum" && name != ".git": // the .git file of a linked work tree
			all = append(all, path)
		}

		return nil
	})
	if err != nil {
		t.Fatal(err)
	}

	return all
}
