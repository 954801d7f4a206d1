package integration_test

import (
	"encoding/xml"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestEveryBusMemberIsInTheManPage checks that org.cssc.Agent1(5) explains everything that the XML declares.
// A test of dbusapi compares the XML with the code.
func TestEveryBusMemberIsInTheManPage(t *testing.T) {
	t.Parallel()
	page := read(t, "contrib/man/org.cssc.Agent1.5.scd")
	files := glob(t, "contrib/dist/dbus-1/interfaces/*.xml")
	for _, file := range files {
		for _, member := range members(t, file) {
			if !regexp.MustCompile(`\b` + member + `\b`).MatchString(page) {
				t.Errorf("%s declares %s, contrib/man/org.cssc.Agent1.5.scd does not explain it", filepath.Base(file), member)
			}
		}
	}
}

// members lists the methods, signals and properties that an introspection file declares.
func members(t *testing.T, file string) []string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	type named struct {
		Name string `xml:"name,attr"`
	}
	var node struct {
		Interfaces []struct {
			Methods    []named `xml:"method"`
			Signals    []named `xml:"signal"`
			Properties []named `xml:"property"`
		} `xml:"interface"`
	}
	if err := xml.Unmarshal(text, &node); err != nil {
		t.Fatalf("%s: %v", file, err)
	}
	var all []string
	for _, i := range node.Interfaces {
		for _, member := range slices.Concat(i.Methods, i.Signals, i.Properties) {
			all = append(all, member.Name)
		}
	}
	if len(all) == 0 {
		t.Errorf("%s declares nothing", file)
	}

	return all
}

// message is one kind of journal message as a program declares it: {"id", severity, "text"}.
type message struct {
	id, text string
	// loud is true for a warning or worse.
	loud bool
}

// messages returns the message tables of all programs. It rejects an identifier anywhere else in the code,
// because only the tables are compared with the documents.
func messages(t *testing.T) []message {
	t.Helper()
	row := regexp.MustCompile(`\{"([0-9a-f]{32})", (\w+), "([^"]+)"\}`)
	id := regexp.MustCompile(`"[0-9a-f]{32}"`)
	quiet := []string{"info", "debug", "priorityInfo", "priorityDebug"}
	var all []message
	for _, dir := range []string{"agent", "units", "dbusapi", "serfcmm", "levels", "internal", "cmd"} {
		walk(t, filepath.Join(top, dir), func(path string) {
			if !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
				return
			}
			text, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			rows := row.FindAllStringSubmatch(string(text), -1)
			if strays := len(id.FindAll(text, -1)) - len(rows); strays != 0 {
				t.Errorf("%s: %d message ids that are in no table {id, severity, text}", path, strays)
			}
			for _, match := range rows {
				all = append(all, message{id: match[1], text: match[3], loud: !slices.Contains(quiet, match[2])})
			}
		})
	}
	if len(all) < 40 {
		t.Fatalf("only %d messages found", len(all))
	}

	return all
}

func walk(t *testing.T, dir string, visit func(path string)) {
	t.Helper()
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			visit(path)
		}

		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

// TestCatalogueExplainsEveryMessage checks that the catalog has exactly the messages of the programs. Each
// entry is complete and refers to a man page; one of a warning or worse names a command.
func TestCatalogueExplainsEveryMessage(t *testing.T) {
	t.Parallel()
	form := regexp.MustCompile(`^([0-9a-f]{32})\nSubject: \S.*\nDefined-By: cssc\nSupport: https://\S+\nDocumentation: (man:\S.*)\n\n(?s)(.+)$`)
	page := regexp.MustCompile(`^man:([A-Za-z0-9.-]+)\(([0-9])\)$`)
	bodies := map[string]string{}
	for _, file := range glob(t, "contrib/dist/catalog/*.catalog") {
		entries := strings.Split("\n"+readFile(t, file), "\n-- ")
		for _, entry := range entries[1:] {
			parts := form.FindStringSubmatch(entry)
			if parts == nil {
				t.Errorf("%s: want an identifier, Subject, Defined-By, Support, Documentation, an empty line and a text:\n%s", filepath.Base(file), entry)

				continue
			}
			if _, twice := bodies[parts[1]]; twice {
				t.Errorf("%s: %s has two entries", filepath.Base(file), parts[1])
			}
			bodies[parts[1]] = parts[3]
			for word := range strings.FieldsSeq(parts[2]) {
				match := page.FindStringSubmatch(word)
				if match == nil {
					t.Errorf("%s: %s: documentation %q", filepath.Base(file), parts[1], word)
				} else if _, err := os.Stat(manPage(match[1], match[2])); err != nil && strings.HasPrefix(match[1], "cssc") {
					t.Errorf("%s: %s: %v", filepath.Base(file), parts[1], err)
				}
			}
		}
	}
	for _, known := range messages(t) {
		body, explained := bodies[known.id]
		delete(bodies, known.id)
		switch {
		case !explained:
			t.Errorf("no entry explains %s, %q", known.id, known.text)
		case known.loud && !regexp.MustCompile(`"(cssc|systemctl|journalctl) [^"]+"`).MatchString(body) && !strings.Contains(body, "\n  cssc "):
			t.Errorf("the entry of %q says nothing to type, such as \"cssc status\"", known.text)
		}
	}
	for id := range bodies {
		t.Errorf("the entry of %s explains no message", id)
	}
}

