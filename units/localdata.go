package units

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/levels"
)

var (
	// removedContainer matches the command of a container or pod that keeps only its volumes beyond a stop, as that of a Quadlet does.
	removedContainer = regexp.MustCompile(`(?:podman|docker)\s(?:.*\s)?(?:--rm|pod create)\s`)
	volumeOption     = regexp.MustCompile(`\s(?:-v|--volume|--volumes-from|--mount)[\s=]+"?([^\s"]+)`)
	// noData matches a path or a volume that is read-only, or whose content a service must be able to lose.
	noData = regexp.MustCompile(`^[-+]*(%t|/dev|(/var)?/(run|tmp)|/var/(log|cache))(/|:|$)|[:,](ro|readonly)(=true)?(,|$)|type=tmpfs`)
	// sharedFileSystem matches the types of file systems that are the same on every node.
	sharedFileSystem = regexp.MustCompile(`^(nfs4?|cifs|smb3|(fuse\.)?(ceph|glusterfs|sshfs)|lustre|gpfs|gfs2|ocfs2)$`)
)

// LocalData returns the listed services of the master alone whose data would stay behind in a failover, as far as the unit files below
// root tell. Few units say where their data are, so any storage that the next master has too counts for all of them.
func (l Listed) LocalData(root string) []string {
	t := l.open(root, loadPath())
	installed, isOfMaster := &Installed{tree: t}, func(target levels.Target) bool { return target.Group == levels.RoleMaster.String() }
	for name, members := range t.levelMembers() {
		target, _ := parseTarget(name)
		for _, unit := range installed.withStarted(members) {
			isDisk := unitType(unit) == "mount" && isOfMaster(target) && settingsIn(t.options(unit), "Mount")["Type"] != "tmpfs"
			if isDisk || unit == names.PostgreSQLUnit || t.isSharedMount(unit) {
				return nil
			}
		}
	}

	return lists.Filter(allUnits(t.listed), func(unit string) bool {
		runsElsewhere := slices.ContainsFunc(t.listedAt(unit), func(target levels.Target) bool { return !isOfMaster(target) })

		return unitType(unit) == "service" && t.has(unit) && !runsElsewhere && t.mayKeepLocalData(unit)
	})
}

// mayKeepLocalData is true unless the service shows that it cannot keep data, or that the next master has them.
func (t *tree) mayKeepLocalData(service string) bool {
	options := t.options(service)
	settings := settingsIn(options, "Service")
	isConfined := settings["ProtectSystem"] == "strict" || slices.Contains([]string{"1", "yes", "true", "on"}, settings["DynamicUser"])
	isConfined = isConfined && t.outsideCommand(service) == ""
	var writable []string
	for _, option := range options {
		switch name := option.Name; {
		case name == "EnvironmentFile" && strings.HasSuffix(option.Value, "/role.env"): // it gives the term to in-sync sets and checkpoints
			return false
		case name == "StateDirectory":
			writable = append(writable, lists.Map(strings.Fields(option.Value), stateFolder)...)
		case name == "ReadWritePaths", name == "ReadWriteDirectories", name == "BindPaths":
			writable = append(writable, strings.Fields(option.Value)...)
		case strings.HasPrefix(name, "ExecStart") && removedContainer.MatchString(option.Value):
			isConfined = true
			for _, match := range volumeOption.FindAllStringSubmatch(option.Value, -1) {
				writable = append(writable, match[1])
			}
		}
	}
	writable = slices.DeleteFunc(writable, noData.MatchString)
	usual := []string{stateFolder(strings.TrimSuffix(service, ".service")), stateFolder(settings["User"])}
	used := t.mountsFor(strings.Join(append(usual, writable...), " "), "/")
	used = append(used, lists.Map(t.starts(service), func(started startedUnit) string { return started.unit })...)

	return (!isConfined || len(writable) > 0) && !slices.ContainsFunc(used, t.isSharedMount)
}

func stateFolder(name string) string { return filepath.Join("/var/lib", name) }

func (t *tree) isSharedMount(unit string) bool {
	return unitType(unit) == "mount" && sharedFileSystem.MatchString(settingsIn(t.options(unit), "Mount")["Type"])
}
