package main

import (
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
)

var top = os.DirFS("../../..")

// declaredTests returns the folders of each test that is no trial.
func declaredTests(t *testing.T) map[string][]string {
	t.Helper()
	folders := map[string][]string{}
	err := fs.WalkDir(top, ".", func(file string, entry fs.DirEntry, err error) error {
		switch {
		case err == nil && entry.IsDir() && (file == "build" || file == ".git"):
			return fs.SkipDir
		case err != nil || !strings.HasSuffix(file, "_test.go") || strings.HasSuffix(file, "_trial_test.go"):
			return err
		}
		text, err := fs.ReadFile(top, file)
		for _, name := range testsIn(text) {
			folders[name] = append(folders[name], path.Dir(file))
		}

		return err
	})
	if err != nil {
		t.Fatal(err)
	}

	return folders
}

func mustChoose(t *testing.T, c choice) []stage {
	t.Helper()
	chosen, err := choose(top, c)
	if err != nil {
		t.Fatal(err)
	}

	return chosen.stages()
}

func namesOf(all []stage) (names []string) {
	for _, s := range all {
		names = append(names, s.name)
	}

	return names
}

// TestNamedTestsExist also requires that a story's name is unique, because the long run skips that name in every folder.
func TestNamedTestsExist(t *testing.T) {
	t.Parallel()
	declared := declaredTests(t)
	for _, s := range stories() {
		onNodes := slices.DeleteFunc(slices.Clone(declared[s.test]), func(folder string) bool { return !strings.HasPrefix(folder, "integration/") })
		if want := []string{"integration/" + s.folder}; !slices.Equal(onNodes, want) {
			t.Errorf("%s is in %q, want %q", s.test, onNodes, want)
		}
	}
	for _, name := range slowUnderRace() {
		if declared[name] == nil {
			t.Errorf("slowUnderRace names %s, which does not exist", name)
		}
	}
}

func covers(patterns []string, folder string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		parent, isTree := strings.CutSuffix(pattern, "/...")

		return "./"+folder == parent || isTree && strings.HasPrefix("./"+folder, parent+"/")
	})
}

func (s stage) runs(folder, name string) bool {
	return covers(s.packages, folder) && !covers(s.except, folder) && !slices.Contains(s.skip, name) && (s.run == nil || slices.Contains(s.run, name))
}

// TestNoTestIsLost checks that "make test" runs every unit test, and "make test-all" also the models and the tests with the tag integration.
func TestNoTestIsLost(t *testing.T) {
	t.Parallel()
	short, long := mustChoose(t, choice{}), mustChoose(t, choice{all: true})
	seen := 0
	err := fs.WalkDir(top, ".", func(file string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() && (file == "build" || file == ".git") {
			return fs.SkipDir
		}
		if err != nil || !strings.HasSuffix(file, "_test.go") {
			return err
		}
		text, err := fs.ReadFile(top, file)
		tags := constraintOf(text)
		if strings.Contains(tags, "trials") || strings.Contains(tags, "model") {
			return nil
		}
		needsRoot, stages := strings.Contains(tags, "integration"), short
		if needsRoot || covers([]string{models}, path.Dir(file)) {
			stages = long
		}
		for _, name := range testsIn(text) {
			seen++
			if !slices.ContainsFunc(stages, func(s stage) bool {
				return s.runs(path.Dir(file), name) && (s.needsRoot || !needsRoot) && (!s.isRace || !strings.Contains(tags, "!race"))
			}) {
				t.Errorf("no stage runs %s of %s", name, file)
			}
		}

		return err
	})
	if err != nil || seen < 1000 {
		t.Errorf("found %d tests (%v), want more than 1000", seen, err)
	}
}

func TestEachStageCanRunAlone(t *testing.T) {
	t.Parallel()
	all := namesOf(mustChoose(t, choice{all: true}))
	if unique := slices.Compact(slices.Sorted(slices.Values(all))); len(unique) != len(all) {
		t.Errorf("two stages have one name: %q", all)
	}
	for name, want := range map[string][]string{
		"unit": {"tools", "unit"}, "tools": {"tools"}, "lint-other": {"tools", "tools-lint", "lint-other"},
		"models": {"tools", "tools-lint", "tools-all", "models"},
	} {
		if got := namesOf(mustChoose(t, choice{stage: name})); !slices.Equal(got, want) {
			t.Errorf("STAGE=%s runs %q, want %q", name, got, want)
		}
	}
}

func TestWrongChoicesAreRefused(t *testing.T) {
	t.Parallel()
	for c, want := range map[choice]string{
		{stage: "units"}:              `there is no stage "units"; STAGE is one of: tools `,
		{test: "TestScripts"}:         "add its name",
		{stage: "lint", pkg: "agent"}: "the stage lint has no Go tests",
	} {
		if _, err := choose(top, c); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: got %v, want %q", c, err, want)
		}
	}
}

func TestPageListsEveryStage(t *testing.T) {
	t.Parallel()
	page, err := fs.ReadFile(top, "docs/internals/testing.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range namesOf(mustChoose(t, choice{all: true})) {
		if !strings.Contains(string(page), "`"+name+"`") {
			t.Errorf("docs/internals/testing.md lacks the stage %s", name)
		}
	}
}
