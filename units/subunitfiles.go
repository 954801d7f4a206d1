package units

import (
	"bytes"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
)

// subunitsOf returns the units whose files make them subunits of a member, members included. A template stands for all its instances.
func (t *tree) subunitsOf(member string) []string {
	found := []string{member}
	for i := 0; i < len(found); i++ {
		if !mayHaveSubunits(found[i]) {
			continue
		}
		found = lists.AppendNew(found, t.partOfIndex()[found[i]]...)
		_, instance, _ := strings.Cut(strings.TrimSuffix(found[i], "."+unitType(found[i])), "@")
		for _, unit := range t.partOfIndex()[instantiate(template(found[i]), "%i")] {
			found = lists.AppendNew(found, instantiate(unit, instance))
		}
	}

	return found[1:]
}

// instantiate returns "foo@bar.service" for "foo@.service" and "bar".
func instantiate(name, instance string) string {
	return strings.Replace(name, "@.", "@"+instance+".", 1)
}

// partOfIndex maps each name in a PartOf= to the units that have it. The first call reads all unit files.
func (t *tree) partOfIndex() map[string][]string {
	if t.consistsOf != nil {
		return t.consistsOf
	}
	t.consistsOf = map[string][]string{}
	for _, unit := range t.unitsWithFiles() {
		for _, whole := range t.readPartOf(unit) {
			t.addSubunit(whole, unit)
		}
	}

	return t.consistsOf
}

// unitsWithFiles includes those that have only drop-ins. It leaves out the targets of cssc, of which each group has dozens.
func (t *tree) unitsWithFiles() []string {
	units := sortedUnits(t.files)
	for _, folder := range sortedUnits(t.folders) {
		if unit, ok := strings.CutSuffix(folder, ".d"); ok && t.files[unit] == nil {
			units = append(units, unit)
		}
	}

	return lists.Filter(units, func(unit string) bool {
		return hasUnitType(unit) && (unitType(unit) != "target" || !strings.HasPrefix(unit, names.UnitPrefix))
	})
}

func (t *tree) addSubunit(whole, unit string) {
	index := t.partOfIndex()
	whole = t.canonical(whole)
	index[whole] = lists.AppendNew(index[whole], t.canonical(unit))
}

// readPartOf parses only the files that contain the word, because each boot waits for the generator.
func (t *tree) readPartOf(unit string) (wholes []string) {
	for _, path := range t.unitPaths(unit) {
		text := t.readText(path)
		if !bytes.Contains(text, []byte("PartOf")) {
			continue
		}
		for _, option := range parseUnitFile(text) {
			if option.Section == "Unit" && option.Name == "PartOf" {
				wholes = append(wholes, strings.Fields(option.Value)...)
			}
		}
	}

	return wholes
}

// unstartedSubunits describes the services that are enabled for the boot, and that stop with a listed unit but do not start with it.
func (t *tree) unstartedSubunits(member string) []string {
	listed := t.listedAt(member)
	if len(listed) == 0 || roleWord(listed[0]) == "all" {
		return nil
	}
	subunits := t.subunitsOf(member)
	if len(subunits) == 0 {
		return nil
	}
	started := t.wanted(member)
	for _, unit := range subunits {
		started = append(started, t.wanted(unit)...)
	}
	var out []string
	for _, unit := range sortedUnits(t.enabledUnits()) {
		isSubunit := slices.Contains(subunits, unit) || slices.Contains(subunits, template(unit))
		if isSubunit && isService(unit) && !slices.Contains(started, unit) && t.listedAt(unit) == nil && t.attachedAt(unit) == nil {
			out = append(out, unit+" is enabled and shares its role by PartOf=, but does not start with it; run: "+serviceCommand(unit, listed[0]))
		}
	}

	return out
}
