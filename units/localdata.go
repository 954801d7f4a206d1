package units

import (
	"bytes"
	"cmp"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/coreos/go-systemd/v22/unit"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/levels"
)

var (
	// removedContainer matches the command of a container or pod that keeps only its volumes beyond a stop, as that of a Quadlet does.
	removedContainer = regexp.MustCompile(`(?:podman|docker)\s(?:.*\s)?(?:--rm|pod create)\s`)
	volumeOption     = regexp.MustCompile(`\s(?:-v|--volume|--volumes-from|--mount)[\s=]+"?([^\s"]+)`)
	hostPath         = regexp.MustCompile(`^(?:.*\b(?:src|source)=)?(/[^:,]*)`)
	anyPath          = regexp.MustCompile(`(?:/[\w.@+-]+)+`)
	comment          = regexp.MustCompile(`(?m)^\s*[#;].*`)
	// noData matches a path or a volume that is read-only, or whose content a service must be able to lose.
	noData = regexp.MustCompile(`^[-+]*(%t|/dev|(/var)?/(run|tmp)|/var/(log|cache))(/|:|$)|[:,](ro|readonly)(=true)?(,|$)|type=tmpfs`)
	// sharedFileSystem matches the types of file systems that are the same on every node.
	sharedFileSystem = regexp.MustCompile(`^(nfs4?|cifs|smb3|(fuse\.)?(ceph|glusterfs|sshfs)|lustre|gpfs|gfs2|ocfs2)$`)
)

// LocalData is a service whose data would stay behind in a failover. Path is empty if its unit does not say where they are.
type LocalData struct {
	Unit, Path string
	// IsOnMaster means that only the master mounts Path, although the service also runs on other nodes.
	IsOnMaster bool
}

// LocalData judges the listed services, and those that they start, as far as the files below root tell. storage has the folders that the
// next master has too, beside those of mount units, each with whether only the master has it.
func (l Listed) LocalData(root string, storage map[string]bool) (found []LocalData) {
	t := l.open(root, loadPath())
	moving, ofMaster := t.storage(storage)
	moves := func(path string) bool {
		return t.overlaps(path, moving) || slices.ContainsFunc(t.mountsFor(path, "/"), t.isSharedMount)
	}
	for _, listed := range allUnits(t.listed) {
		runsOnce := !slices.ContainsFunc(t.listedAt(listed), func(target levels.Target) bool { return !isOfMaster(target) })
		for _, service := range t.servicesStartedBy(listed) {
			data := t.dataOf(service, moving)
			switch path, isOnMaster := lists.Find(data.paths, func(path string) bool { return t.overlaps(path, ofMaster) }); {
			case !runsOnce && isOnMaster:
				found = lists.AppendNew(found, LocalData{service, path, true})
			case data.moves:
			case runsOnce && len(moving) > 0: // a unit that can write anywhere may have been told to use that storage
				if data.stated != "" || data.isConfigured && !slices.ContainsFunc(data.paths, moves) {
					found = lists.AppendNew(found, LocalData{Unit: service, Path: cmp.Or(data.stated, data.likely)})
				}
			case runsOnce && service == listed && (!data.isConfined || data.stated != ""):
				found = lists.AppendNew(found, LocalData{Unit: service})
			case data.stated+data.likely != "":
				found = lists.AppendNew(found, LocalData{Unit: service, Path: cmp.Or(data.stated, data.likely)})
			}
		}
	}

	return found
}

func isOfMaster(target levels.Target) bool { return target.Group == levels.RoleMaster.String() }

// storage adds the folders of PostgreSQL and of the mounts that the next master has too. The folder / stands for an unknown one.
func (t *tree) storage(given map[string]bool) (moving, ofMaster []string) {
	isOnMaster := map[string]bool{}
	maps.Copy(isOnMaster, given)
	for name, members := range t.levelMembers() {
		target, _ := parseTarget(name)
		for _, member := range (&Installed{tree: t}).withStarted(members) {
			isDisk := unitType(member) == "mount" && isOfMaster(target) && settingsIn(t.options(member), "Mount")["Type"] != "tmpfs"
			if isDisk || t.isSharedMount(member) {
				folder := unit.UnitNamePathUnescape(strings.TrimSuffix(member, ".mount"))
				was, isKnown := isOnMaster[folder]
				isOnMaster[folder] = isOfMaster(target) && (was || !isKnown)
			} else if member == names.PostgreSQLUnit {
				isOnMaster[stateFolder("postgresql")] = false
			}
		}
	}
	moving = sortedUnits(isOnMaster)

	return moving, lists.Filter(moving, func(folder string) bool { return isOnMaster[folder] && folder != "/" })
}

// servicesStartedBy includes the unit itself. It leaves out other listed units, and the services of cssc and systemd.
func (t *tree) servicesStartedBy(name string) []string {
	all := []string{name}
	for i := 0; i < len(all); i++ {
		for _, started := range t.starts(all[i]) {
			isOwn := strings.HasPrefix(started.unit, "cssc-") || strings.HasPrefix(started.unit, "systemd-")
			if !isOwn && len(t.listedAt(started.unit)) == 0 && (i == 0 || unitType(started.unit) != "target") {
				all = lists.AppendNew(all, started.unit)
			}
		}
	}

	return lists.Filter(all, func(one string) bool { return unitType(one) == "service" && t.has(one) })
}

// serviceData is what a unit shows of its data.
type serviceData struct {
	// isConfined means that it can write only to the paths that it names. moves means that the next master has its data.
	isConfined, moves bool
	// stated is a folder that the unit names for its data, and likely one that it only needs, or that belongs to its user.
	stated, likely string
	// paths may hold its data. isConfigured means that they include those of its configuration files.
	paths        []string
	isConfigured bool
}

