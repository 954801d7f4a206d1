package manual

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/integration/lab"
)

// client is the prompt of a machine outside the cluster.
const client = "client"

// command is a command of a page with its documented output.
type command struct {
	place   string // file and line
	section string // the last heading of the second level before the command
	heading string // the last one of any level before the command
	node    string // "all" means each node, "both" n1 and n2
	command string
	claims  []string
}

// runsOn reports whether the prompt of the command names the node.
func (c command) runsOn(node *lab.Node) bool {
	return c.node == "all" || c.node == node.Name || c.node == "both" && (node.Name == "n1" || node.Name == "n2")
}

// isRefused reports whether the documented output is an error of cssc.
func (c command) isRefused() bool {
	return slices.ContainsFunc(c.claims, func(claim string) bool { return strings.HasPrefix(claim, "cssc: ") })
}

func readPage(t lab.TB, page string) string {
	t.Helper()
	top, err := lab.Repository()
	if err != nil {
		t.Fatalf("read %s: %v", page, err)
	}
	text, err := os.ReadFile(filepath.Join(top, page))
	if err != nil {
		t.Fatalf("read %s: %v", page, err)
	}

	return string(text)
}

// Block returns the first block of the page that is marked with the language.
func Block(t lab.TB, page, language string) string {
	t.Helper()
	_, block, _ := strings.Cut(readPage(t, page), "\n```"+language+"\n")
	block, _, found := strings.Cut(block, "\n```\n")
	if !found {
		t.Fatalf("%s has no block that is marked as %s", page, language)
	}

	return block + "\n"
}

// Line returns the only line of the page that contains the text, without its indentation.
func Line(t lab.TB, page, text string) string {
	t.Helper()
	lines := slices.DeleteFunc(strings.Split(readPage(t, page), "\n"), func(line string) bool { return !strings.Contains(line, text) })
	if len(lines) != 1 {
		t.Fatalf("%s has %q in %d lines, want one", page, text, len(lines))
	}

	return strings.TrimSpace(lines[0])
}

// parseCommands returns the commands of the blocks that are marked as console. A prompt begins a
// command, a here-document belongs to it, and all other lines are output.
func parseCommands(page, text string) []command {
	prompt := regexp.MustCompile(`^(n[0-9]+#|all#|both#|w#|pc#|` + client + `\$) (.*)$`)
	var all []command
	inside, until, section, heading := false, "", "", ""
	for number, line := range strings.Split(text, "\n") {
		last := len(all) - 1
		switch begin := prompt.FindStringSubmatch(line); {
		case strings.HasPrefix(line, "```"):
			inside = line == "```console"
		case !inside:
			if title, isHeading := strings.CutPrefix(line, "## "); isHeading {
				section, heading = title, title
			} else if title, isHeading := strings.CutPrefix(line, "### "); isHeading {
				heading = title
			}
		case until != "":
			all[last].command += "\n" + line
			if line == until {
				until = ""
			}
		case begin != nil:
			place := fmt.Sprintf("%s:%d", page, number+1)
			node := strings.TrimRight(begin[1], "#$")
			all = append(all, command{place: place, section: section, heading: heading, node: node, command: begin[2]})
			if document := regexp.MustCompile(`<<'?(\w+)'?$`).FindStringSubmatch(line); document != nil {
				until = document[1]
			}
		default:
			all[last].claims = append(all[last].claims, line)
		}
	}

	return all
}

// outputPattern makes a pattern of a documented line. Spaces, times and omitted text may differ.
func outputPattern(claim string) *regexp.Regexp {
	pattern := regexp.QuoteMeta(strings.Join(strings.Fields(claim), " "))
	pattern = regexp.MustCompile(`[0-9]+(\\\.[0-9]+)?(ms|s|µs)\b`).ReplaceAllString(pattern, `[0-9.]+(ms|s|µs|m[0-9.]+s)`)
	pattern = regexp.MustCompile(`[0-9]+:[0-9]+(:[0-9]+)?(\\\.[0-9]+)?`).ReplaceAllString(pattern, `[0-9:.]+`)
	pattern = strings.ReplaceAll(pattern, " …", "( .*)?")
	pattern = strings.ReplaceAll(pattern, "…", ".*")

	return regexp.MustCompile("^" + pattern + "$")
}

// compareOutput returns an error for the first documented line that is missing after the one before.
func (c command) compareOutput(output string) error {
	lines := strings.Split(output, "\n")
	for i := range lines {
		lines[i] = strings.Join(strings.Fields(lines[i]), " ")
	}
	at := 0
	for _, claim := range c.claims {
		if claim = strings.TrimSpace(claim); claim == "" || claim == "…" {
			continue
		}
		found := slices.IndexFunc(lines[at:], outputPattern(claim).MatchString)
		if found < 0 {
			return fmt.Errorf("no line %q in\n%s", claim, output)
		}
		at += found + 1
	}

	return nil
}