// TestDocumentLinksResolve checks that each link within the repository leads to an existing file and heading,
// and that the README or the index, docs/README.md, links every page of docs.
func TestDocumentLinksResolve(t *testing.T) {
	t.Parallel()
	link := regexp.MustCompile(`\]\(([^)\s]*)\)`)
	linked := map[string]bool{}
	pages := slices.Concat(glob(t, "docs/*.md"), glob(t, "docs/internals/*.md"))
	for _, page := range append([]string{filepath.Join(top, "README.md"), filepath.Join(top, "CHANGELOG.md")}, pages...) {
		for _, match := range link.FindAllStringSubmatch(readFile(t, page), -1) {
			if strings.Contains(match[1], "://") {
				continue
			}
			file, heading, _ := strings.Cut(match[1], "#")
			target := page
			if file != "" {
				target = filepath.Join(filepath.Dir(page), file)
			}
			if _, err := os.Stat(target); err != nil {
				t.Errorf("%s: link to %s: %v", page, match[1], err)
			} else if heading != "" && !slices.Contains(headings(readFile(t, target)), heading) {
				t.Errorf("%s: link to %s: the page has no such heading", page, match[1])
			}
			if filepath.Base(page) == "README.md" {
				linked[target] = true
			}
		}
	}
	for _, page := range pages {
		if !linked[page] {
			t.Errorf("neither README.md nor docs/README.md leads to %s", page)
		}
	}
}

// headings returns the anchors of a page's headings.
func headings(text string) []string {
	var all []string
	for _, match := range regexp.MustCompile(`(?m)^#+ (.+)$`).FindAllStringSubmatch(text, -1) {
		name := regexp.MustCompile(`[^a-z0-9 _-]`).ReplaceAllString(strings.ToLower(match[1]), "")
		all = append(all, strings.ReplaceAll(name, " ", "-"))
	}

	return all
}

func manPage(name, section string) string {
	return filepath.Join(top, "contrib/man", name+"."+section+".scd")
}

// TestUnitFilesNameWhatIsInstalled checks that the programs and man pages named in units exist in the install
// tree.
func TestUnitFilesNameWhatIsInstalled(t *testing.T) {
	t.Parallel()
	makefile := read(t, "Makefile")
	program := regexp.MustCompile(`/usr/s?bin/(cssc[a-z-]*)`)
	page := regexp.MustCompile(`man:([A-Za-z0-9.-]+)\(([0-9])\)`)
	for _, file := range glob(t, "contrib/dist/systemd/system/*.service") {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range program.FindAllStringSubmatch(string(text), -1) {
			if !strings.Contains(makefile, strings.TrimPrefix(match[0], "/usr")) {
				t.Errorf("%s runs %s, which make install does not install", file, match[0])
			}
		}
		for _, match := range page.FindAllStringSubmatch(string(text), -1) {
			if _, err := os.Stat(manPage(match[1], match[2])); err != nil {
				t.Errorf("%s refers to man page %s(%s): %v", file, match[1], match[2], err)
			}
		}
	}
}

func read(t *testing.T, path string) string {
	t.Helper()

	return readFile(t, filepath.Join(top, path))
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}

	return string(text)
}

func glob(t *testing.T, pattern string) []string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(top, pattern))
	if err != nil || len(files) == 0 {
		t.Fatalf("no file matches %s (%v)", pattern, err)
	}

	return files
}
