package units

import (
	"cmp"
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
	// noData matches a path or a volume that is read-only, or whose content a service must be able to lose.
	noData = regexp.MustCompile(`^[-+]*(%t|/dev|(/var)?/(run|tmp)|/var/(log|cache))(/|:|$)|[:,](ro|readonly)(=true)?(,|$)|type=tmpfs`)
	// sharedFileSystem matches the types of file systems that are the same on every node.
	sharedFileSystem = regexp.MustCompile(`^(nfs4?|cifs|smb3|(fuse\.)?(ceph|glusterfs|sshfs)|lustre|gpfs|gfs2|ocfs2)$`)
)

// LocalData is a service whose data would stay behind in a failover. Path is empty if its unit does not say where they are.
type LocalData struct{ Unit, Path string }

// LocalData judges the listed services, and those that they start, as far as the unit files below root tell. moving has the folders
// that the next master has too, beside those of mount units.
func (l Listed) LocalData(root string, moving []string) (found []LocalData) {
	t := l.open(root, loadPath())
	moving, hasStorage := t.storage(moving)
	for _, listed := range allUnits(t.listed) {
		runsOnce := !slices.ContainsFunc(t.listedAt(listed), func(target levels.Target) bool { return !isOfMaster(target) })
		for _, service := range t.servicesStartedBy(listed) {
			switch data := t.dataOf(service, moving); {
			case data.moves:
			case runsOnce && hasStorage: // a unit that can write anywhere may have been told to use that storage
				if data.stated != "" {
					found = lists.AppendNew(found, LocalData{service, data.stated})
				}
			case runsOnce && service == listed && (!data.isConfined || data.stated != ""):
				found = lists.AppendNew(found, LocalData{Unit: service})
			case data.stated+data.likely != "":
				found = lists.AppendNew(found, LocalData{service, cmp.Or(data.stated, data.likely)})
			}
		}
	}

	return found
}

func isOfMaster(target levels.Target) bool { return target.Group == levels.RoleMaster.String() }

// storage adds the folders of the mounts that the next master has too. PostgreSQL is storage without a folder for other services.
func (t *tree) storage(folders []string) (_ []string, exists bool) {
	for name, members := range t.levelMembers() {
		target, _ := parseTarget(name)
		for _, member := range (&Installed{tree: t}).withStarted(members) {
			isDisk := unitType(member) == "mount" && isOfMaster(target) && settingsIn(t.options(member), "Mount")["Type"] != "tmpfs"
			if isDisk || t.isSharedMount(member) {
				folders = append(folders, unit.UnitNamePathUnescape(strings.TrimSuffix(member, ".mount")))
			}
			exists = exists || member == names.PostgreSQLUnit
		}
	}

	return folders, exists || len(folders) > 0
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
}

func (t *tree) dataOf(service string, moving []string) (data serviceData) {
	options := t.options(service)
	settings := settingsIn(options, "Service")
	data.isConfined = settings["ProtectSystem"] == "strict" || slices.Contains([]string{"1", "yes", "true", "on"}, settings["DynamicUser"])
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

	return data
}

// overlaps reports whether a path or a volume is in one of the folders, or contains one. Its link may lead to a disk that is not mounted.
func (t *tree) overlaps(volume string, folders []string) bool {
	var path string
	if match := hostPath.FindStringSubmatch(volume); match != nil {
		path = match[1]
	}
	if target, err := os.Readlink(t.root + path); err == nil {
		path = target
	}
	has := func(outer, inner string) bool {
		return strings.HasPrefix(inner+"/", strings.TrimSuffix(outer, "/")+"/")
	}

	return slices.ContainsFunc(folders, func(folder string) bool { return has(folder, path) || path != "" && has(path, folder) })
}

func stateFolder(name string) string { return filepath.Join("/var/lib", name) }

func (t *tree) isSharedMount(name string) bool {
	return unitType(name) == "mount" && sharedFileSystem.MatchString(settingsIn(t.options(name), "Mount")["Type"])
}
