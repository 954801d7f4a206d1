package units

import (
	"bytes"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/coreos/go-systemd/v22/unit"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/levels"
)

// maxUnitFiles bounds the unit files that are read to find ordering cycles. Installed.Unread reports the others.
const maxUnitFiles = 1024

// maxUnitFileSize bounds the bytes that are read of one unit file.
const maxUnitFileSize = 1 << 20

// Installed holds the members of the level targets and their order, as the unit files define them.
type Installed struct {
	// Wanted maps the unit name of each level target to its sorted members.
	Wanted map[string][]string
	// Before maps a unit to the units that start after it. It covers the members and the units that
	// they are ordered against.
	Before map[string][]string
	// Missing are members without a unit file, except those of [Listed].
	Missing []string
	// Unread is the number of known units beyond maxUnitFiles, whose order is not in Before.
	Unread int

	tree  *tree
	group string
	// ignored has the unit of each link that does not count, by its linkName.
	ignored map[string]string
	// generated are the members that other generators have added.
	generated map[string]bool
	// early are the sockets and paths that systemd orders before every ordinary service.
	early []string
}

// GeneratedMember is a unit that cssc-generator makes a member of a target.
type GeneratedMember struct {
	Unit   string
	Target levels.Target
}

// Scan reads the unit search path below root, or that of this system if root is empty or "/". It
// finds the members of the level targets and the order between them and other units. Files that
// cannot be read are left out. The members that cssc-generator itself adds are passed to it.
func (l Listed) Scan(root string, generated ...GeneratedMember) *Installed {
	t := l.open(root, searchPath())
	found := &Installed{Wanted: t.levelMembers(), Before: map[string][]string{}, tree: t, group: l.Group, generated: map[string]bool{}}
	found.ignored = t.ignoredLinks()
	found.addGenerated(root)
	queue := []string{names.AgentUnit}
	for _, target := range sortedUnits(found.Wanted) {
		queue = append(queue, found.Wanted[target]...)
	}
	for _, name := range queue[1:] {
		if !isLevelTarget(name) && !t.has(name) && !found.generated[name] && t.listedAt(name) == nil {
			found.Missing = append(found.Missing, name)
		}
	}
	for _, m := range generated {
		target := found.targetUnit(m.Target)
		found.Wanted[target] = append(found.Wanted[target], m.Unit)
		slices.Sort(found.Wanted[target])
		queue = append(queue, m.Unit)
	}
	seen := map[string]bool{"sysinit.target": true, "basic.target": true}
	found.order("sysinit.target", "basic.target")
	for len(queue) > 0 {
		name := queue[0]
		queue = queue[1:]
		if isLevelTarget(name) || seen[name] {
			continue
		}
		seen[name] = true
		if len(seen) > maxUnitFiles {
			found.Unread++

			continue
		}
		queue = append(queue, found.read(name)...)
	}
	for name := range found.Before {
		found.Before[name] = lists.Union(found.Before[name])
	}
	found.Missing = lists.Union(found.Missing)

	return found
}

// levelMembers returns the members of each level target that has some.
func (t *tree) levelMembers() map[string][]string {
	found := map[string][]string{}
	for _, target := range t.levelTargets() {
		if members := t.wanted(target); len(members) > 0 {
			found[target] = members
		}
	}

	return found
}

// levelTargets returns the level targets that may have members, sorted.
func (t *tree) levelTargets() []string {
	targets := sortedUnits(t.listed)
	for folder := range t.folders {
		target := strings.Replace(folderUnit(folder), "@.", "@"+t.group+".", 1) // a template is for all groups
		if isTargetOf(t.group, target) {
			targets = append(targets, target)
		}
	}

	return lists.Union(targets)
}

func (i *Installed) order(earlier, later string) {
	i.Before[earlier] = append(i.Before[earlier], later)
}

// read stores the order of one unit and returns the units that it names.
func (i *Installed) read(name string) []string {
	if !i.tree.has(name) {
		return nil
	}
	options := i.tree.options(name)
	after := unitsIn(options, "After")
	defaults := strings.ToLower(settingsIn(options, "Unit")["DefaultDependencies"])
	if !slices.Contains([]string{"no", "false", "0", "off", "n", "f"}, defaults) {
		switch unitType(name) {
		case "service":
			after = append(after, "sysinit.target", "basic.target")
		case "socket", "path":
			after = append(after, "sysinit.target")
			i.early = append(i.early, name)
		case "timer":
			after = append(after, "sysinit.target")
		case "target":
			after = append(after, i.tree.wanted(name)...)
		}
	}
	earlier := lists.Map(after, i.tree.canonical)
	later := lists.Map(unitsIn(options, "Before"), i.tree.canonical)
	for _, other := range earlier {
		i.order(other, name)
	}
	for _, other := range later {
		i.order(name, other)
	}

	// systemd ignores After= and Before= of units that are not installed.
	return lists.Filter(append(earlier, later...), i.tree.has)
}

