package units

import (
	"bytes"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/coreos/go-systemd/v22/unit"

	"github.com/cssc-ha/cssc/internal/base/lists"
)

// A Wants= in a file of a level target counts like a link (unlisted.go). systemd cannot take a dependency back, so a copy of the file
// without it takes precedence.

const replacementHeader = "# Made by cssc-generator, without the units that this group does not list, from "

// mayIgnoreWant spares the units that run the levels.
func mayIgnoreWant(name string) bool {
	return hasUnitType(name) && mayKill(name)
}

func (t *tree) ignoresWant(target, word string) bool {
	name := t.canonical(strings.Trim(word, `"'`))

	return mayIgnoreWant(name) && t.ignoresLink(target, name)
}

func (t *tree) isReplacement(path string) bool {
	return bytes.HasPrefix(t.readText(path), []byte(replacementHeader))
}

// ignoredWants are the words of one file that do not count for a target.
type ignoredWants struct {
	target, path string
	words        []string
}

func (t *tree) ignoredWants() (found []ignoredWants) {
	if t.group == "" && len(t.owners) == 0 {
		return nil
	}
	for _, target := range t.levelTargets() {
		for _, path := range t.unitPaths(target) {
			words := lists.Filter(wantedWords(t.read(path)...), func(word string) bool { return t.ignoresWant(target, word) })
			if len(words) > 0 {
				found = append(found, ignoredWants{target, path, words})
			}
		}
	}

	return found
}

// wantedWords is like unitsIn, but keeps quotes and the names with specifiers.
func wantedWords(options ...*unit.UnitOption) (words []string) {
	for _, option := range options {
		if option.Section == "Unit" && slices.Contains(wantKinds(), option.Name) {
			words = append(words, strings.Fields(strings.ReplaceAll(option.Value, "\\\n", " "))...)
		}
	}

	return words
}

// Replacements renders those copies for the generator's early directory, with keys as in [Generated].
func (i *Installed) Replacements() map[string]string {
	out := map[string]string{}
	for _, file := range i.tree.ignoredWants() {
		name := file.target
		options := i.tree.read(file.path)
		if filepath.Ext(file.path) == ".conf" {
			name += ".d/" + filepath.Base(file.path)
		}
		for _, option := range options {
			if words := wantedWords(option); len(words) > 0 {
				option.Value = strings.Join(slices.DeleteFunc(words, func(word string) bool { return slices.Contains(file.words, word) }), " ")
			}
		}
		text, _ := io.ReadAll(unit.Serialize(options)) // it reads a buffer
		out[name] = replacementHeader + i.tree.systemPath(file.path) + "\n" + string(text)
	}

	return out
}

func (t *tree) ignoredWantFindings() []Finding {
	return lists.Map(t.ignoredWants(), func(file ignoredWants) Finding {
		return Finding{Kind: FindingGroups, Unit: file.target, Text: fmt.Sprintf(
			"it does not start %s, which no [[service]] of its group lists; add such an entry, or remove the dependency from %s",
			strings.Join(file.words, ", "), t.systemPath(file.path))}
	})
}
