package units

import (
	"bytes"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/coreos/go-systemd/v22/unit"
)

// A Wants= in a file of a level target counts like a link (unlisted.go). systemd cannot take a dependency back, so a copy of the file
// without it takes precedence.

const replacementHeader = "# Made by cssc-generator, without the units that this group does not list, from "

// mayIgnoreWant spares the units that run the levels, and names that only systemd can expand.
func mayIgnoreWant(name string) bool {
	return hasUnitType(name) && mayKill(name) && !strings.Contains(name, "%")
}

func (t *tree) ignoresWant(target, word string) bool {
	name := t.canonical(strings.Trim(word, `"'`))

	return mayIgnoreWant(name) && t.ignoresLink(target, name)
}

func (t *tree) isReplacement(path string) bool {
	return bytes.HasPrefix(t.readText(path), []byte(replacementHeader))
}

// Replacements renders those copies for the generator's early directory, with keys as in [Generated].
func (i *Installed) Replacements() map[string]string {
	if len(i.ignored) == 0 {
		return nil
	}
	t, out := i.tree, map[string]string{}
	for _, target := range t.levelTargets() {
		isIgnored := func(word string) bool { return t.ignoresWant(target, word) }
		for _, path := range t.unitPaths(target) {
			name, options := target, t.read(path)
			if filepath.Ext(path) == ".conf" {
				name += ".d/" + filepath.Base(path)
			}
			if slices.ContainsFunc(unitsIn(options, wantKinds()...), isIgnored) {
				out[name] = replacementHeader + t.systemPath(path) + "\n" + withoutWants(options, isIgnored)
			}
		}
	}

	return out
}

func withoutWants(options []*unit.UnitOption, isIgnored func(string) bool) string {
	for _, option := range options {
		if option.Section == "Unit" && slices.Contains(wantKinds(), option.Name) {
			option.Value = strings.Join(slices.DeleteFunc(strings.Fields(strings.ReplaceAll(option.Value, "\\\n", " ")), isIgnored), " ")
		}
	}
	text, _ := io.ReadAll(unit.Serialize(options)) // it reads a buffer

	return string(text)
}