// tree is a listing of the unit search path.
type tree struct {
	root string
	// group is the one whose level targets count.
	group string
	dirs  []string
	// files and folders map a name to the directories that contain it, in order of precedence.
	files, folders map[string][]string
	// listed maps a level target to the members that [Listed] adds.
	listed map[string][]string
	// absent does the same for the listed units without a file on a witness. They are no members, but a generator may create them.
	absent map[string][]string
	// owners has the group of each unit that a [[service]] lists.
	owners map[string]string
	// consistsOf is nil until partOfIndex is called.
	consistsOf map[string][]string
}

// earlyOutput and normalOutput are two of the directories that systemd passes to generators.
const earlyOutput, normalOutput = "/run/systemd/generator.early", "/run/systemd/generator"

func searchPath() []string {
	return []string{
		"/etc/systemd/system", "/run/systemd/system", "/usr/local/lib/systemd/system",
		"/usr/lib/systemd/system", "/lib/systemd/system",
	}
}

// loadPath is the search path together with the output of generators. Generators themselves must not
// read it, because it is written at the same time.
func loadPath() []string {
	own := searchPath()
	generated := generatorPath()

	return slices.Concat(generated[:1], own[:2], generated[1:2], own[2:], generated[2:])
}

// generatorPath contains the output of generators, in the order of precedence.
func generatorPath() []string {
	return []string{earlyOutput, normalOutput, "/run/systemd/generator.late"}
}

func openTree(root string, path []string) *tree {
	t := &tree{root: root, files: map[string][]string{}, folders: map[string][]string{}, listed: map[string][]string{}}
	var known []fs.FileInfo
	for _, dir := range path {
		dir = filepath.Join(root, dir)
		info, err := os.Stat(dir)
		if err != nil || slices.ContainsFunc(known, func(other fs.FileInfo) bool { return os.SameFile(info, other) }) {
			continue
		}
		known = append(known, info)
		entries, err := os.ReadDir(dir)
		if err != nil {
			continue
		}
		t.dirs = append(t.dirs, dir)
		for _, entry := range entries {
			if kind := filepath.Ext(entry.Name()); kind == ".wants" || kind == ".requires" || kind == ".upholds" || kind == ".d" {
				t.folders[entry.Name()] = append(t.folders[entry.Name()], dir)
			} else {
				t.files[entry.Name()] = append(t.files[entry.Name()], dir)
			}
		}
	}

	return t
}

// upheld returns the members that a target has by Upholds=. systemd 249 and 250 start them, but do not show that dependency on the bus.
// So the target must also want them, or agent and guard would never stop them.
func (i *Installed) upheld(target string) []string {
	if i.tree == nil || len(i.Wanted[target]) == 0 {
		return nil
	}
	upheld := lists.Map(unitsIn(i.tree.options(target), "Upholds"), i.tree.canonical)

	return lists.Filter(i.Wanted[target], func(member string) bool { return slices.Contains(upheld, member) })
}

// wanted returns the units that a target wants or requires, sorted.
func (t *tree) wanted(target string) []string {
	return lists.Union(t.wantedByFiles(target), t.listed[target])
}

// wantedByFiles returns the units that a target wants or requires by links or by drop-ins.
func (t *tree) wantedByFiles(target string) []string {
	return t.wantedUnless(target, t.ignoresLink)
}

func (t *tree) wantedUnless(target string, ignoresLink func(target, name string) bool) []string {
	found := lists.Map(unitsIn(t.options(target), wantKinds()...), t.canonical)
	found = slices.DeleteFunc(found, func(name string) bool { return mayIgnoreWant(name) && ignoresLink(target, name) })
	for _, name := range t.linksOf(target) {
		if !ignoresLink(target, name) {
			found = append(found, name)
		}
	}

	return lists.Union(found)
}

// linksOf returns the unit of each link of a target, by its linkName.
func (t *tree) linksOf(target string) map[string]string {
	found := map[string]string{}
	for _, kind := range []string{".wants", ".requires", ".upholds"} {
		links := map[string]string{}
		if parent := template(target); parent != "" && isLevelTarget(target) {
			links = t.listing(parent + kind)
		}
		maps.Copy(links, t.listing(target+kind))
		for name, path := range links {
			if strings.Contains(name, ".") && !t.masks(path) {
				found[target+kind+"/"+name] = t.canonical(name)
			}
		}
	}

	return found
}

// overlay returns the matching files of the directories. One takes precedence over those of the same name in later directories.
func (t *tree) overlay(pattern string, dirs ...string) (paths []string) {
	known := map[string]bool{}
	for _, dir := range dirs {
		files, _ := filepath.Glob(filepath.Join(t.root, dir, pattern)) // the only error is a malformed pattern
		for _, file := range files {
			if name := filepath.Base(file); !known[name] {
				known[name] = true
				paths = append(paths, file)
			}
		}
	}

	return paths
}