func (t *tree) dataOf(service string, moving []string) (data serviceData) {
	options := t.options(service)
	settings := settingsIn(options, "Service")
	data.isConfined = settings["ProtectSystem"] == "strict" || isTrue(settings["DynamicUser"])
	data.isConfined = data.isConfined && t.outsideCommand(service) == ""
	var writable []string
	for _, option := range options {
		switch name := option.Name; {
		case name == "EnvironmentFile" && strings.HasSuffix(option.Value, "/role.env"): // it gives the term to in-sync sets and checkpoints
			return serviceData{moves: true}
		case name == "StateDirectory":
			writable = append(writable, lists.Map(strings.Fields(option.Value), stateFolder)...)
		case name == "ReadWritePaths", name == "ReadWriteDirectories", name == "BindPaths":
			writable = append(writable, strings.Fields(option.Value)...)
		case name == "RequiresMountsFor":
			data.likely, _ = lists.Find(strings.Fields(option.Value), func(path string) bool { return strings.HasPrefix(path, "/var/lib/") })
			data.likely, _, _ = strings.Cut(data.likely, "/%")
		case strings.HasPrefix(name, "ExecStart") && removedContainer.MatchString(option.Value):
			data.isConfined = true
			for _, match := range volumeOption.FindAllStringSubmatch(option.Value, -1) {
				writable = append(writable, match[1])
			}
		}
	}
	writable = lists.Map(slices.DeleteFunc(writable, noData.MatchString), func(path string) string { return strings.TrimLeft(path, "-+") })
	if len(writable) > 0 && (data.isConfined || settings["StateDirectory"] != "") {
		data.stated = writable[0]
	}
	home := stateFolder(settings["User"])
	if _, err := os.Stat(t.root + home); err == nil && settings["User"] != "" && settings["User"] != "root" && !data.isConfined {
		data.likely = home
	}
	used := t.mountsFor(strings.Join(append(writable, stateFolder(strings.TrimSuffix(service, ".service")), home), " "), "/")
	used = append(used, lists.Map(t.starts(service), func(started startedUnit) string { return started.unit })...)
	data.moves = slices.ContainsFunc(used, t.isSharedMount) ||
		slices.ContainsFunc(writable, func(path string) bool { return t.overlaps(path, moving) })
	if data.paths = writable; data.likely != "" && !data.isConfined {
		named, isKnown := t.configuredPaths(service, settings["User"])
		data.paths, data.isConfigured = slices.Concat(writable, []string{data.likely}, named), isKnown
	}

	return data
}

// configuredPaths returns the paths in a unit, in its environment files, and in the folders of /etc that have its name or its user's.
// isKnown means that such a folder exists, and that all its files are readable.
func (t *tree) configuredPaths(service, user string) (paths []string, isKnown bool) {
	var texts [][]byte
	stem, _, _ := strings.Cut(strings.TrimSuffix(service, ".service"), "@")
	for _, name := range lists.AppendNew([]string{stem}, cmp.Or(user, stem)) {
		_ = filepath.WalkDir(t.root+"/etc/"+name, func(path string, entry fs.DirEntry, err error) error { // the function returns no error
			if entry != nil && (err != nil || !entry.IsDir()) {
				texts = append(texts, t.readText(path))
			}

			return nil
		})
	}
	isKnown = len(texts) > 0 && !slices.ContainsFunc(texts, func(text []byte) bool { return text == nil })
	for _, option := range t.options(service) {
		if texts = append(texts, []byte(option.Value)); option.Name == "EnvironmentFile" {
			texts = append(texts, t.readText(t.root+strings.TrimPrefix(option.Value, "-")))
		}
	}

	return anyPath.FindAllString(string(comment.ReplaceAll(bytes.Join(texts, []byte("\n")), nil)), -1), isKnown
}

// overlaps reports whether a path or a volume is in one of the folders, or contains one. It follows a link or a bind mount by its
// text, because that may lead to a disk that is not mounted.
func (t *tree) overlaps(volume string, folders []string) bool {
	var path string
	if match := hostPath.FindStringSubmatch(volume); match != nil {
		path = match[1]
	}
	paths := []string{path}
	for dir := path; len(dir) > 1; dir = filepath.Dir(dir) {
		target, _ := os.Readlink(t.root + dir) // empty if it is no link
		if target != "" && !filepath.IsAbs(target) {
			target = filepath.Join(filepath.Dir(dir), target)
		}
		if target = cmp.Or(target, settingsIn(t.options(unit.UnitNamePathEscape(dir)+".mount"), "Mount")["What"]); target != "" {
			paths = append(paths, filepath.Join(target, strings.TrimPrefix(path, dir)))
		}
	}
	has := func(outer, inner string) bool {
		return strings.HasPrefix(inner+"/", strings.TrimSuffix(outer, "/")+"/")
	}

	return slices.ContainsFunc(folders, func(folder string) bool {
		return slices.ContainsFunc(paths, func(path string) bool { return has(folder, path) || path != "" && has(path, folder) })
	})
}

func isTrue(value string) bool { return slices.Contains([]string{"1", "yes", "true", "on"}, value) }

func stateFolder(name string) string { return filepath.Join("/var/lib", name) }

func (t *tree) isSharedMount(name string) bool {
	return unitType(name) == "mount" && sharedFileSystem.MatchString(settingsIn(t.options(name), "Mount")["Type"])
}
