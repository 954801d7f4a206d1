package units

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
)

// generatedFile lists the members that other generators have added, such as Podman's for Quadlet. All generators run at
// the same time, so cssc-generator cannot read what the others write. The agent records it for the next reload.
// A line has a level target and its member, or another unit and its subunit.
const generatedFile = "generated-members"

// RecordGenerated records the members that other generators have added. It reports whether there are new ones. systemd
// must then load its units again, which gives them the order and the condition of their levels.
func (r RoleFiles) RecordGenerated() (isNew bool, err error) {
	output := openTree(r.Root, generatorPath())
	output.group = r.Group
	var lines []string
	for _, whole := range lists.Filter(sortedUnits(output.partOfIndex()), mayHaveSubunits) {
		for _, unit := range output.partOfIndex()[whole] {
			lines = append(lines, whole+" "+unit)
		}
	}
	for _, target := range output.levelTargets() {
		for _, unit := range slices.DeleteFunc(output.wantedUnless(target, func(_, _ string) bool { return false }), isGeneratedMember) {
			lines = append(lines, target+" "+unit)
		}
	}
	path := filepath.Join(r.dir(), generatedFile)
	before, err := readLines(path)
	if err != nil || slices.Equal(before, lines) {
		return false, err
	}
	if err := os.WriteFile(path, []byte(strings.Join(lines, "\n")), 0o644); err != nil {
		return false, fmt.Errorf("record the members of other generators: %w", err)
	}

	return slices.ContainsFunc(lines, func(line string) bool { return !slices.Contains(before, line) }), nil
}

func readLines(path string) ([]string, error) {
	text, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read the members of other generators: %w", err)
	}

	return strings.FieldsFunc(string(text), func(r rune) bool { return r == '\n' }), nil
}

// addGenerated adds the recorded members of other generators. Their unit files cannot be read.
func (i *Installed) addGenerated(root string) {
	lines, _ := readLines(filepath.Join(root, names.DirOf(i.group, names.RunDir), generatedFile))
	for _, line := range lines {
		target, unit, _ := strings.Cut(line, " ")
		switch {
		case !hasUnitType(unit):
		case !isLevelTarget(target):
			i.tree.addSubunit(target, unit)
		case i.tree.ignoresLink(target, unit):
			i.ignored[target+".wants/"+unit] = unit
			i.ignored[target+".requires/"+unit] = unit
		case !slices.Contains(i.Wanted[target], unit):
			i.Wanted[target] = append(i.Wanted[target], unit)
			slices.Sort(i.Wanted[target])
			i.generated[unit] = true
		}
	}
}