// listing lists a directory over the whole search path. It maps each name to the path that takes
// precedence. It skips what [Listed.Generate] has made.
func (t *tree) listing(folder string) map[string]string {
	out := map[string]string{}
	for _, dir := range t.folders[folder] {
		entries, err := os.ReadDir(filepath.Join(dir, folder))
		if err != nil {
			continue
		}
		for _, entry := range entries {
			path := filepath.Join(dir, folder, entry.Name())
			isOfList := entry.Name() == serviceDropIn || strings.HasSuffix(dir, earlyOutput) && (t.masks(path) || t.isReplacement(path))
			if _, shadowed := out[entry.Name()]; !shadowed && !isOfList {
				out[entry.Name()] = path
			}
		}
	}

	return out
}

// masks reports whether a path is a link to /dev/null.
func (t *tree) masks(path string) bool {
	link, err := os.Readlink(path)

	return err == nil && link == os.DevNull
}

func (t *tree) has(name string) bool {
	return len(t.files[name]) > 0 || len(t.files[template(name)]) > 0
}

// template returns "foo@.service" for "foo@bar.service", and "" for a unit that is no instance.
func template(name string) string {
	prefix, rest, found := strings.Cut(name, "@")
	if !found {
		return ""
	}

	return prefix + "@" + rest[max(0, strings.LastIndexByte(rest, '.')):]
}

// path returns the file of a unit, or that of its template.
func (t *tree) path(name string) (path string, ok bool) {
	for _, candidate := range []string{name, template(name)} {
		if dirs := t.files[candidate]; len(dirs) > 0 {
			return filepath.Join(dirs[0], candidate), true
		}
	}

	return "", false
}

// canonical resolves an alias, which is a link to a unit file of another name.
func (t *tree) canonical(name string) string {
	for range 4 {
		if len(t.files[name]) == 0 {
			return name
		}
		link, err := os.Readlink(filepath.Join(t.files[name][0], name))
		target := filepath.Base(link)
		if err != nil || link == os.DevNull || target == name || !hasUnitType(target) || strings.Contains(target, "@.") {
			return name
		}
		name = target
	}

	return name
}

// options returns the options of a unit's file and of its drop-ins, in the order in which systemd reads them.
func (t *tree) options(name string) []*unit.UnitOption {
	return slices.Concat(lists.Map(t.unitPaths(name), t.read)...)
}

// unitPaths returns the paths of a unit's file and of its drop-ins, in the order in which systemd
// reads them.
func (t *tree) unitPaths(name string) []string {
	var paths []string
	if path, ok := t.path(name); ok {
		paths = append(paths, path)
	}
	dropIns := map[string]string{}
	if parent := template(name); parent != "" {
		dropIns = t.listing(parent + ".d")
	}
	maps.Copy(dropIns, t.listing(name+".d"))
	for _, base := range sortedUnits(dropIns) {
		if strings.HasSuffix(base, ".conf") {
			paths = append(paths, dropIns[base])
		}
	}

	return paths
}

// read parses a unit file.
func (t *tree) read(path string) []*unit.UnitOption {
	return parseUnitFile(t.readText(path))
}

// readText follows absolute links below the root of the tree. It returns nil for a file that cannot be read.
func (t *tree) readText(path string) []byte {
	for range 8 {
		link, err := os.Readlink(path)
		if err != nil {
			break
		}
		if filepath.IsAbs(link) {
			path = filepath.Join(t.root, link)
		} else {
			path = filepath.Join(filepath.Dir(path), link)
		}
	}
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() { // opening a FIFO would block, and that of a device may start it
		return nil
	}
	file, err := os.Open(path)
	if err != nil {
		return nil
	}
	defer func() { _ = file.Close() }()
	text, _ := io.ReadAll(io.LimitReader(file, maxUnitFileSize))

	return text
}

// parseUnitFile returns the options of a unit file. It stops at the first invalid line, while PID 1
// skips such a line with a warning.
func parseUnitFile(text []byte) []*unit.UnitOption {
	options, _ := unit.DeserializeOptions(bytes.NewReader(text))

	return options
}

// unitsIn returns the units that these keys of the section [Unit] name.
func unitsIn(options []*unit.UnitOption, keys ...string) (found []string) {
	for _, option := range options {
		if option.Section == "Unit" && slices.Contains(keys, option.Name) {
			found = appendNames(found, option.Value)
		}
	}

	return found
}

// settingsIn returns the last value of each key of a section.
func settingsIn(options []*unit.UnitOption, section string) map[string]string {
	settings := map[string]string{}
	for _, option := range options {
		if option.Section == section {
			settings[option.Name] = option.Value
		}
	}

	return settings
}

// appendNames adds the names of one line. An empty line does not reset dependencies. Names with
// specifiers are skipped, because only systemd can expand them.
func appendNames(listed []string, text string) []string {
	for name := range strings.FieldsSeq(text) {
		if !strings.Contains(name, "%") {
			listed = append(listed, strings.Trim(name, `"'`))
		}
	}

	return listed
}
